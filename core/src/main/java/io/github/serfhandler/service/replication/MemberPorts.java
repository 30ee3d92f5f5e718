package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.util.TimedExchange;
import java.io.EOFException;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Sends bytes to the Serf ports of members, as packets or over connections. Thread-safe. Errors are
 * only logged, with level DEBUG: who misses something asks again.
 */
final class MemberPorts implements AutoCloseable {
  /** For a connection with all that it carries, and for the wait before it. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final int CONNECTIONS = 8;

  private static final int PING_TIMEOUT_MILLIS = 3000;
  private static final int MAX_PING_RESPONSE = 1024;

  /** What waits for a connection, in bytes; more is dropped. */
  private static final int MAX_WAITING = 8 << 20;

  private final Logger log;
  private final Semaphore room = new Semaphore(MAX_WAITING);
  private final ThreadPoolExecutor connections =
      new ThreadPoolExecutor(
          CONNECTIONS,
          CONNECTIONS,
          30,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          MemberPorts::thread,
          new ThreadPoolExecutor.DiscardPolicy()); // After the end.

  @GuardedBy("this")
  private @Nullable DatagramSocket socket;

  @GuardedBy("this")
  private boolean closed;

  MemberPorts(Logger log) {
    this.log = log;
    connections.allowCoreThreadTimeOut(true);
  }

  private static Thread thread(Runnable task) {
    Thread thread = new Thread(task, "direct-messages-tcp");
    thread.setDaemon(true);
    return thread;
  }

  /** Returns the address of this machine's UDP socket at a port; empty if it has all, or none. */
  static Optional<InetAddress> boundAt(int port) throws IOException {
    Pattern local = Pattern.compile(" *[0-9]+: ([0-9A-F]{8}|[0-9A-F]{32}):%04X ".formatted(port));
    for (Path table : List.of(Path.of("/proc/net/udp"), Path.of("/proc/net/udp6"))) {
      for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        Matcher found = local.matcher(line);
        if (found.lookingAt()) {
          ByteBuffer words = ByteBuffer.wrap(HexFormat.of().parseHex(found.group(1)));
          ByteBuffer bytes = ByteBuffer.allocate(words.capacity()).order(ByteOrder.nativeOrder());
          bytes.asIntBuffer().put(words.asIntBuffer());
          return Optional.of(InetAddress.getByAddress(bytes.array()))
              .filter(address -> !address.isAnyLocalAddress());
        }
      }
    }
    return Optional.empty();
  }

  /**
   * Pings the local agent over TCP and returns its response. An agent also responds if it cannot
   * decrypt the ping, and while it runs a script.
   *
   * @param key empty if the cluster has none
   */
  static byte[] ping(InetSocketAddress agent, byte[] key) throws IOException {
    try (Socket connection = new Socket(Proxy.NO_PROXY)) {
      connection.connect(agent, PING_TIMEOUT_MILLIS);
      connection.setSoTimeout(PING_TIMEOUT_MILLIS);
      connection.getOutputStream().write(SerfMessage.ping(key));
      byte[] response = connection.getInputStream().readNBytes(MAX_PING_RESPONSE);
      if (response.length == 0) {
        throw new EOFException("connection closed without a response");
      }
      return response;
    }
  }

  /** Sends a packet. */
  void packet(InetSocketAddress to, byte[] bytes) {
    try {
      DatagramSocket open = socket();
      if (open != null) {
        open.send(new DatagramPacket(bytes, bytes.length, to));
      }
    } catch (IOException | IllegalArgumentException e) {
      failed(to, e);
    }
  }

  private synchronized @Nullable DatagramSocket socket() throws IOException {
    if (socket == null && !closed) {
      socket = new DatagramSocket();
    }
    return socket;
  }

  /**
   * Sends a message over a connection, later, on another thread.
   *
   * @param key returns the key to use at that moment; if it returns none, the message is dropped
   */
  void stream(InetSocketAddress to, byte[] bytes, Supplier<Optional<byte[]>> key) {
    long begin = System.nanoTime();
    if (!room.tryAcquire(bytes.length)) {
      log.log(Level.DEBUG, "too many long messages wait; one to " + to + " is dropped");
      return;
    }
    connections.execute(
        () -> {
          try {
            Optional<byte[]> secret =
                System.nanoTime() - begin < TIMEOUT.toNanos() ? key.get() : Optional.empty();
            if (secret.isPresent()) {
              byte[] unused =
                  TimedExchange.run(to, SerfMessage.stream(bytes, secret.get()), 1, TIMEOUT);
            }
          } catch (IOException e) {
            failed(to, e);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          } finally {
            room.release(bytes.length);
          }
        });
  }

  private void failed(InetSocketAddress to, Exception reason) {
    log.log(Level.DEBUG, "cannot send a message to " + to + ": " + reason.getMessage());
  }

  /** Ends at once and drops what waits. */
  @Override
  public void close() {
    var unused = connections.shutdownNow();
    synchronized (this) {
      closed = true;
      if (socket != null) {
        socket.close();
      }
    }
  }
}
