package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.MemberStatus;
import java.util.List;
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
  /** Returns the counts in all zones, without retained instances, by {@code PRODUCT/SERVICE}. */
  public static SortedMap<String, RotationCount> of(Snapshot snapshot) {
    Catalog catalog = snapshot.catalog();
    SortedMap<String, RotationCount> services = new TreeMap<>();
    for (Node node : catalog.nodes().stream().filter(counted(catalog)).toList()) {
      for (ServiceRegistration one : node.services()) {
        Verdict verdict = snapshot.verdict(node.instance(one));
        boolean isUsed = verdict.isAnnounced() && verdict.isPassing();
        services.merge(
            one.path(),
            new RotationCount(isUsed ? 1 : 0, 1),
            (some, more) -> new RotationCount(some.used + more.used, some.all + more.all));
      }
    }
    return services;
  }

  /** Returns the count for this node from the verdicts of one service. */
  public static RotationCount of(List<Verdict> all) {
    return new RotationCount((int) all.stream().filter(Verdict::isInRotation).count(), all.size());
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

  @Override
  public String toString() {
    return used + " of " + all + " in rotation";
  }
}
