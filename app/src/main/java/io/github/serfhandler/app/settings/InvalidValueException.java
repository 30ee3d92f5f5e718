package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.ArrayList;
import java.util.List;

/**
 * Thrown for an invalid value. The message contains the value, the reason and the remedy: {@code
 * "30" is not a duration; use, for example, 30s}.
 */
public final class InvalidValueException extends IllegalArgumentException {
  private final List<LineError> problems;

  /**
   * An error message with its 1-based line in the settings file; the line is 0 if the value came
   * from elsewhere.
   */
  record LineError(int line, String message) {}

  /**
   * Creates an exception whose message is the quoted value followed by {@code reason}, which
   * completes the sentence.
   */
  public InvalidValueException(String value, String reason) {
    this(
        0,
        SafeText.quote(value)
            + " "
            + reason
            + SuspectText.confusing(value).map(found -> "; it has " + found).orElse(""));
  }

  InvalidValueException(int line, String message) {
    this(List.of(new LineError(line, message)));
  }

  InvalidValueException(List<LineError> problems) {
    super(problems.get(0).message());
    this.problems = List.copyOf(problems);
  }

  /**
   * Returns the errors of a value in the settings file. A list can have several.
   *
   * @param prefix prepended to each message
   * @param line the line of the value, used for errors that have no line of their own
   */
  static List<LineError> problems(IllegalArgumentException e, String prefix, int line) {
    List<LineError> problems = new ArrayList<>();
    if (e instanceof InvalidValueException known) {
      for (LineError problem : known.problems) {
        int own = problem.line() == 0 ? line : problem.line();
        problems.add(new LineError(own, prefix + problem.message()));
      }
    } else {
      problems.add(new LineError(line, prefix + e.getMessage()));
    }
    return problems;
  }
}
