package io.github.serfhandler.memberlist;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.time.Duration;

/** Pings a Serf agent as another member would. Stateless. */
public final class SerfPing {
  private static final int ATTEMPTS = 5;

  private SerfPing() {}

  /**
   * Returns whether the agent responds in time to a UDP packet that is encrypted with a key.
   *
   * @param node the node name that the agent must have to respond; empty for any
   */
  public static boolean overUdp(
      InetSocketAddress agent, String node, byte[] key, Duration timeout) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(agent);
      socket.setSoTimeout((int) timeout.dividedBy(ATTEMPTS).toMillis());
      for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        if (responds(socket, SerfMessage.pingPacket(node, key))) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      return false; // A firewall has rejected the packet, or there is no route.
    }
  }

  private static boolean responds(DatagramSocket socket, byte[] ping) throws IOException {
    socket.send(new DatagramPacket(ping, ping.length));
    try {
      socket.receive(new DatagramPacket(new byte[1], 1));
      return true;
    } catch (SocketTimeoutException e) {
      return false;
    }
  }
}
