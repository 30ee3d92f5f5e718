package io.github.serfhandler.memberlist;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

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

  private static final int MAX_RESPONSE = 1024;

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
    return others.isEmpty()
        ? Set.of()
        : sample(local)
            .map(sample -> errors(others, name -> sample, timeout).keySet())
            .orElse(Set.of());
  }

  /**
   * Returns a message of an agent under its primary key; empty if the agent does not respond. The
   * message is no secret, because the agent gives one to anyone.
   */
  public static Optional<byte[]> sample(InetSocketAddress agent) {
    try {
      return Optional.of(MemberPorts.ping(agent, new byte[0]));
    } catch (IOException e) {
      return Optional.empty(); // For example, its advertised address is unreachable behind NAT.
    }
  }

  /** Returns whether the sender of a sample or an error encrypts its gossip. */
  public static boolean isEncrypted(byte[] message) {
    return message.length > 0 && message[0] == SerfMessage.ENCRYPTED;
  }

  /**
   * Sends a sample to each agent, and returns the errors of those that cannot decrypt it. Each
   * error is in turn a sample of its sender's key.
   */
  public static <K> Map<K, byte[]> errors(
      Map<K, InetSocketAddress> agents, Function<K, byte[]> samples, Duration timeout) {
    long end = System.nanoTime() + timeout.toNanos();
    Map<K, Socket> connections = new HashMap<>();
    // Send to all agents first, so that one that hangs does not hide the others.
    agents.forEach(
        (name, address) -> connections.put(name, send(address, samples.apply(name), end)));
    Map<K, byte[]> errors = new HashMap<>();
    connections.forEach((name, connection) ->
        receiveError(connection, end).ifPresent(error -> errors.put(name, error)));
    return errors;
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

  private static Optional<byte[]> receiveError(Socket connection, long end) {
    try (connection) {
      connection.setSoTimeout(millisUntil(end));
      // An agent sends its error in one packet.
      byte[] response = new byte[MAX_RESPONSE];
      int length = connection.getInputStream().read(response);
      return length > 0 && ERROR_TYPES.contains((int) response[0])
          ? Optional.of(Arrays.copyOf(response, length))
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static int millisUntil(long end) {
    return (int) Math.max(1, Duration.ofNanos(end - System.nanoTime()).toMillis());
  }
}
