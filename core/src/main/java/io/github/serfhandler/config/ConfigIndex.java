package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Index in memory of the keys in a {@link ConfigStore}, without contents: some 800 bytes for a key.
 * Thread-safe; others can read while one thread refreshes.
 *
 * <p>A refresh reads only files whose inode, size or time has changed, so it can be done every few
 * seconds. It completes updates after a crash, as {@link ConfigStore#states} does.
 *
 * <p>Several parts of a process {@link #share} one index. Each refreshes the products that it wants
 * and gets all changes since its last refresh, whoever has found them.
 */
public final class ConfigIndex implements AutoCloseable {
  /** How long a part that {@link #follow}s waits for others to read the directories again. */
  private static final long FOLLOW_MILLIS = 10_000;

  /** Of more files in an unchanged directory, only some are looked at in one refresh. */
  private static final int LARGE = 2000;

  private static final int FILES_PER_ROUND = 1000;

  private final Data data;

  /** The products of the last refresh. */
  private volatile Set<String> wanted = Set.of();

  /** What others have found since the last refresh. */
  private final Map<Key, Change> unseen = new LinkedHashMap<>();

  /** See {@link Refreshed#rewritten}. */
  private final Set<Key> rewritten = new TreeSet<>();

  private volatile @Nullable Runnable signal;

  /** Creates an empty index; {@link #refresh(Collection)} fills it. */
  public ConfigIndex(ConfigStore store, Clock clock) {
    this(new Data(store, clock));
    store.limit().keepInMemory();
  }

  private ConfigIndex(Data data) {
    this.data = data;
    data.users.add(this);
  }

  /** Returns the store, to read contents. */
  public ConfigStore store() {
    return data.store;
  }

  /** Returns the same index for another part of the process, which has to close it. */
  public ConfigIndex share() {
    return new ConfigIndex(data);
  }

  /**
   * Leaves the reading of directories to other parts, as long as there are any.
   *
   * @param onChange is called when one of them has found a change; must not wait
   */
  public void follow(Runnable onChange) {
    signal = onChange;
  }

  /** What all parts share; also the lock of everything that is not thread-safe by itself. */
  private static final class Data {
    final ConfigStore store;
    final Clock clock;
    final List<ConfigIndex> users = new CopyOnWriteArrayList<>();
    final Map<String, Product> products = new ConcurrentHashMap<>();

    Data(ConfigStore store, Clock clock) {
      this.store = store;
      this.clock = clock;
    }

    /** Forgets the products that nobody wants. */
    void forgetUnwanted() {
      products.keySet().removeIf(product -> users.stream().noneMatch(u -> u.wants(product)));
    }
  }

  /**
   * The files of a key when they were read.
   *
   * @param settled record and file before that; null if they may have changed since
   * @param content the file, without what a new mode or owner changes
   */
  private record Reading(@Nullable List<FileFingerprint> settled, FileFingerprint content) {}

  private static final class Product {
    final ConcurrentSkipListMap<String, KeyState> keys = new ConcurrentSkipListMap<>();

    /** The files of each of them when they were read. */
    final Map<String, Reading> readings = new HashMap<>();

    List<FileFingerprint> directories = List.of();
    int round;
    volatile String problem = "";

    /** Who has read the directories last, and when. */
    @Nullable ConfigIndex reader;

    long readAt;
  }

  /**
   * A key whose state has changed. Immutable.
   *
   * @param before the state before; empty if the key is new
   * @param now the state now; empty if the key is gone
   */
  public record Change(Key key, Optional<KeyState> before, Optional<KeyState> now) {}

  /**
   * Result of a refresh. Immutable.
   *
   * @param changes the changes, in the order in which they were found
   * @param rewritten keys without a change whose file somebody has written since, other than by
   *     {@link #refresh(Key)}. It may have had another content for a moment, which programs have
   *     read
   * @param problems a line for each product that could not be read; its keys stay as they were
   */
  public record Refreshed(List<Change> changes, Set<Key> rewritten, List<String> problems) {}

  private boolean wants(String product) {
    return wanted.contains(product);
  }

  /** Refreshes these products, and forgets all others. */
  public Refreshed refresh(Collection<String> products) throws InterruptedException {
    synchronized (data) {
      Set<String> before = wanted;
      wanted = Set.copyOf(products);
      for (String product : before) {
        Product known = data.products.get(product);
        if (!wants(product) && known != null) {
          known.keys.forEach(
              (name, state) ->
                  add(new Change(new Key(product, name), Optional.of(state), Optional.empty())));
        }
      }
      data.forgetUnwanted();
      List<String> problems = new ArrayList<>();
      for (String product : new TreeSet<>(products)) {
        Product known = data.products.computeIfAbsent(product, unused -> new Product());
        if (!before.contains(product)) {
          known.keys.forEach(
              (name, state) ->
                  add(new Change(new Key(product, name), Optional.empty(), Optional.of(state))));
        }
        refresh(product, known);
        if (!known.problem.isEmpty()) {
          problems.add(product + ": " + known.problem);
        }
      }
      List<Change> changes = List.copyOf(unseen.values());
      rewritten.removeAll(unseen.keySet());
      Set<Key> others = Set.copyOf(rewritten);
      unseen.clear();
      rewritten.clear();
      return new Refreshed(changes, others, List.copyOf(problems));
    }
  }

  private void refresh(String product, Product known) throws InterruptedException {
    long now = data.clock.millis();
    boolean follows = signal != null && known.reader != null && known.reader != this;
    if (follows && Math.abs(now - known.readAt) < FOLLOW_MILLIS) {
      return;
    }
    known.reader = this;
    known.readAt = now;
    List<Change> changes = new ArrayList<>();
    try {
      refresh(product, known, changes);
      known.problem = "";
    } catch (RejectedException | StoreException e) {
      known.problem = String.valueOf(e.getMessage());
    } finally {
      changes.forEach(this::publish);
    }
  }

  /** Tells all parts that want the product. */
  private void publish(Change change) {
    for (ConfigIndex user : data.users) {
      if (user.wants(change.key().product())) {
        user.add(change);
        Runnable onChange = user.signal;
        if (user != this && onChange != null) {
          onChange.run();
        }
      }
    }
  }

  /** Joins a change with an earlier one that this part has not seen. */
  private void add(Change change) {
    Change earlier = unseen.remove(change.key());
    Optional<KeyState> before = earlier == null ? change.before() : earlier.before();
    if (!before.equals(change.now())) {
      unseen.put(change.key(), new Change(change.key(), before, change.now()));
    } else {
      rewritten.add(change.key());
    }
  }

  /** Ends the use of a shared index. */
  @Override
  public void close() {
    synchronized (data) {
      data.users.remove(this);
      data.forgetUnwanted();
    }
  }

  private void refresh(String product, Product known, List<Change> changes)
      throws InterruptedException {
    ConfigFiles files = data.store.files();
    files.checkProduct(product);
    long now = data.clock.millis();
    List<FileFingerprint> directories = fingerprints(files.directories(product));
    boolean recordsChanged =
        known.directories.isEmpty() || !directories.get(0).equals(known.directories.get(0));
    Set<String> names = known.keys.keySet();
    boolean isUnchanged = directories.equals(known.directories);
    if (!isUnchanged) {
      names = files.names(product);
      retain(product, known, names, changes);
      // Before they are read: an earlier version may have stored any number of them.
      int others = data.products.values().stream().mapToInt(each -> each.keys.size()).sum();
      data.store.limit().checkMemory(others - known.keys.size() + names.size());
    }
    int rounds = names.size() > LARGE ? 1 + names.size() / FILES_PER_ROUND : 1;
    int round = known.round++ % rounds;
    for (String name : names) {
      Reading last = known.readings.get(name);
      List<FileFingerprint> read = last == null ? null : last.settled();
      if (isUnchanged && read != null && Math.floorMod(name.hashCode(), rounds) != round) {
        continue; // Only a file that somebody edits in place can have changed: it has its turn.
      }
      Key key = new Key(product, name);
      // Users edit a file in place, but records are always replaced, which their directory shows.
      if (read == null
          || !fingerprint(files.file(key)).equals(read.get(1))
          || (recordsChanged && !fingerprint(files.record(key)).equals(read.get(0)))) {
        int found = changes.size();
        read(known, key, fingerprints(files.of(key)), changes);
        Reading next = known.readings.get(name);
        if (found == changes.size()
            && last != null
            && next != null
            && !last.content().equals(next.content())) {
          data.users.stream().filter(u -> u.wants(product)).forEach(u -> u.rewritten.add(key));
        }
      }
    }
    known.directories = isSettled(directories, now) ? directories : List.of();
  }

  /** Removes the keys of a product that are not among these. */
  private static void retain(
      String product, Product known, Set<String> names, List<Change> changes) {
    for (String name : known.keys.keySet()) {
      if (!names.contains(name)) {
        Optional<KeyState> before = Optional.ofNullable(known.keys.remove(name));
        known.readings.remove(name);
        changes.add(new Change(new Key(product, name), before, Optional.empty()));
      }
    }
  }

  /** Refreshes one key, for example after an update. */
  public Optional<Change> refresh(Key key) throws InterruptedException {
    synchronized (data) {
      Product known = data.products.get(key.product());
      if (known == null || !wants(key.product())) {
        return Optional.empty();
      }
      data.store.files().checkProduct(key.product());
      List<Change> changes = new ArrayList<>();
      read(known, key, fingerprints(data.store.files().of(key)), changes);
      changes.forEach(this::publish);
      return Optional.ofNullable(unseen.remove(key));
    }
  }

  private void read(Product known, Key key, List<FileFingerprint> found, List<Change> changes)
      throws InterruptedException {
    String name = key.name();
    long now = data.clock.millis();
    KeyState state = data.store.look(key);
    Optional<KeyState> before = Optional.ofNullable(known.keys.get(name));
    Optional<KeyState> current = Optional.empty();
    if (state.newest().isPresent() || state.drift().isPresent()) {
      current = Optional.of(state);
      known.keys.put(name, state);
      // These two can end without a change of the files themselves.
      Drift drift = state.drift().orElse(null);
      boolean isSettled =
          drift != Drift.BEHIND && drift != Drift.UNREADABLE && isSettled(found, now);
      FileFingerprint content = FileFingerprint.of(data.store.files().file(key));
      known.readings.put(name, new Reading(isSettled ? found : null, content));
    } else {
      known.keys.remove(name);
      known.readings.remove(name);
    }
    if (!before.equals(current)) {
      changes.add(new Change(key, before, current));
    }
  }

  private static List<FileFingerprint> fingerprints(List<Path> paths) {
    return paths.stream().map(ConfigIndex::fingerprint).toList();
  }

  private static FileFingerprint fingerprint(Path path) {
    return FileFingerprint.withStatusTime(path, LinkOption.NOFOLLOW_LINKS);
  }

  private static boolean isSettled(List<FileFingerprint> fingerprints, long now) {
    return fingerprints.stream().allMatch(each -> each.isSettled(now));
  }

  /** Returns the products of the last refresh. */
  public Set<String> products() {
    return wanted;
  }

  /** Returns a live view of the keys of a product by name, as of the last refresh. */
  public SortedMap<String, KeyState> keys(String product) {
    Product known = data.products.get(product);
    return known == null
        ? Collections.emptySortedMap()
        : Collections.unmodifiableSortedMap(known.keys);
  }

  /** Returns why the last refresh could not read a product; empty if it could. */
  public String problem(String product) {
    Product known = data.products.get(product);
    return known == null ? "" : known.problem;
  }
}
