package io.github.serfhandler.app.settings;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;

/** Examines the addresses and ports that settings name. Stateless. */
public final class LocalPorts {
  private LocalPorts() {}

  /** Looks up the host of an address. The result is unresolved if the host is unknown. */
  public static InetSocketAddress resolve(InetSocketAddress address) {
    return new InetSocketAddress(address.getHostString(), address.getPort());
  }

  /** Returns whether the host of an address is known, and is on the loopback interface. */
  public static boolean isLoopback(InetSocketAddress address) {
    InetAddress host = resolve(address).getAddress();
    return host != null && host.isLoopbackAddress();
  }

  /** Returns whether a program accepts TCP connections at an address. */
  public static boolean isOpen(InetSocketAddress address, Duration timeout) {
    try (Socket socket = new Socket()) {
      socket.connect(resolve(address), (int) timeout.toMillis());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns whether this process could listen at a resolved address, with TCP and with UDP. */
  public static boolean isFree(InetSocketAddress address) {
    try (ServerSocket tcp = new ServerSocket(address.getPort(), 1, address.getAddress());
        DatagramSocket udp = new DatagramSocket(address)) {
      return tcp.isBound() && udp.isBound();
    } catch (IOException e) {
      return false; // In use, or not permitted.
    }
  }
}
