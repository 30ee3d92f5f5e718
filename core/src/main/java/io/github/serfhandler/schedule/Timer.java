package io.github.serfhandler.schedule;

/**
 * Runs the steps of workers when they are due. The daemon uses {@link SharedThreads}, and tests can
 * use virtual time. Thread-safe.
 */
public interface Timer {
  /** Returns the monotonic time on which the delays are based. */
  long nanoTime();

  /** Runs a step after a delay, and never within this call. Returns an action that cancels it. */
  Runnable schedule(Runnable step, long nanos);

  /** Runs the steps that are due on the calling thread, if this timer has no threads of its own. */
  default void runDue() {}
}
