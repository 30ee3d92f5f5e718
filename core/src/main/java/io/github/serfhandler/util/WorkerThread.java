package io.github.serfhandler.util;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A daemon thread that repeats a task when it is due or was signalled. Thread-safe.
 *
 * <p>{@link #close} interrupts only what runs in {@link #interruptibly}: an interrupt in the middle
 * of a write would leave half a file.
 */
public final class WorkerThread implements AutoCloseable {
  /** The time until the next run of a task that only waits for a signal. */
  public static final long NEVER = Long.MAX_VALUE;

  /** Work in small steps. */
  @FunctionalInterface
  public interface Task {
    /**
     * Does what is due.
     *
     * @return nanoseconds until the next call; {@link #NEVER} to wait for a signal
     */
    long run() throws InterruptedException;
  }

  /** A call that may take long. */
  @FunctionalInterface
  public interface Call<T, E extends Exception> {
    /** Runs it. */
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

  /** Creates a worker without a thread. */
  public WorkerThread() {}

  /**
   * Returns an executor with one daemon thread, which ends after 30 s without a task. It drops
   * tasks after its shutdown.
   *
   * @param maxTasks how many tasks may wait; it rejects one more
   */
  public static ThreadPoolExecutor executor(String name, int maxTasks) {
    ThreadPoolExecutor executor =
        new ThreadPoolExecutor(
            1,
            1,
            30,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(maxTasks),
            task -> {
              Thread thread = new Thread(task, name);
              thread.setDaemon(true);
              return thread;
            },
            (task, full) -> {
              if (!full.isShutdown()) {
                throw new RejectedExecutionException();
              }
            });
    executor.allowCoreThreadTimeOut(true);
    return executor;
  }

  /**
   * Starts the thread, which runs the task at once. Without effect once that has succeeded.
   *
   * @param log receives unexpected exceptions, after which the task runs again
   */
  public synchronized void start(String name, Task task, System.Logger log) {
    if (thread == null) {
      thread = startDaemon(name, () -> work(task, log));
    }
  }

  /** Returns whether {@link #start} has succeeded, even if the thread has ended since. */
  public synchronized boolean isStarted() {
    return thread != null;
  }

  static Thread startDaemon(String name, Runnable work) {
    Thread started = new Thread(null, work, name, STACK_BYTES);
    started.setDaemon(true);
    started.start();
    return started;
  }

  /** Lets shared threads do what its own would. */
  void share(SharedThreads.Job job) {
    shared = job;
  }

  /**
   * Returns whether Java could not start a thread. It reports that as a lack of memory, but the
   * user, or the service, may have no more processes; more memory for Java does not help.
   */
  public static boolean isLackOfThreads(@Nullable Throwable error) {
    return error instanceof OutOfMemoryError
        && String.valueOf(error.getMessage()).contains("native thread");
  }

  /** Returns an unexpected error for the log, with the remedy if it is a lack of memory. */
  public static String describe(Throwable error) {
    return error instanceof OutOfMemoryError && !isLackOfThreads(error)
        ? "Java has too little memory; set for example SERF_HANDLER_HEAP="
            + 2 * (Runtime.getRuntime().maxMemory() >> 20)
            + "m in the environment" // Without formatted(): its class may not be loaded yet.
        : error.toString();
  }

  /** Runs the task soon. */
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

  private void work(Task task, System.Logger log) {
    try {
      while (await(run(task, log))) {
        // The task runs in the condition.
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // Closed.
    }
  }

  static long run(Task task, System.Logger log) throws InterruptedException {
    try {
      return task.run();
    } catch (RuntimeException | Error e) { // For example no memory, or no thread.
      String what = "internal error in " + Thread.currentThread().getName() + "; retrying";
      log.log(Level.ERROR, e instanceof OutOfMemoryError ? what + ": " + describe(e) : what, e);
      return RETRY_NANOS;
    }
  }

  /** Returns false once this is closed. */
  private synchronized boolean await(long nanos) throws InterruptedException {
    long begin = System.nanoTime();
    long max = Math.min(nanos, MAX_WAIT_NANOS);
    long left = max;
    while (!closed && !signalled && left > 0) {
      wait(left / 1_000_000 + 1); // Rounded up: too early would need another wait.
      left = max - (System.nanoTime() - begin);
    }
    signalled = false;
    return !closed;
  }

  /**
   * Runs a part of the task that {@link #close} may interrupt, also within another one.
   *
   * @throws InterruptedException if it was interrupted, or this was closed before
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
          boolean unused = Thread.interrupted(); // It would hit the next write.
        }
      }
    }
  }

  /**
   * Waits {@link #interruptibly} for a program. Workers that {@link SharedThreads share} the thread
   * go on at once with another one.
   */
  public <T, E extends Exception> T awaitProgram(Call<T, E> call) throws E, InterruptedException {
    SharedThreads.Job job = shared;
    if (job != null) {
      job.slow();
    }
    return interruptibly(call);
  }

  /** Interrupts what may be interrupted and runs the task no more; does not wait for its end. */
  @Override
  public synchronized void close() {
    closed = true;
    notifyAll();
    if (interruptible != null) {
      interruptible.interrupt();
    }
  }

  /** Closes workers and waits for the ends of their threads, together at most so long. */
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
    return thread != null && thread.isAlive();
  }

  /** Waits for the end of the thread. */
  public void join(Duration timeout) throws InterruptedException {
    Thread started;
    synchronized (this) {
      started = thread;
    }
    if (started != null) {
      started.join(Math.max(1, timeout.toMillis()));
    }
  }
}
