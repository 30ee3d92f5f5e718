package io.github.serfhandler.handler.dispatch;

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
 * @param handled the number of successful calls
 * @param notHandled the number of calls for events that the handler does not handle
 * @param failed the number of failed calls
 * @param timedOut the number of calls that were interrupted at their timeout
 * @param failedInRow the number of consecutive calls, up to the latest, that failed or timed out
 * @param dropped the number of events dropped because the queue was full
 * @param answers the number of responses to queries
 * @param lastMillis the duration of the last call
 * @param lastOutcome how the last call ended; empty before the first
 * @param lastFailure the reason for the most recent failure; empty if no call has failed
 * @param isTooSlow whether events have been dropped since the queue was last empty
 */
public record HandlerStatus(
    String name,
    State state,
    String since,
    int waiting,
    long handled,
    long notHandled,
    long failed,
    long timedOut,
    int failedInRow,
    long dropped,
    long answers,
    long lastMillis,
    String lastOutcome,
    String lastFailure,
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
    } else if (failedInRow >= FAILURE_THRESHOLD) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_FAILING, handler + " fails repeatedly")
              .because(lastFailure));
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
        .put("handled", handled)
        .put("notHandled", notHandled)
        .put("failed", failed)
        .put("timedOut", timedOut)
        .put("dropped", dropped)
        .put("answers", answers)
        .put("lastMs", lastMillis)
        .put("lastOutcome", lastOutcome)
        .put("lastFailure", lastFailure)
        .build();
  }
}
