package io.github.serfhandler.template;

import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.CpuTimeLimit;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Limits the time of one rendering. Confined to the rendering thread, which calls {@link #check}
 * frequently.
 *
 * <p>Fast templates run without waiting. A template that needs more than {@link #QUICK} is
 * time-sliced with all other slow templates, so that together they use at most one CPU and do not
 * delay the fast ones. Time spent waiting for a slice or for the CPU does not count, because a busy
 * machine is not the template's fault.
 */
final class RenderTime implements AutoCloseable {
  private static final long QUICK = CpuTimeLimit.QUICK_NANOS;
  private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /**
   * Maximum wait for a time slice, so that a rendering that blocks on disk I/O during its slice
   * does not hold up the others.
   */
  private static final long MAX_WAIT = TimeUnit.SECONDS.toNanos(1);

  private static final Semaphore SLICE_PERMIT = new Semaphore(1, /* fair= */ true);

  private final Duration limit;
  private final CpuTimeLimit cpuLimit;
  private final long begin = System.nanoTime();
  private long waited;
  private long sliceBegan;
  private boolean hasSlice;
  private int calls;

  /** Starts measuring a rendering. */
  RenderTime(Duration limit) {
    this.limit = limit;
    this.cpuLimit = new CpuTimeLimit(limit);
  }

  /**
   * Calls {@link #check} on every 64th call, for operations that are cheaper than reading the
   * clock.
   */
  void checkPeriodically() {
    if (++calls % 64 == 0) {
      check();
    }
  }

  /**
   * Enforces the time limit, and waits for a time slice if the rendering is slow.
   *
   * @throws RenderException if the limit is exceeded or the thread is interrupted
   */
  void check() {
    long now = System.nanoTime();
    long used = now - begin - waited;
    if (cpuLimit.isReachedAfter(used)) {
      throw new RenderException(
          "rendering takes longer than "
              + limit.toSeconds()
              + " s; look for nested loops, or for a macro that calls itself");
    }
    if (used > QUICK && (!hasSlice || now - sliceBegan > SLICE_NANOS)) {
      waitForSlice();
      sliceBegan = System.nanoTime();
      waited += sliceBegan - now;
    }
  }

  private void waitForSlice() {
    close();
    try {
      hasSlice = SLICE_PERMIT.tryAcquire(MAX_WAIT, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RenderException("rendering was interrupted", e);
    }
  }

  /** Releases the time slice. */
  @Override
  public void close() {
    if (hasSlice) {
      hasSlice = false;
      SLICE_PERMIT.release();
    }
  }
}
