package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckProfiles;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides which unhealthy instances of this node are excluded from fail-open. Used under the lock
 * of {@link LocalServices}, except for {@link #updateCluster}.
 *
 * <p>When all instances of a service fail, those that failed together stay in rotation. An instance
 * has failed alone if another one is still healthy when a shared cause would have been detected
 * there too. That grace period is two check intervals plus one second, and longer if the checks of
 * the other instance are slower or the failure was confirmed early. The instances of an
 * active/standby service are always excluded. So is an instance whose process has evidently been
 * replaced: another ID of the service has registered on this node since the failure, and is
 * healthy.
 *
 * <p>Example with an interval of 10 s and an explicit {@code fall}: db1 becomes critical at
 * 12:00:00. If db2 becomes critical by 12:00:21, both stay in rotation. Otherwise db1 is excluded
 * until it is back in rotation.
 *
 * <p>The first instance to recover from a shared outage gets all the traffic and may fail again.
 * Instances that were failing open therefore remain eligible until another one has been healthy for
 * two minutes without interruption.
 *
 * <p>The instance's own node decides, and {@link Announcer} announces the instance as {@code
 * starting}. Consumers therefore need neither a history nor synchronized clocks. This node's
 * setting {@code fail_open} has no effect here, because each consumer applies its own.
 */
final class FailOpenPolicy {

  /** The time that a state change needs to propagate through a service record. */
  private static final long RECORD_NANOS = Duration.ofSeconds(1).toNanos();

  /**
   * The additional time that a state change needs to propagate through Serf's tags, whose updates
   * are rate-limited.
   */
  private static final long TAGS_NANOS = Duration.ofSeconds(10).toNanos();

  /** How long another instance has to be healthy before a shared outage is over. */
  private static final long RECOVERY_NANOS = Duration.ofMinutes(2).toNanos();

  private final Registrations registrations;

  /** Since when each service has been failing, by its ID. */
  private final Map<String, Long> failingSince = new HashMap<>();

  /** The IDs of the failing services that have failed alone. */
  private final Set<String> failedAlone = new HashSet<>();

  /** The IDs of the failing services that have been in rotation through fail-open. */
  private final Set<String> failedOpen = new HashSet<>();

  /** For each service in {@link #failedOpen}, since when another instance has been healthy. */
  private final Map<String, Long> recoveredAt = new HashMap<>();

  /** When the next grace period ends; null if none is running. */
  private @Nullable Long deadline;

  /** The name of this node, and the cluster as it sees it. */
  private record Cluster(String self, Catalog catalog) {
    List<Instance> healthyPeers(Registration service) {
      LocalService own = service.resolved();
      return catalog.healthy(own.product(), own.name()).stream()
          .filter(peer -> !(peer.node().equals(self) && service.overlaps(peer.source())))
          .toList();
    }
  }

  private volatile Cluster cluster = new Cluster("", Catalog.EMPTY);

  /** Whether a failing service is not excluded yet, so that other instances matter. */
  private volatile boolean isUndecided;

  FailOpenPolicy(Registrations registrations) {
    this.registrations = registrations;
  }

  /**
   * Records the current state of the cluster. Thread-safe, and does not block.
   *
   * @param catalog empty while the Serf agent is unavailable
   * @return whether {@link #update} has to be called
   */
  boolean updateCluster(String self, Catalog catalog) {
    cluster = new Cluster(self, catalog);
    return isUndecided;
  }

