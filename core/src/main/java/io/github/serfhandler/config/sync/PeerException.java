package io.github.serfhandler.config.sync;

import org.jspecify.annotations.Nullable;

/**
 * Thrown if the peer port cannot be opened or a request to a peer fails. The message is one line
 * with the reason and never contains a secret. Retrying is safe.
 */
public final class PeerException extends RuntimeException {
  PeerException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
