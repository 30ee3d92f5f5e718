package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds the servers whose remaining connections wait for a lost machine. Not thread-safe.
 *
 * <p>Serf also declares a node failed if only its gossip is blocked. A server that has connections
 * but no live node is therefore probed, and is lost only after {@link #SILENCE} without any
 * response. A refused connection is a response. Serf's port is probed as well, because an
 * overloaded application ignores new connections.
 *
 * <p>The server must also have been unused for longer than the connect timeout. Until then, it may
 * have requests that are still connecting, which HAProxy will send to another server.
 */
final class LostServers {
  /** Long enough for TCP keepalive to act first, which lets HAProxy send a GET again. */
  static final Duration SILENCE = Duration.ofSeconds(12);

  /** Shorter than the interval of the probes. */
  private static final Duration PROBE_TIMEOUT = Duration.ofMillis(900);

  static final Set<String> SILENT = Set.of(ConnectProbe.NO_ANSWER, "no route to host");

  /** The last times at which a server may have responded, and may have been given a request. */
  private record Suspect(long responded, long used) {}

  /** Connects to endpoints, and returns the reasons of those that fail. */
  private final Function<Set<InetSocketAddress>, Map<InetSocketAddress, String>> connect;

  private Map<String, Suspect> suspects = Map.of();
  private final Set<InetSocketAddress> toProbe = new HashSet<>();
  private Map<InetSocketAddress, String> failures = Map.of();

  LostServers(Function<Set<InetSocketAddress>, Map<InetSocketAddress, String>> connect) {
    this.connect = connect;
  }

  /** Connects over the network, for up to a second. */
  static Map<InetSocketAddress, String> connect(Set<InetSocketAddress> endpoints) {
    return ConnectProbe.failures(
        endpoints.stream().collect(Collectors.toMap(one -> one, one -> one)), PROBE_TIMEOUT);
  }

  /** Probes the suspects, and returns whether there are any, so that {@link #find} is due again. */
  boolean probe() {
    // A probe that throws, for example for lack of file descriptors, proves no silence.
    failures = Map.of();
    if (!toProbe.isEmpty()) {
      failures = connect.apply(toProbe);
    }
    return !toProbe.isEmpty();
  }

  /**
   * Returns the servers whose connections must be closed now, according to the last probe.
   *
   * @param connected the generated servers that have connections
   */
  List<RunningServer> find(
      Snapshot snapshot, List<RunningServer> connected, GracefulOptions options, long now) {
    toProbe.clear();
    Map<RunningServer, List<InetSocketAddress>> targets = targets(snapshot, connected);
    if (!options.setsKeepalive()) {
      suspects = Map.of();
      return List.of();
    }
    long connecting = options.connectTimeout().plusSeconds(1).toNanos();
    Map<String, Suspect> next = new HashMap<>();

    List<RunningServer> lost = new ArrayList<>();
    targets.forEach((server, endpoints) -> {
      Suspect last = suspects.getOrDefault(server.key(), new Suspect(now, now));
      boolean isSilent =
          endpoints.stream().allMatch(one -> SILENT.contains(failures.getOrDefault(one, "")));
      long responded = isSilent ? last.responded() : now;
      long used = server.isOutOfRotation() || server.stopped() ? last.used() : now;
      if (now - responded >= SILENCE.toNanos() && now - used > connecting) {
        lost.add(server);
      } else {
        next.put(server.key(), new Suspect(responded, used));
        toProbe.addAll(endpoints);
      }
    });
    suspects = next;

    return lost;
  }

  /** Returns a test for the servers whose address belongs to no live node. */
  static Predicate<RunningServer> withoutLiveNode(Snapshot snapshot) {
    Set<InetAddress> alive = new HashSet<>();
    for (Node node : snapshot.catalog().nodes()) {
      if (node.status() == MemberStatus.ALIVE) {
        alive.add(node.addr());
        node.services().forEach(service -> alive.add(service.addr()));
      }
    }
    return server -> !alive.contains(Addresses.parse(server.addr()));
  }

  /** Returns the endpoints to probe for each server whose address belongs to no live node. */
  private static Map<RunningServer, List<InetSocketAddress>> targets(
      Snapshot snapshot, List<RunningServer> servers) {
    Predicate<RunningServer> isSuspect = withoutLiveNode(snapshot);
    Map<InetAddress, Integer> serfPorts = new HashMap<>();
    for (Node node : snapshot.catalog().nodes()) {
      if (node.status() != MemberStatus.ALIVE) {
        serfPorts.put(node.addr(), node.member().port());
      }
    }
    Map<RunningServer, List<InetSocketAddress>> targets = new HashMap<>();
    for (RunningServer server : servers) {
      InetAddress addr = Addresses.parse(server.addr());
      if (addr != null && isSuspect.test(server)) {
        targets.put(
            server,
            List.of(
                new InetSocketAddress(addr, server.port()),
                new InetSocketAddress(addr, serfPorts.getOrDefault(addr, server.port()))));
      }
    }
    return targets;
  }
}
