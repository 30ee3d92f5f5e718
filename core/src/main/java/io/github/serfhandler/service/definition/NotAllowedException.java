package io.github.serfhandler.service.definition;

/** Somebody may not change what he wants to; the message has the reason and the remedy. */
public final class NotAllowedException extends IllegalArgumentException {
  private static final long serialVersionUID = 1L;

  public NotAllowedException(String message) {
    super(message);
  }
}
