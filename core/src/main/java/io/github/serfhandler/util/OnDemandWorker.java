package io.github.serfhandler.util;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs a task like a {@link WorkerThread}, but has a thread only while there is work. Thread-safe.
 *
 * <p>A signal starts the thread. It exits when the task has returned {@link WorkerThread#NEVER} and
 * no further signal follows within two seconds. Each run sees the effects of the previous one.
 * {@link #close} interrupts the task, which therefore must not write files.
 */
public final class OnDemandWorker implements AutoCloseable {
  private static final Duration KEEP_ALIVE = Duration.ofSeconds(2);

  private final String name;
  private final WorkerThread.Task task;
  private final Logger log;
  private final long keepAliveNanos;

  @GuardedBy("this")
  private @Nullable Thread thread;

  @GuardedBy("this")
  private boolean signalled;

  @GuardedBy("this")
  private boolean closed;

  /**
   * Creates a worker without starting a thread.
   *
   * @param log receives unexpected exceptions, after which the task runs again
   */
  public OnDemandWorker(String name, WorkerThread.Task task, Logger log) {
    this(name, task, log, KEEP_ALIVE);
  }

  OnDemandWorker(String name, WorkerThread.Task task, Logger log, Duration keepAlive) {
    this.name = name;
    this.task = task;
    this.log = log;
    this.keepAliveNanos = keepAlive.toNanos();
  }

  /**
   * Makes the task run as soon as possible. If the process has reached its thread limit, the task
   * waits for the next signal or for {@link #retryStart}.
   */
  public void signal() {
    boolean wasPending;
    synchronized (this) {
      wasPending = signalled;
      signalled = true;
      notifyAll();
    }
    start(wasPending ? Level.DEBUG : Level.ERROR);
  }

  /** Starts the thread if an earlier signal could not start it. */
  public void retryStart() {
    start(Level.DEBUG);
  }

  private void start(Level failureLevel) {
    try {
      synchronized (this) {
        if (signalled && thread == null && !closed) {
          thread = WorkerThread.startDaemon(name, this::work);
        }
      }
    } catch (OutOfMemoryError e) {
      log.log(failureLevel, "cannot start the thread " + name + "; retrying", e);
    }
  }

  private void work() {
    try {
      long delay = 0;
      while (await(delay)) {
        delay = WorkerThread.run(task, log);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The worker was closed.
    } finally {
      ended();
    }
  }

  /** Waits for a signal or the delay. Returns false if the thread is no longer needed. */
  private synchronized boolean await(long delay) throws InterruptedException {
    boolean isIdle = delay == WorkerThread.NEVER;
    long max = isIdle ? keepAliveNanos : delay;
    long begin = System.nanoTime();
    for (long left = max; !closed && !signalled && left > 0; ) {
      TimeUnit.NANOSECONDS.timedWait(this, left);
      left = max - (System.nanoTime() - begin);
    }
    if (closed || (isIdle && !signalled)) {
      ended(); // This must happen under the same lock, so that the next signal starts a thread.
      return false;
    }
    signalled = false;
    return true;
  }

  private synchronized void ended() {
    if (Thread.currentThread().equals(thread)) {
      thread = null;
      notifyAll();
    }
  }

  /** Waits until the worker has no thread, and returns false after the timeout. */
  public synchronized boolean awaitExit(Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (thread != null && end - System.nanoTime() > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
    }
    return thread == null;
  }

  /** Interrupts the task and ignores further signals. Does not wait for the thread to exit. */
  @Override
  public synchronized void close() {
    closed = true;
    if (thread != null) {
      thread.interrupt();
    }
  }
}
