package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.KeyHistoryFile.BrokenException;
import io.github.serfhandler.config.TombstoneArchive.Deletion;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Stores this node's copy of the configuration. Thread-safe, also across processes that use the
 * same directory: a lock ({@code .serf-handler/config.lock}) ensures that an older version never
 * replaces a newer one. Reads need the lock only if something must be repaired.
 *
 * <p>Each key has a history file with its versions, and a value file {@code PRODUCT/KEY.json} for
 * users and programs; see {@link ConfigFiles}. The history file is written first. If the process
 * crashes in between, the next access writes the value file. An edited value file is reported and
 * is not overwritten until a newer version arrives, at which point a copy is kept. A value file
 * without a history file counts as the version that it contains.
 *
 * <p>Nodes that have received the same updates, in any order and any number of times, have the same
 * files. The methods throw:
 *
 * <ul>
 *   <li>{@link StoreException} if a file or directory cannot be read or written, or the lock cannot
 *       be acquired within 30 s; a retry is safe;
 *   <li>{@link RejectedException} if the path to a key's files contains a symbolic link;
 *   <li>{@link InterruptedException} if the thread is interrupted while it waits for the lock.
 * </ul>
 */
@SuppressWarnings("try") // The bodies do not reference the lock.
public final class LocalStore {
  /**
   * How long an automatic rollback is remembered, since an operator may still try to abort that
   * rolling update.
   */
  private static final long ROLLED_BACK_MILLIS = Duration.ofMinutes(10).toMillis();

  private final ConfigFiles files;
  private final ConfigLock lock;
  private final KeyRecovery recovery;
  private final ValueReaders readers;
  private final Clock clock;
  private volatile int history;
  private volatile @Nullable Consumer<Key> onStored;

  private final KeyLimit limit;
  private final Consumer<String> notices;

  /** Creates a store in which a new file gets the mode of the other files of its product. */
  public LocalStore(
      Path confDir, FileStore store, Clock clock, int history, Consumer<String> notices) {
    this(confDir, store, clock, history, OptionalInt.empty(), notices);
  }

  /**
   * Creates a store. Directories are created on demand.
   *
   * @param history the number of older versions to keep for each key, 0 to {@link
   *     ConfigStore#MAX_HISTORY}; with 0, an update keeps one until {@link #trim}, because a stale
   *     file left by a crash is recognized by its version
   * @param mode the permission bits of new files; empty to use those of most files of the product,
   *     or {@link ConfigStore#DEFAULT_MODE} if there are none
   * @param notices receives one-line messages for the user, which contain no configuration values;
   *     called on the thread that calls the store
   */
  public LocalStore(
      Path confDir,
      FileStore store,
      Clock clock,
      int history,
      OptionalInt mode,
      Consumer<String> notices) {
    this(
        new ConfigFiles(confDir, store, mode),
        ConfigLock.TIMEOUT,
        KeyLimit.MAX,
        clock,
        history,
        notices);
  }

  /** For tests. */
  LocalStore(
      ConfigFiles files,
      Duration lockTimeout,
      int maxKeys,
      Clock clock,
      int history,
      Consumer<String> notices) {
    this.files = files;
    this.lock = new ConfigLock(files.confDir(), files.store(), lockTimeout);
    this.readers = new ValueReaders(barrier());
    this.recovery = new KeyRecovery(files, lock, this::notice);
    this.limit = new KeyLimit(files, maxKeys, this::notice);
    this.clock = clock;
    this.history = historyLength(history);
    this.notices = notices;
  }

  /** Returns the store behind a facade. */
  public static LocalStore of(ConfigStore facade) {
    return facade.store;
  }

  /** Returns this store as the public API shows it. */
  public ConfigStore facade() {
    return new ConfigStore(this);
  }

  private static int historyLength(int history) {
    if (history < 0 || history > ConfigStore.MAX_HISTORY) {
      throw new IllegalArgumentException(
          "history length " + history + " is not between 0 and " + ConfigStore.MAX_HISTORY);
    }
    return history;
  }

