package io.github.serfhandler.service.definition;

/**
 * Thrown when a user is not permitted to make a change. The message gives the reason and the
 * remedy.
 */
public final class NotAllowedException extends IllegalArgumentException {
  public NotAllowedException(String message) {
    super(message);
  }
}
