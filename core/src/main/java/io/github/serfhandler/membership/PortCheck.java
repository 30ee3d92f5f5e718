package io.github.serfhandler.membership;

import io.github.serfhandler.memberlist.SerfPing;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/** Tests whether this machine can reach the ports of another node. Stateless. */
public final class PortCheck {
  /** The time for each protocol, which includes the retransmission of a lost packet. */
  static final Duration TIMEOUT = Duration.ofSeconds(3);

  private PortCheck() {}

  /**
   * Returns the ports that do not respond, in the form {@code 7946/udp}.
   *
   * @param serf the gossip port of a running Serf agent that has the key of this keyring
   * @param peerPort the peer port at the same address; 0 if the node has none
   */
  public static List<String> blocked(InetSocketAddress serf, int peerPort, Keyring keyring) {
    Map<String, InetSocketAddress> tcp = new TreeMap<>();
    tcp.put(serf.getPort() + "/tcp", serf);
    if (peerPort != 0) {
      tcp.put(peerPort + "/tcp", new InetSocketAddress(serf.getAddress(), peerPort));
    }
    TreeSet<String> blocked = new TreeSet<>(ConnectProbe.failures(tcp, TIMEOUT).keySet());
    if (!SerfPing.overUdp(serf, /* node= */ "", keyring.primary(), TIMEOUT)) {
      blocked.add(serf.getPort() + "/udp");
    }
    return new ArrayList<>(blocked);
  }

  /**
   * Responds to another node's check at an address where Serf does not run yet.
   *
   * @param check asks the other node, and returns its result
   */
  @SuppressWarnings("try") // The kernel accepts the TCP connections.
  public static <T, E extends Exception> T standIn(
      InetSocketAddress serf, WorkerThread.Call<T, E> check)
      throws E, IOException, InterruptedException {
    DatagramSocket udp = new DatagramSocket(serf);
    Thread responder = new Thread(() -> echo(udp));
    try (udp;
        ServerSocket unused = new ServerSocket(serf.getPort(), 0, serf.getAddress())) {
      responder.start();
      return check.run();
    } finally {
      responder.join(); // The port stays in use until the thread has stopped receiving.
    }
  }

  private static void echo(DatagramSocket socket) {
    DatagramPacket packet = new DatagramPacket(new byte[1], 1);
    try {
      while (true) {
        socket.receive(packet);
        socket.send(packet);
      }
    } catch (IOException e) {
      // The socket was closed, or the response cannot be sent, which the check then reports.
    }
  }
}
