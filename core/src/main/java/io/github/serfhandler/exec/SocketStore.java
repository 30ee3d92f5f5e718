package io.github.serfhandler.exec;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.ServerSocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Opens the daemon's listening sockets, and lets them outlast a restart of the daemon. Thread-safe.
 *
 * <p>The process that exits {@linkplain #handOver hands} its sockets to systemd, which passes them
 * to the next process. Requests wait in the kernel meanwhile. If the unit is stopped instead of
 * restarted, systemd closes the sockets. See ADR 46.
 */
public final class SocketStore {
  /** The variable with which the unit says that it has a file descriptor store. */
  private static final String ENABLED = "_SERF_HANDLER_STORES_SOCKETS";

  private static final int FIRST_DESCRIPTOR = 3;

  /** The inherited and the bound sockets, some of which may be closed. */
  private final List<NetworkChannel> all = new CopyOnWriteArrayList<>();

  /** The inherited sockets that are unused. The lock lets only one caller take or close each. */
  private final List<NetworkChannel> inherited = new CopyOnWriteArrayList<>();

  private volatile boolean isEnabled;
  private volatile boolean isHandedOver;

  /**
   * Takes the sockets of the previous process, if the unit has a store. Call it first.
   *
   * @throws IOException if sockets cannot be passed; this object then opens them as usual
   */
  public void inherit(Map<String, String> environment) throws IOException, InterruptedException {
    isEnabled = environment.containsKey(ENABLED) && environment.containsKey("NOTIFY_SOCKET");
    if (!isEnabled) {
      return;
    }
    try {
      if (Long.toString(ProcessHandle.current().pid()).equals(environment.get("LISTEN_PID"))) {
        String[] kinds = environment.getOrDefault("LISTEN_FDNAMES", "").split(":", -1);
        for (int i = 0; i < kinds.length; i++) {
          Descriptors.channel(kinds[i], FIRST_DESCRIPTOR + i).ifPresent(inherited::add);
        }
      }
    } finally {
      all.addAll(inherited);
      // Otherwise systemd's copy would keep an address in use after this process has closed it.
      Descriptors.emptyStore();
    }
  }

  /** Returns a listening TCP socket. */
  public ServerSocketChannel tcp(InetSocketAddress address, int backlog) throws IOException {
    Optional<ServerSocketChannel> found = take(ServerSocketChannel.class, address);
    return found.isPresent()
        ? found.get()
        : bind(ServerSocketChannel.open(), channel -> channel.bind(address, backlog));
  }

  /** Returns a UDP socket, which may share its port with other sockets of the same user. */
  public DatagramChannel udp(InetSocketAddress address, boolean isShared) throws IOException {
    Optional<DatagramChannel> found = take(DatagramChannel.class, address);
    return found.isPresent()
        ? found.get()
        : bind(
            DatagramChannel.open(),
            channel ->
                channel.setOption(StandardSocketOptions.SO_REUSEPORT, isShared).bind(address));
  }

  /** Returns a new listening Unix socket. */
  public ServerSocketChannel unix(UnixDomainSocketAddress address, int backlog) throws IOException {
    return bind(
        ServerSocketChannel.open(StandardProtocolFamily.UNIX),
        channel -> channel.bind(address, backlog));
  }

  private interface Binder<T> {
    void bind(T channel) throws IOException;
  }

  private <T extends NetworkChannel> T bind(T channel, Binder<T> binder) throws IOException {
    try {
      binder.bind(channel);
    } catch (IOException | RuntimeException e) {
      channel.close();
      throw e;
    }
    all.removeIf(old -> !old.isOpen());
    all.add(channel);
    return channel;
  }

  /**
   * Returns the inherited socket with an address. If there is none, this method closes those that
   * may keep the address from being bound.
   */
  public synchronized <T extends NetworkChannel> Optional<T> take(
      Class<T> type, SocketAddress address) throws IOException {
    List<NetworkChannel> rivals = new ArrayList<>();
    for (NetworkChannel channel : inherited.stream().filter(type::isInstance).toList()) {
      SocketAddress bound = channel.getLocalAddress();
      if (normalized(bound).equals(normalized(address))) {
        inherited.remove(channel);
        return Optional.of(type.cast(channel));
      } else if (bound instanceof InetSocketAddress one
          && address instanceof InetSocketAddress other
          && one.getPort() == other.getPort()
          && (one.getAddress().isAnyLocalAddress() || other.getAddress().isAnyLocalAddress())) {
        rivals.add(channel);
      }
    }
    close(rivals);
    return Optional.empty();
  }

  /** Java binds both wildcard addresses as that of IPv6. */
  private static SocketAddress normalized(SocketAddress address) {
    return address instanceof InetSocketAddress ip && ip.getAddress().isAnyLocalAddress()
        ? new InetSocketAddress(ip.getPort())
        : address;
  }

  /** Closes the inherited sockets that the settings no longer name. */
  public synchronized void closeUnused() throws IOException {
    close(List.copyOf(inherited));
  }

  @GuardedBy("this")
  private void close(List<NetworkChannel> channels) throws IOException {
    inherited.removeAll(channels);
    for (NetworkChannel channel : channels) {
      channel.close();
    }
  }

  /** Gives systemd a copy of each open socket. Call it before closing them at the exit. */
  public void handOver() throws IOException, InterruptedException {
    if (isEnabled) {
      for (NetworkChannel channel : all) {
        if (channel.isOpen()) {
          Descriptors.store(channel);
        }
      }
      isHandedOver = true;
    }
  }

  /** Returns whether the next process may use the sockets, so that their files must stay. */
  public boolean isHandedOver() {
    return isHandedOver;
  }
}
