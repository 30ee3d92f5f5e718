package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Direct messages that need a response from the local Serf agent before they can be sent. The
 * queue's own task waits for that response, and sends the messages in order. Thread-safe.
 *
 * <p>A message that has waited for five seconds is dropped, because its recipient requests the data
 * again. Only the latest change of this node's record waits for as long as it takes.
 */
final class SendQueue implements AutoCloseable {
  static final Duration MAX_AGE = Duration.ofSeconds(5);
  static final int MAX_BYTES = 4 << 20;

  /** Estimated memory of a queued message, in addition to its length. */
  private static final int OVERHEAD = 200;

  private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(500);

  private record Entry(BooleanSupplier attempt, int bytes, long number, long time) {}

  private final WorkerThread worker;
  private final LongSupplier nanoTime;
  private final Logger log;

  /** The first entry stays here while it is being sent. */
  @GuardedBy("this")
  private final ArrayDeque<Entry> entries = new ArrayDeque<>();

  @GuardedBy("this")
  private long bytes;

  @GuardedBy("this")
  private long added;

  /** The number of the latest change; 0 if it is no longer queued. */
  @GuardedBy("this")
  private long change;

  /** Whether the last attempt to send the first entry failed. */
  @GuardedBy("this")
  private boolean isHeld;

  @GuardedBy("this")
  private boolean hasOverflowed;

  SendQueue(WorkerThread worker, LongSupplier nanoTime, Logger log) {
    this.worker = worker;
    this.nanoTime = nanoTime;
    this.log = log;
    worker.startInterruptible(this::sendNext, log);
  }

  /**
   * Adds a message without blocking. If the queue is full, the message is dropped.
   *
   * @param isChange whether the message is a change of this node's record
   * @param attempt sends the message; if it returns false, the queue waits for {@link #resume} or
   *     the next message
   */
  void add(int length, boolean isChange, BooleanSupplier attempt) {
    boolean isFirstDrop = false;
    synchronized (this) {
      if (bytes + length + OVERHEAD <= MAX_BYTES) {
        entries.add(new Entry(attempt, length + OVERHEAD, ++added, nanoTime.getAsLong()));
        bytes += length + OVERHEAD;
        change = isChange ? added : change;
      } else {
        isFirstDrop = !hasOverflowed;
        hasOverflowed = true;
      }
    }
    if (isFirstDrop) {
      String summary = "direct messages were dropped because the Serf agent responded too slowly";
      log.log(
          Level.WARNING,
          Incident.fallback(
              ProblemCode.DIRECT_MESSAGES_FAILING,
              summary,
              summary + "; other nodes will request the data again"));
    }
    worker.signal();
  }

  /** Tries again to send the messages whose attempt failed. */
  void resume() {
    if (!isEmpty()) {
      worker.signal();
    }
  }

  synchronized boolean isEmpty() {
    return entries.isEmpty();
  }

  /** Returns whether a change of this node's record is waiting. */
  synchronized boolean hasChange() {
    return change != 0;
  }

  private long sendNext() {
    Entry entry = first();
    if (entry == null) {
      return WorkerThread.NEVER;
    }
    boolean isDone = true; // A message that causes an exception is not repeated.
    try {
      isDone = entry.attempt.getAsBoolean();
    } finally {
      attempted(isDone);
    }
    return isDone ? 0 : WorkerThread.NEVER;
  }

  /** Drops the expired entries at the head, and returns the first that remains. */
  private synchronized @Nullable Entry first() {
    isHeld = false;
    while (!entries.isEmpty()
        && entries.element().number != change
        && nanoTime.getAsLong() - entries.element().time > MAX_AGE.toNanos()) {
      removeFirst();
    }
    return entries.peek();
  }

  private synchronized void attempted(boolean isDone) {
    if (isDone) {
      removeFirst();
    } else {
      isHeld = true;
      notifyAll();
    }
  }

  @GuardedBy("this")
  private void removeFirst() {
    Entry entry = entries.remove();
    bytes -= entry.bytes;
    change = entry.number == change ? 0 : change;
    if (entries.isEmpty()) {
      hasOverflowed = false;
      notifyAll();
    }
  }

  /** Waits up to half a second for the queued messages to be sent, and drops the rest. */
  @Override
  public void close() {
    long end = nanoTime.getAsLong() + CLOSE_TIMEOUT.toNanos();
    synchronized (this) {
      try {
        while (!entries.isEmpty() && !isHeld && end - nanoTime.getAsLong() > 0) {
          TimeUnit.NANOSECONDS.timedWait(this, end - nanoTime.getAsLong());
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    worker.close();
  }
}
