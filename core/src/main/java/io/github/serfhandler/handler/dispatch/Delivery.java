package io.github.serfhandler.handler.dispatch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.handler.Messages;
import java.time.Duration;

/**
 * A user event or query in the queues of its handlers. Each queue reports its end once. The first
 * answer to a query is sent at once; if there is none, an error is sent after the last handler.
 * Thread-safe.
 */
final class Delivery {
  /** Sends answers to queries. */
  @FunctionalInterface
  interface Responder {
    /** Sends the answer of a handler. */
    void send(QueryEvent query, Payload answer, String handler);
  }

  /** Waits for something that the handlers need. */
  @FunctionalInterface
  interface Wait {
    /**
     * Returns when it is there, or after some seconds.
     *
     * @return false if other queues have got the event in place of this one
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

  /** Sent if no handler answers; empty for none. */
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

  /** Waits until the handler of a queue may be called; returns false if it must not be. */
  boolean prepare(HandlerQueue queue) throws InterruptedException {
    return before.run(this, queue);
  }

  /** Waits until all handlers were called, at most so long. */
  void await(Duration timeout) throws InterruptedException {
    awaitUntil(System.nanoTime() + timeout.toNanos());
  }

  /** The same, at most until so long after the event came. */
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

  /** Returns whether all handlers were called. */
  synchronized boolean isDone() {
    return open == 0;
  }

  /** One queue has given the event to so many others. */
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
   * Reports that a handler was called.
   *
   * @param answersFailure whether it failed, and the sender of a query gets an error
   */
  void called(String handler, Payload answer, boolean answersFailure) {
    boolean fails = answersFailure && event instanceof QueryEvent;
    end(handler, answer, fails ? Messages.failedAnswer((QueryEvent) event, node) : Payload.EMPTY);
  }

  /** Reports that the queue of a handler was full. */
  void dropped(String handler) {
    end(handler, Payload.EMPTY, Payload.ofText(ConfigMessage.BUSY));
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
      answered = !sent.isEmpty(); // Serf treats an empty answer as none.
    }
    if (!sent.isEmpty() && event instanceof QueryEvent query) {
      responder.send(query, sent, handler);
    }
  }
}
