package io.github.serfhandler.config;

import io.github.serfhandler.config.KeyHistoryFile.BrokenException;
import io.github.serfhandler.config.KeyHistoryFile.NewerFormatException;
import io.github.serfhandler.config.TombstoneArchive.Deletion;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Stores this node's copy of the configuration. Thread-safe, also across processes that use the
 * same directory: a lock ({@code .serf-handler/config.lock}) ensures that an older version never
 * replaces a newer one. Reading needs the lock only if something has to be repaired.
 *
 * <p>Each key has a record with its versions, and the file {@code PRODUCT/KEY.json} for users and
 * programs, see {@link ConfigFiles}. The record is written first. If a crash comes in between, the
 * next access writes the file. Edited files are reported and not overwritten until a newer version
 * comes; then a copy is kept. A file without a record counts as the version in it.
 *
 * <p>Nodes that have received the same updates, in whatever order and however often, have the same
 * files. The methods throw:
 *
 * <ul>
 *   <li>{@link StoreException} if a file or directory cannot be read or written, or the lock is not
 *       free within 30 s; a retry is safe;
 *   <li>{@link RejectedException} if the files of a key would be behind a symbolic link;
 *   <li>{@link InterruptedException} if the thread is interrupted while it waits for the lock.
 * </ul>
 */
public final class ConfigStore {
  /** Default number of older versions that are kept for each key. */
  public static final int DEFAULT_HISTORY = 10;

  /** Maximum number of older versions that can be kept. */
  public static final int MAX_HISTORY = 100;

  /** Mode of the first file of a product: only for its owner, because it may contain passwords. */
  public static final int DEFAULT_MODE = 0600;

  private static final Optional<Drift> BEHIND = Optional.of(Drift.BEHIND);

  /** How long people may want to end a rollout that has just ended by itself. */
  private static final long TAKEN_BACK_MILLIS = Duration.ofMinutes(10).toMillis();

  /** How the file of a key differs from its record. */
  public enum Drift {
    /** It contains another configuration: somebody edited it. */
    EDITED,
    /** It is not a configuration, or not a file. */
    BROKEN,
    /** It has no record: no update has come yet. */
    UNMANAGED,
    /** It is out of date because it could not be written. */
    BEHIND,
    /** This user may not read the file or its record. */
    UNREADABLE,
    /** It has a version that is not published yet, see {@link #lend}. */
    TRYING
  }

  /**
   * State of a key on this node. Immutable.
   *
   * @param newest the newest version; empty without a record
   * @param drift how the file differs from it; empty if it does not
   * @param lent the version that the file shows before it is published; empty if there is none
   */
  public record KeyState(Optional<Entry> newest, Optional<Drift> drift, Optional<Version> lent) {
    /** Creates the state of a key without a lent version. */
    public KeyState(Optional<Entry> newest, Optional<Drift> drift) {
      this(newest, drift, Optional.empty());
    }

    /** Returns the version that programs of this node use; empty without a record. */
    public Optional<Version> shown() {
      return lent.isPresent() ? lent : version();
    }

    /** Returns the newest version; empty without a record. */
    public Optional<Version> version() {
      return newest.isPresent() ? Optional.of(newest.get().version()) : Optional.empty();
    }
  }

  /**
   * The record and the file of a key at one moment. Immutable.
   *
   * @param record the versions; empty if no update has come yet
   * @param lent a version that is not published yet, or was given back
   */
  record StoredKey(Optional<KeyHistoryFile> record, VisibleFile file, Optional<StagingFile> lent) {
    /** Returns the version that an update has to exceed; null if there is neither. */
    @Nullable Version version() {
      if (record.isPresent()) {
        return record.get().newest().version();
      }
      return lent.isEmpty() && file.update().isPresent() ? file.update().get().version() : null;
    }

    /** Returns the mode and owner for a missing file; empty for the default. */
    String access() {
      return record.map(KeyHistoryFile::access).orElse("");
    }

    /** Returns the state; {@code BEHIND} if the file is missing or older, as after a crash. */
    KeyState state() {
      Drift drift = drift();
      return new KeyState(
          record.isPresent() ? Optional.of(record.get().newest()) : Optional.empty(),
          Optional.ofNullable(drift),
          drift == Drift.TRYING ? lent.map(file -> file.lent().version()) : Optional.empty());
    }

