package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.ArrayList;
import java.util.List;

/**
 * A value that cannot be used. The message has the value, the reason and the remedy: {@code "30" is
 * not a duration; write for example 30s}.
 */
public final class InvalidValueException extends IllegalArgumentException {
  private static final long serialVersionUID = 1L;

  private final List<LineError> problems;

  /** A message for a line of the settings file, from 1; 0 if the value is from elsewhere. */
  record LineError(int line, String message) {}

  /** For a value, and the rest of a sentence that begins with it. */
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
   * Returns the problems of a value in the settings file: several for a list.
   *
   * @param prefix begins each message
   * @param line the line of the value, for problems without one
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
