package io.github.serfhandler.handlertest;

import io.github.serfhandler.client.Payload;
import java.util.List;
import java.util.Optional;

/**
 * The result of one event.
 *
 * @deprecated Use {@link EventResult}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public sealed interface Seen permits EventResult {
  /** Returns the calls of the handlers. */
  List<?> calls();

  /** Returns the response to a query. */
  Optional<Payload> answer();

  /** Returns the log lines. */
  List<String> log();

  /** Returns the names of the handlers that handled the event. */
  List<String> handledBy();

  /** Returns the exceptions that the handlers threw. */
  List<Throwable> failures();

  /** Returns the response to a query as text. */
  String answerText();
}
