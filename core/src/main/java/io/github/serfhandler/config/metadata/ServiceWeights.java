package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Applies the weights that applications have registered to their services, so that files, templates
 * and HAProxy agree with DNS and Consul's API. Confined to one thread.
 *
 * <p>A registered weight takes precedence. Otherwise the weight in the node's tags applies, also
 * while a check warns. If other instances have registered weights, an instance with neither has
 * weight {@code 1}, as in Consul, so that an instance with {@code Passing: 10} gets ten times its
 * load.
 */
final class ServiceWeights {
  private static final Weights UNREGISTERED = new Weights(1, 1);

  /**
   * The aggregated weights of a service's instances. Immutable.
   *
   * @param isRegistered whether any application has registered weights
   * @param max the largest weight
   * @param isAllZero whether all instances currently have weight 0
   */
  private record Total(boolean isRegistered, int max, boolean isAllZero) {
    static Total of(ServiceRegistration one) {
      Weights weights = ServiceWeights.of(one);
      return new Total(
          one.metadata().hasWeights(), weights.max(), weights.now(one.metadata()) == 0);
    }

    Total with(Total other) {
      return new Total(
          isRegistered || other.isRegistered,
          Math.max(max, other.max),
          isAllZero && other.isAllZero);
    }
  }

  /** The totals by product and service; empty if no application has registered weights. */
  private Map<String, Map<String, Total>> totals = Map.of();

  private final NodeChanges weighed = new NodeChanges(this::weighed);

  /**
   * Replaces the nodes in the list with nodes that have the effective weights. The list must
   * contain all nodes of the cluster.
   */
  void apply(List<Node> nodes) {
    Map<String, Map<String, Total>> next = totals(nodes);
    if (!next.equals(totals)) {
      totals = next;
      weighed.invalidate();
    }
    if (!next.isEmpty()) {
      weighed.apply(nodes);
    }
  }

  private static Map<String, Map<String, Total>> totals(List<Node> nodes) {
    Map<String, Map<String, Total>> totals = new HashMap<>();
    if (hasWeights(nodes)) {
      for (Node node : nodes) {
        if (isCounted(node)) {
          for (ServiceRegistration one : node.services()) {
            totals
                .computeIfAbsent(one.product(), unseen -> new HashMap<>())
                .merge(one.service(), Total.of(one), Total::with);
          }
        }
      }
    }
    return totals;
  }

  private static boolean hasWeights(List<Node> nodes) {
    for (Node node : nodes) {
      for (ServiceRegistration one : node.services()) {
        if (one.metadata().hasWeights()) {
          return true;
        }
      }
    }
    return false;
  }

  private static boolean isCounted(Node node) {
    return node.status() == MemberStatus.ALIVE || node.status() == MemberStatus.FAILED;
  }

  private Node weighed(Node node) {
    return isCounted(node) ? node.with(this::weighed) : node;
  }

  private ServiceRegistration weighed(ServiceRegistration one) {
    Total total = totals.getOrDefault(one.product(), Map.of()).get(one.service());
    if (total == null || !total.isRegistered()) {
      return one;
    }
    Weights weights = of(one);
    // If all weights are 0, an instance with a warning still gets traffic, because it is healthy.
    int share = total.isAllZero() && weights.passing() > 0 ? 1 : weights.now(one.metadata());
    return one.with(one.metadata().with(weights)).withWeight(scaled(share, total.max()));
  }

  /**
   * Returns the weights of an instance of a service in which some instance has registered weights.
   */
  private static Weights of(ServiceRegistration one) {
    return one.metadata().hasWeights() || one.weight() != ServiceRegistration.DEFAULT_WEIGHT
        ? one.weights()
        : UNREGISTERED;
  }

  /**
   * Scales a weight down to the load balancers' range, preserving ratios. Consul allows larger
   * weights than they do.
   */
  private static int scaled(int weight, int max) {
    return max <= ServiceRegistration.MAX_WEIGHT || weight == 0
        ? weight
        : Math.max(1, weight * ServiceRegistration.MAX_WEIGHT / max);
  }
}
