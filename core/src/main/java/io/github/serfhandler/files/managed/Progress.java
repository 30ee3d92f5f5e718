package io.github.serfhandler.files.managed;

/**
 * How far the effects of a change are on this node: files show it, programs have read them, and
 * commands have run. Immutable.
 *
 * @param reason what is not done and why, in one line without configuration, since other nodes show
 *     it; empty if all is done
 */
public record Progress(Stage stage, String reason) {
  /** Nothing is left to do. */
  public static final Progress DONE = new Progress(Stage.DONE, "");

  /** What the effects need, the worst last. */
  public enum Stage {
    /** Nothing. */
    DONE,
    /** Only time: a file is being made, or a command runs or waits for its turn. */
    UNDER_WAY,
    /** Somebody who publishes a key that a file shows. */
    BLOCKED,
    /** A correction: a file cannot be made, or a command fails. It is retried meanwhile. */
    FAILED
  }

  /** Returns the progress of work that only needs time. */
  public static Progress underWay(String reason) {
    return new Progress(Stage.UNDER_WAY, reason);
  }

  /** Returns the progress of work whose last attempt has failed. */
  public static Progress failed(String reason) {
    return new Progress(Stage.FAILED, reason);
  }

  /** Returns the progress of both together: the worse one, or this one if neither is worse. */
  public Progress and(Progress other) {
    return other.stage.compareTo(stage) > 0 ? other : this;
  }

  /** Returns whether nothing is left to do. */
  public boolean isDone() {
    return stage == Stage.DONE;
  }

  /** Returns whether it needs more than time. */
  public boolean isStuck() {
    return stage == Stage.BLOCKED || stage == Stage.FAILED;
  }

  /** Returns whether the last attempt has failed. */
  public boolean hasFailed() {
    return stage == Stage.FAILED;
  }
}
