package io.github.serfhandler.files.managed;

import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The registry of all file groups in a process. It coordinates the command of one group with the
 * files of the others. Thread-safe.
 */
final class FileGroups {
  /**
   * The longest time that commands wait for the plain files. Writing those takes less unless the
   * disk hangs.
   */
  private static final long MAX_HOLD = Duration.ofSeconds(5).toNanos();

  private final Scheduler scheduler;
  private final List<FileGroup> all = new CopyOnWriteArrayList<>();

  /** The keys that are being distributed by a rolling update. */
  private final Set<String> rollingKeys = ConcurrentHashMap.newKeySet();

  /** Returns the time of the last drain or undrain; null until {@link #setDrainTime}. */
  private volatile @Nullable LongSupplier drainedAt;

  /** The deadline until which commands wait for the plain files; null if they are not waiting. */
  private volatile @Nullable Long heldUntil;

  private volatile boolean isFinishing;

  /** The last {@link FileTransaction#state} that all files reflect, by {@code PRODUCT/}. */
  private final Map<String, FileFingerprint> appliedSets = new ConcurrentHashMap<>();

  /** Opens when any group has completed its next step. */
  private final AtomicReference<CountDownLatch> nextStep =
      new AtomicReference<>(new CountDownLatch(1));

  FileGroups(Scheduler scheduler) {
    this.scheduler = scheduler;
  }

  /** Holds back all commands until {@link #release}, because they may read the plain files. */
  void hold() {
    if (heldUntil == null) { // Further changes must not extend the wait.
      heldUntil = scheduler.nanoTime() + MAX_HOLD;
    }
  }

  /** Ends a {@link #hold}. If there was one, the caller must call {@link #updated}. */
  boolean release() {
    boolean wasHeld = heldUntil != null;
    heldUntil = null;
    return wasHeld;
  }

  boolean areHeld() {
    Long end = heldUntil;
    return end != null && scheduler.nanoTime() - end < 0;
  }

  void setDrainTime(LongSupplier time) {
    drainedAt = time;
  }

  /** Returns whether a local service was drained or put back in rotation after the given time. */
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

  /** Stops starting commands that only rules have requested. Reloads of files still run. */
  void finish() {
    isFinishing = true;
  }

  boolean isFinishing() {
    return isFinishing;
  }

  /** Returns the files that may depend on any of the keys, given as {@code PRODUCT/KEY}. */
  private Stream<GroupFile> files(Set<String> keys) {
    return all.stream()
        .flatMap(group -> group.files().stream())
        .filter(file -> keys.stream().anyMatch(file::dependsOn));
  }

  /** Returns whether a file that depends on any of the keys is being updated or is about to be. */
  boolean areUpdating(Set<String> keys) {
    return files(keys).anyMatch(GroupFile::isUpdating);
  }

  /** Returns those keys whose current value has not yet reached every file that depends on them. */
  Set<String> outdated(Set<String> keys) {
    List<GroupFile> old = files(keys).filter(GroupFile::hasOutdatedValues).toList();
    return keys.stream()
        .filter(key -> old.stream().anyMatch(file -> file.dependsOn(key)))
        .collect(Collectors.toSet());
  }

  /**
   * Records whether keys are being distributed by a rolling update; see {@link
   * ManagedFiles#setRolling}.
   */
  void setRolling(Collection<String> keys, boolean takes) {
    boolean unused = takes ? rollingKeys.addAll(keys) : rollingKeys.removeAll(Set.copyOf(keys));
  }

  /**
   * Returns whether a change set has reached only some files of the products of some keys. A file
   * whose disk hangs is not waited for.
   */
  boolean isPartlyApplied(Set<String> keys, Path confDir) {
    if (keys.isEmpty()) {
      return false;
    }
    FileFingerprint state = FileTransaction.state(confDir);
    Set<String> products = new HashSet<>();
    keys.forEach(key -> products.add(key.substring(0, key.indexOf('/') + 1)));
    products.removeIf(product -> !state.exists() || state.equals(appliedSets.get(product)));
    if (FileTransaction.isIncomplete(state)
        || all.stream()
            .flatMap(group -> group.files().stream())
            .filter(file -> products.stream().anyMatch(file::dependsOnPrefix))
            .anyMatch(file -> file.isUpdating() && !file.isHanging())) {
      return true;
    }
    products.forEach(product -> appliedSets.put(product, state));
    return false;
  }

  /** Returns whether any of the keys is being distributed by a rolling update. */
  boolean isAnyRolling(Set<String> keys) {
    return rollingKeys.stream().anyMatch(key -> GroupFile.includes(keys, key));
  }

  /** Wakes the commands that are waiting for a file. Called after a file was updated. */
  void updated() {
    all.forEach(FileGroup::fileUpdated);
  }

  /** Wakes waiting threads. Called after each step of a group. */
  void stepped() {
    nextStep.getAndSet(new CountDownLatch(1)).countDown();
  }

  /**
   * Waits until the files that involve no external program reflect the latest snapshot, so that a
   * handler that runs next finds them up to date. Groups that were too slow last time are skipped.
   */
  void awaitSimpleFiles() throws InterruptedException {
    long end = System.nanoTime() + FileGroup.SYNC_WAIT.toNanos();
    for (FileGroup group : all) {
      for (CountDownLatch step = nextStep(); group.isWorthWaiting(); step = nextStep()) {
        if (!awaitStep(step, end)) {
          group.markSlow();
          break;
        }
      }
    }
  }

  /**
   * Waits until the latest change of a key has been fully applied or the timeout expires, and
   * returns the progress.
   */
  Progress await(String key, Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (true) {
      CountDownLatch step = nextStep();
      Progress progress = progress(List.of(key));
      if (progress.isDone() || !awaitStep(step, end)) {
        return progress;
      }
    }
  }

  private CountDownLatch nextStep() {
    return Objects.requireNonNull(nextStep.get());
  }

  /** Waits for a step, at most until the deadline. Returns false if that had already passed. */
  private static boolean awaitStep(CountDownLatch step, long end) throws InterruptedException {
    long left = end - System.nanoTime();
    boolean unused = left > 0 && step.await(left, TimeUnit.NANOSECONDS);
    return left > 0;
  }

  /** Returns the progress of all groups in applying the latest changes of some keys. */
  Progress progress(Collection<String> keys) {
    return all.stream().map(group -> group.progress(keys)).reduce(Progress.DONE, Progress::and);
  }
}
