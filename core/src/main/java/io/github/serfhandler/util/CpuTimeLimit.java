package io.github.serfhandler.util;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Limits the CPU time of one task. CPU time is used because a busy machine is not the task's fault.
 * Confined to the task's thread, which polls frequently.
 */
public final class CpuTimeLimit {
  /**
   * Elapsed time before CPU time is first queried. Faster tasks avoid the query, which loads many
   * classes.
   */
  public static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * The task is stopped after this multiple of its limit in elapsed time, because others may be
   * waiting for it.
   */
  private static final int BUSY_FACTOR = 6;

  private final long limit;

  /** The CPU time of this thread when the task became slow; negative until then. */
  private long cpuTimeAtStart = -1;

  /** Creates a limit for a task that starts now. */
  public CpuTimeLimit(Duration limit) {
    this.limit = limit.toNanos();
  }

  /**
   * Returns whether the task must stop.
   *
   * @param nanos the elapsed time of the task so far
   */
  public boolean isReachedAfter(long nanos) {
    if (nanos > QUICK_NANOS && cpuTimeAtStart < 0) {
      cpuTimeAtStart = threadCpuTime();
    }
    return nanos >= limit && (usedCpuTime() + QUICK_NANOS >= limit || nanos >= BUSY_FACTOR * limit);
  }

  private long usedCpuTime() {
    return cpuTimeAtStart < 0 ? 0 : threadCpuTime() - cpuTimeAtStart;
  }

  private static long threadCpuTime() {
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
  }
}
