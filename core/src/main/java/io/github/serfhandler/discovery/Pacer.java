package io.github.serfhandler.discovery;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Paces work that is repeated both after changes and periodically. Confined to one thread. All
 * times are in nanoseconds.
 *
 * <p>Under continuous change, the work pauses three times as long as it ran, so that a large
 * cluster does not keep the CPU busy. The first changes of a burst are not delayed. Without
 * changes, the work uses at most 1/{@value #COST_SHARE} of a core.
 */
final class Pacer {
  static final int COST_SHARE = 400;

  private static final int PAUSE_FACTOR = 3;
  private static final long MAX_PAUSE = Duration.ofSeconds(2).toNanos();

  /** Consecutive changes accumulate a pause. The work waits only for the part that exceeds this. */
  private static final long BURST_ALLOWANCE = Duration.ofSeconds(1).toNanos();

  /** A change that follows the end of a pause by more than this starts a new burst. */
  private static final long QUIET = Duration.ofMillis(300).toNanos();

  private final long minInterval;
  private final long maxInterval;
  private final long[] costs = new long[16];
  private int count;

  /** When the accumulated pause will have elapsed. */
  private long pausedUntil;

  /** When the work for the last change ended; null before the first. */
  private @Nullable Long changedAt;

  Pacer(long now) {
    this(Duration.ZERO, Duration.ZERO, now);
  }

  Pacer(Duration minInterval, Duration maxInterval, long now) {
    this.minInterval = minInterval.toNanos();
    this.maxInterval = maxInterval.toNanos();
    this.pausedUntil = now;
  }

  /** Returns how long the work for a change has to wait; not positive if it may start. */
  long pause(long now) {
    return pausedUntil - BURST_ALLOWANCE - now;
  }

  /** Records the work for a change. */
  void changed(long begin, long end) {
    changed(begin, end, Duration.ZERO);
  }

  /** Records the work for a change, which takes at least the given share of a lasting burst. */
  void changed(long begin, long end, Duration spacing) {
    if (changedAt != null && (begin - changedAt < QUIET || -pause(begin) < QUIET)) {
      long rest =
          Math.max(pausedUntil - begin, 0)
              + Math.max(spacing.toNanos(), (1 + PAUSE_FACTOR) * (end - begin));
      pausedUntil = begin + Math.min(rest, end - begin + MAX_PAUSE + BURST_ALLOWANCE);
    }
    changedAt = end;
  }

  /**
   * Records the duration of the work, and returns the delay until its periodic repetition. The cost
   * is estimated as the minimum of the recent durations, because on a busy machine other programs
   * inflate most of them.
   */
  long intervalAfter(long cost) {
    costs[count++ % costs.length] = cost;
    long least = count < 3 ? 0 : cost;
    for (int i = 0; i < Math.min(count, costs.length); i++) {
      least = Math.min(least, costs[i]);
    }
    return Math.max(minInterval, Math.min(COST_SHARE * least, maxInterval));
  }
}
