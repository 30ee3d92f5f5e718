package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The owner of a subsystem's state, which therefore needs no lock. Thread-safe.
 *
 * <p>Other threads post messages, and read immutable values that the subsystem publishes. The loop
 * runs the messages in order, and then the subsystem's step, which returns its next deadline:
 *
 * <pre>{@code
 * public void heard(String node) {
 *   loop.post(() -> silent.remove(node));
 * }
 *
 * private long step() {
 *   problems.set(describe(silent));
 *   return WorkerThread.NEVER;
 * }
 * }</pre>
 *
 * <p>Users' programs run outside the loop, and their results are posted to it.
 */
public final class Loop implements AutoCloseable {
  private static final int MAX_MESSAGES = 8192;

  /** How long a stream of messages can delay the step. */
  private static final long SLICE_NANOS = Duration.ofMillis(10).toNanos();

  /** Work that runs on the loop. */
  @FunctionalInterface
  public interface Message {
    void run() throws InterruptedException;
  }

  /** A message whose sender waits for the result. */
  private static final class Request<T> extends FutureTask<T> implements Message {
    Request(WorkerThread.Call<T, RuntimeException> call) {
      super(call::run);
    }
  }

  private final WorkerThread worker;
  private final Timer timer;
  private final System.Logger log;
  private final BlockingQueue<Message> messages = new LinkedBlockingQueue<>(MAX_MESSAGES);
  private final AtomicBoolean hasOverflowed = new AtomicBoolean();
  private volatile boolean isClosed;

  Loop(WorkerThread worker, Timer timer, System.Logger log) {
    this.worker = worker;
    this.timer = timer;
    this.log = log;
  }

  /** Runs the messages that are waiting, and the first step. Further calls have no effect. */
  public void start(WorkerThread.Task step) {
    worker.start(() -> run(step), log);
  }

  public boolean isStarted() {
    return worker.isStarted();
  }

  private long run(WorkerThread.Task step) throws InterruptedException {
    long end = timer.nanoTime() + SLICE_NANOS;
    for (Message message = messages.poll(); message != null; message = messages.poll()) {
      try {
        message.run();
      } catch (RuntimeException e) {
        log.log(Level.ERROR, "internal error in " + worker.name(), e);
      }
      if (timer.nanoTime() - end >= 0) {
        break;
      }
    }
    long wait = step.run();
    if (!messages.isEmpty()) {
      return 0;
    }
    hasOverflowed.set(false);
    return wait;
  }

  /** Makes the step run as soon as possible, because a value that it reads has changed. */
  public void signal() {
    worker.signal();
  }

  /**
   * Queues a message that may be dropped, such as one for outside input. Returns false if this loop
   * is closed or its queue is half full, so that a flood leaves room for {@link #post}.
   */
  public boolean tryPost(Message message) {
    return messages.size() < MAX_MESSAGES / 2 && post(message);
  }

  /** Queues a message, and returns whether it has. A full queue is logged as an internal error. */
  @CanIgnoreReturnValue
  public boolean post(Message message) {
    boolean isQueued = !isClosed && messages.offer(message);
    worker.signal();
    if (!isQueued && !isClosed && !hasOverflowed.getAndSet(true)) {
      log.log(Level.ERROR, "internal error; dropping messages", unavailable());
    }
    return isQueued;
  }

  /**
   * Runs a call on this loop, and waits for its result. Loops must not wait for each other.
   *
   * @throws RejectedExecutionException if the queue is full or this loop is closed
   */
  public <T> T call(WorkerThread.Call<T, RuntimeException> call) throws InterruptedException {
    Request<T> request = new Request<>(call);
    if (!post(request) || (isClosed && messages.remove(request))) {
      throw unavailable();
    }
    timer.runDue();
    try {
      return request.get();
    } catch (CancellationException e) {
      throw unavailable();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
    }
  }

  private RejectedExecutionException unavailable() {
    return new RejectedExecutionException(
        worker.name() + (isClosed ? " has stopped" : " has " + MAX_MESSAGES + " waiting messages"));
  }

  /** See {@link WorkerThread#interruptibly}. */
  public <T, E extends Exception> T interruptibly(WorkerThread.Call<T, E> call)
      throws E, InterruptedException {
    return worker.interruptibly(call);
  }

  /** Stops the loop, and discards the messages that are waiting. */
  @Override
  public void close() {
    isClosed = true;
    worker.close();
    for (Message message = messages.poll(); message != null; message = messages.poll()) {
      if (message instanceof Request<?> request) {
        request.cancel(/* mayInterruptIfRunning= */ false);
      }
    }
  }
}
