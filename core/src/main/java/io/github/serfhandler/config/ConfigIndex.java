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
 * An in-memory index of the keys in a {@link ConfigStore}, without their contents. It needs about
 * 800 bytes per key. Thread-safe; other threads can read while one thread refreshes.
 *
 * <p>A refresh reads only files whose inode, size or timestamp has changed, so it can run every few
 * seconds. Like {@link ConfigStore#states}, it completes updates that a crash interrupted.
 *
 * <p>Several components of a process {@link #share} one index. Each refreshes the products that it
 * needs and receives all changes since its own last refresh, whichever component found them.
 */
public final class ConfigIndex implements AutoCloseable {
  /**
   * How long a component that has called {@link #follow} relies on another component's scan before
   * it scans the directories itself.
   */
  private static final long FOLLOW_MILLIS = 10_000;

  /** If an unchanged directory has more files than this, each refresh checks only some of them. */
  private static final int LARGE = 2000;

  private static final int FILES_PER_ROUND = 1000;

  private final Data data;

  /** The products of the last refresh. */
  private volatile Set<String> wanted = Set.of();

  /** The changes that this component has not yet returned from a refresh. */
  private final Map<Key, Change> unseen = new LinkedHashMap<>();

  /** See {@link Refreshed#rewritten}. */
  private final Set<Key> rewritten = new TreeSet<>();

  private volatile @Nullable Runnable signal;

  /** Creates an empty index; {@link #refresh(Collection)} fills it. */
  public ConfigIndex(ConfigStore store, Clock clock) {
    this(new Data(store, clock));
    store.limit().limitToHeap();
  }

  private ConfigIndex(Data data) {
    this.data = data;
    data.handles.add(this);
  }

  /** Returns the underlying store, from which contents can be read. */
  public ConfigStore store() {
    return data.store;
  }

  /** Returns a handle on this index for another component of the process, which must close it. */
  public ConfigIndex share() {
    return new ConfigIndex(data);
  }

  /**
   * Makes this component rely on the directory scans of other components, as long as there are any.
   *
   * @param onChange called when another component has found a change; must not block
   */
  public void follow(Runnable onChange) {
    signal = onChange;
  }

  /**
   * The state that all components share. Also the lock for everything that is not thread-safe by
   * itself.
   */
  private static final class Data {
    final ConfigStore store;
    final Clock clock;
    final List<ConfigIndex> handles = new CopyOnWriteArrayList<>();
    final Map<String, Product> products = new ConcurrentHashMap<>();

    Data(ConfigStore store, Clock clock) {
      this.store = store;
      this.clock = clock;
    }

    /** Drops the products that no component needs. */
    void forgetUnwanted() {
      products.keySet().removeIf(product -> handles.stream().noneMatch(u -> u.wants(product)));
    }
  }

  /**
   * The fingerprints of a key's files at the time they were read.
   *
   * @param settled the fingerprints of the history file and the value file before the read; null if
   *     the files may have changed since
   * @param content the fingerprint of the value file, ignoring changes of mode or owner
   */
  private record Reading(@Nullable List<FileFingerprint> settled, FileFingerprint content) {}

  private static final class Product {
    final ConcurrentSkipListMap<String, KeyState> keys = new ConcurrentSkipListMap<>();

    /** The file fingerprints by key name. */
    final Map<String, Reading> readings = new HashMap<>();

    List<FileFingerprint> directories = List.of();
    int round;
    volatile String problem = "";

    /** The component that last scanned the directories; {@code readAt} is the time of that scan. */
    @Nullable ConfigIndex reader;

    long readAt;

    /** {@link ValueReaders#changeSets} at that scan. */
    long changeSets;
  }

  /**
   * A key whose state has changed. Immutable.
   *
   * @param before the state before; empty if the key is new
   * @param now the state now; empty if the key is gone
   */
  public record Change(Key key, Optional<KeyState> before, Optional<KeyState> now) {}

  /**
   * The result of a refresh. Immutable.
   *
   * @param changes the changes, in the order in which they were found
   * @param rewritten the unchanged keys whose file was rewritten, other than through {@link
   *     #refresh(Key)}. Programs may have read a different content from the file in between
   * @param problems one line for each product that could not be read; its keys keep their previous
   *     state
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
    // The other component may have refreshed only some keys of a change set so far.
    long changeSets = data.store.readers().changeSets();
    if (follows && changeSets == known.changeSets && Math.abs(now - known.readAt) < FOLLOW_MILLIS) {
      return;
    }
    known.reader = this;
    known.readAt = now;
    known.changeSets = changeSets;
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

  /** Passes a change to all components that need its product. */
  private void publish(Change change) {
    for (ConfigIndex user : data.handles) {
      if (user.wants(change.key().product())) {
        user.add(change);
        Runnable onChange = user.signal;
        if (user != this && onChange != null) {
          onChange.run();
        }
      }
    }
  }

  /** Queues a change, merging it with an earlier one that this component has not yet seen. */
  private void add(Change change) {
    Change earlier = unseen.remove(change.key());
    Optional<KeyState> before = earlier == null ? change.before() : earlier.before();
    if (!before.equals(change.now())) {
      unseen.put(change.key(), new Change(change.key(), before, change.now()));
    } else {
      rewritten.add(change.key());
    }
  }

  /** Releases this handle on the shared index. */
  @Override
  public void close() {
    synchronized (data) {
      data.handles.remove(this);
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
      // Check before reading the keys: an earlier release may have stored any number of them.
      int others = data.products.values().stream().mapToInt(each -> each.keys.size()).sum();
      data.store.limit().checkMemory(others - known.keys.size() + names.size());
    }
    int rounds = names.size() > LARGE ? 1 + names.size() / FILES_PER_ROUND : 1;
    int round = known.round++ % rounds;
    for (String name : names) {
      Reading last = known.readings.get(name);
      List<FileFingerprint> read = last == null ? null : last.settled();
      if (isUnchanged && read != null && Math.floorMod(name.hashCode(), rounds) != round) {
        continue; // Only an in-place edit can have changed this file, and a later round checks it.
      }
      Key key = new Key(product, name);
      // Users may edit a value file in place, but history files are always replaced, which changes
      // their directory.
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
          data.handles.stream().filter(u -> u.wants(product)).forEach(u -> u.rewritten.add(key));
        }
      }
    }
    known.directories = isSettled(directories, now) ? directories : List.of();
  }

  /** Removes the keys of a product that are not in {@code names}. */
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

  /** Makes the next refresh scan the directories, even if this component {@link #follow}s. */
  public void invalidate() {
    synchronized (data) {
      data.products.values().forEach(product -> product.reader = null);
    }
  }

  /** Reads one key again. The next refresh reports its change, or the failure to read it. */
  public void reread(Key key) throws InterruptedException {
    synchronized (data) {
      try {
        refresh(key).ifPresent(this::add);
      } catch (RejectedException | StoreException e) {
        invalidate();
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
    KeyState state = data.store.readState(key);
    Optional<KeyState> before = Optional.ofNullable(known.keys.get(name));
    Optional<KeyState> current = Optional.empty();
    if (state.newest().isPresent() || state.drift().isPresent()) {
      current = Optional.of(state);
      known.keys.put(name, state);
      // BEHIND and UNREADABLE can resolve without any change to the files themselves.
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
