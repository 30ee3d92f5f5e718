package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.files.StoreException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Stages unpublished versions in value files, and rolls the files back to the published versions.
 * The caller must hold the {@link ConfigLock}. Stateless.
 *
 * <p>{@code KEY.turn} is written first, then the value file; see {@link KeyWrites}. The history
 * file is not changed, so a staged version is never replicated to other nodes.
 */
record Staging(LocalStore store) {
  /** Stages all versions or none. An edited value file is replaced, and a copy is kept. */
  void stage(Map<Update, StagedVersion> updates) {
    try (KeyWrites writes = new KeyWrites(store)) {
      updates.forEach((update, staged) -> stage(update, staged, writes));
      Map<Key, StoreException> failures = writes.commit();
      // Otherwise the next access would write the value file.
      failures.keySet().forEach(store.files()::removeStaged);
      requireNone(failures);
    }
  }

  private void stage(Update update, StagedVersion staged, KeyWrites writes) {
    ConfigFiles files = store.files();
    Key key = update.key();
    PurgeMarker.requireNotPurged(files, update);
    files.check(key);
    StoredKey stored = store.recovery().read(key);
    Version published = stored.record().map(record -> record.newest().version()).orElse(null);
    if (published != null && published.number() >= staged.version().number()) {
      throw new RejectedException("the node already has " + published);
    }
    if (stored.record().isEmpty() && stored.staging().isEmpty() && stored.file().isPresent()) {
      throw new RejectedException(
          files.name(files.file(key))
              + " was not written by serf-handler; publish the key once without --rolling");
    }
    byte[] bytes = update.fileBytes();
    files.prepareFile(key);
    store.recovery().restoreEdited(key, stored, staged.version()).ifPresent(store::notice);
    StagingFile staging = new StagingFile(staged, update.content(), update.isDeletion());
    writes.add(
        key, to -> to.writeStaged(key, staging), to -> to.writeFile(key, bytes, stored.access()));
  }

  /**
   * Rolls back to the published versions. If a value file was edited in the meantime, a copy is
   * kept. If this method fails, another call completes the rollback.
   *
   * @param fault see {@link StagedVersion}
   * @return the keys that had a staged version
   */
  List<Key> rollBack(Collection<Key> keys, String fault) {
    List<Key> rolledBack = new ArrayList<>();
    try (KeyWrites writes = new KeyWrites(store)) {
      for (Key key : keys) {
        StoredKey stored = store.recovery().read(key);
        if (!stored.isStaged()) {
          KeyState unused = store.recovery().complete(key, stored);
          continue;
        }
        if (stored.isEdited()) {
          store.files().keepEdited(key, stored.file().start());
        }
        StagingFile returned = stored.staging().orElseThrow().rolledBack(fault);
        StoredKey next = new StoredKey(stored.record(), stored.file(), Optional.of(returned));
        writes.add(
            key,
            to -> to.writeStaged(key, returned),
            to -> store.recovery().writeFile(key, next, to));
        rolledBack.add(key);
      }
      requireNone(writes.commit());
    }
    return rolledBack;
  }

  private static void requireNone(Map<Key, StoreException> failures) {
    if (!failures.isEmpty()) {
      throw failures.values().iterator().next();
    }
  }
}
