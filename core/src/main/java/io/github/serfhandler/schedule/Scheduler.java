package io.github.serfhandler.schedule;

import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The source of time and workers for the parts of the daemon, which receive it through their
 * constructors (ADR 3). Thread-safe.
 *
 * <p>A test can supply clocks that it moves. They decide what is due, but workers always sleep in
 * real time, so the test then signals the part or calls its step.
 */
public final class Scheduler {
  /** The scheduler with the system's clocks, for entry points and commands. */
  public static final Scheduler SYSTEM = new Scheduler(Clock.systemUTC(), System::nanoTime);

  private final Clock clock;
  private final LongSupplier nanoTime;

  /** Creates a scheduler with a wall clock and a monotonic clock. */
  public Scheduler(Clock clock, LongSupplier nanoTime) {
    this.clock = clock;
    this.nanoTime = nanoTime;
  }

  /** Returns the wall clock, for times that are shown, saved or sent. It can jump. */
  public Clock clock() {
    return clock;
  }

  /** Returns the monotonic time, for deadlines and durations; see {@link System#nanoTime}. */
  public long nanoTime() {
    return nanoTime.getAsLong();
  }

  /** Returns a worker that is not started yet. */
  public WorkerThread worker(Activity activity) {
    return new WorkerThread(activity);
  }

  /** Returns a worker that also runs, after a delay, when an input that it tracks has changed. */
  public ReactiveWorker reactiveWorker(Activity activity, Duration delay) {
    return new ReactiveWorker(worker(activity), delay);
  }

  /**
   * Returns an executor with one daemon thread, which exits after 30 s without a task. Tasks
   * submitted after shutdown are discarded.
   *
   * @param maxTasks the capacity of the queue; further tasks are rejected
   */
  public ThreadPoolExecutor executor(Activity activity, int maxTasks) {
    assert activity.threads == Activity.Threads.OWN && activity.disk == Activity.Disk.ALLOWED;
    ThreadPoolExecutor executor =
        new ThreadPoolExecutor(
            1,
            1,
            30,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(maxTasks),
            DaemonThreads.named(activity.threadName),
            (task, full) -> {
              if (!full.isShutdown()) {
                throw new RejectedExecutionException();
              }
            });
    executor.allowCoreThreadTimeOut(true);
    return executor;
  }
}
