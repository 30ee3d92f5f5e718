package io.github.serfhandler.catalog;

import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Chooses the instances that a node uses if it prefers its own zone. Immutable.
 *
 * <p>The node uses the healthy instances in its own zone if there are enough, and otherwise all
 * healthy ones. If none is healthy, it keeps all that are retained or fail open. With a minimum of
 * 2, for example, a zone with one healthy instance shares the load with all other zones. Instances
 * with weight 0 do not count.
 *
 * <p>An instance that is {@linkplain Snapshot#failing failing} for this node does not count either.
 * It stays in rotation, as it would without a preference, so that a load balancer keeps checking
 * it.
 *
 * <p>Nothing is chosen for an active/standby service, or on a node without a zone.
 *
 * @param services names such as {@code shop/web}, or {@link #ALL}
 * @param minimum how many healthy instances the own zone needs
 */
public record ZonePreference(Set<String> services, int minimum) {
  public static final String ALL = "*";
  public static final ZonePreference NONE = new ZonePreference(Set.of(), 1);

  /**
   * The choice for one service. Immutable.
   *
   * @param bypassed the instances that this node would use without the preference, but does not
   * @param isFailover whether this node uses instances outside its zone
   */
  public record Choice(Set<Instance> bypassed, boolean isFailover) {}

  public ZonePreference {
    services = Set.copyOf(services);
  }

  /** Returns the snapshot with the bypassed instances out of rotation. */
  public Snapshot applyTo(Snapshot snapshot) {
    Map<String, Set<Instance>> excluded = new HashMap<>();
    for (Map.Entry<String, Choice> one : choices(snapshot).entrySet()) {
      if (!one.getValue().bypassed().isEmpty()) {
        excluded.put(one.getKey(), one.getValue().bypassed());
      }
    }
    View all = snapshot.allZones();
    return snapshot.with(all.without(excluded), all, snapshot.unreachable());
  }

  /** Returns the choice for each {@code PRODUCT/SERVICE} to which the preference applies. */
  public SortedMap<String, Choice> choices(Snapshot snapshot) {
    SortedMap<String, Choice> choices = new TreeMap<>();
    if (services.isEmpty() || snapshot.zoneOf(snapshot.self()).isEmpty()) {
      return choices;
    }
    Map<String, Set<Instance>> retained = snapshot.allZones().retainedByService();
    Map<String, Boolean> localNodes = new HashMap<>();
    Predicate<Instance> isLocal =
        one -> localNodes.computeIfAbsent(one.node(), node -> isInOwnZone(one, snapshot));
    snapshot
        .allZones()
        .forEachService(
            (name, instances) -> {
              if (appliesTo(name, instances)) {
                choices.put(
                    name,
                    choose(
                        instances,
                        retained.getOrDefault(name, Set.of()),
                        snapshot.failing(),
                        isLocal));
              }
            });
    return choices;
  }

  /** Returns whether the preference applies to a service that has the given instances. */
  public boolean appliesTo(String service, List<Instance> instances) {
    return (services.contains(ALL) || services.contains(service))
        && instances.stream().noneMatch(ZonePreference::isActiveStandby);
  }

  private Choice choose(
      List<Instance> instances,
      Set<Instance> retained,
      Set<InetSocketAddress> failing,
      Predicate<Instance> isLocal) {
    List<Instance> loaded = Instance.withLoad(instances);
    Predicate<Instance> isHealthy = one -> !one.source().down() && !retained.contains(one);
    Predicate<Instance> counts =
        isHealthy.and(one -> failing.isEmpty() || !failing.contains(one.endpoint()));
    Predicate<Instance> isUsed = isHealthy.and(isLocal);
    if (loaded.stream().filter(isLocal.and(counts)).count() < minimum) {
      isUsed = loaded.stream().anyMatch(counts) ? isHealthy : any -> true;
    }
    return new Choice(
        instances.stream().filter(isUsed.negate()).collect(Collectors.toUnmodifiableSet()),
        loaded.stream().anyMatch(isUsed.and(isLocal.negate())));
  }

  /** Returns whether an instance is in the zone of the local node, ignoring case. */
  public static boolean isInOwnZone(Instance instance, Snapshot snapshot) {
    return snapshot.zoneOf(instance.node()).equalsIgnoreCase(snapshot.zoneOf(snapshot.self()));
  }

  private static boolean isActiveStandby(Instance instance) {
    return ServiceMetadata.isActiveStandby(instance.source().metadata().labels().meta());
  }
}
