package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The file operations of this process. Thread-safe. It has two purposes:
 *
 * <ul>
 *   <li>It notices a disk that is stalled or very slow. An operation is slow if it takes {@link
 *       #SLOW}. The disk counts as stalled once slow operations have taken {@link #STALLED} in
 *       total, for example one of 8 s or three of 3 s, and until an fsync is fast again.
 *   <li>With assertions enabled, as in tests, it fails an operation on a thread or under a lock
 *       that must never wait for a disk. See "Threads" in {@code docs/architecture.md}.
 * </ul>
 */
public final class DiskAccess implements AutoCloseable {
  private static final Duration SLOW = Duration.ofSeconds(2);
  private static final Duration STALLED = Duration.ofSeconds(8);

  /** How long slow operations are remembered if no fsync follows them. */
  private static final Duration MEMORY = Duration.ofSeconds(30);

  private static final Trigger BEGINNINGS = new Trigger();
  private static final Tracker PROCESS = new Tracker();
  private static final ThreadLocal<Boolean> IS_FORBIDDEN = new ThreadLocal<>();
  private static final Set<Object> FORBIDDEN_LOCKS = Collections.newSetFromMap(new WeakHashMap<>());

  private final Path file;
  private final boolean isSync;
  private final long begin;

  DiskAccess(Path file, boolean isSync, long begin) {
    this.file = file;
    this.isSync = isSync;
    this.begin = begin;
  }

  /** Begins an operation on a file. Closing the result ends it. */
  public static DiskAccess begin(Path file) {
    return begin(file, /* isSync= */ false);
  }

  /** Begins an fsync, whose duration shows whether the disk has recovered. */
  public static DiskAccess beginSync(Path file) {
    return begin(file, /* isSync= */ true);
  }

  private static DiskAccess begin(Path file, boolean isSync) {
    check(file);
    DiskAccess access = new DiskAccess(file, isSync, System.nanoTime());
    PROCESS.began(access);
    BEGINNINGS.fire();
    return access;
  }

  @Override
  public void close() {
    PROCESS.ended(this, System.nanoTime());
  }

  /** Returns the file of the last slow operation while the disk is stalled; otherwise empty. */
  public static Optional<Path> stalled() {
    return PROCESS.stalled(System.nanoTime());
  }

  /** Returns the input that changes whenever a stall can begin. */
  public static Input beginnings() {
    return BEGINNINGS;
  }

  /** Returns whether an operation is in progress, which may turn into a stall. */
  public static boolean isBusy() {
    return PROCESS.isBusy();
  }

  /** Runs a task that must not touch a file. */
  public static long forbidIn(WorkerThread.Task task) throws InterruptedException {
    Boolean before = IS_FORBIDDEN.get();
    IS_FORBIDDEN.set(true);
    try {
      return task.run();
    } finally {
      IS_FORBIDDEN.set(before);
    }
  }

  /** Declares that no file may be touched while the monitor of an object is held. */
  public static void forbidUnder(Object lock) {
    synchronized (FORBIDDEN_LOCKS) {
      FORBIDDEN_LOCKS.add(lock);
    }
  }

  /** Ends {@link #forbidUnder}. */
  public static void allowUnder(Object lock) {
    synchronized (FORBIDDEN_LOCKS) {
      FORBIDDEN_LOCKS.remove(lock);
    }
  }

  /** Asserts that the current thread may touch a file. */
  public static void check(Path file) {
    assert IS_FORBIDDEN.get() == null
        : Thread.currentThread().getName() + " must not wait for the disk, but accesses " + file;
    assert forbiddenLock() == null
        : file
            + " is accessed under the lock of "
            + forbiddenLock()
            + ", which must not wait for the disk";
  }

  private static @Nullable String forbiddenLock() {
    synchronized (FORBIDDEN_LOCKS) {
      for (Object lock : FORBIDDEN_LOCKS) {
        if (Thread.holdsLock(lock)) {
          return lock.getClass().getSimpleName();
        }
      }
      return null;
    }
  }

  /** Adds up the time of slow operations, and counts operations that overlap only once. */
  static final class Tracker {
    /** The operations in progress, oldest first. */
    @GuardedBy("this")
    private final List<DiskAccess> running = new ArrayList<>();

    @GuardedBy("this")
    private @Nullable Path lastSlow;

    @GuardedBy("this")
    private long lastSlowEnd;

    @GuardedBy("this")
    private long slowNanos;

    synchronized boolean isBusy() {
      return !running.isEmpty();
    }

    synchronized void began(DiskAccess access) {
      running.add(access);
    }

    synchronized void ended(DiskAccess access, long now) {
      running.remove(access);
      if (isSlow(access, now)) {
        slowNanos = slowNanosWith(access, now);
        lastSlow = access.file;
        lastSlowEnd = now;
      } else if (access.isSync) {
        lastSlow = null;
      }
    }

    synchronized Optional<Path> stalled(long now) {
      if (!running.isEmpty() && isSlow(running.get(0), now)) {
        DiskAccess oldest = running.get(0);
        long nanos = Math.max(now - oldest.begin, slowNanosWith(oldest, now));
        return nanos >= STALLED.toNanos() ? Optional.of(oldest.file) : Optional.empty();
      }
      return remembers(now) && slowNanos >= STALLED.toNanos()
          ? Optional.ofNullable(lastSlow)
          : Optional.empty();
    }

    @GuardedBy("this")
    private long slowNanosWith(DiskAccess access, long now) {
      long took = now - access.begin;
      return remembers(access.begin) ? slowNanos + Math.min(took, now - lastSlowEnd) : took;
    }

    @GuardedBy("this")
    private boolean remembers(long time) {
      return lastSlow != null && time - lastSlowEnd < MEMORY.toNanos();
    }

    private static boolean isSlow(DiskAccess access, long now) {
      return now - access.begin >= SLOW.toNanos();
    }
  }
}
