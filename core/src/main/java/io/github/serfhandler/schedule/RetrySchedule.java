package io.github.serfhandler.schedule;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Debounces work that is triggered by changes, and retries it with backoff until it succeeds. Not
 * thread-safe. The caller supplies the time from {@link System#nanoTime}.
 *
 * <pre>
 *   schedule.changed(now);
 *   if (schedule.poll(now)) {      // also true when a retry is due
 *     if (work()) { schedule.succeeded(); } else { schedule.failed(nanoTime()); }
 *   }
 *   sleep(schedule.remaining(now));
 * </pre>
 */
public final class RetrySchedule {
  private static final Duration FIRST_RETRY = Duration.ofSeconds(1);

  private final long quietNanos;
  private final long maxNanos;
  private final boolean isLeadingEdge;
  private final Backoff backoff;
  private boolean changed;
  private long settled;
  private long latest;
  private boolean scheduled;
  private long due;

  /**
   * End of the quiet period after the last change or run; null before the first. A change before
   * this time is not the first of its burst.
   */
  private @Nullable Long busyUntil;

  /** No work starts before this time; null if there is no such restriction. */
  private @Nullable Long earliest;

  /**
   * Creates an empty schedule.
   *
   * @param quiet how long there must be no change before the work starts
   * @param max maximum delay after the first change
   * @param maxRetry maximum delay after a failure; the first retry is after one second
   */
  public RetrySchedule(Duration quiet, Duration max, Duration maxRetry) {
    this(quiet, max, maxRetry, /* isLeadingEdge= */ false);
  }

  /**
   * Creates an empty schedule with optional leading-edge debouncing.
   *
   * @param isLeadingEdge whether the first change after a quiet period triggers the work
   *     immediately; subsequent changes are still debounced
   */
  public RetrySchedule(Duration quiet, Duration max, Duration maxRetry, boolean isLeadingEdge) {
    this.quietNanos = quiet.toNanos();
    this.maxNanos = max.toNanos();
    this.isLeadingEdge = isLeadingEdge;
    this.backoff = new Backoff(FIRST_RETRY, maxRetry);
  }

  /** Reports a change, and resets the retry backoff. */
  public void changed(long now) {
    if (!changed) {
      changed = true;
      latest = now + maxNanos;
    }
    boolean isFirst = isLeadingEdge && (busyUntil == null || now - busyUntil >= 0);
    busyUntil = now + quietNanos;
    settled = isFirst ? now : now + quietNanos - latest > 0 ? latest : now + quietNanos;
    backoff.reset();
  }

  /** Schedules the work after a delay, or earlier if it is due earlier. */
  public void schedule(long now, Duration delay) {
    long time = now + delay.toNanos();
    if (!scheduled || due - time > 0) {
      scheduled = true;
      due = time;
    }
  }

  /** Returns whether the work is due, and if so, clears the schedule. */
  public boolean poll(long now) {
    if (remaining(now) > 0) {
      return false;
    }
    changed = false;
    scheduled = false;
    busyUntil = now + quietNanos;
    return true;
  }

  /** Schedules a retry. */
  public void failed(long now) {
    schedule(now, backoff.next());
  }

  /** Resets the retry backoff. */
  public void succeeded() {
    backoff.reset();
  }

  /** Prevents work from starting for the given time, regardless of changes. */
  public void pause(long now, Duration time) {
    earliest = now + time.toNanos();
  }

  /** Returns whether work is scheduled. */
  public boolean isPending() {
    return scheduled || changed;
  }

  /**
   * Returns the nanoseconds until the work is due, at least 0; {@link WorkerThread#NEVER} if none
   * is scheduled.
   */
  public long remaining(long now) {
    long left = scheduled ? Math.max(0, due - now) : WorkerThread.NEVER;
    if (changed) {
      left = Math.min(left, Math.max(0, settled - now));
    }
    return earliest == null || !isPending() ? left : Math.max(left, earliest - now);
  }
}
