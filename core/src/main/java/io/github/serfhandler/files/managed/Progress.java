package io.github.serfhandler.files.managed;

import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;

/**
 * This node's progress in applying a change. A change is fully applied when the files reflect it,
 * the programs have read the files, and the commands have run. Immutable.
 *
 * @param cause one line that says what is outstanding and why; it contains no configuration values,
 *     because other nodes display it; empty if the change is fully applied
 */
public record Progress(Stage stage, Reason cause) {
  /** Nothing is left to do. */
  public static final Progress DONE = new Progress(Stage.DONE, "");

  /** The stages of applying a change, from best to worst. */
  public enum Stage {
    /** The change is fully applied. */
    DONE,
    /**
     * The change is in progress: a file is being updated, or a command is running or waiting for
     * its time slot.
     */
    UNDER_WAY,
    /** A file depends on a key that has not been published. */
    BLOCKED,
    /**
     * A file cannot be updated or a command fails. The work is retried until the cause is fixed.
     */
    FAILED,
    /** The work has failed with the current values, so that retries are unlikely to help. */
    FINAL
  }

  public Progress(Stage stage, String text) {
    this(stage, Reason.other(text));
  }

  /** Encodes the cause for status files and for responses to other nodes. */
  public String reason() {
    return LegacyReasons.write(cause);
  }

  /** Decodes the result of {@link #reason}. */
  public static Reason decode(String reason) {
    return LegacyReasons.readPending(reason);
  }

  /** Returns the progress of work that is still in progress. */
  public static Progress inProgress(String reason) {
    return new Progress(Stage.UNDER_WAY, reason);
  }

  /** Returns the progress of work whose last attempt has failed. */
  public static Progress failed(String reason) {
    return new Progress(Stage.FAILED, reason);
  }

  /** Combines two results by returning the worse one, or this one if both have the same stage. */
  public Progress and(Progress other) {
    return other.stage.compareTo(stage) > 0 ? other : this;
  }

  /** Returns whether nothing is left to do. */
  public boolean isDone() {
    return stage == Stage.DONE;
  }

  /** Returns whether the work is blocked or has failed. */
  public boolean isStuck() {
    return stage == Stage.BLOCKED || hasFailed();
  }

  /** Returns whether the last attempt has failed. */
  public boolean hasFailed() {
    return stage == Stage.FAILED || isFinal();
  }

  /** Returns whether waiting for a retry is pointless. */
  public boolean isFinal() {
    return stage == Stage.FINAL;
  }

  /** Returns a failure as a final one, and any other progress unchanged. */
  Progress asFinal() {
    return hasFailed() ? new Progress(Stage.FINAL, cause) : this;
  }
}
