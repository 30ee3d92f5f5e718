package io.github.serfhandler.service.check;

import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/** The probe of a tcp check, which passes if the port accepts a connection. Immutable. */
record TcpCheck(InetSocketAddress endpoint) implements Probe {
  @Override
  public Link open(CheckOptions options) throws IOException {
    return new ProbeConnection(new byte[0], /* tlsSettings= */ null);
  }

  @Override
  public @Nullable Verdict verdict(Link link) {
    return link.isConnected() ? new Verdict(HealthStatus.PASSING, "connected") : null;
  }
}
