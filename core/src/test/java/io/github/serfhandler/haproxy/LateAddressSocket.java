package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A proxy for HAProxy's runtime socket that acknowledges {@code set server addr} at once and
 * applies it later, as HAProxy 2.9 and newer do on a busy machine. Thread-safe.
 */
final class LateAddressSocket implements AutoCloseable {
  private final ServerSocketChannel server;
  private final RuntimeSocket haproxy;
  private final int staleReads;

  /** Starts the proxy, which applies one address after every {@code staleReads} reads. */
  LateAddressSocket(Path path, Path haproxySocket, int staleReads) throws IOException {
    this.haproxy = new RuntimeSocket(haproxySocket, Duration.ofMinutes(1));
    this.staleReads = staleReads;
    this.server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(path));
    new Thread(this::serve, "late-address-socket").start();
  }

  private void serve() {
    Deque<String> pending = new ArrayDeque<>();
    int reads = 0;
    while (server.isOpen()) {
      try (SocketChannel client = server.accept()) {
        String command = new BufferedReader(Channels.newReader(client, ISO_8859_1)).readLine();
        if (command.contains(" addr ")) {
          pending.add(command);
          continue;
        }
        client.write(ByteBuffer.wrap(haproxy.send(command).getBytes(ISO_8859_1)));
        if (!pending.isEmpty() && ++reads % staleReads == 0) {
          String unused = haproxy.send(pending.remove());
        }
      } catch (IOException | LiveUpdateException | InterruptedException e) {
        if (server.isOpen()) {
          throw new IllegalStateException("cannot pass a command to HAProxy", e);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
