package io.github.serfhandler.memberlist;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.util.SocketTable;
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
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends bytes to the Serf ports of members over UDP or TCP. Thread-safe. Errors are only logged at
 * level DEBUG, because a node that misses a message requests the data again.
 */
public final class MemberPorts implements AutoCloseable {
  /**
   * Timeout for a whole TCP exchange, and also the maximum time that a message waits in the queue.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final int CONNECTIONS = 8;

  private static final int PING_TIMEOUT_MILLIS = 3000;
  private static final int MAX_PING_RESPONSE = 1024;

  /** Maximum bytes queued for TCP. Further messages are dropped. */
  private static final int MAX_WAITING = 8 << 20;

  private final Logger log;
  private final Semaphore queueCapacity = new Semaphore(MAX_WAITING);
  private final ThreadPoolExecutor connections =
      new ThreadPoolExecutor(
          CONNECTIONS,
          CONNECTIONS,
          30,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          DaemonThreads.named("direct-messages-tcp"),
          new ThreadPoolExecutor.DiscardPolicy()); // Tasks submitted after close() are discarded.

  @GuardedBy("this")
  private @Nullable DatagramSocket socket;

  @GuardedBy("this")
  private boolean closed;

  public MemberPorts(Logger log) {
    this.log = log;
    connections.allowCoreThreadTimeOut(true);
  }

  /**
   * Returns the local address to which a UDP port is bound; empty if it is bound to all addresses
   * or not bound.
   */
  public static Optional<InetAddress> boundAt(int port) throws IOException {
    return SocketTable.read(SocketTable.LOCAL, "udp", port).stream()
        .findFirst()
        .map(SocketTable.Entry::address)
        .filter(address -> !address.isAnyLocalAddress());
  }

  /**
   * Pings the local agent over TCP and returns its response. An agent also responds if it cannot
   * decrypt the ping, and while it runs a script.
   *
   * @param key empty if the cluster has none
   */
  public static byte[] ping(InetSocketAddress agent, byte[] key) throws IOException {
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

  /** Sends a UDP packet. */
  public void packet(InetSocketAddress to, byte[] bytes) {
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
   * Sends a message over TCP, asynchronously on another thread.
   *
   * @param key supplies the key at the time of sending; if it returns none, the message is dropped
   */
  public void stream(InetSocketAddress to, byte[] bytes, Supplier<Optional<byte[]>> key) {
    long begin = System.nanoTime();
    if (!queueCapacity.tryAcquire(bytes.length)) {
      log.log(Level.DEBUG, "too many large messages are queued; dropping a message to " + to);
      return;
    }
    connections.execute(() -> {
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
        queueCapacity.release(bytes.length);
      }
    });
  }

  private void failed(InetSocketAddress to, Exception reason) {
    log.log(Level.DEBUG, "cannot send a message to " + to + ": " + reason.getMessage());
  }

  /** Stops immediately and drops queued messages. */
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
