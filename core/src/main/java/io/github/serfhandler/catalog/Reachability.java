package io.github.serfhandler.catalog;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * A node's own observations of instances, which affect only its own snapshot. Immutable.
 *
 * @param reachable the endpoints that accept connections during a mass loss
 * @param unreachable the endpoints that do not
 * @param failing the endpoints that stay in rotation, but do not count towards the minimum of the
 *     {@link ZonePreference}
 * @param ejected the endpoints that an HAProxy of this node has ejected, by {@code PRODUCT/SERVICE}
 */
public record Reachability(
    Set<InetSocketAddress> reachable,
    Set<InetSocketAddress> unreachable,
    Set<InetSocketAddress> failing,
    Map<String, Set<InetSocketAddress>> ejected) {
  /** No instance is known to be unreachable. */
  public static final Reachability NONE = new Reachability(Set.of(), Set.of());

  public Reachability {
    // Set.copyOf takes quadratic time for consecutive addresses and ports, whose hashes cluster.
    reachable = Collections.unmodifiableSet(new HashSet<>(reachable));
    unreachable = Collections.unmodifiableSet(new HashSet<>(unreachable));
    failing = Collections.unmodifiableSet(new HashSet<>(failing));
    ejected = Map.copyOf(ejected);
  }

  /** Creates the results of the checks during a mass loss. */
  public Reachability(Set<InetSocketAddress> reachable, Set<InetSocketAddress> unreachable) {
    this(reachable, unreachable, Set.of(), Map.of());
  }

  /** Returns a copy with the given failing endpoints. */
  public Reachability withFailing(Set<InetSocketAddress> endpoints) {
    return new Reachability(reachable, unreachable, endpoints, ejected);
  }

  /** Returns a copy with the given ejections. */
  public Reachability withEjected(Map<String, Set<InetSocketAddress>> endpoints) {
    return new Reachability(reachable, unreachable, failing, endpoints);
  }

  /** Returns whether no observation speaks against any instance. */
  public boolean isUneventful() {
    return unreachable.isEmpty() && failing.isEmpty() && ejected.isEmpty();
  }
}
