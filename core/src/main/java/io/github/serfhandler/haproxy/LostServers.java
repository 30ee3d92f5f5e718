package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.WorkerThread;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;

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

  /** Shorter than the interval of updates, each of which starts the next probe. */
  private static final Duration PROBE_TIMEOUT = Duration.ofMillis(900);

  static final Set<String> SILENT = Set.of(ConnectProbe.NO_ANSWER, "no route to host");

  /** Connects to endpoints, and completes with the reasons of those that fail. */
  interface Probe
      extends Function<Set<InetSocketAddress>, CompletableFuture<Map<InetSocketAddress, String>>> {}

  /** The last times at which a server may have responded, and may have been given a request. */
  private record Suspect(long responded, long used) {}

  private final Probe probe;
  private Map<String, Suspect> suspects = Map.of();
  private CompletableFuture<Map<InetSocketAddress, String>> round =
      CompletableFuture.completedFuture(Map.of());

  LostServers(Probe probe) {
    this.probe = probe;
  }

  /** Returns a probe with a thread of its own, so that it does not delay updates. */
  static Probe backgroundProbe() {
    Executor executor = WorkerThread.executor("files-probe", 1);
    return endpoints -> {
      Map<InetSocketAddress, InetSocketAddress> keyed = new HashMap<>();
      endpoints.forEach(endpoint -> keyed.put(endpoint, endpoint));
      return CompletableFuture.supplyAsync(
          () -> ConnectProbe.failures(keyed, PROBE_TIMEOUT), executor);
    };
  }

  /** Returns whether a server is being probed, so that {@link #find} is due every second. */
  boolean isProbing() {
    return !suspects.isEmpty();
  }

  /**
   * Returns the servers whose connections must be closed now, and starts the next probe.
   *
   * @param connected the generated servers that have connections
   */
  List<RunningServer> find(
      Snapshot snapshot, List<RunningServer> connected, GracefulOptions options, long now) {
    if (!round.isDone()) {
      return List.of();
    }
    // A probe that could not run, for example for lack of file descriptors, proves no silence.
    Map<InetSocketAddress, String> failures =
        round.whenComplete((all, e) -> OutOfMemory.record(e)).exceptionally(e -> Map.of()).join();
    Map<RunningServer, List<InetSocketAddress>> targets = targets(snapshot, connected);
    if (targets.isEmpty() || !options.setsKeepalive()) {
      suspects = Map.of();
      return List.of();
    }
    long connecting = options.connectTimeout().plusSeconds(1).toNanos();
    Map<String, Suspect> next = new HashMap<>();
    Set<InetSocketAddress> all = new HashSet<>();
    List<RunningServer> lost = new ArrayList<>();
    targets.forEach(
        (server, endpoints) -> {
          Suspect last = suspects.getOrDefault(server.key(), new Suspect(now, now));
          boolean isSilent =
              endpoints.stream().allMatch(one -> SILENT.contains(failures.getOrDefault(one, "")));
          long responded = isSilent ? last.responded() : now;
          long used = server.isOutOfRotation() || server.stopped() ? last.used() : now;
          if (now - responded >= SILENCE.toNanos() && now - used > connecting) {
            lost.add(server);
          } else {
            next.put(server.key(), new Suspect(responded, used));
            all.addAll(endpoints);
          }
        });
    suspects = next;
    round = probe.apply(all);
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
