package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.config.Version;

/**
 * Thrown when another publisher has published a newer version than the one an update was derived
 * from.
 */
final class OutdatedException extends FailedException {
  private final String newest;

  OutdatedException(String message, Version newest) {
    super(message);
    this.newest = newest.toString();
  }

  /** Returns the newer version for a message: {@code version 13}. */
  String newest() {
    return newest;
  }
}