    /** Returns whether the file has to show a lent version. */
    boolean isLent() {
      return lent.isPresent() && !lent.get().lent().isReturned();
    }

    /** Returns the version that the file has to show; null if there must be no file. */
    @Nullable Version shown() {
      return isLent()
          ? lent.orElseThrow().lent().version()
          : record.isPresent() ? record.get().newest().version() : null;
    }

    private @Nullable Drift drift() {
      if (lent.isPresent()) {
        Version version = file.update().map(Update::version).orElse(null);
        boolean isShown = lent.get().lent().version().equals(version);
        if (isShown || (isLent() && isPublished(version))) {
          return isShown && isLent() ? Drift.TRYING : Drift.BEHIND;
        } else if (isLent()) {
          return file.update().isPresent() ? Drift.EDITED : Drift.BROKEN;
        }
      }
      if (record.isEmpty()) {
        return file.isPresent() ? Drift.UNMANAGED : null;
      }
      if (!file.isPresent()) {
        return record.get().newest().version().deleted() ? null : Drift.BEHIND;
      }
      if (file.update().isEmpty()) {
        return Drift.BROKEN;
      }
      int index = record.get().indexOf(file.update().get().version());
      return index == 0 ? orderDrift() : index > 0 ? Drift.BEHIND : Drift.EDITED;
    }

    /**
     * Returns how the order of the members differs from that of the record. In a sorted record it
     * is not known: an earlier version of this program may have written it.
     */
    private @Nullable Drift orderDrift() {
      String published = record.orElseThrow().newest().order();
      if (published.isEmpty() || published.equals(file.order())) {
        return null;
      }
      return file.order().isEmpty() ? Drift.BEHIND : Drift.EDITED;
    }

    /**
     * Returns whether an update is newer than the stored version. A file without a record gets the
     * order of the update, as on the other nodes.
     */
    boolean isReplacedBy(Update update, Version version) {
      return record.isPresent()
          ? update.replaces(record.get().newest())
          : update.version().isNewerThan(version)
              || (update.version().equals(version)
                  && !update.order().isEmpty()
                  && !update.order().equals(file.order()));
    }

    /** Returns whether a file has a published version, or is missing. */
    private boolean isPublished(@Nullable Version version) {
      return !file.isPresent()
          || (version != null && record.isPresent() && record.get().indexOf(version) >= 0);
    }

    /** Returns whether somebody edited the file since its last update. */
    boolean isEdited() {
      Drift drift = drift();
      return drift == Drift.EDITED || drift == Drift.BROKEN;
    }
  }

  private final ConfigFiles files;
  private final ConfigLock lock;
  private final Clock clock;
  private volatile int history;

  private final KeyLimit limit;
  private final Consumer<String> notices;

  /** Problems that are already reported. */
  private final Map<Key, String> reported = new ConcurrentHashMap<>();

  /** Whether a notice says so. Guarded by the lock. */
  private boolean tookRecordsBack;

  /** Creates a store whose new files have the mode of the others of their product. */
  public ConfigStore(
      Path confDir, FileStore store, Clock clock, int history, Consumer<String> notices) {
    this(confDir, store, clock, history, OptionalInt.empty(), notices);
  }

  /**
   * Creates a store. Directories are created when they are needed.
   *
   * @param history number of older versions that are kept for each key, 0 to {@link #MAX_HISTORY};
   *     0 counts as 1, because a file that a crash left is known by its version
   * @param mode permission bits of new files; empty for those that most files of the product have,
   *     {@link #DEFAULT_MODE} if there are none
   * @param notices receives one-line messages for the user, without contents; called on the thread
   *     that calls the store
   */
  public ConfigStore(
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
  ConfigStore(
      ConfigFiles files,
      Duration lockTimeout,
      int maxKeys,
      Clock clock,
      int history,
      Consumer<String> notices) {
    this.files = files;
    this.lock = new ConfigLock(files.confDir(), lockTimeout);
    this.limit = new KeyLimit(files, maxKeys, notices);
    this.clock = clock;
    this.history = kept(history);
    this.notices = notices;
  }

  private static int kept(int history) {
    if (history < 0 || history > MAX_HISTORY) {
      throw new IllegalArgumentException("a history of " + history + ": 0 to " + MAX_HISTORY);
    }
    return Math.max(1, history);
  }

  /** Sets the length of the history and the mode of new files, as the constructor does. */
  public void configure(int history, OptionalInt mode) {
    this.history = kept(history);
    files.mode(mode);
  }

  /**
   * Stores an update if it is newer than the stored version, and writes or removes the file.
   *
   * @param origin how it came here, for the history; cut after 128 characters
   * @throws RejectedException also if the file would be too long or there are too many keys
   */
  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return store(List.of(update), origin).singleResult();
  }

