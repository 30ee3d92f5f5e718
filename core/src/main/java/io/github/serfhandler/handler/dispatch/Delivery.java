package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Tracks one user event or query across the queues of its handlers. Each queue reports completion
 * once. The first response to a query is sent immediately. If no handler responds and one has
 * failed or dropped the query, an error is sent after the last handler. Thread-safe.
 */
final class Delivery {
  /** Sends responses to queries. */
  @FunctionalInterface
  interface Responder {
    /** Sends the response of a handler. */
    void send(QueryEvent query, Payload answer, String handler);
  }

  /** A precondition that a handler waits for before it is called. */
  @FunctionalInterface
  interface Wait {
    /**
     * Blocks until the precondition holds, or for at most a few seconds.
     *
     * @return false if the event has moved from this queue to other queues
     */
    boolean run(Delivery delivery, HandlerQueue queue) throws InterruptedException;
  }

  private final SerfEvent event;
  private final String node;
  private final Responder responder;
  private final Wait before;
  private final long begin = System.nanoTime();
  private final AtomicBoolean answered = new AtomicBoolean();

  /** The number of queues that have not finished. */
  private final AtomicInteger open = new AtomicInteger();

  private final CountDownLatch done = new CountDownLatch(1);

  /** The error response that is sent if no handler responds; empty to send none. */
  private volatile Payload error = Payload.EMPTY;

  /**
   * Creates the delivery of an event.
   *
   * @param queues the number of queues
   * @param node the name of this node
   * @param before runs before each handler, on its thread
   */
  Delivery(SerfEvent event, int queues, String node, Responder responder, Wait before) {
    this.event = event;
    this.node = node;
    this.responder = responder;
    this.before = before;
    addQueues(queues);
  }

  /**
   * Waits until the queue's handler may be called. Returns false if the handler must skip the
   * event.
   */
  boolean awaitPrecondition(HandlerQueue queue) throws InterruptedException {
    return before.run(this, queue);
  }

  /** Waits until all handlers have finished or the timeout expires. */
  void await(Duration timeout) throws InterruptedException {
    boolean unused = done.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  /**
   * Waits until all handlers have finished or the timeout, counted from the event's arrival,
   * expires.
   */
  void awaitSinceBegin(Duration timeout) throws InterruptedException {
    await(timeout.minusNanos(System.nanoTime() - begin));
  }

  /** Returns whether all handlers have finished. */
  boolean isDone() {
    return open.get() == 0;
  }

  /** Records that one queue has handed the event over to the given number of other queues. */
  void moved(int queues) {
    addQueues(queues - 1);
  }

  private void addQueues(int count) {
    if (open.addAndGet(count) == 0) {
      done.countDown();
    }
  }

  SerfEvent event() {
    return event;
  }

  /** Returns the size of the payload. */
  int bytes() {
    if (event instanceof UserEvent user) {
      return user.payload().size();
    }
    return event instanceof QueryEvent query ? query.payload().size() : 0;
  }

  /**
   * Records that a handler has finished.
   *
   * @param answersFailure whether the handler failed and the sender of a query should receive an
   *     error
   */
  void called(String handler, Payload answer, boolean answersFailure) {
    boolean fails = answersFailure && event instanceof QueryEvent;
    end(handler, answer, fails ? Messages.failedAnswer((QueryEvent) event, node) : Payload.EMPTY);
  }

  /** Records that the event was dropped because a handler's queue was full. */
  void dropped(String handler) {
    end(handler, Payload.EMPTY, Payload.ofText(ResponseToken.BUSY.write("")));
  }

  private void end(String handler, Payload answer, Payload itsError) {
    if (!itsError.isEmpty()) {
      error = itsError;
    }
    // Serf treats an empty response as no response.
    boolean isFirst = !answer.isEmpty() && !answered.getAndSet(true);
    addQueues(-1); // Only now, so that the last handler sees the results of all others.
    boolean fails = isDone() && !error.isEmpty() && !answered.getAndSet(true);
    if ((isFirst || fails) && event instanceof QueryEvent query) {
      responder.send(query, isFirst ? answer : error, handler);
    }
  }
}
