package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A proxy for HAProxy's runtime socket that acknowledges {@code set server addr} at once and
 * applies it later, as HAProxy 2.9 and newer do on a busy machine. Thread-safe.
 */
final class LateAddressSocket implements AutoCloseable {
  private final ScriptedSocket server;
  private final RuntimeSocket haproxy;
  private final int staleReads;
  private final Deque<String> pending = new ArrayDeque<>();
  private int reads;

  /** Starts the proxy, which applies one address after every {@code staleReads} reads. */
  LateAddressSocket(Path path, Path haproxySocket, int staleReads) throws IOException {
    this.haproxy = new RuntimeSocket(haproxySocket, Duration.ofMinutes(1));
    this.staleReads = staleReads;
    this.server = new ScriptedSocket(path, this::respond);
  }

  private String respond(String command) throws LiveUpdateException, InterruptedException {
    if (command.contains(" addr ")) {
      pending.add(command);
      return "";
    }
    String response = haproxy.send(command);
    if (!pending.isEmpty() && ++reads % staleReads == 0) {
      String unused = haproxy.send(pending.remove());
    }
    return response;
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
