package io.github.serfhandler.util;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Limits the processor time of one piece of work, since a busy machine is no fault of that work.
 * Confined to its thread, which asks often.
 */
public final class CpuTimeLimit {
  /** Quicker work does not ask for its processor time, which loads many classes. */
  public static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Others may wait for the work, so it ends at the latest after so many times its limit. */
  private static final int BUSY_FACTOR = 6;

  private final long limit;

  /** The processor time of this thread when the work became slow; negative before. */
  private long processorBegin = -1;

  /** Creates one for work that begins now. */
  public CpuTimeLimit(Duration limit) {
    this.limit = limit.toNanos();
  }

  /**
   * Returns whether the work has to end.
   *
   * @param nanos how long it has taken so far
   */
  public boolean isReachedAfter(long nanos) {
    if (nanos > QUICK_NANOS && processorBegin < 0) {
      processorBegin = processorTime();
    }
    return nanos >= limit && (worked() + QUICK_NANOS >= limit || nanos >= BUSY_FACTOR * limit);
  }

  private long worked() {
    return processorBegin < 0 ? 0 : processorTime() - processorBegin;
  }

  private static long processorTime() {
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
  }
}
