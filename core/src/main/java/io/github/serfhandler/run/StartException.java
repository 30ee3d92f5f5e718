package io.github.serfhandler.run;

/**
 * Thrown if a program cannot be started. The message is one line and contains no values of
 * variables.
 */
public final class StartException extends RuntimeException {
  private final boolean isMissing;

  StartException(String program, String reason, boolean isMissing) {
    super("cannot start " + program + ": " + reason);
    this.isMissing = isMissing;
  }

  /**
   * Returns the exit status that a shell would use: 127 if the program does not exist, otherwise
   * 126.
   */
  public int status() {
    return isMissing ? 127 : 126;
  }
}
