package io.github.serfhandler.config.sync;

import org.jspecify.annotations.Nullable;

/**
 * The peer port cannot be opened, or a peer did not answer a request. The message is one line with
 * the reason; it never contains a secret. Retrying is safe.
 */
public final class PeerException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  PeerException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
