package io.github.serfhandler.fleet;

import io.github.serfhandler.fleet.KnownNodes.Port;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Connections to the Serf agents of several nodes, which show only whether Serf runs there: nothing
 * is sent. All are opened at once, while the caller goes on. Confined to one thread.
 */
final class SerfPorts implements AutoCloseable {
  private final Selector selector;
  private final Map<String, Port> found = new HashMap<>();

  /** Begins to connect to these nodes. */
  SerfPorts(Map<String, InetSocketAddress> nodes) {
    try {
      selector = Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e); // No more files may be open.
    }
    nodes.forEach(this::connect);
  }

  private void connect(String node, InetSocketAddress address) {
    found.put(node, Port.CLOSED);
    try {
      SocketChannel channel = SocketChannel.open();
      try {
        channel.configureBlocking(false);
        SelectionKey unused = channel.register(selector, SelectionKey.OP_CONNECT, node);
        if (channel.connect(address)) {
          found.put(node, Port.OPEN);
          channel.close();
        }
      } catch (IOException e) {
        channel.close(); // For example, there is no way to its network.
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns what was found; waits at most so long for the others, which then count as closed. */
  Map<String, Port> await(Duration timeout) {
    long end = System.nanoTime() + timeout.toNanos();
    try {
      int unused = selector.selectNow(this::finish);
      long millis = timeout.toMillis();
      while (!selector.keys().isEmpty() && millis > 0 && !Thread.currentThread().isInterrupted()) {
        unused = selector.select(this::finish, millis);
        millis = (end - System.nanoTime()) / 1_000_000;
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return Map.copyOf(found);
  }

  private void finish(SelectionKey key) {
    try (SocketChannel channel = (SocketChannel) key.channel()) {
      if (channel.finishConnect()) {
        found.put((String) key.attachment(), Port.OPEN);
      }
    } catch (IOException e) {
      found.put((String) key.attachment(), Port.CLOSED);
    }
  }

  @Override
  public void close() {
    try {
      for (SelectionKey key : selector.keys()) {
        key.channel().close();
      }
      selector.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
