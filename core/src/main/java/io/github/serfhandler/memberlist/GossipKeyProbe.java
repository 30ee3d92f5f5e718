package io.github.serfhandler.memberlist;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Finds Serf agents that reject the gossip encryption key of the local agent. It does not need the
 * key, so it works for every user and every Serf configuration. Stateless.
 *
 * <p>The local agent responds to an unencrypted ping with a message under its primary key. The
 * probe forwards that message to each other agent. An agent that can decrypt it finds no request in
 * it, and closes the connection. Any other agent responds with an error ({@code handleConn} in
 * {@code memberlist/net.go}). Only that response is evidence; silence is not. Each agent logs one
 * error.
 */
public final class GossipKeyProbe {
  /** The first byte of an error response: compressMsg, encryptMsg or errMsg. */
  private static final Set<Integer> ERROR_TYPES = Set.of(9, 10, 13);

  private GossipKeyProbe() {}

  /**
   * Returns the names of the agents that cannot decrypt the messages of the local agent.
   *
   * @param local the gossip port of the local agent
   * @param others gossip ports that accept connections, by node name
   * @param timeout the time for all other agents together
   */
  public static Set<String> rejecting(
      InetSocketAddress local, Map<String, InetSocketAddress> others, Duration timeout) {
    if (others.isEmpty()) {
      return Set.of();
    }
    byte[] sample;
    try {
      sample = MemberPorts.ping(local, new byte[0]);
    } catch (IOException e) {
      return Set.of(); // For example, its advertised address is unreachable behind NAT.
    }
    long end = System.nanoTime() + timeout.toNanos();
    Map<String, Socket> connections = new HashMap<>();
    // Send to all agents first, so that one that hangs does not hide the others.
    others.forEach((name, address) -> connections.put(name, send(address, sample, end)));
    Set<String> rejecting = new HashSet<>();
    connections.forEach(
        (name, connection) -> {
          if (receivesError(connection, end)) {
            rejecting.add(name);
          }
        });
    return rejecting;
  }

  private static Socket send(InetSocketAddress address, byte[] message, long end) {
    Socket connection = new Socket(Proxy.NO_PROXY);
    try {
      connection.connect(address, millisUntil(end));
      connection.getOutputStream().write(message);
    } catch (IOException e) {
      // Reading from this socket fails too, and closes it.
    }
    return connection;
  }

  private static boolean receivesError(Socket connection, long end) {
    try (connection) {
      connection.setSoTimeout(millisUntil(end));
      return ERROR_TYPES.contains(connection.getInputStream().read());
    } catch (IOException e) {
      return false;
    }
  }

  private static int millisUntil(long end) {
    return (int) Math.max(1, Duration.ofNanos(end - System.nanoTime()).toMillis());
  }
}
