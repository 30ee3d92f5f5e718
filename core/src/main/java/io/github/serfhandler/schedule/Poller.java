package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Paces the attempts of a command until a timeout, which starts on construction. The last pause
 * ends at the timeout. Not thread-safe.
 *
 * <p>It blocks its thread, so the daemon's parts do not use it.
 */
public final class Poller {
  private final long deadline;
  private final Backoff pauses;

  /** A condition that may block or fail. */
  public interface Condition<E extends Exception> {
    boolean holds() throws E, InterruptedException;
  }

  public Poller(Duration timeout, Duration interval) {
    this(timeout, new Backoff(interval, interval));
  }

  public Poller(Duration timeout, Backoff pauses) {
    this.deadline = System.nanoTime() + timeout.toNanos();
    this.pauses = pauses;
  }

  /** Sleeps until the next attempt. After the timeout, it returns false at once instead. */
  public boolean awaitRetry() throws InterruptedException {
    long left = deadline - System.nanoTime();
    TimeUnit.NANOSECONDS.sleep(Math.min(left, pauses.next().toNanos()));
    return left > 0;
  }

  public boolean hasExpired() {
    return System.nanoTime() - deadline >= 0;
  }

  /** Tests a condition at least once, and returns whether it held before the attempts ended. */
  @CanIgnoreReturnValue
  public <E extends Exception> boolean await(Condition<E> condition)
      throws E, InterruptedException {
    while (!condition.holds()) {
      if (!awaitRetry()) {
        return false;
      }
    }
    return true;
  }
}
