package io.github.serfhandler.cluster.rollout;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Who is in the next turn. Immutable.
 *
 * <p>The nodes come in the order of their {@link Window#position positions}. A turn has at most one
 * node more than all turns before it together: 1, 2, 4, 8 and so on. It never has more than a
 * quarter of the instances of any service, except that one node is always allowed. So a service
 * with three instances gets three turns, and one with a hundred never misses more than 25.
 *
 * <p>Only instances in use count: the restart of one that is down takes nothing away. If a service
 * has one in use and others that are down, it {@link #isLast waits} for one of them. If all are
 * down, all count.
 */
final class BatchPlanner {
  /** One of so many may be out of use: in a turn, or because its node is missing. */
  static final int SHARE = 4;

  private final Map<String, Integer> inUse;
  private final Map<String, Integer> down;

  /**
   * A node in the order. Immutable.
   *
   * @param services its services that are in use, one entry for each instance
   * @param down the others
   */
  record Place(String node, String position, List<String> services, List<String> down) {
    Place {
      services = List.copyOf(services);
      down = List.copyOf(down);
    }

    /** Returns this with all instances in use. */
    Place inUse() {
      List<String> all = Stream.concat(services.stream(), down.stream()).toList();
      return new Place(node, position, all, List.of());
    }
  }

  /** Counts the services of all nodes that take part. */
  BatchPlanner(Collection<Place> all) {
    inUse = count(all.stream().flatMap(place -> place.services().stream()));
    down = count(all.stream().flatMap(place -> place.down().stream()));
  }

  private static Map<String, Integer> count(Stream<String> services) {
    Map<String, Integer> counts = new HashMap<>();
    services.forEach(service -> counts.merge(service, 1, Integer::sum));
    return counts;
  }

  /** Returns how many instances of each service a restart of the node takes away. */
  private Map<String, Integer> loss(Place place) {
    return count(
        Stream.concat(
            place.services().stream(),
            place.down().stream().filter(service -> !inUse.containsKey(service))));
  }

  /** Returns whether a node has the only instances of a service in use, and others are down. */
  boolean isLast(Place place, String service) {
    int own = Collections.frequency(place.services(), service);
    return own > 0
        && own == inUse.getOrDefault(service, 0)
        && Collections.frequency(place.down(), service) < down.getOrDefault(service, 0);
  }

  /** Returns the same for any service. */
  boolean isLast(Place place) {
    return place.services().stream().anyMatch(service -> isLast(place, service));
  }

  /**
   * Returns the nodes of the next turn.
   *
   * @param waiting the nodes without the version, in order
   * @param having how many nodes have it
   */
  List<Place> next(List<Place> waiting, int having) {
    return first(waiting, having + 1);
  }

  /** Returns who may restart together, from the beginning of a list. */
  List<Place> first(List<Place> places, int most) {
    List<Place> turn = new ArrayList<>();
    Map<String, Integer> taken = new HashMap<>();
    for (Place place : places) {
      if (turn.size() >= most || !hasRoom(place, taken)) {
        break;
      }
      loss(place).forEach((service, count) -> taken.merge(service, count, Integer::sum));
      turn.add(place);
    }
    return turn;
  }

  private boolean hasRoom(Place place, Map<String, Integer> taken) {
    for (Map.Entry<String, Integer> service : loss(place).entrySet()) {
      int others = taken.getOrDefault(service.getKey(), 0);
      int all = inUse.getOrDefault(service.getKey(), down.getOrDefault(service.getKey(), 0));
      if (others > 0 && others + service.getValue() > all / SHARE) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns how many turns these nodes need if all goes well.
   *
   * @param takesPart the others only take room in a turn that has begun before them
   */
  int count(List<Place> waiting, Predicate<Place> takesPart, int having) {
    int turns = 0;
    for (int done = 0; done < waiting.size(); ) {
      if (takesPart.test(waiting.get(done))) {
        List<Place> turn = next(waiting.subList(done, waiting.size()), having);
        having += (int) turn.stream().filter(takesPart).count();
        done += turn.size();
        turns++;
      } else {
        done++;
      }
    }
    return turns;
  }
}
