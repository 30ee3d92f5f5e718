package io.github.serfhandler.docker;

/** A label or variable of a container is invalid. The message names it. */
final class LabelException extends RuntimeException {
  LabelException(String message) {
    super(message);
  }
}
