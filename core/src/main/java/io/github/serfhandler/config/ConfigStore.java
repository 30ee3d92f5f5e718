package io.github.serfhandler.config;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * This node's copy of the configuration, for handlers. Thread-safe, also across processes.
 *
 * <p>This is a frozen facade. {@link LocalStore} implements and documents its methods.
 */
public final class ConfigStore {
  /** Default number of older versions that are kept for each key. */
  public static final int DEFAULT_HISTORY = 10;

  /** Maximum number of older versions that can be kept. */
  public static final int MAX_HISTORY = 100;

  /** Mode of the first file of a product: only for its owner, because it may contain passwords. */
  public static final int DEFAULT_MODE = 0600;

  /**
   * @deprecated Use {@link KeyLimit#MAX}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static final int MAX_KEYS = KeyLimit.MAX;

  /** The name of the synthetic key that offers the values of several keys, each as a field. */
  public static final String CHANGE_SET = "keys.that.change.together";

  /** How a key's value file differs from its history file. */
  public enum Drift {
    /** The file contains a different value because it was edited. */
    EDITED,
    /** The file does not contain a valid value, or is not a regular file. */
    BROKEN,
    /** The file has no history file because no update has arrived yet. */
    UNMANAGED,
    /** The file is out of date because it could not be written. */
    BEHIND,
    /** The current user has no permission to read the file or its history file. */
    UNREADABLE,
    /** The file contains a staged version that is not published yet; see {@link #stage}. */
    TRYING
  }

  /**
   * The state of a key on this node. Immutable.
   *
   * @param newest the newest version; empty if there is no history file
   * @param drift how the value file differs from that version; empty if it does not differ
   * @param staged the staged version that the value file contains; empty if there is none
   */
  public record KeyState(Optional<Entry> newest, Optional<Drift> drift, Optional<Version> staged) {
    /** Creates the state of a key without a staged version. */
    public KeyState(Optional<Entry> newest, Optional<Drift> drift) {
      this(newest, drift, Optional.empty());
    }

    /**
     * @deprecated Use {@link #staged}.
     */
    @Deprecated(since = "0.1", forRemoval = false)
    public Optional<Version> lent() {
      return staged;
    }

    /**
     * Returns the version in effect on this node: the staged version, or else the newest one; empty
     * if there is neither.
     */
    public Optional<Version> shown() {
      return staged.isPresent() ? staged : version();
    }

    /** Returns the newest published version; empty if there is no history file. */
    public Optional<Version> version() {
      return newest.isPresent() ? Optional.of(newest.get().version()) : Optional.empty();
    }
  }

  final LocalStore store;

  /** Creates a store in which a new file gets the mode of the other files of its product. */
  public ConfigStore(
      Path confDir, FileStore store, Clock clock, int history, Consumer<String> notices) {
    this(confDir, store, clock, history, OptionalInt.empty(), notices);
  }

  /**
   * @deprecated Use the constructor with an optional mode.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public ConfigStore(
      Path confDir, FileStore store, Clock clock, int history, int mode, Consumer<String> notices) {
    this(confDir, store, clock, history, OptionalInt.of(mode), notices);
  }

  public ConfigStore(
      Path confDir,
      FileStore store,
      Clock clock,
      int history,
      OptionalInt mode,
      Consumer<String> notices) {
    this(new LocalStore(confDir, store, clock, history, mode, notices));
  }

  ConfigStore(LocalStore store) {
    this.store = store;
  }

  public void configure(int history, OptionalInt mode) {
    store.configure(history, mode);
  }

  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return store.apply(update, origin);
  }

  public List<UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    return store.applyAll(updates, origin);
  }

  public void stage(Update update, StagedVersion staged) throws InterruptedException {
    store.stage(Map.of(update, staged));
  }

  public boolean giveBack(Key key, String fault) throws InterruptedException {
    return store.rollBack(List.of(key), fault);
  }

  public void offer(Update update) throws InterruptedException {
    store.offer(update);
  }

  public void withdraw(Key key) throws InterruptedException {
    store.withdraw(key);
  }

  public List<Key> offered() {
    return store.offered();
  }

  public Map<Key, StagedVersion> staged() throws InterruptedException {
    return store.staged();
  }

  public Optional<StagedVersion> staged(Key key) {
    return store.staged(key);
  }

  public void touchStaged(Key key) {
    store.touchStaged(key);
  }

  public long stagedTouchMillis(Key key) {
    return store.stagedTouchMillis(key);
  }

  public List<Entry> history(Key key) throws InterruptedException {
    return store.history(key);
  }

  public Optional<Version> previous(Key key) throws InterruptedException {
    return store.previous(key);
  }

  public VisibleFile file(Key key) {
    return store.file(key);
  }

  public boolean hasRecord(Key key) {
    return store.hasRecord(key);
  }

  public Optional<JsonObject> content(Key key, Version version) throws InterruptedException {
    return store.content(key, version);
  }

  public Optional<Version> newest(Key key) throws InterruptedException {
    return store.newest(key);
  }

  public Optional<Entry> entry(Key key) throws InterruptedException {
    return store.entry(key);
  }

  public SortedSet<String> products() {
    return store.products();
  }

  public SortedSet<String> names(String product) {
    return store.names(product);
  }

  public SortedMap<String, KeyState> states(String product) throws InterruptedException {
    return store.states(product);
  }

  public KeyState state(Key key) throws InterruptedException {
    return store.state(key);
  }

  public List<String> forget(String product) throws InterruptedException {
    return store.forget(product);
  }

  public List<String> forgetBlocked() throws InterruptedException {
    return store.forgetBlocked();
  }

  public Optional<UpdateResult> restore(Key key) throws InterruptedException {
    return store.restore(key);
  }

  public Path folder() {
    return store.folder();
  }

  public ValueReaders readers() {
    return store.readers();
  }

  public void onStored(@Nullable Consumer<Key> listener) {
    store.onStored(listener);
  }

  public long externalChange() {
    return store.externalChange();
  }

  public KeyLimit limit() {
    return store.limit();
  }

  public void archive(String product, Collection<String> names) throws InterruptedException {
    store.archive(product, names);
  }

  public boolean archivesDeletions() {
    return store.archivesDeletions();
  }

  /**
   * @deprecated Use {@link #touchStaged}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public void heardOfLent(Key key) {
    touchStaged(key);
  }

  /**
   * @deprecated Use {@link #stagedTouchMillis}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public long lentHeardMillis(Key key) {
    return stagedTouchMillis(key);
  }
}
