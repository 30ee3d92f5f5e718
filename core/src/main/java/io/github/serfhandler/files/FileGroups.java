package io.github.serfhandler.files;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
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

  /** See {@link ManagedFiles#drains}; null while nobody knows. */
  private volatile @Nullable LongSupplier drainedAt;

  /** Until when commands wait for the plain files; null if they do not. */
  private volatile @Nullable Long heldUntil;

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

  /**
   * Returns whether a file does not show the present values of these keys.
   *
   * @param keys as {@code PRODUCT/KEY}
   * @param orFails whether one that cannot be made now counts, too; otherwise only one that is
   *     being made, or will be soon
   */
  boolean areOutdated(Set<String> keys, boolean orFails) {
    return !keys.isEmpty() && all.stream().anyMatch(group -> group.isOutdated(keys, orFails));
  }

  /** Returns those of the keys whose present values some file does not show. */
  Set<String> outdated(Set<String> keys) {
    return areOutdated(keys, /* orFails= */ true)
        ? keys.stream()
            .filter(key -> areOutdated(Set.of(key), /* orFails= */ true))
            .collect(Collectors.toSet())
        : Set.of();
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

  /** Wakes those who {@link #await}, after a group has done something. */
  synchronized void stepped() {
    notifyAll();
  }

  /** Waits until all effects of the last change of a key are done, at most so long. */
  synchronized Progress await(String key, Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (true) {
      Progress progress = progress(key);
      long left = end - System.nanoTime();
      if (progress.isDone() || left <= 0) {
        return progress;
      }
      wait(left / 1_000_000 + 1);
    }
  }

  /** Returns how far the effects of the last change of a key are. */
  Progress progress(String key) {
    return all.stream().map(group -> group.progress(key)).reduce(Progress.DONE, Progress::and);
  }
}
