package io.github.serfhandler.catalog;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * A node's own observations of instances, which affect only its own snapshot. Immutable.
 *
 * <p>An unreachable instance leaves rotation only if its service has another one that is known to
 * be reachable. A node whose own network is down therefore empties no service.
 *
 * @param reachable the endpoints that accept connections during a mass loss
 * @param unreachable the endpoints that do not
 * @param failing see {@link Snapshot#failing}
 */
public record Reachability(
    Set<InetSocketAddress> reachable,
    Set<InetSocketAddress> unreachable,
    Set<InetSocketAddress> failing) {
  /** No instance is known to be unreachable. */
  public static final Reachability NONE = new Reachability(Set.of(), Set.of());

  public Reachability {
    // Set.copyOf takes quadratic time for consecutive addresses and ports, whose hashes cluster.
    reachable = Collections.unmodifiableSet(new HashSet<>(reachable));
    unreachable = Collections.unmodifiableSet(new HashSet<>(unreachable));
    failing = Collections.unmodifiableSet(new HashSet<>(failing));
  }

  /** Creates the results of the checks during a mass loss. */
  public Reachability(Set<InetSocketAddress> reachable, Set<InetSocketAddress> unreachable) {
    this(reachable, unreachable, Set.of());
  }

  /** Returns a copy with the given failing endpoints. */
  public Reachability withFailing(Set<InetSocketAddress> endpoints) {
    return new Reachability(reachable, unreachable, endpoints);
  }

  /** Applies the observations to a snapshot that has no zone preference yet. */
  public Snapshot applyTo(Snapshot snapshot) {
    if (unreachable.isEmpty()) {
      return failing.isEmpty() ? snapshot : snapshot.withFailing(failing);
    }
    Map<String, Set<Instance>> excluded = new HashMap<>();
    Set<Instance> all = new HashSet<>();
    snapshot
        .view()
        .forEachService(
            (service, instances) -> {
              Set<Instance> removed = new HashSet<>(instances);
              removed.removeIf(one -> !unreachable.contains(one.endpoint()));
              if (!removed.isEmpty()
                  && Instance.withLoad(instances).stream()
                      .anyMatch(one -> reachable.contains(one.endpoint()))) {
                excluded.put(service, removed);
                all.addAll(removed);
              }
            });
    View view = snapshot.view().without(excluded);
    return snapshot.with(view, view, all).withFailing(failing);
  }
}
