package io.github.serfhandler.client;

import org.jspecify.annotations.Nullable;

/**
 * The unchecked base class of this library's exceptions. The subclasses differ in how the caller
 * can react. The message is one line for users, with the operation, the Serf agent's address, the
 * value and the remedy. It never contains a secret.
 *
 * <p>Invalid arguments are reported by an {@link IllegalArgumentException} before anything is sent.
 */
public abstract class SerfException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final boolean retrySafe;

  protected SerfException(String message, boolean retrySafe, @Nullable Throwable cause) {
    super(message, cause);
    this.retrySafe = retrySafe;
  }

  /**
   * Returns whether the call can be repeated without doing its work twice: it did not reach the
   * agent, changes nothing, or is idempotent. This does not mean that a retry will succeed.
   */
  public boolean retrySafe() {
    return retrySafe;
  }
}
