package io.github.serfhandler.app.cli;

import java.util.function.Supplier;

/**
 * Thrown for invalid arguments. The message is one line that includes the remedy; the code that
 * prints it appends a reference to the help.
 */
public final class UsageException extends RuntimeException {
  public UsageException(String message) {
    super(message);
  }

  /**
   * Runs a parser, and turns its {@link IllegalArgumentException} into a usage error with a prefix.
   */
  public static <T> T parse(String prefix, Supplier<T> parser) {
    try {
      return parser.get();
    } catch (IllegalArgumentException e) {
      throw new UsageException(prefix + e.getMessage());
    }
  }
}
