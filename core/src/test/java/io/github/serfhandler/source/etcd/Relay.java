package io.github.serfhandler.source.etcd;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A TCP proxy that can drop the server's data. */
final class Relay implements AutoCloseable {
  private final ServerSocket server;
  private final InetSocketAddress target;
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

  /** Connections on which a watch was requested. */
  private final Set<Socket> requested = ConcurrentHashMap.newKeySet();

  /** Open watch streams on which the server has started to respond. */
  private final Set<Socket> watches = ConcurrentHashMap.newKeySet();

  private final Set<Socket> swallowed = ConcurrentHashMap.newKeySet();

  private Relay(ServerSocket server, InetSocketAddress target) {
    this.server = server;
    this.target = target;
    thread(this::accept);
  }

  static Relay to(String host, int port) {
    try {
      return new Relay(
          new ServerSocket(0, 50, InetAddress.getLoopbackAddress()),
          new InetSocketAddress(host, port));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot relay", e);
    }
  }

  int port() {
    return server.getLocalPort();
  }

  /** Waits for an open watch stream, drops its data from now on, and keeps it open. */
  void swallowWatches() {
    EtcdWatchFixture.await(() -> !swallowed.containsAll(watches));
    swallowed.addAll(watches);
  }

  @Override
  public void close() {
    try {
      server.close();
      for (Socket socket : sockets) {
        socket.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException("closing a relay", e);
    }
  }

  private void accept() {
    while (!server.isClosed()) {
      try {
        Socket near = server.accept();
        Socket far = new Socket();
        sockets.add(near);
        sockets.add(far);
        far.connect(target, 10_000);
        thread(() -> pass(near, far, far));
        thread(() -> pass(far, near, far));
      } catch (IOException e) {
        // The proxy or one connection was closed.
        sockets.removeIf(Socket::isClosed);
      }
    }
  }

  /**
   * Copies data from one socket to the other. {@code far} is the socket to the server and
   * identifies the connection.
   */
  private void pass(Socket from, Socket to, Socket far) {
    byte[] buffer = new byte[64 * 1024];
    try (from;
        to) {
      InputStream in = from.getInputStream();
      OutputStream out = to.getOutputStream();
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        String head = new String(buffer, 0, count, StandardCharsets.ISO_8859_1);
        if (head.startsWith("POST /v3/watch")) {
          requested.add(far);
        }
        if (!(from == far && swallowed.contains(far))) {
          out.write(buffer, 0, count);
        }
        if (from == far && requested.contains(far)) {
          watches.add(far);
        }
      }
    } catch (IOException e) {
      // One side has closed the connection; this closes the other side too.
      return;
    } finally {
      watches.remove(far);
    }
  }

  private static void thread(Runnable work) {
    Thread thread = new Thread(work, "relay");
    thread.setDaemon(true);
    thread.start();
  }
}
