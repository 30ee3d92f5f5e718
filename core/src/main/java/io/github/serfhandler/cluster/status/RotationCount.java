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
 * How many instances of a service are in use, as all commands count and say it: {@code 2 of 3 in
 * use}. Immutable.
 *
 * @param used those in service, and those that stay in use because all are out of service
 * @param all those on nodes that {@link #counted count}
 */
public record RotationCount(int used, int all) {
  /** Returns the numbers of all services, by {@code PRODUCT/SERVICE}. */
  public static SortedMap<String, RotationCount> of(Catalog catalog) {
    SortedMap<String, RotationCount> services = new TreeMap<>();
    for (Node node : catalog.nodes().stream().filter(counted(catalog)).toList()) {
      for (ServiceRegistration one : node.services()) {
        boolean isUsed =
            node.status() == MemberStatus.ALIVE && (!one.down() || staysInUse(one, catalog));
        services.merge(
            one.product() + "/" + one.service(),
            new RotationCount(isUsed ? 1 : 0, 1),
            (some, more) -> new RotationCount(some.used + more.used, some.all + more.all));
      }
    }
    return services;
  }

  /** Returns whose instances count: not those of nodes that have left, or have another name now. */
  public static Predicate<Node> counted(Catalog catalog) {
    Set<String> renamed = AbsentNodes.renamed(catalog);
    return node ->
        node.status() == MemberStatus.ALIVE
            || (node.status() == MemberStatus.FAILED && !renamed.contains(node.name()));
  }

  /** Returns whether an instance that is out of service is used nevertheless, as all others are. */
  public static boolean staysInUse(ServiceRegistration service, Catalog catalog) {
    return !service.starting()
        && !service.isInMaintenance()
        && catalog.isAllDown(service.product(), service.service());
  }

  @Override
  public String toString() {
    return used + " of " + all + " in use";
  }
}
