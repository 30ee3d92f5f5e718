package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.files.StoreException;
import java.util.Optional;

/**
 * Stages an unpublished version in a key's value file, and rolls the file back to the published
 * version. The caller must hold the {@link ConfigLock}. Stateless.
 *
 * <p>{@code KEY.turn} is written first, then the value file. If the process crashes in between, the
 * next access writes the value file. The history file is not changed, so a staged version is never
 * replicated to other nodes.
 */
final class Staging {
  private final KeyRecovery recovery;
  private final ConfigFiles files;

  Staging(KeyRecovery recovery, ConfigFiles files) {
    this.recovery = recovery;
    this.files = files;
  }

  /**
   * Stages a version. An edited value file is replaced and a copy is kept, as for an update.
   *
   * @return a message for the user if something is unusual
   */
  Optional<String> stage(Update update, StagedVersion staged) {
    Key key = update.key();
    files.check(key);
    StoredKey stored = recovery.read(key);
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
    Optional<String> notice = recovery.restoreEdited(key, stored, staged.version());
    files.writeStaged(key, new StagingFile(staged, update.content()));
    files.sync();
    try {
      files.writeFile(key, bytes, stored.access());
      files.sync();
    } catch (StoreException e) {
      files.removeStaged(key); // Otherwise the next access would write the file.
      throw e;
    }
    return notice;
  }

  /**
   * Rolls back to the published version. If the value file was edited in the meantime, a copy is
   * kept. If this method fails, another call completes the rollback.
   *
   * @param fault see {@link StagedVersion}
   * @return false if no version was staged
   */
  boolean rollBack(Key key, String fault) {
    StoredKey stored = recovery.read(key);
    if (!stored.isStaged()) {
      KeyState unused = recovery.complete(key, stored);
      return false;
    }
    if (stored.isEdited()) {
      files.keepEdited(key, stored.file().start());
    }
    StagingFile returned = stored.staging().orElseThrow().rolledBack(fault);
    files.writeStaged(key, returned);
    files.sync();
    StoredKey next = new StoredKey(stored.record(), stored.file(), Optional.of(returned));
    boolean unused = recovery.writeFile(key, next);
    return true;
  }
}
