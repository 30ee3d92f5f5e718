package io.github.serfhandler.schedule;

import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The source of time and workers for the parts of the daemon, which receive it through their
 * constructors (ADR 3). Thread-safe.
 *
 * <p>A test can supply a {@link Timer} with virtual time, which then runs all workers. If it
 * supplies only clocks, they decide what is due, but the workers sleep in real time.
 */
public final class Scheduler {
  /** The scheduler with the system's clocks, for entry points and commands. */
  public static final Scheduler SYSTEM = new Scheduler(Clock.systemUTC(), System::nanoTime);

  private final Clock clock;
  private final LongSupplier nanoTime;

  /** Runs all workers; null if they run in real time. */
  private final @Nullable Timer virtualTime;

  /** The threads of all shared workers, which most commands never need. */
  private static final class Housekeeping {
    static final Timer THREADS =
        new SharedThreads(
            "housekeeping",
            e ->
                System.getLogger(Scheduler.class.getPackageName())
                    .log(Level.WARNING, "cannot start a thread, so slow tasks delay others", e));
  }

  /** Creates a scheduler with a wall clock and a monotonic clock. */
  public Scheduler(Clock clock, LongSupplier nanoTime) {
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.virtualTime = null;
  }

  /** Creates a scheduler whose workers all run on a timer. */
  public Scheduler(Clock clock, Timer virtualTime) {
    this.clock = clock;
    this.nanoTime = virtualTime::nanoTime;
    this.virtualTime = virtualTime;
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
    return new WorkerThread(
        activity, activity.threads == Activity.Threads.SHARED ? timer() : virtualTime);
  }

  /**
   * Returns a loop that is not started yet.
   *
   * @param log receives unexpected exceptions, after which the loop continues
   */
  public Loop loop(Activity activity, System.Logger log) {
    return new Loop(worker(activity), timer(), log);
  }

  private Timer timer() {
    return virtualTime == null ? Housekeeping.THREADS : virtualTime;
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
