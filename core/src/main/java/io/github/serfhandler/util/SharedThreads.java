package io.github.serfhandler.util;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A small pool of daemon threads for many {@link WorkerThread workers}, in which no worker can hold
 * up the others. Thread-safe.
 *
 * <p>A thread costs 100 KiB, and most steps take a millisecond. Therefore {@link #QUICK_STEPS}
 * steps run at a time, the most overdue first. A step that waits for a program, or has run for
 * {@link #SLOW_STEP_NANOS}, stops counting towards that limit: it keeps its thread, and the pool
 * starts another one. With 200 files of which 3 hang, there are 3 additional threads until those
 * steps end.
 *
 * <p>A worker runs one step at a time, and each step sees the effects of the previous one.
 */
public final class SharedThreads {
  private static final int QUICK_STEPS = 8;
  private static final long SLOW_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /**
   * One more than the number of concurrent steps, because an idle thread must notice when all
   * others have become slow.
   */
  private static final int KEPT_THREADS = QUICK_STEPS + 1;

  private static final long MAX_WAIT = TimeUnit.DAYS.toNanos(1);

  private final String name;
  private final System.Logger log;
  private final Consumer<OutOfMemoryError> onThreadLimit;

  @GuardedBy("this")
  private final List<Job> jobs = new ArrayList<>();

  @GuardedBy("this")
  private final List<Thread> threads = new ArrayList<>();

  @GuardedBy("this")
  private boolean lacksThreads;

  @GuardedBy("this")
  private boolean closed;

  /** The scheduled task of one worker. Its fields are guarded by the lock of the pool. */
  final class Job {
    private final String title;
    private final WorkerThread worker;
    private final WorkerThread.Task task;

    /** When the next step is due. */
    private long due = System.nanoTime();

    private boolean isRunning;

    /** Until when the running step counts as quick. */
    private long quickUntil;

    private Job(String title, WorkerThread worker, WorkerThread.Task task) {
      this.title = title;
      this.worker = worker;
      this.task = task;
    }

    /** Schedules a step after the given delay, unless one is due earlier. */
    void schedule(long nanos) {
      synchronized (SharedThreads.this) {
        long time = System.nanoTime() + Math.min(nanos, MAX_WAIT);
        due = time - due < 0 ? time : due;
        // Waking one thread is enough, because each idle thread examines all jobs.
        SharedThreads.this.notify();
      }
    }

    /** Marks the running step as slow, so that other steps can start immediately. */
    void markSlow() {
      synchronized (SharedThreads.this) {
        quickUntil = System.nanoTime();
        SharedThreads.this.notify();
      }
    }
  }

  /**
   * Creates the pool without starting a thread.
   *
   * @param name the name of the threads; during a step, the name of the worker is appended
   * @param log receives unexpected exceptions, after which the task runs again
   * @param onThreadLimit called when a thread cannot be started, once until one starts again
   */
  public SharedThreads(String name, System.Logger log, Consumer<OutOfMemoryError> onThreadLimit) {
    this.name = name;
    this.log = log;
    this.onThreadLimit = onThreadLimit;
  }

  /** Adds a worker that has no thread of its own. Must be called before {@link #start}. */
  public synchronized void add(String title, WorkerThread worker, WorkerThread.Task task) {
    Job job = new Job(name + "-" + title, worker, task);
    worker.share(job);
    jobs.add(job);
  }

  /** Starts the threads. Each task runs immediately. */
  public synchronized void start() {
    while (threads.size() < Math.min(jobs.size(), KEPT_THREADS)) {
      addThread();
    }
  }

  @GuardedBy("this")
  private void addThread() {
    threads.add(WorkerThread.startDaemon(name, this::work));
  }

  private void work() {
    Thread thread = Thread.currentThread();
    try {
      for (Job job = next(); job != null; job = next()) {
        long wait = 0;
        try {
          thread.setName(job.title);
          wait = WorkerThread.run(job.task, log);
          thread.setName(name);
        } finally {
          ended(job, wait);
        }
      }
    } catch (InterruptedException e) {
      thread.interrupt(); // The pool was closed.
    } finally {
      deregisterThread();
    }
  }

  private synchronized void ended(Job job, long wait) {
    job.isRunning = false;
    job.schedule(wait);
  }

  private synchronized void deregisterThread() {
    threads.remove(Thread.currentThread());
    notify();
  }

  /** Waits for a step that may start. Returns null if this thread is no longer needed. */
  private synchronized @Nullable Job next() throws InterruptedException {
    while (!closed) {
      long now = System.nanoTime();
      Job first = null;
      int running = 0;
      int quick = 0;
      long untilSlow = MAX_WAIT;
      // An indexed loop allocates nothing, which matters if a step has exhausted the heap.
      for (int i = 0; i < jobs.size(); i++) {
        Job job = jobs.get(i);
        if (!job.isRunning) {
          first = first == null || job.due - first.due < 0 ? job : first;
        } else {
          running++;
          if (job.quickUntil - now > 0) {
            quick++;
            untilSlow = Math.min(untilSlow, job.quickUntil - now);
          }
        }
      }
      long wait = first == null ? MAX_WAIT : first.due - now;
      if (first != null && wait <= 0 && quick < QUICK_STEPS) {
        keepOneIdle(running + 1);
        first.due = now + MAX_WAIT;
        first.isRunning = true;
        first.quickUntil = now + SLOW_STEP_NANOS;
        return first;
      } else if (threads.size() - (running - quick) > KEPT_THREADS) {
        // Deregister now, or the other idle threads would still count this one and exit too.
        deregisterThread();
        return null;
      }
      wait((wait > 0 ? wait : untilSlow) / 1_000_000 + 1); // Round up to avoid waking too early.
    }
    return null;
  }

  /** Wakes or starts another thread to wait for the next step. */
  @GuardedBy("this")
  private void keepOneIdle(int running) {
    notify();
    if (running < threads.size() || running == jobs.size()) {
      return;
    }
    try {
      addThread();
      lacksThreads = false;
      // This is also thrown if the process has reached its thread limit.
    } catch (OutOfMemoryError e) {
      if (!lacksThreads) {
        onThreadLimit.accept(e);
      }
      lacksThreads = true;
    }
  }

  /** Closes the workers and waits for their running steps, for at most the timeout in total. */
  public void close(Duration timeout) {
    long end = System.nanoTime() + timeout.toNanos();
    List<Thread> all;
    synchronized (this) {
      closed = true;
      jobs.forEach(job -> job.worker.close());
      all = List.copyOf(threads);
      notifyAll();
    }
    try {
      for (Thread thread : all) {
        thread.join(Math.max(1, (end - System.nanoTime()) / 1_000_000));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
