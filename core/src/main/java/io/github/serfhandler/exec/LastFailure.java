package io.github.serfhandler.exec;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * The last failure of one thing, which is logged once and not at each retry. One thread reports it,
 * any may read it.
 */
public final class LastFailure {
  private final BiConsumer<Level, String> log;
  private final String retry;
  private volatile String text = "";
  private volatile String output = "";
  private volatile String cause = "";

  /**
   * Creates it without a failure.
   *
   * @param retry follows each logged failure: when the work is repeated
   */
  public LastFailure(BiConsumer<Level, String> log, String retry) {
    this.log = log;
    this.retry = retry;
  }

  /** Reports a failure. */
  public void report(Level level, String newText) {
    report(level, newText, List.of());
  }

  /**
   * Reports a failure.
   *
   * @param printed what a program printed
   */
  public void report(Level level, String newText, List<String> printed) {
    boolean repeated = text.equals(newText);
    text = newText;
    output = printed.isEmpty() ? "" : ": " + String.join(" | ", printed);
    cause = printed.contains(ProgramResult.HIDDEN) ? "" : Cause.of(printed);
    log.accept(repeated ? Level.DEBUG : level, this + retry);
  }

  /** Reports that the work is late, but goes on. */
  public void reportLate(String newText) {
    text = newText;
    output = "";
    cause = "";
    log.accept(Level.INFO, newText);
  }

  /** Returns whether the last attempt succeeded. */
  public boolean isSolved() {
    return text.isEmpty();
  }

  /** Reports a success, and returns whether there was a problem. */
  @CanIgnoreReturnValue
  public boolean solve() {
    boolean solved = !isSolved();
    text = "";
    output = "";
    cause = "";
    return solved;
  }

  /** Returns the failure without what a program printed; empty if there is none. */
  public String text() {
    return text;
  }

  /** Returns the line of a program's output that names the cause; empty if there is none. */
  public String cause() {
    return cause;
  }

  /** Returns the failure with its {@link #cause}: one line that other nodes can show. */
  public String reason() {
    String line = cause;
    return line.isEmpty() ? text : text + ": " + line;
  }

  /** Returns the failure with what a program printed. */
  @Override
  public String toString() {
    return text + output;
  }
}
