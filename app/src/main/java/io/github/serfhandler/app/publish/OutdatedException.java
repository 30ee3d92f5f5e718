package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.config.Version;

/**
 * Thrown when another publisher has published a newer version than the one an update was derived
 * from.
 */
public final class OutdatedException extends FailedException {
  private final String newest;

  OutdatedException(String message, Version newest) {
    super(message);
    this.newest = newest.toString();
  }

  /** Returns the newer version for a message: {@code version 13}. */
  public String newest() {
    return newest;
  }
}
