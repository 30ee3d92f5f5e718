package io.github.serfhandler.source;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when a source cannot be read at the moment; serf-handler retries. The message is one line
 * for the log that says what failed, at which source, why, and what to do. It must not contain
 * secrets or any part of a value.
 */
public class SourceException extends Exception {
  private static final long serialVersionUID = 1L;

  public SourceException(String message) {
    super(message);
  }

  public SourceException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
