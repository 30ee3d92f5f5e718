package io.github.serfhandler.catalog;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The results of the connections that a node makes during a mass loss. Immutable.
 *
 * <p>An unreachable instance leaves rotation only if its service has another one that is known to
 * be reachable. A node whose own network is down therefore empties no service.
 */
public record Reachability(Set<InetSocketAddress> reachable, Set<InetSocketAddress> unreachable) {
  /** No instance is known to be unreachable. */
  public static final Reachability NONE = new Reachability(Set.of(), Set.of());

  public Reachability {
    // Set.copyOf takes quadratic time for consecutive addresses and ports, whose hashes cluster.
    reachable = Collections.unmodifiableSet(new HashSet<>(reachable));
    unreachable = Collections.unmodifiableSet(new HashSet<>(unreachable));
  }

  /** Removes the unreachable instances from a snapshot that has no zone preference yet. */
  public Snapshot applyTo(Snapshot snapshot) {
    if (unreachable.isEmpty()) {
      return snapshot;
    }
    Map<String, Set<Instance>> excluded = new HashMap<>();
    Set<Instance> all = new HashSet<>();
    snapshot
        .view()
        .forEachService(
            (service, instances) -> {
              Set<Instance> failing = new HashSet<>(instances);
              failing.removeIf(one -> !unreachable.contains(one.endpoint()));
              if (!failing.isEmpty()
                  && Instance.withLoad(instances).stream()
                      .anyMatch(one -> reachable.contains(one.endpoint()))) {
                excluded.put(service, failing);
                all.addAll(failing);
              }
            });
    View view = snapshot.view().without(excluded);
    return snapshot.with(view, view, all);
  }
}
