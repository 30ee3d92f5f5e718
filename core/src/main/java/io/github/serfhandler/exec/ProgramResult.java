package io.github.serfhandler.exec;

import java.time.Duration;
import java.util.List;

/**
 * The result of running an external program. Immutable.
 *
 * @param end how the run ended
 * @param status the exit status, which is above 128 after a signal; -1 if the program did not exit
 *     by itself
 * @param took the duration of the run
 * @param output the last lines of standard output and standard error, sanitized for logging; they
 *     may contain the program's input
 * @param problem one line that says why the program could not be started and how to fix it;
 *     otherwise empty
 */
public record ProgramResult(
    End end, int status, Duration took, List<String> output, String problem) {

  /** The text that is logged instead of the output of a program that may have printed secrets. */
  public static final String HIDDEN =
      "its output is not logged, since it may contain secrets; run the command manually to see it";

  /** How a run ended. */
  public enum End {
    /** The program exited by itself. */
    EXITED,
    /** The program was killed at its timeout. */
    TIMED_OUT,
    /** The program could not be started. */
    NOT_STARTED
  }

  public ProgramResult {
    output = List.copyOf(output);
  }

  /** Returns whether the program exited with status 0. */
  public boolean succeeded() {
    return end == End.EXITED && status == 0;
  }

  /**
   * Describes how the run ended, without the output, for example {@code status 3}. This short form
   * is also a value in JSON output; for a sentence, use {@link #reason(Program)}.
   */
  public String reason() {
    return switch (end) {
      case EXITED -> "status " + status;
      case TIMED_OUT -> "timed out";
      case NOT_STARTED -> "cannot be started";
    };
  }

  /** Describes why the given program failed, with a remedy if it timed out or could not start. */
  public String reason(Program program) {
    if (!problem.isEmpty()) {
      return problem;
    }
    String remedy =
        end == End.TIMED_OUT ? "; increase its timeout setting if it needs more time" : "";
    return program.summary() + (end == End.EXITED ? " exited with " : " ") + reason() + remedy;
  }

  @Override
  public String toString() {
    return reason() + " after " + took.toMillis() + " ms";
  }
}
