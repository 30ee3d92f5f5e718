package io.github.serfhandler.handler.dispatch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;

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

  @GuardedBy("this")
  private int open;

  @GuardedBy("this")
  private boolean answered;

  /** The error response that is sent if no handler responds; empty to send none. */
  @GuardedBy("this")
  private Payload error = Payload.EMPTY;

  /**
   * Creates the delivery of an event.
   *
   * @param queues the number of queues, at least 1
   * @param node the name of this node
   * @param before runs before each handler, on its thread
   */
  Delivery(SerfEvent event, int queues, String node, Responder responder, Wait before) {
    this.event = event;
    this.open = queues;
    this.node = node;
    this.responder = responder;
    this.before = before;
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
    awaitUntil(System.nanoTime() + timeout.toNanos());
  }

  /**
   * Waits until all handlers have finished or the timeout, counted from the event's arrival,
   * expires.
   */
  void awaitSinceBegin(Duration timeout) throws InterruptedException {
    awaitUntil(begin + timeout.toNanos());
  }

  private synchronized void awaitUntil(long end) throws InterruptedException {
    for (long left = end - System.nanoTime();
        open > 0 && left > 0;
        left = end - System.nanoTime()) {
      wait(left / 1_000_000 + 1);
    }
  }

  /** Returns whether all handlers have finished. */
  synchronized boolean isDone() {
    return open == 0;
  }

  /** Records that one queue has handed the event over to the given number of other queues. */
  synchronized void moved(int queues) {
    open += queues - 1;
    notifyAll();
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
    Payload sent;
    synchronized (this) {
      error = itsError.isEmpty() ? error : itsError;
      open--;
      notifyAll();
      if (answered) {
        return;
      }
      sent = answer.isEmpty() && open == 0 ? error : answer;
      answered = !sent.isEmpty(); // Serf treats an empty response as no response.
    }
    if (!sent.isEmpty() && event instanceof QueryEvent query) {
      responder.send(query, sent, handler);
    }
  }
}
