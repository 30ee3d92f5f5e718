package io.github.serfhandler.handler;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;

/**
 * One call of a handler and its result. Immutable.
 *
 * @param handler the name of the handler
 * @param outcome how the call ended
 * @param answer the response to a query; empty if there is none
 * @param failure why the call failed or was interrupted
 * @param duration how long the call took
 */
public record HandlerCall(
    String handler,
    Outcome outcome,
    Payload answer,
    Optional<Throwable> failure,
    Duration duration) {

  /** How a call ended. */
  public enum Outcome {
    /** The handler completed normally. */
    HANDLED,
    /** The handler was not called, because it does not handle such events. */
    NOT_HANDLED,
    /** The handler threw an exception. */
    FAILED,
    /** The handler was interrupted because it took too long. */
    TIMED_OUT
  }

  /**
   * Calls a handler on the current thread. Anything that the handler throws is returned in the
   * result.
   *
   * <p>A call that fails after an interrupt counts as timed out, because handlers are interrupted
   * for no other reason. The thread's interrupt flag is cleared.
   */
  public static HandlerCall run(Handler handler, SerfEvent event, LocalNode node) {
    long begin = System.nanoTime();
    Outcome outcome = Outcome.NOT_HANDLED;
    Payload answer = null;
    Throwable failure = null;
    try {
      if (handler.wants(event)) {
        answer = handler.handle(event, node);
        outcome = Outcome.HANDLED;
      }
      // Catch errors too, such as a missing class or a stack overflow, so that the next handler
      // runs.
    } catch (Throwable e) {
      boolean interrupted =
          e instanceof InterruptedException
              || e instanceof SerfInterruptedException
              || Thread.currentThread().isInterrupted();
      outcome = interrupted ? Outcome.TIMED_OUT : Outcome.FAILED;
      failure = e;
      answer =
          e instanceof HandlerException known && known.isAnswer()
              ? Payload.ofText(ResponseToken.ERROR.write(String.valueOf(e.getMessage())))
              : null;
    }
    boolean unused = Thread.interrupted();
    return new HandlerCall(
        handler.name(),
        outcome,
        answer == null ? Payload.EMPTY : answer,
        Optional.ofNullable(failure),
        Duration.ofNanos(System.nanoTime() - begin));
  }

  /** Returns whether the call failed or timed out. */
  public boolean failed() {
    return outcome == Outcome.FAILED || outcome == Outcome.TIMED_OUT;
  }

  /**
   * Returns whether this call causes an error response to a query, provided that no other handler
   * responds.
   */
  public boolean answersFailure(Handler by) {
    return failed() && by.tellsAskers();
  }

  @Override
  public String toString() {
    return handler + " " + outcome.name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
