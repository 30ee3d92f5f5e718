package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Decides which of HAProxy's connections must end although their server may still respond.
 * Thread-safe.
 *
 * <ul>
 *   <li>If an active/standby service has an active instance, the connections to its other servers
 *       end. For example, db1 keeps its clients while its check fails, and loses them when db2
 *       becomes active.
 *   <li>If several instances are active, one of them may be a lost machine that Serf has yet to
 *       detect. An instance that ignores a probe, while another accepts it, is not treated as
 *       active.
 *   <li>The connections to a drained instance end after its {@link DrainTimeout}, if it has one.
 * </ul>
 */
final class ConnectionPolicy {
  /** Allows for one retransmission, which Linux sends after a second. */
  private static final Duration PROBE_TIMEOUT = Duration.ofMillis(1200);

  /** An address and port in a backend, which is the same in all of HAProxy's processes. */
  record Target(String backend, String endpoint) {
    static Target of(RunningServer server) {
      return new Target(server.backend(), server.endpoint());
    }

    static Target of(Instance one) {
      return new Target(
          new ServiceName(one.source().product(), one.source().service()).joined(),
          Addresses.text(one.addr()) + ' ' + one.port());
    }
  }

  /** The active instances, by the name of their backend. */
  private volatile Map<String, Map<Target, Backend.Server>> active = Map.of();

  private volatile Set<Target> silent = Set.of();

  /** When the timeout of each drained instance expires. It outlasts a deregistration. */
  private final Map<Target, Long> deadlines = new ConcurrentHashMap<>();

  /** Takes the servers that HAProxy has now. Does not block. */
  void update(Snapshot snapshot, List<Backend> backends, long now) {
    Map<String, Map<Target, Backend.Server>> found = new HashMap<>();

    for (Backend backend : backends) {
      boolean hasRoles = backend.servers().stream().anyMatch(Backend.Server::isActive);
      for (Backend.Server server : backend.servers()) {
        Instance instance = server.instance();
        if (hasRoles
            && !server.down()
            && snapshot.verdict(instance).status() == Verdict.Status.ALIVE) {
          found
              .computeIfAbsent(backend.name(), any -> new HashMap<>())
              .put(Target.of(instance), server);
        }
        if (server.down() && DrainTimeout.of(instance).isPresent() && isDrained(instance)) {
          startDrain(instance, now);
        } else if (!deadlines.isEmpty()) {
          deadlines.remove(Target.of(instance));
        }
      }
    }
    active = found;
    deadlines.values().removeIf(end -> now - end > TimeUnit.DAYS.toNanos(1));
  }

  /** Serf's tags have no reasons, so without a service record only a drain's query reveals it. */
  private boolean isDrained(Instance instance) {
    ServiceRegistration source = instance.source();
    Reason reason = source.decodedReason();
    return source.isInMaintenance()
        || reason.isDrain()
        || (source.down() && reason.isEmpty() && deadlines.containsKey(Target.of(instance)));
  }

  /** Starts the drain timeout of an instance, unless it has none or it has started. */
  void startDrain(Instance instance, long now) {
    DrainTimeout.of(instance)
        .ifPresent(timeout -> deadlines.putIfAbsent(Target.of(instance), now + timeout.toNanos()));
  }

  /** Returns the nanoseconds until a server's connections must end; empty if they may stay. */
  Optional<Long> timeLeft(RunningServer server, long now) {
    Target target = Target.of(server);
    Map<Target, Backend.Server> successors = active.get(server.backend());
    boolean isReplaced =
        successors != null && (!successors.containsKey(target) || isSilent(server));
    return isReplaced ? Optional.of(0L) : drainLeft(server, now);
  }

  /** Like {@link #timeLeft}, but only for a drain timeout. */
  Optional<Long> drainLeft(RunningServer server, long now) {
    return Optional.ofNullable(deadlines.get(Target.of(server))).map(end -> Math.max(0, end - now));
  }

  /** Returns whether a server is one of several active ones, and has ignored the last probe. */
  boolean isSilent(RunningServer server) {
    return silent.contains(Target.of(server))
        && active.getOrDefault(server.backend(), Map.of()).size() > 1;
  }

  /** Probes the services that have several active instances, and returns whether there are any. */
  boolean probe() {
    Map<Target, InetSocketAddress> rivals = new HashMap<>();
    for (Map<Target, Backend.Server> servers : active.values()) {
      if (servers.size() > 1 && servers.values().stream().allMatch(Backend.Server::checked)) {
        servers.forEach((target, server) -> rivals.put(target, server.instance().endpoint()));
      }
    }
    Map<Target, String> failures =
        rivals.isEmpty() ? Map.of() : ConnectProbe.failures(rivals, PROBE_TIMEOUT);
    Set<String> served =
        rivals.keySet().stream()
            .filter(one -> !failures.containsKey(one))
            .map(Target::backend)
            .collect(Collectors.toSet());
    silent =
        failures.keySet().stream()
            .filter(one ->
                served.contains(one.backend) && LostServers.SILENT.contains(failures.get(one)))
            .collect(Collectors.toSet());
    return !rivals.isEmpty();
  }
}
