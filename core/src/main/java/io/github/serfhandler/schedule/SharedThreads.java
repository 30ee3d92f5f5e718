package io.github.serfhandler.schedule;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs the steps of many workers on two of the JDK's executors, so that no worker can hold up the
 * others (ADR 2). Thread-safe.
 *
 * <p>One thread waits for the next due step, and hands it to a pool that grows as needed. A thread
 * costs 100 KiB, and most steps take a millisecond, so only a few steps begin at a time. A step
 * that has run for {@link #SLOW_STEP_NANOS} stops counting towards that limit. With 200 files of
 * which 3 hang, there are 3 additional threads until those steps end.
 */
public final class SharedThreads implements Timer, AutoCloseable {
  private static final int QUICK_STEPS = 8;
  private static final long SLOW_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final long RETRY_MILLIS = 10;

  /** At the limit of threads, one slow step then still leaves a thread for the others. */
  private static final int KEPT_THREADS = 2;

  private static final long IDLE_SECONDS = 2;

  private record Begun(Future<?> step, long slowAt) {}

  private final Consumer<OutOfMemoryError> onThreadLimit;
  private final ScheduledThreadPoolExecutor timer;
  private final ThreadPoolExecutor pool;
  private final CompletionService<Boolean> steps;

  // Confined to the timer's thread.

  /** The running steps that are not slow yet, oldest first. */
  private final Queue<Begun> quick = new ArrayDeque<>();

  private boolean lacksThreads;

  /**
   * Creates the executors without starting a thread.
   *
   * @param name the name of an idle thread; during a step, a thread has the name of the worker
   * @param onThreadLimit called when a thread cannot be started, once until one starts again
   */
  public SharedThreads(String name, Consumer<OutOfMemoryError> onThreadLimit) {
    this.onThreadLimit = onThreadLimit;
    ThreadFactory threads = work -> DaemonThreads.create(name, work, WorkerThread.STACK_BYTES);
    timer = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
    timer.setRemoveOnCancelPolicy(true);
    pool =
        new ThreadPoolExecutor(
            KEPT_THREADS,
            Integer.MAX_VALUE,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            threads);
    steps = new ExecutorCompletionService<>(pool);
  }

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public Runnable schedule(Runnable step, long nanos) {
    Future<?> due = timer.schedule(() -> begin(step), nanos, TimeUnit.NANOSECONDS);
    return () -> due.cancel(/* mayInterruptIfRunning= */ false);
  }

  private void begin(Runnable step) {
    try {
      while (!tryBegin(step)) {
        Thread.sleep(RETRY_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The executors were closed.
    }
  }

  private boolean tryBegin(Runnable step) throws InterruptedException {
    try {
      awaitRoom();
      int threads = pool.getPoolSize();
      quick.add(new Begun(steps.submit(step, true), nanoTime() + SLOW_STEP_NANOS));
      lacksThreads &= pool.getPoolSize() <= threads;
      return true;
    } catch (OutOfMemoryError e) {
      if (!lacksThreads && WorkerThread.isLackOfThreads(e)) {
        lacksThreads = true;
        onThreadLimit.accept(e);
      }
      return false;
    }
  }

  private void awaitRoom() throws InterruptedException {
    Future<Boolean> ended;
    do {
      quick.removeIf(one -> one.step.isDone() || nanoTime() - one.slowAt >= 0);
      long wait = quick.size() < QUICK_STEPS ? 0 : quick.element().slowAt - nanoTime();
      ended = steps.poll(wait, TimeUnit.NANOSECONDS);
    } while (ended != null || quick.size() >= QUICK_STEPS);
  }

  /** Begins no further step. The threads exit when their steps have ended. */
  @Override
  public void close() {
    var unused = timer.shutdownNow();
    pool.shutdown();
  }
}
