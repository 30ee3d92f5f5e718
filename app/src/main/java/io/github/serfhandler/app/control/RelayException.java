package io.github.serfhandler.app.control;

import io.github.serfhandler.client.SerfException;
import org.jspecify.annotations.Nullable;

/** The daemon does not relay a request of a {@link RelayClient}. */
public final class RelayException extends SerfException {
  private final boolean isTemporary;

  RelayException(String message, boolean isTemporary, @Nullable Throwable cause) {
    super(message, /* retrySafe= */ true, cause);
    this.isTemporary = isTemporary;
  }

  /** Returns whether waiting may help, as it does while the daemon restarts. */
  public boolean isTemporary() {
    return isTemporary;
  }
}
