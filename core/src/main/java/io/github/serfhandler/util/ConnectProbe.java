package io.github.serfhandler.util;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import jdk.net.ExtendedSocketOptions;

/**
 * Tests whether TCP endpoints accept connections, without sending any data. All connections are
 * opened concurrently and without blocking. Confined to one thread.
 *
 * @param <K> the type of key by which the caller identifies each endpoint
 */
public final class ConnectProbe<K> implements AutoCloseable {
  /**
   * The failure reason for a connection that is still in progress, for example because a firewall
   * drops its packets.
   */
  public static final String NO_ANSWER = "no answer";

  /** The failure reason if nothing listens at the endpoint. */
  public static final String REFUSED = "connection refused";

  private final Selector selector;
  private final Map<SelectionKey, K> open = new HashMap<>();
  private final Map<K, String> failures = new HashMap<>();

  /**
   * Starts connecting to all endpoints.
   *
   * @throws UncheckedIOException if the limit of open files is reached
   */
  public ConnectProbe(Map<K, InetSocketAddress> endpoints) {
    try {
      selector = Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    try {
      for (Map.Entry<K, InetSocketAddress> endpoint : endpoints.entrySet()) {
        connect(endpoint.getKey(), endpoint.getValue());
      }
    } catch (IOException e) {
      close();
      throw new UncheckedIOException(e);
    }
  }

  /** Connects to all endpoints and returns the failures, as {@link #await} does. */
  public static <K> Map<K, String> failures(Map<K, InetSocketAddress> endpoints, Duration timeout) {
    try (ConnectProbe<K> connections = new ConnectProbe<>(endpoints)) {
      return connections.await(timeout);
    }
  }

  /**
   * Configures a socket so that the server application never accepts its connection, as HAProxy
   * does: the final ACK is delayed, and closing sends a reset. MariaDB blocks a host after 100
   * connections without a login, and other servers log each one.
   */
  public static void hide(SocketChannel channel) throws IOException {
    channel.setOption(StandardSocketOptions.SO_LINGER, 0);
    // Available on Linux.
    if (channel.supportedOptions().contains(ExtendedSocketOptions.TCP_QUICKACK)) {
      channel.setOption(ExtendedSocketOptions.TCP_QUICKACK, false);
    }
  }

  private void connect(K name, InetSocketAddress address) throws IOException {
    SocketChannel channel = SocketChannel.open();
    try {
      channel.configureBlocking(false);
      hide(channel);
      if (channel.connect(address)) {
        rejectSelfConnection(channel);
        channel.close();
      } else {
        open.put(channel.register(selector, SelectionKey.OP_CONNECT), name);
      }
    } catch (IOException | UnsupportedOperationException | IllegalArgumentException e) {
      failures.put(name, reason(e)); // For example, there is no route to the network, or no IPv6.
      channel.close();
    }
  }

  /**
   * Rejects a self-connection, which can occur when connecting to an unused port on the loopback
   * interface.
   */
  private static void rejectSelfConnection(SocketChannel channel) throws IOException {
    if (channel.getLocalAddress().equals(channel.getRemoteAddress())) {
      throw new ConnectException(REFUSED);
    }
  }

  /**
   * Waits up to the timeout, and returns the failure reason for each connection that was not
   * established.
   */
  public Map<K, String> await(Duration timeout) {
    long end = System.nanoTime() + timeout.toNanos();
    try {
      int unused = selector.selectNow(this::finish);
      long millis = timeout.toMillis();
      while (!open.isEmpty() && millis > 0 && !Thread.currentThread().isInterrupted()) {
        unused = selector.select(this::finish, millis);
        millis = (end - System.nanoTime()) / 1_000_000;
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Map<K, String> all = new HashMap<>(failures);
    open.values().forEach(name -> all.put(name, NO_ANSWER));
    return all;
  }

  private void finish(SelectionKey key) {
    K name = open.remove(key);
    try (SocketChannel channel = (SocketChannel) key.channel()) {
      if (channel.finishConnect()) {
        rejectSelfConnection(channel);
      }
    } catch (IOException e) {
      if (name != null) {
        failures.put(name, reason(e));
      }
    }
  }

  private static String reason(Exception failure) {
    String text = failure.getMessage();
    // Some versions of Java add the name of the system call.
    return text == null
        ? "this machine has no such network"
        : text.replace(" (connect failed)", "").toLowerCase(Locale.ROOT);
  }

  @Override
  public void close() {
    try {
      for (SelectionKey key : open.keySet()) {
        key.channel().close();
      }
      selector.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
