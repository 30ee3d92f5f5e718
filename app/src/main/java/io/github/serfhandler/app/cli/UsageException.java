package io.github.serfhandler.app.cli;

/**
 * Thrown for invalid arguments. The message is one line that includes the remedy; the code that
 * prints it appends a reference to the help.
 */
public final class UsageException extends RuntimeException {
  public UsageException(String message) {
    super(message);
  }
}
