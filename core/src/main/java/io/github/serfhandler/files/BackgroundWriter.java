package io.github.serfhandler.files;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Writes the latest state of a component to disk on a {@link WorkerThread}, so that the component
 * never waits for the disk. Thread-safe.
 *
 * <p>All requests that arrive during a write cause one further write. Until {@link #start}, as in a
 * short-lived command, and after {@link #close}, callers wait for the write.
 *
 * <p>Writes and {@linkplain #exclusively other tasks} run in order. The thread that finds none in
 * progress runs its own, and then those that other threads have posted meanwhile.
 */
public final class BackgroundWriter implements AutoCloseable {
  /** The longest wait of {@link #awaitBriefly}. A healthy disk needs a few milliseconds. */
  private static final Duration BRIEF_WAIT = Duration.ofSeconds(1);

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

  /** The writers that are started and not yet closed. */
  private static final Set<BackgroundWriter> OPEN = ConcurrentHashMap.newKeySet();

  private final Runnable write;
  private final System.Logger log;
  private final WorkerThread worker;

  /** The task in progress, followed by at most one for each waiting thread. */
  @GuardedBy("this")
  private final Queue<Runnable> tasks = new ArrayDeque<>();

  /** The thread that runs the task in progress; null if there is none. */
  private volatile @Nullable Thread runner;

  /** The number of requests so far. */
  @GuardedBy("this")
  private long requested;

  /** The number of requests that the completed writes cover. */
  @GuardedBy("this")
  private long written;

  /** When the write in progress began. */
  private volatile long busySince;

  /**
   * Creates a writer that is not started.
   *
   * @param write reads the current state and writes it; never runs concurrently with itself
   */
  public BackgroundWriter(WorkerThread worker, Runnable write, System.Logger log) {
    this.worker = worker;
    this.write = write;
    this.log = log;
  }

  /** Makes later requests run in the background. Idempotent. */
  public void start() {
    worker.start(this::step, log);
    if (isStarted()) {
      OPEN.add(this);
    }
  }

  /** Returns whether requests run in the background. */
  public boolean isStarted() {
    return worker.isAlive();
  }

  /** Returns whether a write is in progress. */
  public boolean isBusy() {
    return runner != null;
  }

  private long step() {
    if (isPending()) {
      flush();
    }
    return WorkerThread.NEVER;
  }

  /** Requests a write. Does not block once this writer is started. */
  public void request() {
    long unused = requestNumbered();
  }

  private long requestNumbered() {
    long number;
    synchronized (this) {
      number = ++requested;
    }
    if (isStarted()) {
      worker.signal();
    } else {
      flush();
    }
    return number;
  }

  /**
   * Requests a write and waits up to a second for it, for callers that should keep an order but
   * must make progress. It does not wait at all if a write has already taken that long.
   *
   * @return whether the write has ended
   */
  public boolean awaitBriefly() throws InterruptedException {
    long end = (isBusy() ? busySince : System.nanoTime()) + BRIEF_WAIT.toNanos();
    long number = requestNumbered();
    synchronized (this) {
      while (written < number) {
        long left = end - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        wait(left / 1_000_000 + 1);
      }
      return true;
    }
  }

  /** Writes after any write in progress, and waits for that. */
  public void flush() {
    exclusively(() -> {
      long number;
      synchronized (this) {
        number = requested;
      }
      write.run();
      synchronized (this) {
        written = number;
        notifyAll();
      }
    });
  }

  /** Runs a task between the writes, and waits for it. Its exceptions reach the caller. */
  public void exclusively(Runnable task) {
    if (Thread.currentThread().equals(runner)) {
      task.run();
      return;
    }
    CompletableFuture<@Nullable Throwable> failure = new CompletableFuture<>();
    post(() -> {
      try {
        task.run();
        failure.complete(null);
      } catch (RuntimeException | Error e) {
        failure.complete(e);
      }
    });
    if (failure.join() instanceof Error error) {
      throw error;
    } else if (failure.join() instanceof RuntimeException exception) {
      throw exception;
    }
  }

  /** Queues a task that throws nothing, and runs the queue unless another thread does. */
  private void post(Runnable task) {
    Runnable next;
    synchronized (this) {
      next = tasks.isEmpty() ? task : null;
      tasks.add(task);
    }
    if (next == null) {
      StateFile.scheduleRetry(); // On another thread, a failed write cannot schedule its caller.
    }
    while (next != null) {
      busySince = System.nanoTime();
      runner = Thread.currentThread();
      next.run();
      runner = null;
      synchronized (this) {
        tasks.remove();
        next = tasks.peek();
      }
    }
  }

  /**
   * Completes the requested writes. If one takes more than a few seconds, logs a warning instead.
   */
  @Override
  public void close() {
    close(CLOSE_TIMEOUT);
  }

  void close(Duration timeout) {
    WorkerThread.closeAll(List.of(worker), timeout);
    OPEN.remove(this);
    if (worker.isAlive()) {
      log.log(Level.WARNING, abandoned(worker.name()));
    } else {
      long unused = step();
    }
  }

  /** Logs the pending writes of all writers, for a process that ends before it can close them. */
  public static void logAbandoned() {
    OPEN.stream()
        .filter(BackgroundWriter::isPending)
        .forEach(one -> one.log.log(Level.WARNING, abandoned(one.worker.name())));
  }

  private synchronized boolean isPending() {
    return written < requested;
  }

  /** Returns the warning for writes for which a shutdown or reload has stopped waiting. */
  public static String abandoned(String name) {
    return "abandoning the pending writes of %s: the disk does not respond, so the latest changes may be lost; check the disk"
        .formatted(name);
  }
}
