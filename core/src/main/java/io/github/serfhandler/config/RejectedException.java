package io.github.serfhandler.config;

/**
 * Thrown if this node rejects an update; nothing was changed. A retry does not help until the
 * message is corrected or whatever occupies the file's path is removed. The exception message is
 * one line and contains no configuration data other than product and key.
 */
public final class RejectedException extends RuntimeException {
  /** Creates an exception with the given reason. */
  public RejectedException(String reason) {
    // No stack trace, because any member of the cluster can trigger many of these exceptions.
    super(reason, null, false, false);
  }

  /** Returns the reason: one line. */
  public String reason() {
    return String.valueOf(getMessage());
  }
}
