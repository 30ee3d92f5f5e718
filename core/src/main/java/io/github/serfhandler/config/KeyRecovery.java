package io.github.serfhandler.config;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.KeyHistoryFile.BrokenException;
import io.github.serfhandler.config.KeyHistoryFile.NewerFormatException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Reads the files of a key, and recovers from crashes, edits and damage. For example, if the
 * history file has version 5 and the value file still has version 4, it writes the value file.
 * Thread-safe.
 */
final class KeyRecovery {
  private static final Optional<Drift> BEHIND = Optional.of(Drift.BEHIND);

  private final ConfigFiles files;
  private final ConfigLock lock;
  private final Consumer<String> notices;

  /** Problems that are already reported. */
  private final Map<Key, String> reported = new ConcurrentHashMap<>();

  /** Whether the restoration of set-aside history files has been reported. Guarded by the lock. */
  private boolean reportedRestoredHistory;

  KeyRecovery(ConfigFiles files, ConfigLock lock, Consumer<String> notices) {
    this.files = files;
    this.lock = lock;
    this.notices = notices;
  }

  /** Returns the state of a key. The caller must have checked the product's directories. */
  KeyState readState(Key key) throws InterruptedException {
    try {
      KeyState state = shown(key, files.readRecord(key)).state();
      // Any other state may be an update in progress, and is examined under the lock.
      boolean isManaged = state.newest().isPresent() || state.drift().equals(BEHIND);
      if ((state.staged().isPresent() || isManaged)
          ? state.drift().isEmpty()
          : files.readRecord(key).isEmpty() && files.readSetAside(key).isEmpty()) {
        reported.remove(key);
        return state;
      }
    } catch (BrokenException e) {
      return repair(key);
    } catch (StoreException e) {
      if (e.getCause() instanceof NewerFormatException) {
        report(
            key,
            "the configuration in %s was written by a newer version of serf-handler and is left unchanged; upgrade serf-handler on this node"
                .formatted(files.confDir().toAbsolutePath().normalize()));
        return new KeyState(Optional.empty(), Optional.of(Drift.UNREADABLE));
      }
      if (e.isDenied()) { // Do not take the lock, which may belong to the same other user.
        Path confDir = files.confDir().toAbsolutePath().normalize();
        report(
            key,
            "cannot read all files in %1$s: permission denied; use sudo or, if the daemon logs this message, run as root: chown -R --reference=%1$s %1$s"
                .formatted(confDir));
        return new KeyState(newestEntry(key), Optional.of(Drift.UNREADABLE));
      }
    }
    return repair(key);
  }

  /** Returns the state of a key after completing an interrupted update. */
  KeyState repair(Key key) throws InterruptedException {
    lock.acquire();
    try {
      KeyState state = complete(key, read(key));
      reported.remove(key);
      return state;
    } catch (StoreException e) {
      report(
          key, files.name(files.file(key)) + " does not match its history file: " + e.getMessage());
      return new KeyState(newestEntry(key), Optional.of(Drift.BEHIND));
    } finally {
      lock.close();
    }
  }

  private void report(Key key, String problem) {
    boolean isNew = !reported.containsValue(problem); // One problem can concern all keys.
    if (reported.putIfAbsent(key, problem) == null && isNew) {
      notices.accept(problem);
    }
  }

  Optional<Entry> newestEntry(Key key) {
    try {
      return files.readRecord(key).map(KeyHistoryFile::newest);
    } catch (BrokenException | StoreException e) {
      return Optional.empty(); // Reported already.
    }
  }

  // The following methods need the lock.

  /**
   * Reads a key. A history file that cannot be read is renamed, reported and treated as missing.
   */
  StoredKey read(Key key) {
    Optional<KeyHistoryFile> record = Optional.empty();
    try {
      record = files.readRecord(key);
      if (record.isEmpty()) {
        record = files.readSetAside(key);
        if (record.isPresent()) {
          files.restoreSetAside(key);
          files.sync();
          if (!reportedRestoredHistory) {
            notices.accept(
                "restored the history files that another version of serf-handler had renamed to *.broken");
          }
          reportedRestoredHistory = true;
        }
      }
    } catch (BrokenException e) {
      setAside(key, e);
    }
    return stored(key, record);
  }

