package io.github.serfhandler.network.dns;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.OpenFiles;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A DNS server that serves the latest snapshot over UDP and TCP. Thread-safe.
 *
 * <p>One thread serves UDP, one accepts TCP connections, and each connection has its own thread. A
 * connection is closed after 30 s without a query. When there are too many connections, the oldest
 * is closed.
 */
public final class DnsServer implements AutoCloseable {
  static final int MAX_QUERY_BYTES = 4096;
  private static final int MAX_CONNECTIONS = 100;

  /** TCP clients may use at most one tenth of the process's file descriptors. */
  private static final int FILES_SHARE = 10;

  private static final int MAX_IDLE_MILLIS = 30_000;
  private static final long ACCEPT_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final int STACK_BYTES = 256 * 1024;

  /** How often to try an ephemeral port, because a free TCP port may already be in use for UDP. */
  private static final int PORT_TRIES = 20;

  /** How long {@link #close} waits for queries in progress, and for idle TCP clients. */
  private static final long FINISH_MILLIS = 500;

  private final CompletableFuture<?> opening;
  private final Logger log;
  private final CompletableFuture<Boolean> closing = new CompletableFuture<>();

  /** Its parties are the running threads, and the caller of {@link #close}. */
  private final Phaser threads = new Phaser(1);

  private final UdpSockets udp;
  private final ServerSocket tcp;

  private final int maxConnections = OpenFiles.connections(MAX_CONNECTIONS, FILES_SHARE);

  /** The open TCP connections, oldest first. */
  private final Queue<Socket> connections = new ConcurrentLinkedQueue<>();

  private final AtomicLong queries = new AtomicLong();
  private volatile Consumer<String> asked = service -> {};

  private final Supplier<@Nullable Snapshot> snapshots;
  private volatile DnsSettings settings;

  @GuardedBy("this")
  private @Nullable Snapshot shown;

  @GuardedBy("this")
  private @Nullable DnsSettings shownSettings;

  @GuardedBy("this")
  private @Nullable DnsZone zone;

  private DnsServer(
      Scheduler scheduler,
      DnsSettings settings,
      Supplier<@Nullable Snapshot> snapshots,
      SocketStore sockets,
      CompletableFuture<?> opening,
      Logger log)
      throws IOException {
    this.settings = settings;
    this.snapshots = snapshots;
    this.opening = opening;
    this.log = log;
    this.tcp = sockets.tcp(settings.listen(), MAX_CONNECTIONS).socket();
    try {
      this.udp = new UdpSockets(scheduler, sockets, address(), log);
    } catch (IOException | RuntimeException e) {
      tcp.close();
      throw e;
    }
  }

  /**
   * Opens the ports and starts serving. Until the first snapshot, every response is SERVFAIL.
   *
   * @param snapshots returns the latest snapshot without blocking; null before the first
   * @param opening queries wait until this completes
   * @throws IOException if the address cannot be used; the message does not include the address
   */
  public static DnsServer start(
      Scheduler scheduler,
      DnsSettings settings,
      Supplier<@Nullable Snapshot> snapshots,
      SocketStore sockets,
      CompletableFuture<?> opening,
      Logger log)
      throws IOException {
    for (int tries = 1; ; tries++) {
      try {
        return new DnsServer(scheduler, settings, snapshots, sockets, opening, log).startThreads();
      } catch (BindException e) {
        if (settings.listen().getPort() != 0 || tries == PORT_TRIES) {
          throw e;
        }
      }
    }
  }

  private DnsServer startThreads() {
    try {
      startThread("dns-udp", this::serveUdp);
      startThread("dns-tcp", this::accept);
      return this;
    } catch (RuntimeException | OutOfMemoryError e) {
      close();
      throw e;
    }
  }

  /** Applies new settings, except for their address. */
  public void configure(DnsSettings changed) {
    settings = changed;
  }

  private void startThread(String name, Runnable task) {
    threads.register();
    Runnable counted =
        () -> {
          try {
            task.run();
          } finally {
            threads.arriveAndDeregister();
          }
        };
    try {
      DaemonThreads.create(name, counted, STACK_BYTES).start();
    } catch (OutOfMemoryError e) {
      threads.arriveAndDeregister();
      throw e;
    }
  }