  /** Sets the length of the history and the mode of new files, as the constructor does. */
  public void configure(int history, OptionalInt mode) {
    this.history = historyLength(history);
    files.mode(mode);
  }

  /**
   * Stores an update if it is newer than the stored version, and writes or removes the value file.
   *
   * @param origin how the update arrived, for the history; truncated to 128 characters
   * @throws RejectedException also if the file would be too long or there are too many keys
   */
  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return store(all -> all.add(update, origin, Version.MAX_NUMBER, null)).singleResult();
  }

  /**
   * Stores many updates together. One that cannot be stored does not stop the others.
   *
   * @return the results in the order of the updates
   */
  public List<UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    return store(all -> updates.forEach(one -> all.add(one, origin, Version.MAX_NUMBER, null)))
        .results();
  }

  /** Stores the updates that a consumer adds to a transaction. */
  UpdateTransaction store(Consumer<UpdateTransaction> updates) throws InterruptedException {
    // Avoids Instant.toString, which loads a formatter and takes longer than the whole update.
    String time = LocalDateTime.ofEpochSecond(clock.millis() / 1000, 0, ZoneOffset.UTC).toString();
    time += time.length() == "2026-11-25T08:30".length() ? ":00Z" : "Z";
    try (ConfigLock held = lock.acquire();
        UpdateTransaction transaction = new UpdateTransaction(this, Math.max(1, history), time)) {
      updates.accept(transaction);
      transaction.commit();
      return transaction;
    }
  }

  /**
   * Stages versions together: writes them to their value files before they are published. The
   * history files are unchanged, and the versions are not replicated to other nodes. The next
   * published version of a key replaces its staged one.
   *
   * @param updates each with its publisher, and the batch in which this node stages it
   * @throws RejectedException also if a newer version has been published in the meantime
   */
  public void stage(Map<Update, StagedVersion> updates) throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      new Staging(this).stage(updates);
    }
  }

  /**
   * Rolls value files back together, from their staged versions to the published ones.
   *
   * @param fault see {@link StagedVersion}
   * @return false if no version was staged
   */
  public boolean rollBack(Collection<Key> keys, String fault) throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      List<Key> rolledBack = new Staging(this).rollBack(keys, fault);
      rolledBack.forEach(this::touchStaged);
      return !rolledBack.isEmpty();
    }
  }

  /**
   * Stores an unpublished version that is too long for a message, so that {@link #content} can
   * return it to this node and to nodes that fetch it. No file that programs read is changed.
   */
  public void offer(Update update) throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      if (files.readOffered(update.key()).filter(update::equals).isPresent()) {
        return;
      }
      files.check(update.key());
      PurgeMarker.requireNotPurged(files, update);
      files.writeOffered(update);
      files.sync();
    }
  }

  /** Removes the version that {@link #offer} stored for a key. */
  public void withdraw(Key key) throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      files.removeOffered(key);
      files.sync();
    }
  }

  /** Returns the keys with an offered version. */
  public List<Key> offered() {
    return files.offeredKeys();
  }

  /**
   * Returns the staged versions, and the rolled-back versions that have not been superseded, by
   * key. Also writes any staged version that a crash kept from reaching its value file.
   */
  public Map<Key, StagedVersion> staged() throws InterruptedException {
    var unusedState = barrier().await();
    Map<Key, StagedVersion> found = new TreeMap<>();
    for (Key key : files.stagedKeys()) {
      Optional<StagedVersion> staged = staged(key);
      if (staged.isPresent()) {
        if (!staged.get().isReturned()) {
          KeyState unused = recovery.repair(key);
        }
        found.put(key, staged.get());
      }
    }
    return found;
  }

  /** Returns a key's staged version, or its rolled-back version if that has not been superseded. */
  public Optional<StagedVersion> staged(Key key) {
    try {
      return files.readStaged(key, files.readRecord(key)).map(StagingFile::staged);
    } catch (BrokenException e) {
      return Optional.empty(); // The broken file is reported when its product is read.
    }
  }

  /** Returns the version that was rolled back in the last ten minutes; empty if there is none. */
  Optional<StagedVersion> recentlyRolledBack(Key key) {
    return staged(key)
        .filter(StagedVersion::isReturned)
        .filter(any -> Math.abs(clock.millis() - stagedTouchMillis(key)) < ROLLED_BACK_MILLIS);
  }

  /**
   * Records, for a later process, that a message from the publisher of a staged version has just
   * arrived.
   */
  public void touchStaged(Key key) {
    files.touchStaged(key, clock.millis());
  }

  /** Returns when {@link #touchStaged} was last called, in epoch milliseconds. */
  public long stagedTouchMillis(Key key) {
    return files.stagedMillis(key);
  }

  /** Returns the versions of a key, newest first; empty if there is no history file. */
  public List<Entry> history(Key key) throws InterruptedException {
    files.checkProduct(key.product());
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      if (record.isEmpty() && files.readSetAside(key).isPresent()) {
        KeyState unused = recovery.repair(key);
        record = files.readRecord(key);
      }
      return record.isPresent()
          ? record.get().entries()
          : files.archive().find(key).map(List::of).orElse(List.of());
    } catch (BrokenException e) {
      KeyState unused = recovery.repair(key);
      return List.of();
    }
  }

  /** Returns the newest earlier version that has a different content. Deletions are skipped. */
  public Optional<Version> previous(Key key) throws InterruptedException {
    List<Version> versions = history(key).stream().map(Entry::version).toList();
    return versions.stream()
        .filter(version -> !version.deleted() && !version.hasContentOf(versions.get(0)))
        .findFirst();
  }

  /** Returns a key's value file, which may have been edited. */
  public VisibleFile file(Key key) {
    files.checkProduct(key.product());
    return files.readFile(key);
  }

  /** Returns whether a key has a history file, even an unreadable one. */
  public boolean hasRecord(Key key) {
    return !Files.notExists(files.record(key));
  }

  /**
   * Returns a value that stays the same only while no version of a product is stored or staged.
   * Costs one system call.
   */
  public Object lastWrite(String product) {
    long now = System.currentTimeMillis();
    FileFingerprint directory = FileFingerprint.of(files.records().resolve(product));
    return directory.isSettled(now) ? directory : new Object();
  }

  /** Returns when the newest version of a key was stored, in epoch milliseconds. */
  long storedMillis(Key key) {
    return FileFingerprint.of(files.record(key)).timeNanos() / 1_000_000;
  }

  /** Returns the content of a version; empty if it is not kept or is a deletion. */
  public Optional<JsonObject> content(Key key, Version version) throws InterruptedException {
    files.checkProduct(key.product());
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      Optional<JsonObject> content = KeyRecovery.content(record, version);
      return content.isPresent()
          ? content
          : files
              .readStaged(key, record)
              .filter(file -> file.staged().version().equals(version))
              .flatMap(StagingFile::content)
              .or(() -> offered(key, version));
    } catch (BrokenException e) {
      // Retry under the lock, since another process may have replaced the file in the meantime.
      lock.acquire();
      try {
        return KeyRecovery.content(files.readRecord(key), version);
      } catch (BrokenException again) {
        recovery.setAside(key, again);
        return Optional.empty();
      } finally {
        lock.close();
      }
    }
  }

  /** Returns the newest version of a key with its content; empty if there is no history file. */
  Optional<Update> newestUpdate(Key key) throws InterruptedException {
    files.checkProduct(key.product());
    try {
      KeyHistoryFile record = files.readRecord(key).orElse(null);
      if (record != null) {
        return Optional.of(
            record
                .newest()
                .with(key, KeyRecovery.content(Optional.of(record), record.newest().version())));
      }
    } catch (BrokenException e) {
      // The slower reads below repair the file.
    }
    Entry newest = history(key).stream().findFirst().orElse(null);
    Optional<JsonObject> content =
        newest == null ? Optional.empty() : content(key, newest.version());
    return newest == null || (content.isEmpty() && !newest.version().deleted())
        ? Optional.empty()
        : Optional.of(newest.with(key, content));
  }

  private Optional<JsonObject> offered(Key key, Version version) {
    return files
        .readOffered(key)
        .filter(update -> update.version().equals(version))
        .flatMap(Update::content);
  }

  /**
   * Returns the version that an update must exceed: that of the history file, or else that of the
   * value file. Empty if there is neither.
   */
  public Optional<Version> newest(Key key) throws InterruptedException {
    return entry(key).map(Entry::version);
  }

  /** Returns the newest version in a key's history file; empty if that is missing or unreadable. */
  public Optional<Version> published(Key key) {
    return recovery.newestEntry(key).map(Entry::version);
  }

  /** Returns the history entry of the {@link #newest} version. */
  public Optional<Entry> entry(Key key) throws InterruptedException {
    List<Entry> entries = history(key);
    return entries.isEmpty()
        ? Optional.ofNullable(recovery.stored(key, Optional.empty()).version())
            .map(version -> new Entry(version, "", Entry.FILE, Optional.empty(), 0))
        : Optional.of(entries.get(0));
  }

  /** Returns the products that have a history file or a value file. */
  public SortedSet<String> products() {
    return files.products();
  }

  /** Returns the names of a product's keys that have a history file or a value file. */
  public SortedSet<String> names(String product) {
    return files.names(product);
  }

  /**
   * Returns the state of all keys of a product, by name. Completes updates that a crash
   * interrupted.
   */
  public SortedMap<String, KeyState> states(String product) throws InterruptedException {
    files.checkProduct(product);
    SortedMap<String, KeyState> states = new TreeMap<>();
    for (String name : files.names(product)) {
      KeyState state = recovery.readState(new Key(product, name));
      if (state.newest().isPresent() || state.drift().isPresent()) {
        states.put(name, state);
      }
    }
    return states;
  }

  /** Returns the state of a key. Completes an update that a crash interrupted. */
  public KeyState state(Key key) throws InterruptedException {
    files.checkProduct(key.product());
    return recovery.readState(key);
  }

  /**
   * Removes a product that this node has left, including its history. Edited files are kept.
   *
   * @return a message for each file
   */
  public List<String> forget(String product) throws InterruptedException {
    return forget(product, false, "this node has left the product");
  }

  /**
   * Removes keys to which an unsigned update gave such a high version number that hardly any later
   * version is possible. Intended for nodes that switch to accepting only signed updates.
   *
   * @return a message for each file
   */
  public List<String> forgetBlocked() throws InterruptedException {
    List<String> messages = new ArrayList<>();
    for (String product : products()) {
      messages.addAll(
          forget(
              product,
              true,
              "its version is unsigned and too high to be superseded; publish it again"));
    }
    return messages;
  }

  private List<String> forget(String product, boolean onlyBlocked, String reason)
      throws InterruptedException {
    files.checkProduct(product);
    List<String> messages = new ArrayList<>();
    try (ConfigLock held = lock.acquire()) {
      for (String name : files.namesOfRecords(product)) {
        Key key = new Key(product, name);
        StoredKey stored = recovery.read(key);
        KeyState state = stored.state();
        if (state.newest().isEmpty() || (onlyBlocked && !isBlocked(state.newest().get()))) {
          continue;
        }
        String shown = files.name(files.file(key));
        boolean exists = stored.file().isPresent();
        if (exists && !(stored.file().isOriginal() && state.drift().isEmpty())) {
          messages.add(
              "%s is out of date: %s; the file is kept because it was edited; remove it if it is not needed"
                  .formatted(shown, reason));
          continue;
        }
        // The order matters: a value file without a history file would be treated as another
        // program's file.
        files.removeFile(key);
        files.sync();
        files.removeRecord(key);
        files.removeStaged(key);
        if (exists) {
          messages.add("removed " + shown + ": " + reason);
        }
      }
      files.sync();
    }
    return messages;
  }

  private static boolean isBlocked(Entry newest) {
    return newest.signature().isEmpty() && newest.version().number() > Version.MAX_NUMBER / 2;
  }

  /**
   * Rewrites a key's value file from its history file. If the value file was edited, a copy is
   * kept.
   *
   * @return what was done; empty if there is no history file
   */
  public Optional<UpdateResult> restore(Key key) throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      files.check(key);
      StoredKey stored = recovery.read(key);
      if (stored.record().isEmpty()) {
        return Optional.empty();
      }
      Version version = stored.record().get().newest().version();
      if (stored.state().drift().isEmpty()
          && (!stored.file().isPresent() || stored.file().isOriginal())) {
        return Optional.of(
            new UpdateResult(UpdateResult.Result.OLDER_OR_EQUAL, version, Optional.empty()));
      }
      files.prepareFile(key);
      Optional<String> notice = recovery.restoreEdited(key, stored, version);
      return recovery.writeFile(key, stored)
          ? Optional.of(new UpdateResult(UpdateResult.Result.APPLIED, version, notice))
          : Optional.empty();
    }
  }

  /** See {@link KeyEraser#erase}. */
  void erase(PurgeMarker marker, boolean isRecheck, Runnable otherCopies)
      throws InterruptedException {
    try (ConfigLock held = lock.acquire()) {
      new KeyEraser(this, marker).erase(isRecheck, otherCopies);
    }
  }

  /** Returns how many earlier versions a key keeps. A deleted internal key needs none. */
  int keptVersions(Key key) {
    return NodeMetadata.isKey(key.name()) && Files.notExists(files.file(key)) ? 0 : history;
  }

  /** Drops the versions of a key that exceed the length of the history. */
  void trim(Key key) throws InterruptedException {
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      if (record.isEmpty() || record.get().entries().size() <= keptVersions(key) + 1) {
        return;
      }
    } catch (BrokenException | StoreException e) {
      return; // The file is reported when its product is read.
    }
    try (ConfigLock held = lock.acquire()) {
      files.check(key);
      StoredKey stored = recovery.read(key);
      if (recovery.complete(key, stored).newest().isPresent()) {
        files.writeRecord(key, stored.record().orElseThrow().trimmed(keptVersions(key)));
        files.sync();
      }
    }
  }

  void notice(String message) {
    Deferral.run(() -> notices.accept(message));
  }

  /** Returns the configuration directory. */
  public Path folder() {
    return files.confDir();
  }

  /** Returns the means to read several keys without seeing a part of a change set. */
  public ChangeSetBarrier barrier() {
    return new ChangeSetBarrier(files.confDir(), files.store());
  }

  /** Returns the readers that pass values to applications from within this process. */
  public ValueReaders readers() {
    return readers;
  }

  /**
   * Sets a listener that learns of each stored version before the writer does. It must not block.
   * Change sets, and the writes of a store without a listener, change {@link #externalChange}
   * instead.
   */
  public void onStored(@Nullable Consumer<Key> listener) {
    onStored = listener;
  }

  /** Returns a value that changes when another process, such as a command, stores a version. */
  public long externalChange() {
    return lock.lastChange();
  }

  /** Announces that the files of a key, or of any keys if it is null, change. Needs the lock. */
  void announce(@Nullable Key key) {
    Consumer<Key> listener = onStored;
    if (listener == null || key == null) {
      lock.markChange();
    } else {
      listener.accept(key);
    }
  }

  /** Returns the limit on the number of keys on this node. */
  public KeyLimit limit() {
    return limit;
  }

  /**
   * Moves tombstones of a product to the archive, because other nodes have archived them.
   *
   * @param names the keys; those that are not deleted are skipped
   */
  public void archive(String product, Collection<String> names) throws InterruptedException {
    files.checkProduct(product);
    try (ConfigLock held = lock.acquire()) {
      List<Deletion> deletions =
          names.stream()
              .map(name -> files.deletion(new Key(product, name)))
              .flatMap(Optional::stream)
              .toList();
      if (!deletions.isEmpty()) {
        files.archive(deletions);
        limit.recount();
      }
    }
  }

  /** Returns whether any tombstones have been archived, so that this node does not list them. */
  public boolean archivesDeletions() {
    return files.archive().isUsed();
  }

  KeyRecovery recovery() {
    return recovery;
  }

  ConfigFiles files() {
    return files;
  }
}
