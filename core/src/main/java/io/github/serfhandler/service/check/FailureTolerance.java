package io.github.serfhandler.service.check;

import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;

/**
 * Tolerates a failure that regular runs alone would not have shown yet. The instance is out of
 * rotation meanwhile, but it is not flapping, and a health gate waits. Not thread-safe.
 *
 * <p>For example, regular runs with the defaults overlook an outage of less than 20 s, so a quickly
 * confirmed failure may be transient for that long. A closed port may be due to a restart for one
 * more interval. No failure is tolerated for more than 30 s, or from the third time in a row that
 * the check fails within a minute of its recovery.
 */
final class FailureTolerance {
  private static final long MAX_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long STABLE_NANOS = Duration.ofMinutes(1).toNanos();
  private static final int MAX_REPEATS = 2;

  /** Why a failure is tolerated. */
  enum Reason {
    NONE,
    TRANSIENT,
    RESTART
  }

  private final CheckSpec spec;
  private Reason reason = Reason.NONE;
  private long end;
  private int repeats;

  FailureTolerance(CheckSpec spec) {
    this.spec = spec;
  }

  Reason reason() {
    return reason;
  }

  /** Counts an early failure of a check that was healthy for the given time. */
  void begin(Reason next, long healthyNanos, long now) {
    repeats = healthyNanos < STABLE_NANOS ? repeats + 1 : 1;
    set(repeats > MAX_REPEATS ? Reason.NONE : next, now);
  }

  /** Changes the reason, without counting another failure. */
  void set(Reason next, long now) {
    int intervals = next == Reason.RESTART ? spec.fall() : spec.fall() - 1;
    reason = next;
    end = now + Math.min(MAX_NANOS, intervals * spec.period().toNanos());
  }

  /** Ends the tolerance if the check has recovered with this result, or has failed for too long. */
  void update(HealthStatus status, CheckResult result, long now) {
    boolean hasExpired = end - now <= 0 && (reason == Reason.RESTART || result.fails());
    if (status != HealthStatus.CRITICAL || hasExpired) {
      reason = Reason.NONE;
    }
  }

  /** Returns the nanoseconds until a run has to show whether a restart has failed. */
  long dueIn(long now) {
    return reason == Reason.RESTART ? end - now : WorkerThread.NEVER;
  }
}
