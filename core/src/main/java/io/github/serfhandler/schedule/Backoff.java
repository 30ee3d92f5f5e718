package io.github.serfhandler.schedule;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** Exponential backoff: the delay doubles after each failure, up to a maximum. Not thread-safe. */
public final class Backoff {
  private final Duration first;
  private final Duration max;
  private Duration next;

  /**
   * Creates a backoff.
   *
   * @param first delay after the first failure, over 0
   * @param max longest delay, at least {@code first}
   */
  public Backoff(Duration first, Duration max) {
    if (first.isZero() || first.isNegative() || max.compareTo(first) < 0) {
      throw new IllegalArgumentException("invalid backoff from " + first + " to " + max);
    }
    this.first = first;
    this.max = max;
    this.next = first;
  }

  /** Returns the delay after one more failure. */
  public Duration next() {
    Duration delay = next;
    next = delay.compareTo(max.dividedBy(2)) > 0 ? max : delay.multipliedBy(2);
    return delay;
  }

  /**
   * Returns a random delay between half and all of {@link #next()}, so that many nodes do not retry
   * at the same moment.
   */
  public Duration nextWithJitter() {
    long nanos = next().toNanos();
    return Duration.ofNanos(nanos - ThreadLocalRandom.current().nextLong(nanos / 2 + 1));
  }

  /** Returns whether nothing has failed since the last success. */
  public boolean isReset() {
    return next.equals(first);
  }

  /** Resets to the first delay after a success. */
  public void reset() {
    next = first;
  }
}
