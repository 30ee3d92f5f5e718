package io.github.serfhandler.config.sync;

import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/** Handles the requests for one path of the peer port. Must be thread-safe. */
@FunctionalInterface
public interface PeerRoute {
  /** Returns the encrypted response; null if the request is not authentic. */
  byte @Nullable [] respond(byte[] request, InetAddress client);
}
