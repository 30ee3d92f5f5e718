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
 * Connections that show only whether somebody listens: nothing is sent. All are opened at once,
 * while the caller goes on. Confined to one thread.
 *
 * @param <K> what the caller calls each place
 */
public final class Connections<K> implements AutoCloseable {
  /** The failure of a connection that is still on its way, as behind a firewall that drops it. */
  public static final String NO_ANSWER = "no answer";

  /** The failure where nobody listens. */
  public static final String REFUSED = "connection refused";

  private final Selector selector;
  private final Map<SelectionKey, K> open = new HashMap<>();
  private final Map<K, String> failures = new HashMap<>();

  /**
   * Begins to connect.
   *
   * @throws UncheckedIOException if no more files may be open
   */
  public Connections(Map<K, InetSocketAddress> places) {
    try {
      selector = Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    try {
      for (Map.Entry<K, InetSocketAddress> place : places.entrySet()) {
        connect(place.getKey(), place.getValue());
      }
    } catch (IOException e) {
      close();
      throw new UncheckedIOException(e);
    }
  }

  /** Connects, and returns what {@link #await} does. */
  public static <K> Map<K, String> failures(Map<K, InetSocketAddress> places, Duration timeout) {
    try (Connections<K> connections = new Connections<>(places)) {
      return connections.await(timeout);
    }
  }

  /**
   * Lets a connection end before the server accepts it, as HAProxy does: nothing is acknowledged,
   * and a reset follows. MariaDB blocks a machine after 100 connections without a login, and other
   * servers write a line for each one.
   */
  public static void hide(SocketChannel channel) throws IOException {
    channel.setOption(StandardSocketOptions.SO_LINGER, 0);
    if (channel.supportedOptions().contains(ExtendedSocketOptions.TCP_QUICKACK)) { // On Linux.
      channel.setOption(ExtendedSocketOptions.TCP_QUICKACK, false);
    }
  }

  private void connect(K name, InetSocketAddress address) throws IOException {
    SocketChannel channel = SocketChannel.open();
    try {
      channel.configureBlocking(false);
      hide(channel);
      if (channel.connect(address)) {
        requireOther(channel);
        channel.close();
      } else {
        open.put(channel.register(selector, SelectionKey.OP_CONNECT), name);
      }
    } catch (IOException | UnsupportedOperationException | IllegalArgumentException e) {
      failures.put(name, reason(e)); // For example, there is no way to its network, or no IPv6.
      channel.close();
    }
  }

  /** On the loopback interface, a connection to an unused port can meet itself. */
  private static void requireOther(SocketChannel channel) throws IOException {
    if (channel.getLocalAddress().equals(channel.getRemoteAddress())) {
      throw new ConnectException(REFUSED);
    }
  }

  /** Waits at most so long, and returns why each connection failed that is not made by then. */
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
        requireOther(channel);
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