  /**
   * Stores many updates at less cost than {@link #apply}. One that cannot be stored does not stop
   * the others.
   *
   * @return the results in the order of the updates
   */
  public List<UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    return store(updates, origin).results();
  }

  private UpdateTransaction store(List<Update> updates, String origin) throws InterruptedException {
    // Instant.toString would load a formatter, which takes longer than the whole update.
    String time = LocalDateTime.ofEpochSecond(clock.millis() / 1000, 0, ZoneOffset.UTC).toString();
    time += time.length() == "2026-11-25T08:30".length() ? ":00Z" : "Z";
    lock.acquire();
    try {
      UpdateTransaction transaction =
          new UpdateTransaction(this, files, history, time, KeyHistoryFile.origin(origin));
      for (Update update : updates) {
        transaction.add(update);
      }
      transaction.commit();
      return transaction;
    } finally {
      lock.release();
    }
  }

  /**
   * Lets the file of a key show a version that is not published yet. The record stays as it is, and
   * other nodes do not learn of it. The next newer version that is published replaces it.
   *
   * @param lent says who publishes it and when it was this node's turn
   * @throws RejectedException also if a newer version is published by now
   */
  public void lend(Update update, LentVersion lent) throws InterruptedException {
    lock.acquire();
    try {
      new Staging(this, files).lend(update, lent).ifPresent(notices);
    } finally {
      lock.release();
    }
  }

  /**
   * Lets the file of a key show the published version again.
   *
   * @return false if it did already
   */
  public boolean giveBack(Key key, String fault) throws InterruptedException {
    lock.acquire();
    try {
      boolean wasLent = new Staging(this, files).giveBack(key, fault);
      if (wasLent) {
        files.touchLent(key, clock.millis());
      }
      return wasLent;
    } finally {
      lock.release();
    }
  }

  /**
   * Keeps a version that is not published yet and too long for a message, so that {@link #content}
   * returns it to this node and to those that fetch it. No file of a program shows it.
   */
  public void offer(Update update) throws InterruptedException {
    lock.acquire();
    try {
      files.check(update.key());
      files.writeOffered(update);
      files.sync();
    } finally {
      lock.release();
    }
  }

  /** Removes what {@link #offer} has kept of a key. */
  public void withdraw(Key key) throws InterruptedException {
    lock.acquire();
    try {
      files.removeOffered(key);
      files.sync();
    } finally {
      lock.release();
    }
  }

  /** Returns the keys with an offered version. */
  public List<Key> offered() {
    return files.offeredKeys();
  }

  /**
   * Returns the lent versions, and those that were given back and not replaced since, by key. Lets
   * the files show the former, which a crash may have prevented.
   */
  public Map<Key, LentVersion> lent() throws InterruptedException {
    Map<Key, LentVersion> found = new TreeMap<>();
    for (Key key : files.lentKeys()) {
      Optional<LentVersion> lent = lent(key);
      if (lent.isPresent()) {
        if (!lent.get().isReturned()) {
          KeyState unused = repair(key);
        }
        found.put(key, lent.get());
      }
    }
    return found;
  }

  /** Returns the lent version of a key, or one that was given back and not replaced since. */
  public Optional<LentVersion> lent(Key key) {
    try {
      return files.readLent(key, files.readRecord(key)).map(StagingFile::lent);
    } catch (BrokenException e) {
      return Optional.empty(); // Reported when its product is read.
    }
  }

  /** Returns the version that was given back in the last minutes; empty if none was. */
  Optional<LentVersion> takenBack(Key key) {
    return lent(key)
        .filter(LentVersion::isReturned)
        .filter(any -> Math.abs(clock.millis() - lentHeardMillis(key)) < TAKEN_BACK_MILLIS);
  }

  /** Notes for a later process that the publisher of a lent version was heard just now. */
  public void heardOfLent(Key key) {
    files.touchLent(key, clock.millis());
  }

  /** Returns when {@link #heardOfLent} was called last, in milliseconds since 1970. */
  public long lentHeardMillis(Key key) {
    return files.lentMillis(key);
  }

  /** Returns the versions of a key, the newest first; empty without a record. */
  public List<Entry> history(Key key) throws InterruptedException {
    files.checkProduct(key.product());
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      if (record.isEmpty() && files.readSetAside(key).isPresent()) {
        KeyState unused = repair(key);
        record = files.readRecord(key);
      }
      return record.isPresent()
          ? record.get().entries()
          : files.archive().find(key).map(List::of).orElse(List.of());
    } catch (BrokenException e) {
      KeyState unused = repair(key);
      return List.of();
    }
  }

  /** Returns the newest earlier version with another content; a deletion has none. */
  public Optional<Version> previous(Key key) throws InterruptedException {
    List<Version> versions = history(key).stream().map(Entry::version).toList();
    return versions.stream()
        .filter(version -> !version.deleted() && !version.hasContentOf(versions.get(0)))
        .findFirst();
  }

  /** Returns the file of a key, which may be edited. */
  public VisibleFile file(Key key) {
    files.checkProduct(key.product());
    return files.readFile(key);
  }

  /** Returns whether a key has a record, also one that cannot be read. */
  public boolean hasRecord(Key key) {
    return !Files.notExists(files.record(key));
  }

  /** Returns when the newest version of a key was stored, in milliseconds since 1970. */
  long storedMillis(Key key) {
    return FileFingerprint.of(files.record(key)).timeNanos() / 1_000_000;
  }

  /** Returns the content of a version; empty if it is not kept or is a deletion. */
  public Optional<JsonObject> content(Key key, Version version) throws InterruptedException {
    files.checkProduct(key.product());
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      Optional<JsonObject> content = content(record, version);
      return content.isPresent()
          ? content
          : files
              .readLent(key, record)
              .filter(file -> file.lent().version().equals(version))
              .flatMap(StagingFile::content)
              .or(() -> offered(key, version));
    } catch (BrokenException e) {
      lock.acquire(); // Another process may have replaced it meanwhile.
      try {
        return content(files.readRecord(key), version);
      } catch (BrokenException again) {
        setAside(key, again);
        return Optional.empty();
      } finally {
        lock.release();
      }
    }
  }

  private Optional<JsonObject> offered(Key key, Version version) {
    return files
        .readOffered(key)
        .filter(update -> update.version().equals(version))
        .flatMap(Update::content);
  }

  private static Optional<JsonObject> content(Optional<KeyHistoryFile> record, Version version)
      throws BrokenException {
    int index = record.isEmpty() || version.deleted() ? -1 : record.get().indexOf(version);
    return index < 0 ? Optional.empty() : Optional.of(record.get().content(index));
  }

  /**
   * Returns the version that an update has to exceed: that of the record, or else of the file.
   * Empty if there is neither.
   */
  public Optional<Version> newest(Key key) throws InterruptedException {
    return entry(key).map(Entry::version);
  }

  /** Returns {@link #newest} with all that is known of it. */
  public Optional<Entry> entry(Key key) throws InterruptedException {
    List<Entry> entries = history(key);
    return entries.isEmpty()
        ? Optional.ofNullable(stored(key, Optional.empty()).version())
            .map(version -> new Entry(version, "", "the file", Optional.empty(), 0))
        : Optional.of(entries.get(0));
  }

  /** Returns the products that have a record or a file. */
  public SortedSet<String> products() {
    return files.products();
  }

  /** Returns the names of the keys of a product that have a record or a file. */
  public SortedSet<String> names(String product) {
    return files.names(product);
  }

  /** Returns the state of all keys of a product by name. Completes updates after a crash. */
  public SortedMap<String, KeyState> states(String product) throws InterruptedException {
    files.checkProduct(product);
    SortedMap<String, KeyState> states = new TreeMap<>();
    for (String name : files.names(product)) {
      KeyState state = look(new Key(product, name));
      if (state.newest().isPresent() || state.drift().isPresent()) {
        states.put(name, state);
      }
    }
    return states;
  }

  /** Returns the state of a key. Completes its update after a crash. */
  public KeyState state(Key key) throws InterruptedException {
    files.checkProduct(key.product());
    return look(key);
  }

  /**
   * Removes a product that this node has left, with its history. Files that somebody edited stay.
   *
   * @return a message for each file
   */
  public List<String> forget(String product) throws InterruptedException {
    return forget(product, false, "this node has left the product");
  }

  /**
   * Removes keys that an unsigned update has given so high a version that hardly any can follow.
   * For nodes that accept only signed updates from now on.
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
              "its version is unsigned and leaves no room for others; publish it again"));
    }
    return messages;
  }

  private List<String> forget(String product, boolean onlyBlocked, String reason)
      throws InterruptedException {
    files.checkProduct(product);
    List<String> messages = new ArrayList<>();
    lock.acquire();
    try {
      for (String name : files.namesOfRecords(product)) {
        Key key = new Key(product, name);
        StoredKey stored = read(key);
        KeyState state = stored.state();
        if (state.newest().isEmpty() || (onlyBlocked && !isBlocked(state.newest().get()))) {
          continue;
        }
        String shown = files.name(files.file(key));
        boolean exists = stored.file().isPresent();
        if (exists && !(stored.file().isOriginal() && state.drift().isEmpty())) {
          messages.add(
              "%s is out of date: %s; the file was edited and is kept; remove it if nobody needs it"
                  .formatted(shown, reason));
          continue;
        }
        // In this order: a file without a record would count as somebody else's.
        files.removeFile(key);
        files.sync();
        files.removeRecord(key);
        files.removeLent(key);
        if (exists) {
          messages.add("removed " + shown + ": " + reason);
        }
      }
      files.sync();
    } finally {
      lock.release();
    }
    return messages;
  }

  private static boolean isBlocked(Entry newest) {
    return newest.signature().isEmpty() && newest.version().number() > Version.MAX_NUMBER / 2;
  }

  /**
   * Makes the file of a key what its record says. If it was edited, a copy is kept.
   *
   * @return what was done; empty without a record
   */
  public Optional<UpdateResult> restore(Key key) throws InterruptedException {
    lock.acquire();
    try {
      files.check(key);
      StoredKey stored = read(key);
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
      Optional<String> notice = restoreEdited(key, stored, version);
      return writeFile(key, stored)
          ? Optional.of(new UpdateResult(UpdateResult.Result.APPLIED, version, notice))
          : Optional.empty();
    } finally {
      lock.release();
    }
  }

  /** Returns the configuration directory. */
  public Path folder() {
    return files.confDir();
  }

  /** Returns how many keys this node can keep. */
  public KeyLimit limit() {
    return limit;
  }

  /**
   * Moves deletions of a product to the archive, because other nodes have done so.
   *
   * @param names the keys; those that are not deleted stay
   */
  public void archive(String product, Collection<String> names) throws InterruptedException {
    files.checkProduct(product);
    lock.acquire();
    try {
      List<Deletion> deletions =
          names.stream()
              .map(name -> files.deletion(new Key(product, name)))
              .flatMap(Optional::stream)
              .toList();
      if (!deletions.isEmpty()) {
        files.archive(deletions);
        limit.recount();
      }
    } finally {
      lock.release();
    }
  }

  /** Returns whether deletions were archived: this node does not list them any more. */
  public boolean archivesDeletions() {
    return files.archive().isUsed();
  }

  ConfigFiles files() {
    return files;
  }

  /** Returns the state of a key whose directories are checked. */
  KeyState look(Key key) throws InterruptedException {
    try {
      KeyState state = shown(key, files.readRecord(key)).state();
      // Anything else may be an update that is being written.
      boolean isManaged = state.newest().isPresent() || state.drift().equals(BEHIND);
      if ((state.lent().isPresent() || isManaged)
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
            "the configuration in %s was written by a newer version of serf-handler; it stays as it is until you update this one"
                .formatted(files.confDir().toAbsolutePath().normalize()));
        return new KeyState(Optional.empty(), Optional.of(Drift.UNREADABLE));
      }
      if (e.isDenied()) { // The lock may belong to the same other user.
        Path confDir = files.confDir().toAbsolutePath().normalize();
        report(
            key,
            "cannot read all files in %1$s: permission denied; use sudo, or, if the agent logs this, as root, run: chown -R --reference=%1$s %1$s"
                .formatted(confDir));
        return new KeyState(newestEntry(key), Optional.of(Drift.UNREADABLE));
      }
    }
    return repair(key);
  }

  /** Returns the state of a key after completing an interrupted update. */
  private KeyState repair(Key key) throws InterruptedException {
    lock.acquire();
    try {
      KeyState state = complete(key, read(key));
      reported.remove(key);
      return state;
    } catch (StoreException e) {
      report(key, files.name(files.file(key)) + " is not as its record says: " + e.getMessage());
      return new KeyState(newestEntry(key), Optional.of(Drift.BEHIND));
    } finally {
      lock.release();
    }
  }

  private void report(Key key, String problem) {
    boolean isNew = !reported.containsValue(problem); // One problem can concern all keys.
    if (reported.putIfAbsent(key, problem) == null && isNew) {
      notices.accept(problem);
    }
  }

  private Optional<Entry> newestEntry(Key key) {
    try {
      return files.readRecord(key).map(KeyHistoryFile::newest);
    } catch (BrokenException | StoreException e) {
      return Optional.empty(); // Reported already.
    }
  }

  // The following methods need the lock.

  /** Reads a key. A record that cannot be read is renamed and reported, and counts as missing. */
  StoredKey read(Key key) {
    Optional<KeyHistoryFile> record = Optional.empty();
    try {
      record = files.readRecord(key);
      if (record.isEmpty()) {
        record = files.readSetAside(key);
        if (record.isPresent()) {
          files.takeRecordBack(key);
          files.sync();
          if (!tookRecordsBack) {
            notices.accept("using the records again that another version had renamed to *.broken");
          }
          tookRecordsBack = true;
        }
      }
    } catch (BrokenException e) {
      setAside(key, e);
    }
    return stored(key, record);
  }

  /** The same without a look for a lent version if the file shows the published one. */
  private StoredKey shown(Key key, Optional<KeyHistoryFile> record) {
    VisibleFile file = files.readFile(key);
    boolean isPublished =
        record.isPresent()
            && file.update().isPresent()
            && file.update().get().version().equals(record.get().newest().version());
    return new StoredKey(
        record, file, isPublished ? Optional.empty() : files.readLent(key, record));
  }

  private StoredKey stored(Key key, Optional<KeyHistoryFile> record) {
    return new StoredKey(record, files.readFile(key), files.readLent(key, record));
  }

  /**
   * Undoes edits of a file, and keeps a copy of it.
   *
   * @param next the version that replaces it, for the message
   * @return a message; empty if nobody edited the file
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

  /** Completes an update that a crash interrupted: makes the file what the record says. */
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
                ? " was not yet " + (version == null ? "removed" : version)
                : " was missing")
            + ", as after a crash; "
            + (isRemoved ? "removed" : "written as " + version)
            + " by its record");
    return new StoredKey(stored.record(), files.readFile(key), stored.lent()).state();
  }

  /**
   * Writes or removes the file by the lent version or the record. Returns false if the content
   * cannot be read.
   */
  boolean writeFile(Key key, StoredKey stored) {
    Version version = stored.shown();
    try {
      if (version == null) {
        files.removeFile(key);
      } else {
        Optional<JsonObject> content =
            stored.isLent()
                ? stored.lent().orElseThrow().content()
                : content(stored.record(), version);
        files.writeFile(
            key, Update.of(key, version.number(), content).fileBytes(), stored.access());
      }
      files.sync();
      return true;
    } catch (BrokenException | RejectedException e) {
      setAside(key, e);
      return false;
    }
  }

  private void setAside(Key key, Exception reason) {
    Path broken = files.setRecordAside(key);
    files.sync();
    notices.accept(
        "%s is broken (%s); kept as %s, and %s counts as it is"
            .formatted(
                files.name(files.record(key)),
                reason.getMessage(),
                files.name(broken),
                files.name(files.file(key))));
  }
}
