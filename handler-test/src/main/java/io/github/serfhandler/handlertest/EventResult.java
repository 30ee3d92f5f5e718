package io.github.serfhandler.handlertest;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The result of one event. Immutable.
 *
 * @param calls the calls of the handlers that the node's roles select, in order
 * @param answer the response to a query; empty if no handler responded
 * @param log the log lines in order, including those of serf-handler
 */
@SuppressWarnings("deprecation") // The supertype exists for tests that were written against it.
public record EventResult(List<HandlerCall> calls, Optional<Payload> answer, List<String> log)
    implements Seen {
  public EventResult {
    calls = List.copyOf(calls);
    log = List.copyOf(log);
  }

  /** Returns the names of the handlers that handled the event. */
  @Override
  public List<String> handledBy() {
    List<String> names = new ArrayList<>();
    for (HandlerCall call : calls) {
      if (call.outcome() == Outcome.HANDLED) {
        names.add(call.handler());
      }
    }
    return names;
  }

  /** Returns the exceptions that the handlers threw, in order. */
  @Override
  public List<Throwable> failures() {
    List<Throwable> failures = new ArrayList<>();
    for (HandlerCall call : calls) {
      call.failure().ifPresent(failures::add);
    }
    return failures;
  }

  /**
   * Returns the response to the query as text.
   *
   * @throws AssertionError if no handler responded
   */
  @Override
  public String answerText() {
    return answer
        .orElseThrow(
            () -> new AssertionError("no handler answered; called: " + calls + ", log: " + log))
        .text();
  }
}
