package io.github.serfhandler.config;

import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.DaemonThreads;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * Stores a group of updates. The caller must hold the {@link ConfigLock}. Each transaction is used
 * once.
 *
 * <p>{@link #add} compares an update with the stored version, and {@link #commit} writes all that
 * are newer: first all history files, then the value files. After a crash at any point, a key
 * therefore has either its old history file and old value file, or its new history file, from which
 * the value file is written later.
 */
final class UpdateTransaction {
  /** Approximate number of bytes after which the pending updates are written. */
  private static final int MAX_PENDING_BYTES = 4 * 1024 * 1024;

  private static final byte[] NOTHING = {};

  private final ConfigStore store;
  private final ConfigFiles files;
  private final int history;
  private final String time;
  private final String origin;

  private final List<UpdateResult> results = new ArrayList<>();
  private final List<Write> pending = new ArrayList<>();
  private final Set<Key> pendingKeys = new HashSet<>();
  private int pendingBytes;
  private @Nullable RuntimeException failure;

  UpdateTransaction(ConfigStore store, ConfigFiles files, int history, String time, String origin) {
    this.store = store;
    this.files = files;
    this.history = history;
    this.time = time;
    this.origin = origin;
  }

  /** Returns the results of the updates in their order; complete after {@link #commit}. */
  List<UpdateResult> results() {
    return results;
  }

  /** Returns the result of the only update, or throws the exception with which it failed. */
  UpdateResult singleResult() {
    if (failure != null) {
      throw failure;
    }
    return results.get(0);
  }

  /**
   * Adds an update; if that fails, its result says why.
   *
   * @param base the highest version number that the update may replace
   */
  void add(Update update, long base) {
    try {
      compareAndAdd(update, base);
    } catch (RejectedException | StoreException e) {
      failure = e;
      results.add(UpdateResult.error(update, e));
    }
  }

  private void compareAndAdd(Update update, long base) {
    Key key = update.key();
    if (pendingKeys.contains(key) || pendingBytes > MAX_PENDING_BYTES) {
      commit();
    }
    byte[] bytes = update.fileBytes();
    byte[] content = update.content().isPresent() ? update.content().get().line() : NOTHING;
    Entry entry = entry(update, origin, content);
    files.check(key);
    StoredKey stored = store.recovery().read(key);
    Optional<KeyHistoryFile> record = stored.record();
    if (record.isEmpty() && isOldDeletion(update)) {
      return;
    }
    VisibleFile file = stored.file();
    Version version = stored.version();
    if (version != null && version.number() > base) {
      results.add(new UpdateResult(Result.OLDER_OR_EQUAL, version, Optional.empty()));
      return;
    }
    boolean isNewer = version == null || stored.isReplacedBy(update, version);
    Optional<String> notice = conflict(update, version, isNewer);
    if (version != null && !isNewer) {
      if (record.isPresent()) {
        ConfigStore.KeyState unused = store.recovery().complete(key, stored);
        // Adopt the unmanaged value file by giving it a history file.
      } else if (update.version().equals(version)) {
        store.limit().add(key, this);
        files.writeRecord(key, KeyHistoryFile.of(entry, content));
        files.sync();
      }
      results.add(new UpdateResult(Result.OLDER_OR_EQUAL, version, notice));
      return;
    }
    PurgeMarker.requireNotPurged(files, update);
    if (file.isPresent() || !update.isDeletion()) {
      files.prepareFile(key);
    }
    if (record.isEmpty() && !purgesStoredKey(update)) {
      store.limit().add(key, this);
    }
    Optional<String> kept =
        record.isPresent()
            ? store.recovery().restoreEdited(key, stored, update.version())
            : backUpUnmanaged(update, bytes, file);
    if (kept.isPresent()) {
      notice = Optional.of(notice.isPresent() ? notice.get() + "; " + kept.get() : kept.get());
    }
    KeyHistoryFile next;
    if (record.isPresent()) {
      // After failed writes, the value file would count as edited if its version left the history.
      int lag = file.update().map(old -> record.get().indexOf(old.version())).orElse(0);
      next =
          record
              .get()
              .with(entry, content, Math.min(ConfigStore.MAX_HISTORY, Math.max(history, lag + 1)));
    } else if (file.update().isPresent() && stored.staging().isEmpty()) {
      next = recordOf(file.update().get()).with(entry, content, history);
    } else {
      next = KeyHistoryFile.of(entry, content);
    }
    next = next.withAccess(FileStore.access(files.file(key)));
    pending.add(new Write(results.size(), update, bytes, next, stored.staging().isPresent()));
    pendingKeys.add(key);
    pendingBytes += bytes.length + next.contentBytes();
    Version shown = stored.shown();
    boolean isRenewal =
        shown != null
            && !stored.isEdited()
            && update.version().hasContentOf(shown)
            && update.order().equals(file.order());
    results.add(
        new UpdateResult(isRenewal ? Result.RENEWED : Result.APPLIED, update.version(), notice));
  }

  /**
   * Returns whether an update is superseded by an archived tombstone, and if so records the result.
   */
  private boolean isOldDeletion(Update update) {
    Key key = update.key();
    Optional<Entry> deletion = files.archive().find(key);
    if (deletion.isEmpty() || update.version().isNewerThan(deletion.get().version())) {
      return false;
    }
    Version deleted = deletion.get().version();
    if (!update.version().equals(deleted)) {
      // Another node still has the key. Restoring the history file makes this node send it the
      // tombstone.
      files.writeRecord(key, KeyHistoryFile.of(deletion.get(), NOTHING));
      files.sync();
    }
    results.add(new UpdateResult(Result.OLDER_OR_EQUAL, deleted, Optional.empty()));
    return true;
  }

  /** Returns whether an update is a marker that the limit on the number of keys must not block. */
  private boolean purgesStoredKey(Update update) {
    Optional<PurgeMarker> marker = PurgeMarker.of(update);
    return marker.isPresent() && store.hasRecord(marker.get().key());
  }

  /** Returns a history file for the version that an unmanaged value file contains. */
  private KeyHistoryFile recordOf(Update update) {
    byte[] content = update.content().orElse(JsonObject.EMPTY).line();
    return KeyHistoryFile.of(entry(update, Entry.FILE, content), content);
  }

  private Entry entry(Update update, String from, byte[] content) {
    return new Entry(
        update.version(),
        time,
        from,
        update.signature(),
        content.length,
        update.order(),
        update.authorship());
  }

  /**
   * Returns whether the content comes from a service registration. Nodes that register a service at
   * the same time use the same version number, and correct any difference afterwards.
   */
  private static boolean isOfRegistration(Update update) {
    return update.key().name().startsWith(SharedMetadata.KEY_PREFIX)
        && update
            .content()
            .map(SharedMetadata::of)
            .filter(SharedMetadata::isRegistered)
            .isPresent();
  }

  /** Returns a message if the update's version number was already used for a different content. */
  private static Optional<String> conflict(
      Update update, @Nullable Version stored, boolean isNewer) {
    if (stored == null
        || stored.number() != update.version().number()
        || stored.equals(update.version())
        || isOfRegistration(update)) {
      return Optional.empty();
    }
    boolean isAboutDeletion = update.isDeletion() || stored.deleted();
    return Optional.of(
        "%s version %d %s, or its file was edited; all nodes resolve the conflict alike, and this node keeps the %s one. Publish a higher version to choose the content"
            .formatted(
                update.key(),
                stored.number(),
                isAboutDeletion
                    ? "exists both as a value and as a deletion"
                    : "exists with two different contents",
                isNewer ? "new" : "stored"));
  }

  /** Backs up an unmanaged value file, and returns a message about it. */
  private Optional<String> backUpUnmanaged(Update update, byte[] bytes, VisibleFile file) {
    if (!file.isPresent() || file.isOriginal()) {
      return Optional.empty();
    }
    Key key = update.key();
    Path copy = files.copyOriginal(key);
    if (file.update().isEmpty()) {
      // Write this before the history file. Otherwise the file would count as edited after a crash.
      files.writeFile(key, bytes, "");
      files.sync();
    }
    return Optional.of(
        file.replaced(
            files.name(files.file(key)),
            " was not written by serf-handler",
            update.version(),
            files.name(copy)));
  }

  /** Writes the history files of all pending updates, and then their value files. */
  void commit() {
    boolean interrupted = false;
    try {
      for (int step = 0; step < 2; step++) {
        writeAll();
        if (step == 0) {
          for (Key key : pendingKeys) {
            store.announce(key);
          }
        }
        // An interrupt would close the directory that is being synced, so it is deferred until the
        // end.
        interrupted |= Thread.interrupted();
        files.sync();
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
    for (Write write : pending) {
      if (write.failure != null) {
        failure = write.failure;
        results.set(write.index, UpdateResult.error(write.update, write.failure));
      }
    }
    pending.clear();
    pendingKeys.clear();
    pendingBytes = 0;
  }

  /**
   * Performs the next step of all pending updates. They are written in parallel, because a disk
   * syncs several files almost as fast as one.
   */
  private void writeAll() {
    int count = Math.min(files.threads(), pending.size());
    if (count <= 1) {
      for (Write write : pending) {
        write.run();
      }
      return;
    }
    ExecutorService threads =
        Executors.newFixedThreadPool(count, DaemonThreads.named("config-write"));
    try {
      CompletableFuture.allOf(
              pending.stream()
                  .map(write -> CompletableFuture.runAsync(write, threads))
                  .toArray(CompletableFuture[]::new))
          .join();
    } finally {
      threads.shutdown();
    }
  }

  /** Writes an update's history file on the first call and its value file on the second. */
  private final class Write implements Runnable {
    final int index;
    final Update update;
    final byte[] bytes;
    final KeyHistoryFile record;
    boolean isRecorded;
    @Nullable StoreException failure;

    /** Whether this update supersedes a staged version. */
    final boolean hasStaged;

    Write(int index, Update update, byte[] bytes, KeyHistoryFile record, boolean hasStaged) {
      this.index = index;
      this.update = update;
      this.bytes = bytes;
      this.record = record;
      this.hasStaged = hasStaged;
    }

    @Override
    public void run() {
      try {
        if (isRecorded) {
          files.writeFile(update.key(), bytes, record.access());
          if (hasStaged) {
            files.removeStaged(update.key());
          }
          files.requireSynced(update.key());
        } else if (failure == null) {
          files.writeRecord(update.key(), record);
          isRecorded = true;
        }
      } catch (StoreException e) {
        failure = e;
      }
    }
  }
}
