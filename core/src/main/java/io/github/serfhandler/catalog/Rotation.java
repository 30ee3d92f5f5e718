package io.github.serfhandler.catalog;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;

import io.github.serfhandler.catalog.Verdict.Fact;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Establishes the facts for each {@link Verdict}. Most of them depend on the other instances of the
 * service, so they are prepared once for each snapshot. Immutable.
 *
 * @param failing see {@link Reachability#failing}
 * @param services by {@code PRODUCT/SERVICE}; omits those that this node uses as announced
 */
public record Rotation(
    ZonePreference zones, Set<InetSocketAddress> failing, Map<String, Service> services) {
  /** The instances of a service that the zone preference leaves in rotation. */
  public enum Scope {
    NO_PREFERENCE,
    HEALTHY_IN_OWN_ZONE,
    HEALTHY,
    ALL
  }

  /**
   * This node's own knowledge about one service. Immutable.
   *
   * @param isFailover whether this node uses other zones although it prefers its own
   */
  public record Service(
      Map<Instance, RetainedInstance> retained,
      Set<Instance> unreachable,
      Set<InetSocketAddress> ejected,
      Scope scope,
      boolean isFailover) {
    static final Service AS_ANNOUNCED = retaining(Map.of());

    private static Service retaining(Map<Instance, RetainedInstance> retained) {
      return new Service(retained, Set.of(), Set.of(), Scope.NO_PREFERENCE, false);
    }

    private boolean isHealthy(Instance one) {
      return !one.source().down() && !retained.containsKey(one);
    }
  }

  /** Returns the facts that the mass-loss guard has established. */
  static Rotation of(View guarded) {
    Map<String, Service> services = new HashMap<>();
    for (RetainedInstance one : guarded.retained()) {
      services
          .computeIfAbsent(one.serviceName(), name -> Service.retaining(new HashMap<>()))
          .retained
          .put(one.instance(), one);
    }
    return new Rotation(ZonePreference.NONE, Set.of(), Collections.unmodifiableMap(services));
  }

  /** Returns the rotation of a view from which the unreachable instances are already removed. */
  static Rotation of(View view, Set<Instance> unreachable, Set<InetSocketAddress> failing) {
    Rotation known = of(view);
    Map<String, Service> services = new HashMap<>(known.services);
    var byService = unreachable.stream().collect(groupingBy(one -> one.source().path(), toSet()));
    byService.forEach((name, lost) -> {
      var retained = known.service(name).retained;
      services.put(name, new Service(retained, lost, Set.of(), Scope.NO_PREFERENCE, false));
    });
    return new Rotation(ZonePreference.NONE, Set.copyOf(failing), Map.copyOf(services));
  }

  /** Adds this node's observations and its zone preference to the facts of the guard. */
  static Rotation of(Snapshot guarded, Reachability seen, ZonePreference zones) {
    Map<String, Service> services = new HashMap<>();
    guarded
        .view()
        .forEachService(
            (name, all) -> services.put(name, service(name, all, guarded, seen, zones)));
    services.values().removeIf(Service.AS_ANNOUNCED::equals);
    return new Rotation(zones, seen.failing(), Collections.unmodifiableMap(services));
  }

  private static Service service(
      String name, List<Instance> all, Snapshot guarded, Reachability seen, ZonePreference zones) {
    Service known = guarded.rotation().service(name);
    Set<Instance> unreachable = new HashSet<>();
    // A node whose own network is down knows of no reachable instance, and so empties no service.
    if (!seen.unreachable().isEmpty()
        && Instance.withLoad(all).stream()
            .anyMatch(one -> seen.reachable().contains(one.endpoint()))) {
      all.stream()
          .filter(one -> seen.unreachable().contains(one.endpoint()))
          .forEach(unreachable::add);
    }
    Set<InetSocketAddress> ejected = seen.ejected().getOrDefault(name, Set.of());
    if (!zones.appliesTo(name, all) || guarded.zoneOf(guarded.self()).isEmpty()) {
      return new Service(known.retained, unreachable, ejected, Scope.NO_PREFERENCE, false);
    }
    List<Instance> loaded =
        Instance.withLoad(all.stream().filter(one -> !unreachable.contains(one)).toList());
    List<Instance> working =
        loaded.stream()
            .filter(one -> known.isHealthy(one) && !seen.failing().contains(one.endpoint()))
            .toList();
    Scope scope =
        working.stream().filter(guarded::isInOwnZone).limit(zones.minimum()).count()
                >= zones.minimum()
            ? Scope.HEALTHY_IN_OWN_ZONE
            : working.isEmpty() ? Scope.ALL : Scope.HEALTHY;
    boolean isFailover =
        scope != Scope.HEALTHY_IN_OWN_ZONE
            && loaded.stream()
                .anyMatch(
                    one -> isInScope(one, scope, known, guarded) && !guarded.isInOwnZone(one));
    return new Service(known.retained, unreachable, ejected, scope, isFailover);
  }

  /** Returns this node's knowledge about a service such as {@code shop/web}. */
  public Service service(String name) {
    return services.getOrDefault(name, Service.AS_ANNOUNCED);
  }

  private static boolean isInScope(Instance one, Scope scope, Service service, Snapshot snapshot) {
    return switch (scope) {
      case HEALTHY_IN_OWN_ZONE -> service.isHealthy(one) && snapshot.isInOwnZone(one);
      case HEALTHY -> service.isHealthy(one);
      case ALL, NO_PREFERENCE -> true;
    };
  }

  Verdict verdict(Instance one, Snapshot snapshot) {
    ServiceRegistration owner = one.source();
    Node node = snapshot.catalog().node(one.node()).orElse(null);
    Set<Fact> facts = EnumSet.noneOf(Fact.class);
    // The view keeps this node's own instances while its Serf agent leaves or restarts.
    addIf(
        facts,
        Fact.NODE_GONE,
        (node == null || node.status() != MemberStatus.ALIVE)
            && !snapshot.allZones().has(owner.product(), owner.service(), one));
    addIf(
        facts,
        Fact.FAILS_OPEN,
        owner.down() && snapshot.catalog().failsOpen(owner.product(), owner.service()));
    Service service = services.isEmpty() ? null : services.get(owner.path());
    if (service != null) {
      addIf(facts, Fact.RETAINED, service.retained.containsKey(one));
      addIf(facts, Fact.UNREACHABLE, service.unreachable.contains(one));
      addIf(facts, Fact.NOT_PREFERRED, !isInScope(one, service.scope, service, snapshot));
      addIf(facts, Fact.EJECTED, service.ejected.contains(one.endpoint()));
    }
    return Verdict.of(owner, facts);
  }

  private static void addIf(Set<Fact> facts, Fact fact, boolean holds) {
    if (holds) {
      facts.add(fact);
    }
  }
}