  /**
   * Reads a key's value file, and looks for a staged version only if the file does not contain the
   * published version.
   */
  private StoredKey shown(Key key, Optional<KeyHistoryFile> record) {
    VisibleFile file = files.readFile(key);
    boolean isPublished =
        record.isPresent()
            && file.update().isPresent()
            && file.update().get().version().equals(record.get().newest().version());
    return new StoredKey(
        record, file, isPublished ? Optional.empty() : files.readStaged(key, record));
  }

  StoredKey stored(Key key, Optional<KeyHistoryFile> record) {
    return new StoredKey(record, files.readFile(key), files.readStaged(key, record));
  }

  /**
   * Reverts edits to a value file and keeps a copy of the edited file.
   *
   * @param next the version that replaces the file, for the message
   * @return a message; empty if the file was not edited
   */
  Optional<String> restoreEdited(Key key, StoredKey stored, Version next) {
    if (!stored.isEdited()) {
      return Optional.empty();
    }
    files.keepEdited(key, stored.file().start());
    files.sync();
    boolean unused = writeFile(key, stored);
    return Optional.of(
        stored
            .file()
            .replaced(
                files.name(files.file(key)), " was edited", next, files.name(files.edited(key))));
  }

  /**
   * Completes an update that a crash interrupted, by writing the value file from the history file.
   */
  KeyState complete(Key key, StoredKey stored) {
    KeyState state = stored.state();
    if (!state.drift().equals(BEHIND)) {
      return state;
    }
    if (!writeFile(key, stored)) {
      return new StoredKey(Optional.empty(), stored.file(), Optional.empty()).state();
    }
    Version version = stored.shown();
    boolean isRemoved = version == null || version.deleted();
    notices.accept(
        files.name(files.file(key))
            + (stored.file().isPresent()
                ? " had not yet been " + (version == null ? "removed" : "updated to " + version)
                : " was missing")
            + ", probably after a crash; "
            + (isRemoved ? "removed" : "rewritten as " + version)
            + " according to its history file");
    return new StoredKey(stored.record(), files.readFile(key), stored.staging()).state();
  }

  /**
   * Writes or removes the value file according to the staged version or the history file. Returns
   * false if the content cannot be read.
   */
  boolean writeFile(Key key, StoredKey stored) {
    boolean isWritten = writeFile(key, stored, files);
    files.sync();
    return isWritten;
  }

  /** Like {@link #writeFile(Key, StoredKey)}, but leaves the sync to the caller. */
  @CanIgnoreReturnValue
  boolean writeFile(Key key, StoredKey stored, ConfigFiles to) {
    Version version = stored.shown();
    try {
      if (version == null) {
        to.removeFile(key);
      } else {
        Optional<JsonObject> content =
            stored.isStaged()
                ? stored.staging().orElseThrow().content()
                : content(stored.record(), version);
        to.writeFile(key, Update.of(key, version.number(), content).fileBytes(), stored.access());
      }
      return true;
    } catch (BrokenException | RejectedException e) {
      setAside(key, e);
      return false;
    }
  }

  void setAside(Key key, Exception reason) {
    Path broken = files.setRecordAside(key);
    files.sync();
    notices.accept(
        "%s is corrupt (%s); renamed it to %s, and using %s as it is"
            .formatted(
                files.name(files.record(key)),
                reason.getMessage(),
                files.name(broken),
                files.name(files.file(key))));
  }

  static Optional<JsonObject> content(Optional<KeyHistoryFile> record, Version version)
      throws BrokenException {
    int index = record.isEmpty() || version.deleted() ? -1 : record.get().indexOf(version);
    return index < 0 ? Optional.empty() : Optional.of(record.get().content(index));
  }
}
