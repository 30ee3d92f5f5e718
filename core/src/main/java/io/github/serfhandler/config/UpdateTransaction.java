package io.github.serfhandler.config;

import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Stores a group of updates together. The caller must hold the {@link ConfigLock}. Used once.
 *
 * <p>{@link #add} compares an update with the stored version, and passes a newer one to {@link
 * KeyWrites}. An update that is rejected is left out, and does not stop the others.
 */
final class UpdateTransaction implements AutoCloseable {
  private static final byte[] NOTHING = {};

  private final LocalStore store;
  private final ConfigFiles files;
  private final int history;
  private final String time;

  private final List<UpdateResult> results = new ArrayList<>();

  /** The index in {@link #results} of each update that {@link #commit} has yet to write. */
  private final Map<Key, Integer> pending = new HashMap<>();

  private KeyWrites writes;
  private String checkedProduct = "";

  /** The number of pending keys that have no history file yet. */
  private int newKeys;

  private @Nullable RuntimeException failure;
  private @Nullable ChangeSetId published;

  UpdateTransaction(LocalStore store, int history, String time) {
    this.store = store;
    this.files = store.files();
    this.history = history;
    this.time = time;
    this.writes = new KeyWrites(store);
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

  /** Returns the set that {@link #addAll} has published; null if there is none. */
  @Nullable ChangeSetId set() {
    return published;
  }

  /**
   * Adds the updates that have an origin, as the only ones of this transaction.
   *
   * @param publishes whether they become a new set. Its ID includes the number of keys, so it is
   *     prepared again if a key turns out not to be stored.
   */
  void addAll(ChangeSet updates, Map<Key, String> origins, boolean publishes) {
    Set<Key> members = new HashSet<>(origins.keySet());
    do {
      reset();
      results.clear();
      published = publishes && members.size() > 1 ? ChangeSetId.random(members.size()) : null;
      for (Update update : updates) {
        String origin = origins.get(update.key());
        if (origin != null) {
          long base = publishes ? update.version().number() - 1 : Version.MAX_NUMBER;
          add(update, origin, base, members.contains(update.key()) ? published : null);
        }
      }
    } while (published != null && members.retainAll(pending.keySet()));
  }

  /**
   * Adds an update; if that fails, its result says why.
   *
   * @param origin how the update arrived, for the history
   * @param base the highest version number that the update may replace
   * @param set the set in which this node publishes the update; null if it does not
   */
  void add(Update update, String origin, long base, @Nullable ChangeSetId set) {
    try {
      if (pending.containsKey(update.key())) {
        commit();
      }
      if (!update.key().product().equals(checkedProduct)) {
        files.checkProduct(update.key().product());
        checkedProduct = update.key().product();
      }
      files.checkFiles(update.key());
      StoredKey stored = store.recovery().read(update.key());
      compareAndAdd(
          set == null ? update : asMember(update, set, stored.version(), origin),
          stored,
          KeyHistoryFile.origin(origin),
          base);
    } catch (RejectedException | StoreException e) {
      failure = e;
      results.add(UpdateResult.error(update.version(), e));
    }
  }

  private static Update asMember(
      Update update, ChangeSetId set, @Nullable Version before, String origin) {
    long replaced = -1;
    if (before != null && !before.deleted()) {
      // The history keeps only the newest of two consecutive versions with the same content.
      replaced = (before.hasContentOf(update.version()) ? update.version() : before).number();
    }
    return update.with(
        new ChangeSetId.Membership(set, replaced, origin.startsWith(Entry.STORE))
            .addTo(update.authorship()));
  }

  private void compareAndAdd(Update update, StoredKey stored, String origin, long base) {
    Key key = update.key();
    byte[] bytes = update.fileBytes();
    byte[] content = update.content().isPresent() ? update.content().get().line() : NOTHING;
    Entry entry = entry(update, origin, content);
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
        store.limit().add(key, newKeys);
        newKeys++;
        pending.put(key, results.size());
        writes.add(key, to -> to.writeRecord(key, KeyHistoryFile.of(entry, content)), to -> {});
      }
      results.add(new UpdateResult(Result.OLDER_OR_EQUAL, version, notice));
      return;
    }
    PurgeMarker.requireNotPurged(files, update);
    if (file.isPresent() || !update.isDeletion()) {
      files.prepareFile(key);
    }
    if (record.isEmpty() && !purgesStoredKey(update)) {
      store.limit().add(key, newKeys);
      newKeys++;
    }
    Optional<String> kept =
        record.isPresent()
            ? store.recovery().restoreEdited(key, stored, update.version())
            : backUpUnmanaged(update, file);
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
    pending.put(key, results.size());
    write(key, stored, next.withAccess(FileStore.access(files.file(key))), bytes);
    Version shown = stored.shown();
    boolean isRenewal =
        shown != null
            && !stored.isEdited()
            && update.version().hasContentOf(shown)
            && update.order().equals(file.order());
    results.add(
        new UpdateResult(isRenewal ? Result.RENEWED : Result.APPLIED, update.version(), notice));
  }

  private void write(Key key, StoredKey stored, KeyHistoryFile record, byte[] bytes) {
    Consumer<ConfigFiles> ofRecord = to -> to.writeRecord(key, record);
    Consumer<ConfigFiles> ofValue =
        to -> {
          to.writeFile(key, bytes, record.access());
          if (stored.staging().isPresent()) {
            to.removeStaged(key);
          }
        };
    // Beside a history file, another program's invalid file would count as edited after a crash.
    if (stored.record().isEmpty() && !stored.file().problem().isEmpty()) {
      writes.add(key, ofValue, ofRecord);
    } else {
      writes.add(key, ofRecord, ofValue);
    }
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
  private Optional<String> backUpUnmanaged(Update update, VisibleFile file) {
    if (!file.isPresent() || file.isOriginal()) {
      return Optional.empty();
    }
    Key key = update.key();
    Path copy = files.copyOriginal(key);
    return Optional.of(
        file.replaced(
            files.name(files.file(key)),
            " was not written by serf-handler",
            update.version(),
            files.name(copy)));
  }

  /** Writes the pending updates. */
  void commit() {
    Map<Key, StoreException> failures = writes.commit();
    pending.forEach((key, index) -> {
      StoreException e = failures.get(key);
      if (e != null) {
        failure = e;
        results.set(index, UpdateResult.error(results.get(index).stored(), e));
      }
    });
    reset();
  }

  private void reset() {
    writes.close();
    writes = new KeyWrites(store);
    pending.clear();
    newKeys = 0;
  }

  /** Discards the updates that have not been committed. */
  @Override
  public void close() {
    writes.close();
  }
}
