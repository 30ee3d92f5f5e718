package io.github.serfhandler.network.dns;

import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.schedule.Scheduler;
import java.io.Closeable;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The UDP sockets of one listen address. One thread calls {@link #serveNext}; any thread may call
 * the other methods.
 *
 * <p>A client ignores a response that comes from another address than the one it has queried, and
 * Java cannot tell that address at a wildcard socket. With {@code 0.0.0.0}, each address of the
 * machine therefore gets a socket of its own.
 *
 * <p>Waiting is separate from receiving, so the thread can stop without losing a query: those that
 * it has not taken stay in the socket for the next process.
 */
final class UdpSockets implements Closeable {
  private static final int RECEIVE_BUFFER = 1024 * 1024;

  /** Computes the response to a query; null if there is none. */
  interface Responder {
    byte @Nullable [] respond(byte[] query);
  }

  private final Scheduler scheduler;
  private final SocketStore sockets;
  private final InetSocketAddress listen;
  private final Logger log;
  private final Selector selector = Selector.open();
  private final Map<InetAddress, DatagramChannel> byAddress = new ConcurrentHashMap<>();
  private final ByteBuffer buffer = ByteBuffer.allocate(DnsServer.MAX_QUERY_BYTES);
  private long nextScan;

  UdpSockets(Scheduler scheduler, SocketStore sockets, InetSocketAddress listen, Logger log)
      throws IOException {
    this.scheduler = scheduler;
    this.sockets = sockets;
    this.listen = listen;
    this.log = log;
    this.nextScan = scheduler.nanoTime();
    try {
      open(listen.getAddress());
      followAddresses();
    } catch (IOException | RuntimeException e) {
      close();
      throw e;
    }
  }

  private void open(InetAddress address) throws IOException {
    boolean isShared = listen.getAddress().isAnyLocalAddress();
    DatagramChannel channel =
        sockets.udp(new InetSocketAddress(address, listen.getPort()), isShared);
    byAddress.put(address, channel);
    channel.setOption(StandardSocketOptions.SO_RCVBUF, RECEIVE_BUFFER);
    channel.configureBlocking(false).register(selector, SelectionKey.OP_READ);
  }

  /** Beside a wildcard socket, keeps a socket for each address. Acts at most once a second. */
  private void followAddresses() throws IOException {
    if (!listen.getAddress().isAnyLocalAddress() || scheduler.nanoTime() - nextScan < 0) {
      return;
    }
    nextScan = scheduler.nanoTime() + TimeUnit.SECONDS.toNanos(1);
    List<InetAddress> addresses =
        NetworkInterface.networkInterfaces()
            .flatMap(NetworkInterface::inetAddresses)
            .filter(one -> one instanceof Inet4Address || !one.isLinkLocalAddress())
            .toList();
    for (Map.Entry<InetAddress, DatagramChannel> each : Map.copyOf(byAddress).entrySet()) {
      if (!each.getKey().isAnyLocalAddress() && !addresses.contains(each.getKey())) {
        byAddress.remove(each.getKey());
        each.getValue().close();
      }
    }
    for (InetAddress address : addresses) {
      try {
        if (!byAddress.containsKey(address)) {
          open(address);
        }
      } catch (IOException e) {
        log.log(Level.DEBUG, "the next scan tries " + address + " again: " + e);
      }
    }
  }

  /** Waits for queries or {@link #wakeUp}, and responds to one query of each socket. */
  void serveNext(Responder responder) throws IOException {
    selector.selectedKeys().clear();
    selector.select();
    for (SelectionKey key : selector.selectedKeys()) {
      DatagramChannel channel = (DatagramChannel) key.channel();
      SocketAddress client = channel.receive(buffer.clear());
      if (client == null) {
        continue;
      }
      if (channel.equals(byAddress.get(listen.getAddress()))) {
        followAddresses(); // At a wildcard socket, only queries to a new address arrive.
      }
      byte[] response = responder.respond(Arrays.copyOf(buffer.array(), buffer.position()));
      if (response != null) {
        channel.send(ByteBuffer.wrap(response), client);
      }
    }
  }

  void wakeUp() {
    selector.wakeup();
  }

  @Override
  public void close() throws IOException {
    selector.close();
    for (DatagramChannel channel : byAddress.values()) {
      channel.close();
    }
  }
}
