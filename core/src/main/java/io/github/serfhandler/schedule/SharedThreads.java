package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A small pool of daemon threads for many {@link WorkerThread workers}, in which no worker can hold
 * up the others. Thread-safe.
 *
 * <p>A thread costs 100 KiB, and most steps take a millisecond. Therefore only a few steps run at a
 * time, the most overdue first. A step that waits for a program, or has run for {@link
 * #SLOW_STEP_NANOS}, stops counting towards that limit: it keeps its thread, and the pool starts
 * another one. With 200 files of which 3 hang, there are 3 additional threads until those steps
 * end. Threads start when they are needed, and all but {@value #KEPT_THREADS} exit when they are
 * not.
 *
 * <p>A worker runs one step at a time, and each step sees the effects of the previous one.
 */
public final class SharedThreads {
  private static final int QUICK_STEPS = 8;
  private static final long SLOW_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** One thread for a step, and an idle one that takes over if the step becomes slow. */
  private static final int KEPT_THREADS = 2;

  /** How long further threads are kept after they were last needed. */
  private static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final long MAX_WAIT = TimeUnit.DAYS.toNanos(1);

  private final String name;
  private final Consumer<OutOfMemoryError> onThreadLimit;

  @GuardedBy("this")
  private final List<Job> jobs = new ArrayList<>();

  @GuardedBy("this")
  private final List<Thread> threads = new ArrayList<>();

  @GuardedBy("this")
  private boolean lacksThreads;

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private boolean isStarted;

  /** When a step last left only one thread idle. */
  @GuardedBy("this")
  private long neededAt;

  /** The idle thread that wakes for the next due step. The others wait for a notification. */
  @GuardedBy("this")
  private @Nullable Thread leader;

  /** When the {@link #leader} wakes. */
  @GuardedBy("this")
  private long leaderDue;

  /** The scheduled task of one worker. Its fields are guarded by the lock of the pool. */
  final class Job {
    private final String title;
    private final WorkerThread worker;
    private final WorkerThread.Task task;
    private final System.Logger log;

    /** When the next step is due. */
    private long due = System.nanoTime();

    private boolean isRunning;
    private boolean isCancelled;
    private final CountDownLatch ended = new CountDownLatch(1);

    /** Until when the running step counts as quick. */
    private long quickUntil;

    private Job(String title, WorkerThread worker, WorkerThread.Task task, System.Logger log) {
      this.title = title;
      this.worker = worker;
      this.task = task;
      this.log = log;
    }

    /** Schedules a step after the given delay, unless one is due earlier. */
    void schedule(long nanos) {
      scheduleJob(this, nanos);
    }

    /** Runs no further step. */
    void cancel() {
      cancelJob(this);
    }

    /**
     * Waits until this job is cancelled and its last step has ended, and returns whether it has.
     */
    boolean awaitEnd(Duration timeout) throws InterruptedException {
      return ended.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    boolean hasEnded() {
      return ended.getCount() == 0;
    }

    /** Marks the running step as slow, so that other steps can start immediately. */
    void markSlow() {
      markJobSlow(this);
    }
  }

  /**
   * Creates the pool without starting a thread.
   *
   * @param name the name of an idle thread; during a step, a thread has the title of the worker
   * @param onThreadLimit called when a thread cannot be started, once until one starts again
   */
  public SharedThreads(String name, Consumer<OutOfMemoryError> onThreadLimit) {
    this.name = name;
    this.onThreadLimit = onThreadLimit;
  }

  /**
   * Adds a worker that has no thread of its own. Its task runs as soon as the pool is started, and
   * until the worker is closed.
   *
   * @param log receives unexpected exceptions, after which the task runs again
   */
  public void add(String title, WorkerThread worker, WorkerThread.Task task, System.Logger log) {
    Job job = new Job(title, worker, task, log);
    synchronized (this) {
      if (isStarted && jobs.stream().filter(one -> one.isRunning).count() >= threads.size()) {
        addThread();
      }
      worker.share(job);
      jobs.add(job);
      wakeBy(job.due);
    }
  }

  /** Starts to run the tasks. */
  public synchronized void start() {
    isStarted = true;
    if (!jobs.isEmpty() && threads.isEmpty()) {
      addThread();
    }
  }

  private synchronized void scheduleJob(Job job, long nanos) {
    long time = System.nanoTime() + Math.min(nanos, MAX_WAIT);
    job.due = time - job.due < 0 ? time : job.due;
    if (!job.isRunning) {
      wakeBy(job.due);
    }
  }

  private synchronized void cancelJob(Job job) {
    job.isCancelled = true;
    if (!job.isRunning) {
      remove(job);
    }
  }

  private synchronized void markJobSlow(Job job) {
    job.quickUntil = System.nanoTime();
    notify();
  }

  /** Makes sure that an idle thread, if there is one, examines the jobs by this time. */
  @GuardedBy("this")
  private void wakeBy(long time) {
    if (leader == null || time - leaderDue < 0) {
      leader = null;
      notify(); // One thread is enough, because each idle thread examines all jobs.
    }
  }

  @GuardedBy("this")
  private void remove(Job job) {
    jobs.remove(job);
    job.ended.countDown();
    if (jobs.isEmpty()) {
      notifyAll();
    }
  }

  @GuardedBy("this")
  private void addThread() {
    threads.add(WorkerThread.startDaemon(name, this::work));
  }

  private void work() {
    Thread thread = Thread.currentThread();
    try {
      Job job = next(null, 0);
      while (job != null) {
        long wait = 0;
        try {
          thread.setName(job.title);
          wait = job.worker.run(job.task, job.log);
          thread.setName(name);
        } catch (InterruptedException e) {
          job.cancel(); // Only closing its worker interrupts a step.
        } catch (Error e) { // Even the log has failed, probably for lack of memory.
          wait = SLOW_STEP_NANOS;
        }
        boolean unused = Thread.interrupted(); // The interrupt was meant for that worker alone.
        job = next(job, wait);
      }
    } catch (InterruptedException e) {
      thread.interrupt(); // The pool was closed.
    } finally {
      deregisterThread();
    }
  }

  private synchronized void deregisterThread() {
    threads.remove(Thread.currentThread());
    notify();
  }

  /**
   * Ends a step, and waits for one that may start. Returns null if this thread is no longer needed.
   *
   * @param delay the nanoseconds after which the job that has run is due again
   */
  private synchronized @Nullable Job next(@Nullable Job done, long delay)
      throws InterruptedException {
    if (done != null) {
      done.schedule(delay);
      done.isRunning = false;
      if (done.isCancelled) {
        remove(done);
      }
    }
    Thread self = Thread.currentThread();
    while (!closed && !jobs.isEmpty()) {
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
        first.due = now + MAX_WAIT;
        first.isRunning = true;
        first.quickUntil = now + SLOW_STEP_NANOS;
        if (done != null && !done.isRunning) {
          wakeBy(done.due);
        }
        keepOneIdle(running + 1, now);
        return first;
      }
      boolean isSurplus = threads.size() - running > KEPT_THREADS;
      if (isSurplus && now - neededAt >= LINGER_NANOS) {
        break;
      }
      wait = wait > 0 ? wait : untilSlow;
      if (leader == null || now + wait - leaderDue < 0) {
        leader = self;
        leaderDue = now + wait;
      } else {
        wait = MAX_WAIT;
      }
      try {
        // Round up to avoid waking too early.
        wait(Math.min(wait, isSurplus ? LINGER_NANOS : MAX_WAIT) / 1_000_000 + 1);
      } finally {
        leader = self.equals(leader) ? null : leader;
      }
    }
    // Deregister now, or the other idle threads would still count this one and exit too.
    deregisterThread();
    return null;
  }

  /** Wakes or starts another thread to wait for the next step. */
  @GuardedBy("this")
  private void keepOneIdle(int running, long now) {
    if (leader == null) {
      notify();
    }
    if (running + 1 >= threads.size()) {
      neededAt = now;
    }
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
    List<WorkerThread> workers;
    synchronized (this) {
      closed = true;
      workers = jobs.stream().map(job -> job.worker).toList();
      all = List.copyOf(threads);
      notifyAll();
    }
    workers.forEach(WorkerThread::close);
    try {
      for (Thread thread : all) {
        thread.join(Math.max(1, (end - System.nanoTime()) / 1_000_000));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
