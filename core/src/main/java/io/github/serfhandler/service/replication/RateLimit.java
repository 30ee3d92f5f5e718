package io.github.serfhandler.service.replication;

import java.time.Duration;

/**
 * Lets work go on at an average rate, and at once after a time with less. Used by one thread.
 *
 * <p>Example: with 100 units a second and a burst of 5 s, 500 units are allowed at once, then 100
 * in each second. The last work may be larger than what is left.
 */
final class RateLimit {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final long unitsPerSecond;
  private final long burstNanos;

  /** When the work so far would have ended at the average rate. */
  private long end;

  /**
   * Creates one.
   *
   * @param now as all times here, of {@link System#nanoTime}
   */
  RateLimit(long unitsPerSecond, Duration burst, long now) {
    this.unitsPerSecond = unitsPerSecond;
    this.burstNanos = burst.toNanos();
    this.end = now;
  }

  /** Returns the nanoseconds until more is allowed; 0 if it is now. */
  long waitAt(long now) {
    return Math.max(0, end - now - burstNanos);
  }

  /** Adds work that is done now. */
  void add(long units, long now) {
    end = Math.max(end - now, 0) + now + units * SECOND / unitsPerSecond;
  }
}
