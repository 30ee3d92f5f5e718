package io.github.serfhandler.membership;

/** A member did not accept a join token. The message is one line with the reason and the remedy. */
public final class JoinException extends Exception {
  private final boolean isTemporary;

  /** Whether the member has other keys than those that issued the token. */
  final boolean isRejected;

  JoinException(String message, boolean isTemporary) {
    this(message, isTemporary, /* isRejected= */ false);
  }

  JoinException(String message, boolean isTemporary, boolean isRejected) {
    super(message);
    this.isTemporary = isTemporary;
    this.isRejected = isRejected;
  }

  /** Returns whether the same request may succeed soon, for example once the member has started. */
  public boolean isTemporary() {
    return isTemporary;
  }
}
