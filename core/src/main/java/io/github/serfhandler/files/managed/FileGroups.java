package io.github.serfhandler.files.managed;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * All groups of a process: what the commands of one must know of the files of others. Thread-safe.
 */
final class FileGroups {
  /** Longer than the plain files take, except on a disk that does not answer. */
  private static final long MAX_HOLD = Duration.ofSeconds(5).toNanos();

  private final List<FileGroup> all = new CopyOnWriteArrayList<>();

  /** The configuration that the nodes get one after the other. */
  private final Set<String> inTurns = ConcurrentHashMap.newKeySet();

  /** See {@link ManagedFiles#start}; null while nobody knows. */
  private volatile @Nullable LongSupplier drainedAt;

  /** Until when commands wait for the plain files; null if they do not. */
  private volatile @Nullable Long heldUntil;

  private volatile boolean isFinishing;

  /** How many steps all groups have done. */
  private final AtomicLong steps = new AtomicLong();

  /** Lets no command run before {@link #release}: it may read the plain files. */
  void hold() {
    heldUntil = System.nanoTime() + MAX_HOLD;
  }

  /** Lets commands run. */
  void release() {
    if (heldUntil != null) {
      heldUntil = null;
      updated();
    }
  }

  /** Returns whether commands have to wait. */
  boolean areHeld() {
    Long end = heldUntil;
    return end != null && System.nanoTime() - end < 0;
  }

  void drains(LongSupplier time) {
    drainedAt = time;
  }

  /** Returns whether a service of this node was drained or brought back since then. */
  boolean hasDrainedSince(long time) {
    LongSupplier known = drainedAt;
    return known != null && known.getAsLong() - time > 0;
  }

  void add(FileGroup group) {
    all.add(group);
  }

  List<FileGroup> all() {
    return all;
  }

  /** Starts no more commands that only rules need. */
  void finish() {
    isFinishing = true;
  }

  boolean isFinishing() {
    return isFinishing;
  }

  /** Returns the files that may show one of these keys, {@code PRODUCT/KEY}. */
  private Stream<GroupFile> files(Set<String> keys) {
    return all.stream()
        .flatMap(group -> group.files().stream())
        .filter(file -> keys.stream().anyMatch(file::shows));
  }

  /** Returns whether a file that shows one of these keys is being made, or will be soon. */
  boolean areBeingMade(Set<String> keys) {
    return files(keys).anyMatch(GroupFile::isBeingMade);
  }

  /** Returns those of the keys whose present values some file does not show. */
  Set<String> outdated(Set<String> keys) {
    List<GroupFile> old = files(keys).filter(GroupFile::showsOldValues).toList();
    return keys.stream()
        .filter(key -> old.stream().anyMatch(file -> file.shows(key)))
        .collect(Collectors.toSet());
  }

  /** See {@link ManagedFiles#takesTurns}. */
  void takesTurns(String key, boolean takes) {
    boolean unused = takes ? inTurns.add(key) : inTurns.remove(key);
  }

  /** Returns whether the nodes get one of these keys one after the other. */
  boolean takeTurns(Set<String> keys) {
    return keys.stream().anyMatch(inTurns::contains);
  }

  /** Wakes the commands that wait for a file, after one was updated. */
  void updated() {
    all.forEach(FileGroup::fileUpdated);
  }

  /** Wakes those who wait, after a group has done something. */
  synchronized void stepped() {
    steps.incrementAndGet();
    notifyAll();
  }

  /**
   * Waits until the files without programs show the offered snapshot, so that a handler which runs
   * next finds them as they should be. Not for those that were too slow the last time.
   */
  void awaitSimpleFiles() throws InterruptedException {
    long end = System.nanoTime() + FileGroup.PATIENCE.toNanos();
    for (FileGroup group : all) {
      for (long seen = steps.get(); group.isWorthWaiting(); seen = steps.get()) {
        if (!awaitStep(seen, end)) {
          group.tooSlow();
          break;
        }
      }
    }
  }

  /** Waits until all effects of the last change of a key are done, at most so long. */
  Progress await(String key, Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (true) {
      long seen = steps.get();
      Progress progress = progress(key); // Without the lock: it may wait for a disk.
      if (progress.isDone() || !awaitStep(seen, end)) {
        return progress;
      }
    }
  }

  /** Waits for a step after those that were seen; returns false if the end has passed already. */
  @SuppressWarnings("WaitNotInLoop") // The callers have the loop.
  private synchronized boolean awaitStep(long seen, long end) throws InterruptedException {
    long left = end - System.nanoTime();
    if (left > 0 && steps.get() == seen) {
      wait(left / 1_000_000 + 1);
    }
    return left > 0;
  }

  /** Returns how far the effects of the last change of a key are. */
  Progress progress(String key) {
    return all.stream().map(group -> group.progress(key)).reduce(Progress.DONE, Progress::and);
  }
}
