package io.github.serfhandler.catalog;

import java.util.List;
import java.util.Set;

/**
 * The services for which a node prefers its own zone. {@link Rotation} applies it. Immutable.
 *
 * <p>The node uses the healthy instances in its own zone if there are enough, and otherwise all
 * healthy ones. If none is healthy, it keeps all that are retained or fail open. With a minimum of
 * 2, for example, a zone with one healthy instance shares the load with all other zones. Instances
 * with weight 0 do not count.
 *
 * <p>An instance that is {@linkplain Reachability#failing failing} for this node does not count
 * either. It stays in rotation, as it would without a preference, so that a load balancer keeps
 * checking it.
 *
 * <p>Nothing is chosen for an active/standby service, or on a node without a zone.
 *
 * @param services names such as {@code shop/web}, or {@link #ALL}
 * @param minimum how many healthy instances the own zone needs
 */
public record ZonePreference(Set<String> services, int minimum) {
  public static final String ALL = "*";
  public static final ZonePreference NONE = new ZonePreference(Set.of(), 1);

  public ZonePreference {
    services = Set.copyOf(services);
  }

  /** Returns whether the preference applies to a service that has the given instances. */
  public boolean appliesTo(String service, List<Instance> instances) {
    return (services.contains(ALL) || services.contains(service))
        && instances.stream().noneMatch(ZonePreference::isActiveStandby);
  }

  static boolean isActiveStandby(Instance instance) {
    return ServiceMetadata.isActiveStandby(instance.source().metadata().labels().meta());
  }
}
