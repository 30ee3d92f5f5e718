package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.Messages;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;

/**
 * Statistics of one handler's completed calls. Immutable.
 *
 * @param failedInRow the number of consecutive calls, up to the latest, that failed or timed out
 * @param answers the number of responses to queries
 * @param lastMillis the duration of the last call
 * @param lastOutcome how the last call ended; empty before the first
 * @param lastFailure the reason for the most recent failure; empty if no call has failed
 */
public record CallHistory(
    Map<Outcome, Long> outcomes,
    int failedInRow,
    long answers,
    long lastMillis,
    String lastOutcome,
    String lastFailure) {
  static final CallHistory EMPTY = new CallHistory(Map.of(), 0, 0, 0, "", "");

  private static final int MAX_FAILURE_LENGTH = 300;

  /** Returns a copy that includes one more call. */
  CallHistory with(HandlerCall call) {
    Map<Outcome, Long> counts = new EnumMap<>(Outcome.class);
    counts.putAll(outcomes);
    counts.merge(call.outcome(), 1L, Long::sum);
    return new CallHistory(
        counts,
        call.failed() ? failedInRow + 1 : 0,
        answers + (call.answer().isEmpty() ? 0 : 1),
        call.duration().toMillis(),
        call.outcome().name().toLowerCase(Locale.ROOT).replace('_', ' '),
        call.failure().map(CallHistory::line).orElse(lastFailure));
  }

  private static String line(Throwable failure) {
    return SafeText.replace(SafeText.shorten(Messages.of(failure), MAX_FAILURE_LENGTH), ' ');
  }

  /** Returns the number of calls that failed or timed out. */
  public long failures() {
    return count(Outcome.FAILED) + count(Outcome.TIMED_OUT);
  }

  /** Returns the number of calls with the given outcome. */
  long count(Outcome outcome) {
    return outcomes.getOrDefault(outcome, 0L);
  }
}
