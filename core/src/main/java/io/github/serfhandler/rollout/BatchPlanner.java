package io.github.serfhandler.rollout;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Chooses the nodes for the next batch of a rolling update. Immutable.
 *
 * <p>Nodes are updated in the order of their {@link Window#position positions}. A batch has at most
 * one node more than all previous batches together: 1, 2, 4, 8 and so on. It never contains more
 * than a quarter of the instances of any service, except that one node is always allowed. A service
 * with three instances therefore needs three batches, and a service with a hundred never loses more
 * than 25 at a time.
 *
 * <p>Only instances in rotation are counted, because restarting an instance that is down removes no
 * capacity. If a service has one instance in rotation and others that are down, the update {@link
 * #isLastInRotation waits} for one of those to recover. If all instances are down, all are counted.
 */
final class BatchPlanner {
  /**
   * One in this many instances may be out of rotation, either in a batch or because its node is
   * missing.
   */
  static final int UNAVAILABLE_DIVISOR = 4;

  private final Map<String, Integer> inUse;
  private final Map<String, Integer> down;

  /**
   * A node and its position in the update order. Immutable.
   *
   * @param services the services of the node's instances that are in rotation, one entry per
   *     instance
   * @param down the services of the node's other instances
   */
  record NodePosition(String node, String position, List<String> services, List<String> down) {
    NodePosition {
      services = List.copyOf(services);
      down = List.copyOf(down);
    }

    /** Returns a copy in which all instances are in rotation. */
    NodePosition inUse() {
      List<String> all = Stream.concat(services.stream(), down.stream()).toList();
      return new NodePosition(node, position, all, List.of());
    }
  }

  /** Creates a planner for the given participating nodes. */
  BatchPlanner(Collection<NodePosition> all) {
    inUse = count(all.stream().flatMap(node -> node.services().stream()));
    down = count(all.stream().flatMap(node -> node.down().stream()));
  }

  private static Map<String, Integer> count(Stream<String> services) {
    Map<String, Integer> counts = new HashMap<>();
    services.forEach(service -> counts.merge(service, 1, Integer::sum));
    return counts;
  }

  /** Returns how many instances of each service are unavailable while the node restarts. */
  private Map<String, Integer> loss(NodePosition node) {
    return count(
        Stream.concat(
            node.services().stream(),
            node.down().stream().filter(service -> !inUse.containsKey(service))));
  }

  /**
   * Returns whether a node has the only instances of a service that are in rotation, while
   * instances on other nodes are down.
   */
  boolean isLastInRotation(NodePosition node, String service) {
    int own = Collections.frequency(node.services(), service);
    return own > 0
        && own == inUse.getOrDefault(service, 0)
        && Collections.frequency(node.down(), service) < down.getOrDefault(service, 0);
  }

  /**
   * Returns whether a node has the last instances in rotation of any of its services, while others
   * are down.
   */
  boolean isLastInRotation(NodePosition node) {
    return node.services().stream().anyMatch(service -> isLastInRotation(node, service));
  }

  /**
   * Returns the nodes of the next batch.
   *
   * @param waiting the nodes that do not have the new version, in update order
   * @param updated the number of nodes that have the new version
   */
  List<NodePosition> next(List<NodePosition> waiting, int updated) {
    return first(waiting, updated + 1);
  }

  /**
   * Returns the longest prefix of {@code nodes}, up to {@code most} nodes, that may restart
   * together.
   */
  List<NodePosition> first(List<NodePosition> nodes, int most) {
    List<NodePosition> batch = new ArrayList<>();
    Map<String, Integer> taken = new HashMap<>();
    for (NodePosition node : nodes) {
      if (batch.size() >= most || !hasRoom(node, taken)) {
        break;
      }
      loss(node).forEach((service, count) -> taken.merge(service, count, Integer::sum));
      batch.add(node);
    }
    return batch;
  }

  private boolean hasRoom(NodePosition node, Map<String, Integer> taken) {
    for (Map.Entry<String, Integer> service : loss(node).entrySet()) {
      int others = taken.getOrDefault(service.getKey(), 0);
      int all = inUse.getOrDefault(service.getKey(), down.getOrDefault(service.getKey(), 0));
      if (others > 0 && others + service.getValue() > all / UNAVAILABLE_DIVISOR) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns how many batches the waiting nodes need if nothing fails.
   *
   * @param takesPart selects the participating nodes; other nodes never start a batch, but take up
   *     room in one that has started
   */
  int count(List<NodePosition> waiting, Predicate<NodePosition> takesPart, int updated) {
    int batches = 0;
    for (int done = 0; done < waiting.size(); ) {
      if (takesPart.test(waiting.get(done))) {
        List<NodePosition> batch = next(waiting.subList(done, waiting.size()), updated);
        updated += (int) batch.stream().filter(takesPart).count();
        done += batch.size();
        batches++;
      } else {
        done++;
      }
    }
    return batches;
  }
}
