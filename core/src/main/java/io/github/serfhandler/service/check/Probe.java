package io.github.serfhandler.service.check;

import io.github.serfhandler.json.JsonObject;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.Selector;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The protocol of one {@linkplain CheckKind kind of network check}: it builds the request and
 * interprets the response. Immutable. {@link CheckRunner} resolves the host name, tries each
 * address, enforces the timeout and masks secrets. {@link TcpCheck} is the simplest implementation.
 */
public interface Probe {
  /**
   * The health of a service according to a response. Immutable.
   *
   * @param text an explanation of any length; may contain secrets of the check
   */
  record Verdict(HealthStatus status, String text) {}

  /** A non-blocking socket. Confined to the thread of its selector. */
  interface Link extends Closeable {
    /**
     * Binds the socket to a source address. Fails if the address does not belong to this machine.
     */
    void bind(InetSocketAddress own) throws IOException;

    /**
     * Starts connecting and registers the socket with the selector.
     *
     * @param owner the attachment of the selection key
     */
    void connect(InetSocketAddress address, Selector selector, Object owner) throws IOException;

    /**
     * Performs all I/O that is possible without blocking.
     *
     * @throws java.net.ConnectException if nothing listens at the address
     */
    void proceed() throws IOException;

    /**
     * Returns whether a server was reached. If so, the other addresses of the host are not tried.
     */
    boolean isConnected();

    /** Returns whether the response has ended. */
    boolean isOver();

    /** Returns the bytes received so far. */
    byte[] answer();
  }

  /** Returns the unresolved host and port to probe. */
  InetSocketAddress endpoint();

  /**
   * Opens an unconnected socket for this probe. TCP-based probes return a {@link ProbeConnection}.
   *
   * @throws IOException if this process cannot open a socket
   */
  Link open(CheckOptions options) throws IOException;

  /** Interprets the bytes received so far. Returns null if more are needed. */
  @Nullable Verdict verdict(Link link);

  /** Returns the verdict that applies if the probe times out. */
  default Verdict silence(Duration timeout) {
    return new Verdict(HealthStatus.CRITICAL, "timed out after " + timeout.toMillis() + " ms");
  }

  /**
   * Returns the probe to run next if the response is a redirect. Called once the response has a
   * verdict.
   *
   * @throws IllegalArgumentException if the redirect is invalid; the message says why
   */
  default Optional<? extends Probe> redirect(Link link) {
    return Optional.empty();
  }

  /** Returns the reason for a failure of this probe, with what led to the probe. */
  default String explain(String reason) {
    return reason;
  }

  /** Returns a probe that tests whether the same server also listens at another address. */
  default Probe listening(InetSocketAddress other) {
    return new TcpCheck(other);
  }

  /**
   * Adds the JSON fields of a registration that are specific to this kind of check.
   *
   * @param hasSecrets whether the reader may see the values that {@link CheckSecrets} masks
   */
  default void describe(CheckSpec check, JsonObject.Builder json, boolean hasSecrets) {
    json.put(check.kind().name(), check.target().get(0));
  }
}
