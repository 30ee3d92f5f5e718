package io.github.serfhandler.handler;

/**
 * Thrown when a handler fails for a reason that the one-line message explains. Unlike other
 * exceptions from a handler, it is logged without a stack trace.
 */
public final class HandlerException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Whether the message is sent as the response to a query. */
  private final boolean isAnswer;

  /** Creates an exception with a reason and how to fix it, in one line. */
  public HandlerException(String message) {
    super(message);
    this.isAnswer = false;
  }

  /** Creates an exception with a reason and its cause. */
  public HandlerException(String message, Throwable cause) {
    this(message, cause, false);
  }

  HandlerException(String message, Throwable cause, boolean isAnswer) {
    super(message, cause);
    this.isAnswer = isAnswer;
  }

  boolean isAnswer() {
    return isAnswer;
  }
}
