package io.github.serfhandler.problem;

/**
 * A log message that {@code status} also shows for a while. Immutable.
 *
 * <p>Use it for something that happens once and leaves no state behind from which a problem could
 * be derived, such as a dropped event. Log it as an object, so that the logger can recognise it:
 *
 * <pre>{@code
 * log.log(Level.WARNING, Incident.loss(ProblemCode.EVENTS_LOST, "events were lost", details));
 * }</pre>
 *
 * @param code the code of the problem that {@code status} shows
 * @param isLoss whether data or work was lost; otherwise a fallback made up for the fault
 * @param summary the text for {@code status}. Other nodes receive it, so it must not quote file
 *     contents or program output
 * @param message the text for the log
 */
public record Incident(ProblemCode code, boolean isLoss, String summary, String message) {
  /** Creates an incident that {@code status} shows as a warning. */
  public static Incident loss(ProblemCode code, String summary, String message) {
    return new Incident(code, /* isLoss= */ true, summary, message);
  }

  /** Creates an incident that {@code status} shows as a note. */
  public static Incident fallback(ProblemCode code, String summary, String message) {
    return new Incident(code, /* isLoss= */ false, summary, message);
  }

  @Override
  public String toString() {
    return message;
  }
}
