package io.github.serfhandler.exec;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Tracks the most recent failure of a retried operation, so that it is logged once and not on every
 * retry. One thread reports failures; any thread may read them.
 */
public final class LastFailure {
  private final BiConsumer<Level, String> log;
  private final String retry;
  private volatile String text = "";
  private volatile String output = "";
  private volatile String cause = "";

  /**
   * Creates a tracker with no failure recorded.
   *
   * @param retry a suffix for each logged failure that says when the operation will be retried
   */
  public LastFailure(BiConsumer<Level, String> log, String retry) {
    this.log = log;
    this.retry = retry;
  }

  public void report(Level level, String newText) {
    report(level, newText, List.of());
  }

  /**
   * Records and logs a failure. A repetition of the previous failure is logged at debug level.
   *
   * @param printed the output of the program that failed
   */
  public void report(Level level, String newText, List<String> printed) {
    boolean repeated = text.equals(newText);
    text = newText;
    output = printed.isEmpty() ? "" : ": " + String.join(" | ", printed);
    cause = printed.contains(ProgramResult.HIDDEN) ? "" : FailureCause.of(printed);
    log.accept(repeated ? Level.DEBUG : level, this + retry);
  }

  /** Records and logs that the operation is overdue but still in progress. */
  public void reportLate(String newText) {
    text = newText;
    output = "";
    cause = "";
    log.accept(Level.INFO, newText);
  }

  /** Returns whether the last attempt succeeded. */
  public boolean isClear() {
    return text.isEmpty();
  }

  /** Clears the failure after a success, and returns whether there was one. */
  @CanIgnoreReturnValue
  public boolean clear() {
    boolean solved = !isClear();
    text = "";
    output = "";
    cause = "";
    return solved;
  }

  /** Returns the failure message without the program's output; empty if there is no failure. */
  public String text() {
    return text;
  }

  /** Returns the line of a program's output that names the cause; empty if there is none. */
  public String cause() {
    return cause;
  }

  /**
   * Returns the failure message followed by its {@link #cause}, as one line that other nodes can
   * display.
   */
  public String reason() {
    String line = cause;
    return line.isEmpty() ? text : text + ": " + line;
  }

  /** Returns the failure message followed by the program's output. */
  @Override
  public String toString() {
    return text + output;
  }
}
