package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Instance;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Reruns the checks of an active/standby service when another instance changes its role. Used under
 * the lock of {@link LocalServices}, except for {@link #isWatching}.
 *
 * <p>If db2 becomes active while the local db1 is, db1 has probably stepped down. If db2 steps down
 * while db1 is a standby, db1 is probably being promoted. In both cases, the checks of db1 decide.
 */
final class RoleWatch {
  /** The other active instances at the last update, by the ID of the local service. */
  private Map<String, List<Instance>> activePeers = Map.of();

  private volatile boolean isWatching;

  /** Returns whether a change in the cluster requires a call of {@link #update}. Thread-safe. */
  boolean isWatching() {
    return isWatching;
  }

  void update(
      List<Registration> services, Function<Registration, List<Instance>> healthyPeers, long now) {
    List<Registration> watched =
        services.stream().filter(one -> one.service.isActiveStandby()).toList();
    // Set this before reading the cluster, which may change concurrently.
    isWatching = !watched.isEmpty();
    Map<String, List<Instance>> next = new HashMap<>();
    for (Registration one : watched) {
      List<Instance> peers = healthyPeers.apply(one);
      List<Instance> before = activePeers.getOrDefault(one.id(), List.of());
      next.put(one.id(), peers);
      boolean isActive = one.checks.worst().isHealthy();
      if (isActive ? !before.containsAll(peers) : peers.isEmpty() && !before.isEmpty()) {
        one.checks.all().forEach(check -> check.expectSwitch(now));
      }
    }
    activePeers = next;
  }
}
