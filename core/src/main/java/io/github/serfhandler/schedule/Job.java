package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The task of a worker that runs on a {@link Timer}. It runs one step at a time, and each step sees
 * the effects of the previous one. Thread-safe.
 */
final class Job {
  private static final long MAX_WAIT_NANOS = TimeUnit.DAYS.toNanos(1);
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final Timer timer;
  private final String name;
  private final WorkerThread.Task task;
  private final Runnable step = this::run;
  private final CountDownLatch ended = new CountDownLatch(1);

  @GuardedBy("this")
  private long due;

  @GuardedBy("this")
  private Runnable cancelStep = () -> {};

  @GuardedBy("this")
  private boolean isRunning;

  @GuardedBy("this")
  private boolean isCancelled;

  Job(Timer timer, String name, WorkerThread.Task task) {
    this.timer = timer;
    this.name = name;
    this.task = task;
    this.due = timer.nanoTime() + MAX_WAIT_NANOS;
  }

  /** Schedules a step after a delay, unless one is due earlier. */
  synchronized void schedule(long nanos) {
    long time = timer.nanoTime() + Math.min(nanos, MAX_WAIT_NANOS);
    if (time - due < 0 && !isCancelled) {
      if (!isRunning) {
        scheduleAt(time);
      }
      due = time;
    }
  }

  @GuardedBy("this")
  private void scheduleAt(long time) {
    Runnable cancelEarlier = cancelStep;
    cancelStep = timer.schedule(step, time - timer.nanoTime());
    cancelEarlier.run();
  }

  private void run() {
    if (!begin()) {
      return;
    }
    Thread thread = Thread.currentThread();
    String idleName = thread.getName();
    long wait = RETRY_NANOS;
    try {
      thread.setName(name);
      wait = task.run();
    } catch (InterruptedException e) {
      cancel(); // Only closing its worker interrupts a step.
    } finally {
      boolean unused = Thread.interrupted(); // The interrupt was meant for this worker alone.
      thread.setName(idleName);
      while (!end(wait)) {
        LockSupport.parkNanos(RETRY_NANOS);
      }
    }
  }

  private synchronized boolean begin() {
    if (isRunning || isCancelled) {
      return false;
    }
    isRunning = true;
    due = timer.nanoTime() + MAX_WAIT_NANOS;
    return true;
  }

  /** Schedules the next step, and returns false if the heap has no room for that. */
  private synchronized boolean end(long wait) {
    schedule(wait);
    if (isCancelled) {
      ended.countDown();
    } else {
      try {
        scheduleAt(due);
      } catch (OutOfMemoryError e) {
        return false;
      }
    }
    isRunning = false;
    return true;
  }

  /** Runs no further step. */
  synchronized void cancel() {
    isCancelled = true;
    cancelStep.run();
    if (!isRunning) {
      ended.countDown();
    }
  }

  /** Waits until this job is cancelled and its last step has ended, and returns whether it has. */
  boolean awaitEnd(Duration timeout) throws InterruptedException {
    return ended.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  boolean hasEnded() {
    return ended.getCount() == 0;
  }
}