  /** Returns the address on which the server listens for both UDP and TCP. */
  public InetSocketAddress address() {
    return (InetSocketAddress) tcp.getLocalSocketAddress();
  }

  /** Returns the number of queries received so far, including invalid ones. */
  public long queries() {
    return queries.get();
  }

  /**
   * Sets a listener that receives the name of each service whose instances are queried, for example
   * {@code shop/web}.
   */
  public void onServiceRequested(Consumer<String> listener) {
    asked = listener;
  }

  private void serveUdp() {
    // Load the library's classes now, or the first client would wait for that and might time out.
    DnsZone empty = new DnsZone(Snapshot.of(View.EMPTY), settings);
    byte[] unused = DnsResponse.to(DnsResponse.sampleQuery(), empty, false, asked);
    CompletableFuture.anyOf(opening, closing).exceptionally(failure -> true).join();
    while (!closing.isDone()) {
      try {
        udp.serveNext(query -> respond(query, false));
      } catch (IOException e) { // For example, the client's port is 0 or its network unreachable.
        log.log(Level.DEBUG, "cannot respond to a DNS query: " + e);
      } catch (RuntimeException | Error e) {
        log.log(Level.WARNING, "internal error in the DNS server; continuing", e);
      }
    }
  }

  private byte @Nullable [] respond(byte[] query, boolean isTcp) {
    queries.incrementAndGet();
    opening.join();
    return DnsResponse.to(query, zone(), isTcp, asked);
  }

  /** Returns the records of the latest snapshot; null before the first one. */
  private synchronized @Nullable DnsZone zone() {
    Snapshot snapshot = snapshots.get();
    DnsSettings current = settings;
    boolean isShown = Objects.equals(snapshot, shown) && Objects.equals(current, shownSettings);
    // Record both first, so that a failure to build the zone occurs only once per change. The next
    // query then compares identical objects, which is fast.
    shown = snapshot;
    shownSettings = current;
    if (snapshot != null && !isShown) {
      zone = new DnsZone(snapshot, current);
    }
    return zone;
  }

  private void accept() {
    while (!tcp.isClosed()) {
      try {
        Socket client = tcp.accept();
        connections.add(client);
        if (connections.size() > maxConnections) {
          close(connections.remove());
        }
        startThread("dns-client", () -> answer(client));
      } catch (IOException | RuntimeException | Error e) {
        log.log(Level.DEBUG, "cannot accept a DNS connection", e);
        // Often the process has no file descriptors or threads left.
        LockSupport.parkNanos(ACCEPT_RETRY_NANOS);
      }
    }
  }

  /** Serves the queries of a TCP client sequentially. */
  private void answer(Socket client) {
    try {
      client.setSoTimeout(MAX_IDLE_MILLIS);
      client.setTcpNoDelay(true);
      DataInputStream in = new DataInputStream(client.getInputStream());
      int length = in.readUnsignedShort();
      while (length <= MAX_QUERY_BYTES) {
        byte[] query = new byte[length];
        in.readFully(query);
        byte[] response = respond(query, true);
        if (response == null) {
          return;
        }
        ByteBuffer out = ByteBuffer.allocate(Short.BYTES + response.length);
        out.putShort((short) response.length).put(response);
        client.getOutputStream().write(out.array());
        if (closing.isDone()) {
          return;
        }
        length = in.readUnsignedShort();
      }
    } catch (IOException e) { // The client has disconnected or has been idle for too long.
      log.log(Level.DEBUG, "a DNS connection was closed: " + e);
    } catch (RuntimeException | Error e) {
      log.log(Level.WARNING, "internal error in the DNS server; continuing", e);
    } finally {
      connections.remove(client);
      close(client);
    }
  }

  /** Responds to the queries that it has taken, and closes the ports and all connections. */
  @Override
  public void close() {
    if (!closing.complete(true)) {
      return;
    }
    udp.wakeUp();
    close(tcp);
    try {
      int phase = threads.arriveAndDeregister();
      threads.awaitAdvanceInterruptibly(phase, FINISH_MILLIS, TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      log.log(Level.DEBUG, "closing idle DNS connections");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    close(udp);
    connections.forEach(this::close);
  }

  private void close(Closeable socket) {
    try {
      socket.close();
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot close a DNS port: " + e);
    }
  }
}
