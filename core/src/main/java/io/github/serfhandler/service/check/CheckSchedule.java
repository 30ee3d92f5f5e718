package io.github.serfhandler.service.check;

import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a check runs next, or when its TTL expires. Not thread-safe. All times are in
 * nanoseconds, as from {@link System#nanoTime}.
 *
 * <p>A check runs once per interval, and after 1, 2, 4, … seconds while its service starts. A
 * suspicion brings the next run forward, see {@link Pace}. For example, a check with the defaults
 * that fails at 12:00:00 runs again at 12:00:01 and 12:00:02. {@link QuickRuns} adds extra runs,
 * which do not move the regular ones.
 *
 * <p>A check that has just become critical runs every 2 s while its failure may be transient,
 * unless it has timed out. All load balancers together cause at most four runs per interval. After
 * a switch of an active/standby service, a check repeats every second for up to 10 s.
 */
public final class CheckSchedule {
  /** The minimum time from the start of a run to the start of one that is brought forward. */
  static final long QUICK_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

  /** The minimum time from the end of a slow run to the start of one that is brought forward. */
  private static final long QUICK_PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  private static final long TRANSIENT_PAUSE_NANOS = Duration.ofSeconds(2).toNanos();

  /** The maximum number of runs per interval that requests can cause. */
  private static final int REQUESTED_RUNS = 4;

  /** How long an instance may take to follow the role change of another. */
  private static final long SWITCH_NANOS = Duration.ofSeconds(10).toNanos();

  /** How urgently the status of the check needs another result. */
  enum Pace {
    /** Nothing brings a run forward. */
    FIXED,
    /** Only an expected role change brings a run forward. */
    REGULAR,
    /** A load balancer can also request a run. */
    ON_REQUEST,
    /** The check runs every 2 s, to notice the end of a failure. */
    WATCHING,
    /** The check runs every second, to confirm a result that contradicts its status. */
    CONFIRMING
  }

  private enum Run {
    REGULAR,
    REQUESTED,
    EXTRA
  }

  private final CheckSpec spec;
  private final Backoff startupBackoff;
  private long due;
  private boolean isRunning;

  /** The kind of the current or last run. */
  private Run run = Run.REGULAR;

  private long startedAt;

  /** Whether a run has been requested since the last one began. */
  private boolean isRequested;

  /** Until when a change of the role is expected; null if it is not. */
  private @Nullable Long switchEnd;

  CheckSchedule(CheckSpec spec, long now) {
    this.spec = spec;
    this.startupBackoff = new Backoff(Duration.ofSeconds(1), spec.period());
    this.startedAt = now;
  }

  /** Sets the time of the next regular run, or the end of the TTL. */
  public void setDue(long time) {
    due = time;
  }

  /** Schedules the next run within the given time, even if the interval is longer. */
  public void runWithin(long now, long within) {
    due = due - now > within ? now + within : due;
  }

  /** Records the start of a run. */
  public void start(long now) {
    run = due - now > 0 ? Run.EXTRA : isRequested ? Run.REQUESTED : Run.REGULAR;
    isRequested = false;
    isRunning = true;
    startedAt = now;
  }

  /** Records that the run has ended or was abandoned. */
  public void stop() {
    isRunning = false;
  }

  boolean isRunning() {
    return isRunning;
  }

  boolean isExtraRun() {
    return run == Run.EXTRA;
  }

  long startedAt() {
    return startedAt;
  }

  long dueIn(long now) {
    return due - now;
  }

  void restart(long now) {
    startupBackoff.reset();
    due = now;
  }

  void extendTtl(long pause, long now) {
    // The report may have been due when the pause began, and may have been waiting since then.
    due = Math.max(due + pause, now + Math.min(pause, spec.period().toNanos()));
  }

  /** Schedules the regular run after the one that has just ended. */
  void advance(boolean isStarting, long now) {
    long next = isStarting ? now + startupBackoff.next().toNanos() : due + spec.period().toNanos();
    due = next - now > 0 ? next : now;
  }

  void request() {
    isRequested = true;
  }

  void expectSwitch(long now) {
    switchEnd = now + SWITCH_NANOS;
  }

  void endSwitch() {
    switchEnd = null;
  }

  /** Brings the next run forward as far as the pace and the time of the last result allow. */
  void bringForward(Pace pace, long resultAt, long now) {
    if (isRunning || pace == Pace.FIXED) {
      return;
    }
    if (pace == Pace.CONFIRMING || (switchEnd != null && switchEnd - now > 0)) {
      runAt(resultAt + QUICK_PAUSE_NANOS, now);
    } else if (pace == Pace.WATCHING) {
      runAt(resultAt + TRANSIENT_PAUSE_NANOS, now);
    } else if (pace == Pace.ON_REQUEST && isRequested) {
      long pause = run == Run.REQUESTED ? spec.period().toNanos() / REQUESTED_RUNS : 0;
      runAt(resultAt + Math.max(QUICK_PAUSE_NANOS, pause), now);
    }
  }

  private void runAt(long time, long now) {
    runWithin(now, Math.max(0, Math.max(time - now, startedAt + QUICK_INTERVAL_NANOS - now)));
  }
}
