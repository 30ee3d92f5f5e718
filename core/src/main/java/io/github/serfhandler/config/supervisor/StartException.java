package io.github.serfhandler.config.supervisor;

/** A program cannot be started. The message is one line, and has no value of a variable. */
public final class StartException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final boolean isMissing;

  StartException(String program, String reason, boolean isMissing) {
    super("cannot start " + program + ": " + reason);
    this.isMissing = isMissing;
  }

  /** Returns the exit status of a shell: 127 if there is no such program, else 126. */
  public int status() {
    return isMissing ? 127 : 126;
  }
}
