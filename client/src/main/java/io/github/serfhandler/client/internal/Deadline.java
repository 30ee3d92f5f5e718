package io.github.serfhandler.client.internal;

import java.time.Duration;

/** The end of a timeout on the monotonic clock. Immutable. */
public final class Deadline {
  private final Duration timeout;
  private final long end;

  private Deadline(Duration timeout, long end) {
    this.timeout = timeout;
    this.end = end;
  }

  /** Returns the end of a timeout that starts now. */
  public static Deadline in(Duration timeout) {
    return new Deadline(timeout, System.nanoTime() + nanos(timeout));
  }

  /** Returns the earlier of this deadline and one after {@code limit}. */
  public Deadline atMost(Duration limit) {
    return remainingNanos() <= nanos(limit) ? this : in(limit);
  }

  /** Returns the remaining time; negative if the deadline has passed. */
  public long remainingNanos() {
    return end - System.nanoTime();
  }

  /** Returns the remaining time, rounded up; 0 if the deadline has passed. */
  public int remainingMillis() {
    long nanos = remainingNanos();
    return nanos <= 0 ? 0 : (int) Math.min(Integer.MAX_VALUE, (nanos + 999_999) / 1_000_000);
  }

  /** Returns the original timeout. */
  public Duration timeout() {
    return timeout;
  }

  /** Converts a duration to nanoseconds, capped at 100 years so that deadlines do not overflow. */
  public static long nanos(Duration duration) {
    long days = duration.toDays();
    return days >= 36_500 ? Duration.ofDays(36_500).toNanos() : duration.toNanos();
  }
}
