package io.github.serfhandler.config;

import io.github.serfhandler.files.FileStore;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;

/**
 * Erases the values that a {@link PurgeMarker} covers from the files of the store. The caller must
 * hold the {@link ConfigLock}. Every step can be repeated, so another run completes one that a
 * crash interrupted.
 *
 * <p>If the marker arrives before the deletion, the current value becomes a tombstone with the same
 * number, which keeps the file's permissions and loses against any update. A current value with
 * exactly the marker's number stays until it is replaced, because it wins against the deletion on
 * all nodes.
 *
 * <p>An edited or damaged copy is erased unless it clearly is of a later version. Since that test
 * would also match future copies, {@code KEY.purged} records that the copies have been erased.
 */
final class KeyEraser {
  private final LocalStore store;
  private final ConfigFiles files;
  private final Key key;
  private final long number;

  KeyEraser(LocalStore store, PurgeMarker marker) {
    this.store = store;
    this.files = store.files();
    this.key = marker.key();
    this.number = marker.number();
  }

  /**
   * Erases the values.
   *
   * @param isRecheck whether to search for copies again, provided that the key is still deleted
   * @param otherCopies erases the copies outside the store
   */
  void erase(boolean isRecheck, Runnable otherCopies) {
    files.check(key);
    StoredKey stored = store.recovery().read(key);
    Version newest = stored.version();
    long last = newest == null ? -1 : newest.number();
    boolean searches = files.readPurged(key) < number || (isRecheck && last <= number);
    boolean isReplaced = eraseVersions(stored, searches);
    eraseOffer(key);
    eraseOffer(new Key(key.product(), ConfigStore.CHANGE_SET));
    if (searches) {
      for (Path copy : files.copies(key)) {
        if (!isLater(files.readCopy(key, copy), last)) {
          files.remove(copy);
        }
      }
      files.removeTemporary(key.product());
      otherCopies.run();
      files.sync();
      if (isReplaced) {
        files.writePurged(key, number);
      }
    }
    files.sync();
  }

  /** Returns false if the current value has the marker's number, and therefore stays. */
  private boolean eraseVersions(StoredKey stored, boolean includesEdits) {
    Optional<KeyHistoryFile> record = stored.record().map(old -> old.purged(number));
    Optional<StagingFile> staging =
        stored.staging().filter(file -> file.staged().version().number() > number);
    StoredKey next = new StoredKey(record, stored.file(), staging);
    Version shown = next.shown();
    boolean isForeign =
        stored.isEdited()
            || stored.state().drift().equals(Optional.of(ConfigStore.Drift.UNMANAGED));
    boolean rewrites =
        isForeign
            ? includesEdits
                && !isLater(stored.file(), shown == null ? Version.MAX_NUMBER : shown.number())
            : !Objects.equals(shown, stored.file().update().map(Update::version).orElse(null));
    // The value file goes first. Without its version in the history, it would count as edited.
    String access = FileStore.access(files.file(key));
    boolean isIntact = !rewrites || store.recovery().writeFile(key, next);
    if (isIntact
        && record.isPresent()
        && !record.get().entries().equals(stored.record().orElseThrow().entries())) {
      files.writeRecord(key, record.get().withAccess(access));
    }
    if (staging.isEmpty()) {
      files.removeStaged(key);
    }
    return shown == null || shown.deleted() || shown.number() > number;
  }

  /** Returns whether a file derives from a later version. An edit can invent a higher number. */
  private boolean isLater(VisibleFile file, long newest) {
    long version = file.update().map(update -> update.version().number()).orElse(-1L);
    return version > number && version <= newest;
  }

  private void eraseOffer(Key offered) {
    Update update = files.readOffered(offered).orElse(null);
    if (update == null
        || (update.version().number() <= number
            && PurgeMarker.keysWithValues(update).contains(key))) {
      files.removeOffered(offered);
    }
  }
}
