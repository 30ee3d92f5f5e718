package io.github.serfhandler.problem;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Limits the reports of a recurring {@link Incident}, so that it stays in {@code status} and does
 * not flood the log. Thread-safe.
 */
public final class IncidentLimiter {
  /** Less than the time for which {@code status} shows an incident. */
  private static final long INTERVAL_NANOS = Duration.ofMinutes(5).toNanos();

  private final LongSupplier nanoTime;
  private final Map<Object, Long> reportedAt = new ConcurrentHashMap<>();

  public IncidentLimiter(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Returns whether the caller should report an incident now. There must be few kinds. */
  public boolean tryAcquire(Object kind) {
    long now = nanoTime.getAsLong();
    Long last = reportedAt.putIfAbsent(kind, now);
    return last == null || (now - last >= INTERVAL_NANOS && reportedAt.replace(kind, last, now));
  }
}
