package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The number of a service's instances that are in rotation, as all commands count and print it:
 * {@code 2 of 3 in rotation}. Immutable.
 *
 * @param used the instances in rotation, including those that are down but stay in rotation through
 *     fail-open
 * @param all the instances on nodes that are {@link #counted}
 */
public record RotationCount(int used, int all) {
  /** Returns the counts for all services, by {@code PRODUCT/SERVICE}. */
  public static SortedMap<String, RotationCount> of(Catalog catalog) {
    SortedMap<String, RotationCount> services = new TreeMap<>();
    for (Node node : catalog.nodes().stream().filter(counted(catalog)).toList()) {
      for (ServiceRegistration one : node.services()) {
        boolean isUsed =
            node.status() == MemberStatus.ALIVE && (!one.down() || failsOpen(one, catalog));
        services.merge(
            one.product() + "/" + one.service(),
            new RotationCount(isUsed ? 1 : 0, 1),
            (some, more) -> new RotationCount(some.used + more.used, some.all + more.all));
      }
    }
    return services;
  }

  /**
   * Returns a filter for the nodes whose instances are counted. Nodes that have left or were
   * renamed are excluded.
   */
  public static Predicate<Node> counted(Catalog catalog) {
    Set<String> renamed = AbsentNodes.renamed(catalog);
    return node ->
        node.status() == MemberStatus.ALIVE
            || (node.status() == MemberStatus.FAILED && !renamed.contains(node.name()));
  }

  /** Returns whether an instance that is down stays in rotation because its service fails open. */
  public static boolean failsOpen(ServiceRegistration service, Catalog catalog) {
    return !service.starting()
        && !service.isInMaintenance()
        && catalog.isAllDown(service.product(), service.service());
  }

  @Override
  public String toString() {
    return used + " of " + all + " in rotation";
  }
}
