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
 * What one {@linkplain CheckKind kind of check} asks a server, and what the answer means.
 * Immutable. {@link CheckRunner} resolves the name, tries each address, keeps the time and hides
 * secrets. {@link TcpCheck} is the shortest one.
 */
public interface Probe {
  /**
   * What an answer says about the service. Immutable.
   *
   * @param text of any length; it may repeat secrets of the check
   */
  record Verdict(HealthStatus status, String text) {}

  /** A socket that never waits. Confined to the thread of its selector. */
  interface Link extends Closeable {
    /** Sends from this address; fails unless this machine has it. */
    void bind(InetSocketAddress own) throws IOException;

    /**
     * Begins to ask.
     *
     * @param owner the attachment of its key in the selector
     */
    void connect(InetSocketAddress address, Selector selector, Object owner) throws IOException;

    /**
     * Does what is possible now.
     *
     * @throws java.net.ConnectException if nothing listens there
     */
    void proceed() throws IOException;

    /** Returns whether a server is there, so that no other address of its name is tried. */
    boolean isConnected();

    /** Returns whether the server sends no more. */
    boolean isOver();

    /** Returns what has arrived so far. */
    byte[] answer();
  }

  /** Returns host and port, not resolved. */
  InetSocketAddress place();

  /**
   * Returns a socket that will ask; a {@link ProbeConnection} for all that use TCP.
   *
   * @throws IOException if this process can open none
   */
  Link open(CheckOptions options) throws IOException;

  /** Returns what has arrived means; null while more is needed. */
  @Nullable Verdict verdict(Link link);

  /** Returns what it means if there is no verdict in time. */
  default Verdict silence(Duration timeout) {
    return new Verdict(HealthStatus.CRITICAL, "timed out after " + timeout.toMillis() + " ms");
  }

  /**
   * Returns whom to ask instead, after an answer with a verdict.
   *
   * @throws IllegalArgumentException if the answer names no valid one; the message says why
   */
  default Optional<? extends Probe> redirect(Link link) {
    return Optional.empty();
  }

  /** Returns what finds out whether the same server listens at another address, too. */
  default Probe listening(InetSocketAddress other) {
    return new TcpCheck(other);
  }

  /**
   * Adds the members of a registration that only this kind has.
   *
   * @param hasSecrets whether the reader may see what {@link CheckSecrets} hides
   */
  default void describe(CheckSpec check, JsonObject.Builder json, boolean hasSecrets) {
    json.put(check.kind().name(), check.target().get(0));
  }
}
