package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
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
 * An in-memory index of the keys in a {@link LocalStore}, without their contents. It needs about
 * 800 bytes per key. Thread-safe; other threads can read while one thread refreshes.
 *
 * <p>A scan reads only files whose inode, size or timestamp has changed. Like {@link
 * LocalStore#states}, it completes updates that a crash interrupted.
 *
 * <p>Several components of a process {@link #share} one index. Each refreshes the products that it
 * needs and receives all changes since its own last refresh, whichever component found them.
 *
 * <p>Once a component {@link #follow}s the index, the task {@code config-index} reads the keys that
 * {@link FileEvents} names. It scans a product if events are lost, and as the safety net. For a
 * large product, each run of the safety net checks only a part of the keys.
 */
@SuppressWarnings("try") // No body references its deferral.
public final class ConfigIndex implements AutoCloseable {
  private static final Duration RETRY = Duration.ofSeconds(5);

  /** If an unchanged directory has more files than this, each refresh checks only some of them. */
  private static final int LARGE = 2000;

  /** Up to this many keys, a scan is cheaper than waiting for the file events of a change. */
  private static final int SMALL = 200;

  private static final int FILES_PER_ROUND = 1000;

  private final Data data;

  /** Guards everything that is not thread-safe by itself. All handles have the same locks. */
  private final Object lock;

  /** A separate lock, so that a new component does not wait for a scan. */
  private final Object watcherLock;

  /** The products of the last refresh. */
  private volatile Set<String> wanted = Set.of();

  /** The changes that this component has not yet returned from a refresh. */
  private final Map<Key, Change> unseen = new LinkedHashMap<>();

  /** See {@link Refreshed#rewritten}. */
  private final Set<Key> rewritten = new TreeSet<>();

  private volatile @Nullable Runnable signal;

  /** Creates an empty index; {@link #refresh(Collection)} fills it. */
  public ConfigIndex(ConfigStore store, Clock clock) {
    this(new Data(store.store, clock), new Object(), new Object());
    store.limit().limitToHeap();
  }

  private ConfigIndex(Data data, Object lock, Object watcherLock) {
    this.data = data;
    this.lock = lock;
    this.watcherLock = watcherLock;
    data.handles.add(this);
  }

  /** Returns the underlying store, from which contents can be read. */
  public ConfigStore store() {
    return data.store.facade();
  }

  /** Returns a handle on this index for another component of the process, which must close it. */
  public ConfigIndex share() {
    return new ConfigIndex(data, lock, watcherLock);
  }

  /**
   * Makes this component rely on file events, so that its refreshes scan only new products.
   *
   * @param onChange called when a refresh would have a new result, or the {@link #storedProducts}
   *     have changed; must not block
   */
  public void follow(Runnable onChange) {
    signal = onChange;
    synchronized (watcherLock) {
      if (data.watcher == null) {
        WorkerThread worker = Scheduler.SYSTEM.worker(Activity.CONFIG_INDEX);
        Reactions tasks = new Reactions(System::nanoTime, FileEvents.SETTLE_TIME, worker::signal);
        ConfigIndex reader = share();
        data.handles.remove(reader); // It finds changes, but receives none.
        tasks.add("configuration files", Duration.ZERO, reader::watch);
        worker.start(tasks::run, System.getLogger("io.github.serfhandler.sync"));
        data.watcher = worker;
      }
    }
  }

  /** Returns the products of which this node has ever stored a key. Accesses the disk. */
  public Set<String> storedProducts() {
    return data.store.files().storedProducts();
  }

  private void watch() {
    data.watched.track();
    FileEvents.trackEntries(data.store.files().records());
    try {
      for (Map.Entry<String, Product> each : data.products.entrySet()) {
        Product known = each.getValue();
        known.isTracking = true;
        known.events.forEach(FileEvents.Changes::track);
        known.isTracking = false;
        try (Deferral unused = Deferral.begin()) {
          synchronized (lock) {
            if (!known.equals(data.products.get(each.getKey()))) { // It was dropped meanwhile.
              known.events.forEach(FileEvents.Changes::close);
            } else if (data.isFollowed()) {
              watch(each.getKey(), known);
            }
          }
        }
      }
      Set<String> stored = storedProducts();
      if (!stored.equals(data.stored)) {
        data.stored = stored;
        data.handles.forEach(this::wake);
      }
    } catch (StoreException e) {
      Reactions.pollIn(RETRY); // The components report the unreadable directory.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void watch(String product, Product known) throws InterruptedException {
    Set<String> names = known.takeChanged();
    if (known.needsScan) {
      known.needsScan = false;
      names = null;
    }
    // Half of the interval ensures that each run of the safety net counts.
    if (names != null
        && System.nanoTime() - known.comparedAt > Reactions.COMPARISON.toNanos() / 2) {
      known.comparedAt = System.nanoTime();
      int rounds = rounds(known.readings.size());
      int round = known.round % rounds;
      if (round == 0) {
        names = null;
      } else {
        known.round++;
        known.readings.keySet().stream()
            .filter(name -> Math.floorMod(name.hashCode(), rounds) == round)
            .forEach(names::add);
      }
    }
    update(product, known, names);
    if (!known.problem.isEmpty() || !known.failing.isEmpty()) {
      Reactions.pollIn(RETRY);
    }
  }

  private static int rounds(int keys) {
    return keys > LARGE ? 1 + keys / FILES_PER_ROUND : 1;
  }

  /** The state that all components share. */
  private static final class Data {
    final LocalStore store;
    final Clock clock;
    final List<ConfigIndex> handles = new CopyOnWriteArrayList<>();
    final Map<String, Product> products = new ConcurrentHashMap<>();

    /** Fires when there is a new product to watch, or a failure to retry. */
    final Trigger watched = new Trigger();

    final Runnable watchAgain = watched::fire;

    @Nullable WorkerThread watcher;
    volatile Set<String> stored = Set.of();

    Data(LocalStore store, Clock clock) {
      this.store = store;
      this.clock = clock;
    }

    boolean isFollowed() {
      return handles.stream().anyMatch(user -> user.signal != null);
    }

    /** Drops the products that no component needs. */
    void forgetUnwanted() {
      products.forEach((product, known) -> {
        if (handles.stream().noneMatch(u -> u.wants(product))) {
          products.remove(product);
          known.events.forEach(FileEvents.Changes::close);
        }
      });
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

    /** The events of the history files, and those of the value files. */
    final List<FileEvents.Changes> events;

    /** The keys whose state can change without an event. */
    final Set<String> failing = new HashSet<>();

    long comparedAt = System.nanoTime();

    /** Whether a write is known whose event may not have arrived yet. */
    boolean isInvalid;

    /** Whether the task is renewing the watches, which it does outside the lock. */
    volatile boolean isTracking;

    /** Whether a component has scanned meanwhile, so that a later change may have had no event. */
    boolean needsScan;

    /** {@link ChangeSetBarrier#state} at the last update; null before the first. */
    @Nullable FileFingerprint lastSet;

    Product(List<Path> folders) {
      events =
          folders.stream()
              .map(folder ->
                  new FileEvents.Changes(folder, name -> !ConfigFiles.keyOf(name).isEmpty()))
              .toList();
    }

    /** Returns the keys that may have changed; null if the directories must be scanned. */
    @Nullable Set<String> takeChanged() {
      Set<String> names = new TreeSet<>(failing);
      boolean isComplete = problem.isEmpty();
      for (FileEvents.Changes folder : events) {
        Optional<Set<String>> files = folder.take();
        isComplete &= files.isPresent();
        files.orElse(Set.of()).forEach(file -> names.add(ConfigFiles.keyOf(file)));
      }
      if (!isComplete) {
        // A scan skips most settled files of a large product.
        names.forEach(name ->
            readings.computeIfPresent(name, (same, last) -> new Reading(null, last.content())));
      }
      return isComplete ? names : null;
    }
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
    try (Deferral unused = Deferral.begin()) {
      synchronized (lock) {
        return refreshProducts(products);
      }
    }
  }

  private Refreshed refreshProducts(Collection<String> products) throws InterruptedException {
    Set<String> before = wanted;
    wanted = Set.copyOf(products);
    for (String product : before) {
      Product known = data.products.get(product);
      if (!wants(product) && known != null) {
        known.keys.forEach((name, state) ->
            add(new Change(new Key(product, name), Optional.of(state), Optional.empty())));
      }
    }
    data.forgetUnwanted();
    List<String> problems = new ArrayList<>();
    for (String product : new TreeSet<>(products)) {
      Product known =
          data.products.computeIfAbsent(
              product, unused -> new Product(data.store.files().directories(product)));
      if (!before.contains(product)) {
        Deferral.run(data.watchAgain);
        known.keys.forEach((name, state) ->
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

  private void refresh(String product, Product known) throws InterruptedException {
    if (signal == null || known.lastSet == null) {
      update(product, known, null);
    } else if (known.isInvalid || !data.store.barrier().state().equals(known.lastSet)) {
      update(product, known, known.isInvalid ? changedKeys(known) : Set.of());
    }
    known.isInvalid = false;
  }

  /** Reads the change sets that have been stored, without waiting for their file events. */
  void includeSets(String product) throws InterruptedException {
    try (Deferral unused = Deferral.begin()) {
      synchronized (lock) {
        Product known = data.products.get(product);
        if (known != null && known.lastSet != null) {
          update(product, known, Set.of());
        }
      }
    }
  }

  /** Returns all keys that may have changed so far; null if the directories must be scanned. */
  private static @Nullable Set<String> changedKeys(Product known) throws InterruptedException {
    boolean hasEvents = known.readings.size() > SMALL && known.events.get(0).flush();
    Set<String> names = hasEvents ? known.takeChanged() : null;
    known.needsScan |= hasEvents && names == null && known.isTracking;
    return names;
  }

  /** Checks some keys of a product, or scans its directories if {@code names} is null. */
  private void update(String product, Product known, @Nullable Set<String> names)
      throws InterruptedException {
    List<Change> changes = new ArrayList<>();
    String before = known.problem;
    try {
      data.store.files().checkProduct(product);
      if (names == null) {
        known.lastSet = data.store.barrier().await();
      }
      check(product, known, names, changes);
      // The index must not be left with a part of a change set.
      for (FileFingerprint set = data.store.barrier().await();
          !set.equals(known.lastSet);
          set = data.store.barrier().await()) {
        check(product, known, changedKeys(known), changes);
        known.lastSet = set;
      }
      known.problem = "";
    } catch (RejectedException | StoreException e) {
      known.problem = String.valueOf(e.getMessage());
    } finally {
      changes.forEach(this::publish);
    }
    if (!known.problem.equals(before)) {
      Deferral.run(data.watchAgain);
      data.handles.forEach(this::wake);
    }
  }

  private void check(
      String product, Product known, @Nullable Set<String> names, List<Change> changes)
      throws InterruptedException {
    if (names == null) {
      scan(product, known, changes);
      return;
    }
    for (String name : names) {
      check(known, new Key(product, name), /* recordsChanged= */ true, changes);
    }
  }

  private void wake(ConfigIndex user) {
    Reactions.resultChanged();
    Runnable onChange = user.signal;
    if (user != this && onChange != null) {
      Deferral.run(onChange);
    }
  }

  /** Passes a change to all components that need its product. */
  private void publish(Change change) {
    for (ConfigIndex user : data.handles) {
      if (user.wants(change.key().product())) {
        user.add(change);
        wake(user);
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
    synchronized (lock) {
      data.handles.remove(this);
      data.forgetUnwanted();
    }
    synchronized (watcherLock) {
      if (data.watcher != null && !data.isFollowed()) {
        data.watcher.close();
        data.watcher = null;
      }
    }
  }

  private void scan(String product, Product known, List<Change> changes)
      throws InterruptedException {
    ConfigFiles files = data.store.files();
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
    int rounds = rounds(names.size());
    int round = known.round++ % rounds;
    for (String name : names) {
      Reading last = known.readings.get(name);
      List<FileFingerprint> read = last == null ? null : last.settled();
      if (isUnchanged && read != null && Math.floorMod(name.hashCode(), rounds) != round) {
        continue; // Only an in-place edit can have changed this file, and a later round checks it.
      }
      check(known, new Key(product, name), recordsChanged, changes);
    }
    known.directories = isSettled(directories, now) ? directories : List.of();
  }

  /** Reads a key if one of its files has changed. */
  private void check(Product known, Key key, boolean recordsChanged, List<Change> changes)
      throws InterruptedException {
    ConfigFiles files = data.store.files();
    Reading last = known.readings.get(key.name());
    List<FileFingerprint> read = last == null ? null : last.settled();
    // Users may edit a value file in place, but history files are always replaced, which changes
    // their directory.
    if (read != null
        && fingerprint(files.file(key)).equals(read.get(1))
        && (!recordsChanged || fingerprint(files.record(key)).equals(read.get(0)))) {
      return;
    }
    int found = changes.size();
    read(known, key, fingerprints(files.of(key)), changes);
    Reading next = known.readings.get(key.name());
    if (found == changes.size()
        && last != null
        && next != null
        && !last.content().equals(next.content())) {
      for (ConfigIndex user : data.handles) {
        if (user.wants(key.product())) {
          user.rewritten.add(key);
          wake(user);
        }
      }
    }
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

  /** Makes the next refresh find all versions that were stored before this call. */
  public void invalidate() {
    synchronized (lock) {
      data.products.values().forEach(product -> product.isInvalid = true);
    }
  }

  /** Reads one key again. The next refresh reports its change, or the failure to read it. */
  public void reread(Key key) throws InterruptedException {
    try {
      var unused = refresh(key, /* takesChange= */ false);
    } catch (RejectedException | StoreException e) {
      invalidate();
    }
  }

  /** Refreshes one key, for example after an update. */
  public Optional<Change> refresh(Key key) throws InterruptedException {
    return refresh(key, /* takesChange= */ true);
  }

  private Optional<Change> refresh(Key key, boolean takesChange) throws InterruptedException {
    try (Deferral unused = Deferral.begin()) {
      synchronized (lock) {
        Product known = data.products.get(key.product());
        if (known == null || !wants(key.product())) {
          return Optional.empty();
        }
        data.store.files().checkProduct(key.product());
        List<Change> changes = new ArrayList<>();
        read(known, key, fingerprints(data.store.files().of(key)), changes);
        changes.forEach(this::publish);
        if (!data.store.barrier().state().equals(known.lastSet)) {
          update(key.product(), known, Set.of());
        }
        return Optional.ofNullable(takesChange ? unseen.remove(key) : null);
      }
    }
  }

  private void read(Product known, Key key, List<FileFingerprint> found, List<Change> changes)
      throws InterruptedException {
    String name = key.name();
    long now = data.clock.millis();
    Optional<KeyState> before = Optional.ofNullable(known.keys.get(name));
    KeyState state = data.store.recovery().readState(key);
    Drift earlier = before.flatMap(KeyState::drift).orElse(null);
    if ((earlier == Drift.EDITED || earlier == Drift.BROKEN) && state.drift().isEmpty()) {
      // An update restores an edited file before it replaces it, so wait for the update's lock.
      state = data.store.recovery().repair(key);
    }
    // BEHIND and UNREADABLE can resolve without any change to the files themselves.
    Drift drift = state.drift().orElse(null);
    boolean isFailing = drift == Drift.BEHIND || drift == Drift.UNREADABLE;
    if (!isFailing) {
      known.failing.remove(name);
    } else if (known.failing.add(name)) {
      Deferral.run(data.watchAgain);
    }
    Optional<KeyState> current = Optional.empty();
    if (state.newest().isPresent() || state.drift().isPresent()) {
      current = Optional.of(state);
      known.keys.put(name, state);
      boolean isSettled = !isFailing && isSettled(found, now);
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

  /** Returns whether a refresh has read a product. Waits for a refresh that is in progress. */
  public boolean hasRead(String product) {
    synchronized (lock) {
      return wants(product);
    }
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
