package io.github.serfhandler.service.registry;

import io.github.serfhandler.util.RateLimiter;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Limits the share of time spent on a pass over all services of a large node, so that a series of
 * changes does not cost quadratic time. Not thread-safe.
 *
 * <p>For example, if a pass over 1,000 services takes 10 ms, the first six changes are handled
 * immediately. After that, one pass every 400 ms handles all changes since the last one. A node
 * with fewer than {@link #MIN_SERVICES} services is never limited.
 */
public final class PassLimiter {
  /** The number of services from which a pass takes milliseconds. */
  static final int MIN_SERVICES = 100;

  /** The interval between passes as a multiple of their duration. */
  private static final int FACTOR = 40;

  /** Limits the interval, because a pass on an overloaded machine can take any time. */
  private static final long MAX_NANOS_PER_SERVICE = Duration.ofMillis(6).toNanos();

  private final LongSupplier nanoTime;
  private final RateLimiter micros;
  private long begin;

  /** Creates a limiter that allows a pass immediately. */
  public PassLimiter(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.begin = nanoTime.getAsLong();
    this.micros = RateLimiter.perSecond(1_000_000, Duration.ofSeconds(2), begin);
  }

  /** Returns the nanoseconds until the next pass is allowed, or 0 if it is allowed now. */
  public long remaining() {
    return micros.waitAt(nanoTime.getAsLong());
  }

  /** Notes that a pass begins. */
  public void begin() {
    begin = nanoTime.getAsLong();
  }

  /** Notes that the pass over this number of services has ended. */
  public void end(int services) {
    if (services >= MIN_SERVICES) {
      long now = nanoTime.getAsLong();
      long interval = Math.min(FACTOR * (now - begin), services * MAX_NANOS_PER_SERVICE);
      micros.add(TimeUnit.NANOSECONDS.toMicros(interval), now);
    }
  }
}
