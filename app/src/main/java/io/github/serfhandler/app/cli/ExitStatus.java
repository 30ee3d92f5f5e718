package io.github.serfhandler.app.cli;

/** The exit statuses that scripts rely on. Immutable. */
public final class ExitStatus {
  /** The command succeeded. */
  public static final int DONE = 0;

  /** The command failed. One line on standard error gives the cause and the remedy. */
  public static final int FAILED = 1;

  /** The arguments or settings are invalid; retrying does not help. */
  public static final int USAGE = 2;

  private ExitStatus() {}
}
