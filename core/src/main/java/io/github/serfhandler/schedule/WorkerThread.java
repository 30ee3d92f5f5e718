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

  static final long STACK_BYTES = 256 * 1024;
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

  private volatile @Nullable Job shared;

  private final Activity activity;

  /** Runs the task; null if this worker has a thread of its own. */
  private final @Nullable Timer timer;

  WorkerThread(Activity activity, @Nullable Timer timer) {
    this.activity = activity;
    this.timer = timer;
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
  public void start(Task task, System.Logger log) {
    start(timer, name(), task, log);
  }

  /** Like {@link #start}, on other threads than those of the scheduler, and under another name. */
  public synchronized void start(
      @Nullable Timer threads, String name, Task task, System.Logger log) {
    if (isStarted()) {
      return;
    }
    if (threads == null) {
      Thread own = DaemonThreads.create(name, () -> work(task, log), STACK_BYTES);
      own.start();
      thread = own;
    } else if (!closed) {
      Job job = new Job(threads, name, () -> run(task, log));
      shared = job;
      job.schedule(0);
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
    signalWithin(0);
  }

  /** Makes the task run within this time. A worker with its own thread runs it at once. */
  public void signalWithin(long nanos) {
    Locks.checkNoneHeld("signal a worker");
    Job job = shared;
    if (job != null) {
      job.schedule(nanos);
      return;
    }
    synchronized (this) {
      signalled = true;
      notifyAll();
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

  private long run(Task task, System.Logger log) throws InterruptedException {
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
    Job job = shared;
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
    Job job = shared;
    return job == null ? thread != null && thread.isAlive() : !job.hasEnded();
  }

  /** Waits up to the timeout for the thread to exit. */
  public void join(Duration timeout) throws InterruptedException {
    Thread started;
    synchronized (this) {
      started = thread;
    }
    Job job = shared;
    if (job != null) {
      boolean unused = job.awaitEnd(timeout);
    } else if (started != null) {
      started.join(Math.max(1, timeout.toMillis()));
    }
  }
}
