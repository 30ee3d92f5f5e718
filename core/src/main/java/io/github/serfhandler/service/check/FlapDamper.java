package io.github.serfhandler.service.check;

import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;

/**
 * Delays the return of a flapping service. A failure applies immediately. If it occurs within ten
 * minutes of the last recovery, the service must stay healthy for an increasing time before it
 * counts as up again. Not thread-safe. The caller supplies the time from {@link System#nanoTime}.
 */
final class FlapDamper {
  private static final long STABLE_NANOS = Duration.ofMinutes(10).toNanos();

  private final Backoff delays = new Backoff(Duration.ofSeconds(10), Duration.ofMinutes(5));
  private boolean isDown;
  private boolean hasReturned;
  private long returned;
  private boolean isHealthy;
  private long healthySince;
  private long delay;

  /** Forgets all failures. Called when the service starts, because failures are expected then. */
  void reset() {
    isDown = false;
    hasReturned = false;
    isHealthy = false;
  }

  /**
   * Records whether the service is currently failing, and returns whether it counts as down.
   *
   * @param isExpected whether the failure may be due to a start or restart. Such a failure does not
   *     begin an outage, but prolongs one that has begun
   */
  boolean update(boolean fails, boolean isExpected, long now) {
    if (fails && !isExpected && !isDown) {
      isDown = true;
      delay = 0;
      if (hasReturned && now - returned < STABLE_NANOS) {
        delay = delays.next().toNanos();
      } else {
        delays.reset();
      }
    }
    if (!fails && !isHealthy) {
      healthySince = now;
    }
    isHealthy = !fails;
    if (isDown && isHealthy && now - healthySince >= delay) {
      isDown = false;
      hasReturned = true;
      returned = now;
    }
    return isDown;
  }

  /** Returns whether the service is healthy but still held down. */
  boolean isWaiting() {
    return isDown && isHealthy;
  }

  /**
   * Returns the nanoseconds until the hold-down ends; {@link WorkerThread#NEVER} unless the service
   * is healthy and held down.
   */
  long remaining(long now) {
    return isWaiting() ? Math.max(0, healthySince + delay - now) : WorkerThread.NEVER;
  }
}
