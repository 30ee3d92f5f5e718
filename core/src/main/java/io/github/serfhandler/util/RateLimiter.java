package io.github.serfhandler.util;

import java.time.Duration;

/**
 * A token bucket, which limits the average rate of work and allows a burst after an idle period.
 * Not thread-safe. The caller passes the time, as from {@link System#nanoTime}.
 *
 * <p>A new bucket is full. Work beyond the limit is a debt that delays later work.
 */
public final class RateLimiter {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final long units;
  private final long period;
  private final long tolerance;
  private final long maxBacklog;
  private long fullAt;

  private RateLimiter(long units, long period, long tolerance, long maxBacklog, long now) {
    this.units = units;
    this.period = period;
    this.tolerance = tolerance;
    this.maxBacklog = maxBacklog;
    this.fullAt = now;
  }

  /** Limits units such as bytes. The last piece of work may exceed the burst by any amount. */
  public static RateLimiter perSecond(long units, Duration burst, long now) {
    return new RateLimiter(units, SECOND, burst.toNanos(), Long.MAX_VALUE, now);
  }

  /**
   * Allows {@code burst} events at once, and then one event per interval of {@code nanos}.
   *
   * @param maxDebt how many events beyond the limit are counted; further events delay nothing
   */
  public static RateLimiter every(long nanos, double burst, double maxDebt, long now) {
    long tolerance = (long) ((burst - 1) * nanos);
    return new RateLimiter(1, nanos, tolerance, (long) ((burst + maxDebt) * nanos), now);
  }

  /** Returns the time from which more work is allowed, which may be in the past. */
  public long readyAt() {
    return fullAt - tolerance;
  }

  /** Returns the nanoseconds until more work is allowed, or 0 if it is allowed now. */
  public long waitAt(long now) {
    return Math.max(0, readyAt() - now);
  }

  /** Returns whether the whole burst is available. */
  public boolean isFull(long now) {
    return fullAt - now <= 0;
  }

  /** Counts work that is done now, whether or not the limit allows it. */
  public void add(long amount, long now) {
    fullAt = now + Math.min(maxBacklog, Math.max(fullAt - now, 0) + amount * period / units);
  }
}
