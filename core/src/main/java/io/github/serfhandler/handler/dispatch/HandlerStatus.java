package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The status of one handler of {@code agent}, with counters since the process started. Immutable.
 *
 * @param name the handler's name, which need not be unique
 * @param state the handler's current state
 * @param since the start of the current call in ISO 8601 format; empty if none is running
 * @param waiting the number of queued events
 * @param dropped the number of events dropped because the queue was full
 * @param calls the statistics of the completed calls
 * @param isTooSlow whether events have been dropped since the queue was last empty
 */
public record HandlerStatus(
    String name,
    State state,
    String since,
    int waiting,
    long dropped,
    CallHistory calls,
    boolean isTooSlow) {
  /**
   * The number of consecutive failures that points to a broken handler and not to a single bad
   * event.
   */
  private static final int FAILURE_THRESHOLD = 3;

  /** The execution state of a handler. */
  public enum State {
    /** The handler is waiting for an event. */
    IDLE,
    /** The handler is processing an event. */
    RUNNING,
    /** The handler ignored its interrupt, and receives no further events until the call returns. */
    STUCK;

    /** Returns the name of this state in {@code handlers.json}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  List<Problem> problems() {
    List<Problem> found = new ArrayList<>(0);
    String handler = "the handler " + name;
    if (state == State.STUCK) {
      found.add(
          Problem.critical(ProblemCode.HANDLER_STUCK, handler + " is stuck")
              .because("it ignored its interrupt and receives no further events until it returns")
              .fix("fix the handler, then run: systemctl restart serf-handler"));
    } else if (calls.failedInRow() >= FAILURE_THRESHOLD) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_FAILING, handler + " fails repeatedly")
              .because(calls.lastFailure()));
    }
    if (isTooSlow) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_TOO_SLOW, handler + " is too slow")
              .because(
                  "more events are queued than handlers.queue allows, so the oldest are dropped"));
    }
    return found;
  }

  /** Returns the entry in {@code handlers.json}. */
  JsonObject json() {
    return JsonObject.builder()
        .put("name", name)
        .put("state", state.word())
        .put("since", since)
        .put("waiting", waiting)
        .put("handled", calls.count(Outcome.HANDLED))
        .put("notHandled", calls.count(Outcome.NOT_HANDLED))
        .put("failed", calls.count(Outcome.FAILED))
        .put("timedOut", calls.count(Outcome.TIMED_OUT))
        .put("dropped", dropped)
        .put("answers", calls.answers())
        .put("lastMs", calls.lastMillis())
        .put("lastOutcome", calls.lastOutcome())
        .put("lastFailure", calls.lastFailure())
        .build();
  }
}
