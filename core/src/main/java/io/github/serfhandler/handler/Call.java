package io.github.serfhandler.handler;

import io.github.serfhandler.client.SerfEvent;
import java.time.Duration;
import java.util.Optional;

/**
 * Calls handlers.
 *
 * @deprecated Use {@link HandlerCall#run} and the methods of {@link Handler}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public final class Call {
  private Call() {}

  /** Calls a handler once. */
  public static CallResult of(Handler handler, SerfEvent event, LocalNode node) {
    HandlerCall call = HandlerCall.run(handler, event, node);
    return new CallResult(
        call.handler(),
        Outcome.valueOf(call.outcome().name()),
        Optional.of(call.answer()).filter(answer -> !answer.isEmpty()),
        call.failure(),
        call.duration());
  }

  /** Returns the name of a handler. */
  public static String nameOf(Handler handler) {
    return handler.name();
  }

  /** Returns the maximum duration of a call. */
  public static Duration timeoutOf(Handler handler, Duration usual) {
    return handler.timeout().orElse(usual);
  }

  /** Returns whether the sender of a query receives an error response if the handler fails. */
  public static boolean tellsAskers(Handler handler) {
    return handler.tellsAskers();
  }
}
