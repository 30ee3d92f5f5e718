package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The state of a handler of {@code agent}, with numbers since the start. Immutable.
 *
 * @param name its name, which another one may share
 * @param state what it does now
 * @param since the start of the current call, as ISO 8601; empty if none is running
 * @param waiting events that wait for it
 * @param handled calls that succeeded
 * @param notHandled calls that had nothing to do
 * @param failed calls that failed
 * @param timedOut calls that were interrupted at their timeout
 * @param failedInRow the last calls, as far as they failed or timed out
 * @param dropped events that were dropped because too many waited
 * @param answers answers to queries
 * @param lastMillis the duration of the last call
 * @param lastOutcome how the last call ended; empty before the first
 * @param lastFailure why the last call that failed did so; empty if none has
 * @param isTooSlow whether events were dropped since it last had none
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
  /** From then on it is no single event that a handler cannot handle. */
  private static final int AGAIN_AND_AGAIN = 3;

  /** What a handler does. */
  public enum State {
    /** It waits for an event. */
    IDLE,
    /** It handles one. */
    RUNNING,
    /** It ignored its interrupt, and gets no other event until it ends. */
    STUCK;

    /** Returns the word in {@code handlers.json}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Returns what is wrong with it. */
  List<Problem> problems() {
    List<Problem> found = new ArrayList<>(0);
    String handler = "the handler " + name;
    if (state == State.STUCK) {
      found.add(
          Problem.critical(ProblemCode.HANDLER_STUCK, handler + " is stuck")
              .because("it ignored its interrupt, and gets no other event until it ends")
              .fix("correct it, then run: systemctl restart serf-handler"));
    } else if (failedInRow >= AGAIN_AND_AGAIN) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_FAILING, handler + " fails again and again")
              .because(lastFailure));
    }
    if (isTooSlow) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_TOO_SLOW, handler + " is too slow")
              .because("more events wait for it than handlers.queue allows; the oldest are lost"));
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
