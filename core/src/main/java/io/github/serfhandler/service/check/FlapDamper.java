package io.github.serfhandler.service.check;

import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;

/**
 * Delays the return of a service that fails again and again: a failure counts at once, but after
 * one within ten minutes of the last return, the service must work for longer each time before it
 * counts as working. Not thread-safe. The caller passes the time, as of {@link System#nanoTime}.
 */
final class FlapDamper {
  private static final long STABLE_NANOS = Duration.ofMinutes(10).toNanos();

  private final Backoff delays = new Backoff(Duration.ofSeconds(10), Duration.ofMinutes(5));
  private boolean isDown;
  private boolean hasReturned;
  private long returned;
  private boolean works;
  private long worksSince;
  private long delay;

  /** Forgets all failures, as the service starts: it is expected to fail. */
  void reset() {
    isDown = false;
    hasReturned = false;
    works = false;
  }

  /** Takes whether the service fails now, and returns whether it counts as down. */
  boolean update(boolean fails, long now) {
    if (fails && !isDown) {
      isDown = true;
      delay = 0;
      if (hasReturned && now - returned < STABLE_NANOS) {
        delay = delays.next().toNanos();
      } else {
        delays.reset();
      }
    }
    if (!fails && !works) {
      worksSince = now;
    }
    works = !fails;
    if (isDown && works && now - worksSince >= delay) {
      isDown = false;
      hasReturned = true;
      returned = now;
    }
    return isDown;
  }

  /** Returns whether it works, but still counts as down. */
  boolean isWaiting() {
    return isDown && works;
  }

  /** Returns the nanoseconds until it counts as working; {@link WorkerThread#NEVER} if it fails. */
  long remaining(long now) {
    return isWaiting() ? Math.max(0, worksSince + delay - now) : WorkerThread.NEVER;
  }
}
