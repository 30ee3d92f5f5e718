package io.github.serfhandler.membership;

/** A member did not accept a join token. The message is one line with the reason and the remedy. */
public final class JoinException extends Exception {
  private final boolean isTemporary;

  JoinException(String message, boolean isTemporary) {
    super(message);
    this.isTemporary = isTemporary;
  }

  /** Returns whether the same request may succeed soon, for example once the member has started. */
  public boolean isTemporary() {
    return isTemporary;
  }
}