  /** Evaluates the current states, and returns whether a service has become excluded. */
  boolean update(long now) {
    Map<Registration, Long> failing = new HashMap<>();
    Set<String> ids = new HashSet<>();
    List<Registration> nodes = registrations.nodes();
    for (Registration one : registrations.all()) {
      long spread = spread(one, nodes);
      if (spread >= 0 && !one.service.isActiveStandby()) {
        failing.put(one, spread);
        ids.add(one.id());
      }
    }
    failingSince.keySet().retainAll(ids);
    failedAlone.retainAll(ids);
    failedOpen.retainAll(ids);
    recoveredAt.keySet().retainAll(ids);
    // Set this before reading the cluster, because updateCluster() may run concurrently.
    isUndecided = failedAlone.size() < ids.size();
    deadline = null;
    boolean isChanged = false;
    Map<String, Instant> newest = isUndecided ? newestHealthy() : Map.of();
    for (Map.Entry<Registration, Long> entry : failing.entrySet()) {
      Registration one = entry.getKey();
      long since = failingSince.computeIfAbsent(one.id(), id -> now);
      if (hasFailedBefore(one, newest.getOrDefault(one.name(), Instant.MIN))) {
        isChanged |= failedAlone.add(one.id());
      }
      long lag = failedAlone.contains(one.id()) ? -1 : lagOfHealthyPeer(one);
      if (lag < 0) {
        recoveredAt.remove(one.id());
        LocalService own = one.resolved();
        if (cluster.catalog.isAllDown(own.product(), own.name())) {
          failedOpen.add(one.id());
        }
        continue;
      }
      long grace = entry.getValue() + lag;
      long end =
          failedOpen.contains(one.id())
              ? recoveredAt.computeIfAbsent(one.id(), id -> now) + Math.max(grace, RECOVERY_NANOS)
              : since + grace;
      if (end - now <= 0) {
        isChanged |= failedAlone.add(one.id());
        registrations.effects.log(
            Level.DEBUG,
            one + " fails while another instance is healthy; it is excluded from fail-open");
      } else if (deadline == null || end - deadline < 0) {
        deadline = end;
      }
    }
    return isChanged;
  }

  /** Returns when the newest healthy instance of each local service was registered. */
  private Map<String, Instant> newestHealthy() {
    Map<String, Instant> newest = new HashMap<>();
    for (Registration one : registrations.all()) {
      if (!one.checks.all().isEmpty() && one.checks.worst().isHealthy()) {
        newest.merge(one.name(), one.checks.added, (a, b) -> a.isAfter(b) ? a : b);
      }
    }
    return newest;
  }

  private static boolean hasFailedBefore(Registration service, Instant time) {
    return service.checks.all().stream()
        .anyMatch(check ->
            check.status() == HealthStatus.CRITICAL && check.state().since().isBefore(time));
  }

  /** Returns the nanoseconds until {@link #update} has to be called again. */
  long remaining(long now) {
    return deadline == null ? WorkerThread.NEVER : Math.max(0, deadline - now);
  }

  /** Returns whether a service must not get traffic while it is out of rotation. */
  boolean isExcluded(Registration service) {
    return service.service.isActiveStandby()
        || service.checks.awaitsFirstPass()
        || failedAlone.contains(service.id());
  }

  /** Returns whether a service is unhealthy or flapping while half of its instances are down. */
  boolean sharesFailure(Registration service) {
    return (failingSince.containsKey(service.id()) || service.checks.isDelayed())
        && !isExcluded(service)
        && cluster.catalog.isHalfDown(service.resolved().product(), service.resolved().name());
  }

  /** Returns the other healthy instances of the same service. */
  List<Instance> healthyPeers(Registration service) {
    return cluster.healthyPeers(service);
  }

  /** Returns whether another instance of the same service is healthy. */
  boolean hasHealthyPeer(Registration service) {
    return lagOfHealthyPeer(service) >= 0;
  }

  /**
   * Returns the largest {@link CheckTracker#detectionSpread} of the failing checks that apply to a
   * service; -1 if none fails.
   */
  private static long spread(Registration service, List<Registration> nodes) {
    List<CheckTracker> checks = new ArrayList<>(service.checks.all());
    for (Registration node : nodes) {
      if (node.owner().mayChange(service.owner())) {
        checks.addAll(node.checks.all());
      }
    }
    long spread = -1;
    for (CheckTracker check : checks) {
      if (check.status() == HealthStatus.CRITICAL) {
        spread = Math.max(spread, check.detectionSpread());
      }
    }
    return spread;
  }

  /**
   * Returns how much later this node would learn of a failure of the fastest other healthy instance
   * than of its own, in nanoseconds; -1 if no other instance is healthy.
   */
  private long lagOfHealthyPeer(Registration service) {
    Cluster current = cluster;
    LocalService own = service.resolved();
    int ownSeconds = CheckProfiles.detectionSeconds(own.checks());
    long least = -1;
    for (Instance peer : current.healthyPeers(service)) {
      int seconds = peer.source().metadata().checks().detectionSeconds();
      boolean isRecorded = current.catalog.node(peer.node()).filter(Node::isRecorded).isPresent();
      long lag =
          TimeUnit.SECONDS.toNanos(Math.max(0, seconds - ownSeconds))
              + (isRecorded ? RECORD_NANOS : RECORD_NANOS + TAGS_NANOS);
      least = least < 0 ? lag : Math.min(least, lag);
    }
    return least;
  }
}
