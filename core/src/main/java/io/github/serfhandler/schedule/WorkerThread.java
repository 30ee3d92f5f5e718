package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A daemon thread that runs a task repeatedly, whenever it is due or the thread is signalled. A
 * {@link Scheduler} creates it. Thread-safe.
 *
 * <p>{@link #close} interrupts only code that runs in {@link #interruptibly}, because an interrupt
 * during a write would leave a partial file.
 */
public final class WorkerThread implements AutoCloseable {
  /** The delay that a task returns to sleep until it is signalled. */
  public static final long NEVER = Long.MAX_VALUE;

  /** Recurring work that is done in short steps. */
  @FunctionalInterface
  public interface Task {
    /**
     * Performs the work that is due.
     *
     * @return nanoseconds until the next call; {@link #NEVER} to wait for a signal
     */
    long run() throws InterruptedException;
  }

  /** A call that may block for a long time. */
  @FunctionalInterface
  public interface Call<T, E extends Exception> {
    T run() throws E, InterruptedException;
  }

  private static final long STACK_BYTES = 256 * 1024;
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MAX_WAIT_NANOS = TimeUnit.DAYS.toNanos(1);

  @GuardedBy("this")
  private @Nullable Thread thread;

  @GuardedBy("this")
  private boolean signalled;

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private @Nullable Thread interruptible;

  private volatile SharedThreads.@Nullable Job shared;

  private final Activity activity;

  /** The threads of all shared workers. They exit when none is left. */
  private static final class Housekeeping {
    private static final SharedThreads THREADS =
        new SharedThreads(
            "housekeeping",
            e ->
                System.getLogger(WorkerThread.class.getPackageName())
                    .log(Level.WARNING, "cannot start a thread, so slow tasks delay others", e));

    static {
      THREADS.start();
    }
  }

  WorkerThread(Activity activity) {
    this.activity = activity;
  }

  /** Returns the name that the thread has while it runs the task. */
  public String name() {
    return activity.threadName;
  }

  /**
   * Starts the thread, which runs the task immediately. Has no effect if the thread was already
   * started.
   *
   * @param log receives unexpected exceptions, after which the task runs again
   */
  public synchronized void start(Task task, System.Logger log) {
    if (isStarted()) {
      return;
    }
    if (activity.threads != Activity.Threads.SHARED) {
      thread = startDaemon(name(), () -> work(task, log));
    } else if (!closed) {
      Housekeeping.THREADS.add(name(), this, task, log);
    }
  }

  /** Like {@link #start}, for a task that runs {@link #interruptibly} as a whole. */
  public void startInterruptible(Task task, System.Logger log) {
    start(() -> interruptibly(task::run), log);
  }

  /** Returns whether {@link #start} has succeeded, even if the thread has ended since. */
  public synchronized boolean isStarted() {
    return thread != null || shared != null;
  }

  static Thread startDaemon(String name, Runnable work) {
    Thread started = DaemonThreads.create(name, work, STACK_BYTES);
    started.start();
    return started;
  }

  /** Makes this worker run on shared threads instead of its own thread. */
  void share(SharedThreads.Job job) {
    shared = job;
  }

  /**
   * Returns whether an error means that Java could not start a thread. Java reports that as an
   * out-of-memory error, but the cause may be the process limit of the user or service, and a
   * larger heap does not help.
   */
  public static boolean isLackOfThreads(@Nullable Throwable error) {
    return error instanceof OutOfMemoryError
        && String.valueOf(error.getMessage()).contains("native thread");
  }

  /** Describes an unexpected error for the log, with the remedy if the heap is exhausted. */
  public static String describe(Throwable error) {
    return error instanceof OutOfMemoryError && !isLackOfThreads(error)
        ? "the Java heap is too small; set, for example, SERF_HANDLER_HEAP="
            + 2 * (Runtime.getRuntime().maxMemory() >> 20)
            + "m in the environment" // Avoid formatted(), whose classes may not be loaded yet.
        : error.toString();
  }

  /** Makes the task run as soon as possible. */
  public void signal() {
    SharedThreads.Job job = shared;
    if (job != null) {
      job.schedule(0);
      return;
    }
    synchronized (this) {
      signalled = true;
      notifyAll();
    }
  }

  /** Makes the task run within this time. A worker with its own thread runs it at once. */
  public void signalWithin(long nanos) {
    SharedThreads.Job job = shared;
    if (job == null) {
      signal();
    } else {
      job.schedule(nanos);
    }
  }

  private void work(Task task, System.Logger log) {
    try {
      while (await(run(task, log))) {
        // The task runs in the loop condition.
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The worker was closed.
    }
  }

  long run(Task task, System.Logger log) throws InterruptedException {
    try {
      return activity.disk == Activity.Disk.FORBIDDEN ? DiskAccess.forbidIn(task) : task.run();
      // For example, the JVM is out of memory or cannot create a thread.
    } catch (RuntimeException | Error e) {
      String what = "internal error in " + Thread.currentThread().getName() + "; retrying";
      log.log(Level.ERROR, e instanceof OutOfMemoryError ? what + ": " + describe(e) : what, e);
      return RETRY_NANOS;
    }
  }

  /** Waits for a signal or the timeout. Returns false once this worker is closed. */
  private synchronized boolean await(long nanos) throws InterruptedException {
    long begin = System.nanoTime();
    long max = Math.min(nanos, MAX_WAIT_NANOS);
    long left = max;
    while (!closed && !signalled && left > 0) {
      // The wait is rounded up, because waking too early would need another wait.
      wait(left / 1_000_000 + 1);
      left = max - (System.nanoTime() - begin);
    }
    signalled = false;
    return !closed;
  }

  /**
   * Runs a part of the task that {@link #close} may interrupt. Calls may be nested.
   *
   * @throws InterruptedException if the call was interrupted, or this worker was already closed
   */
  public <T, E extends Exception> T interruptibly(Call<T, E> call) throws E, InterruptedException {
    Thread before;
    synchronized (this) {
      if (closed) {
        throw new InterruptedException();
      }
      before = interruptible;
      interruptible = Thread.currentThread();
    }
    try {
      return call.run();
    } finally {
      synchronized (this) {
        interruptible = before;
        if (closed) {
          // Clear the interrupt, which would otherwise abort the next write.
          boolean unused = Thread.interrupted();
        }
      }
    }
  }

  /**
   * Waits {@link #interruptibly} for an external program. Other workers that {@link SharedThreads
   * share} the thread continue immediately on another thread.
   */
  public <T, E extends Exception> T awaitProgram(Call<T, E> call) throws E, InterruptedException {
    SharedThreads.Job job = shared;
    if (job != null) {
      job.markSlow();
    }
    return interruptibly(call);
  }

  /**
   * Stops running the task and interrupts any interruptible call. Does not wait for the thread to
   * exit.
   */
  @Override
  public synchronized void close() {
    closed = true;
    notifyAll();
    if (interruptible != null) {
      interruptible.interrupt();
    }
    SharedThreads.Job job = shared;
    if (job != null) {
      job.cancel();
    }
  }

  /** Closes workers and waits for their threads to exit, for at most the timeout in total. */
  public static void closeAll(List<WorkerThread> workers, Duration timeout) {
    long end = System.nanoTime() + timeout.toNanos();
    workers.forEach(WorkerThread::close);
    try {
      for (WorkerThread worker : workers) {
        worker.join(Duration.ofNanos(end - System.nanoTime()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns whether the thread was started and has not ended. */
  public synchronized boolean isAlive() {
    SharedThreads.Job job = shared;
    return job == null ? thread != null && thread.isAlive() : !job.hasEnded();
  }

  /** Waits up to the timeout for the thread to exit. */
  public void join(Duration timeout) throws InterruptedException {
    Thread started;
    synchronized (this) {
      started = thread;
    }
    SharedThreads.Job job = shared;
    if (job != null) {
      boolean unused = job.awaitEnd(timeout);
    } else if (started != null) {
      started.join(Math.max(1, timeout.toMillis()));
    }
  }
}
