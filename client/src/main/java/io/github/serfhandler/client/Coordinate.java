package io.github.serfhandler.client;

import java.time.Duration;
import java.util.List;

/**
 * The network coordinate of a node (Vivaldi), which estimates round-trip times. Immutable. All
 * values except {@code error} are in seconds, as in {@code coordinate/coordinate.go} of Serf 0.9.4.
 *
 * @param vec the Euclidean part
 * @param error estimated error without a unit; smaller is better
 * @param adjustment an offset learned from observations
 * @param height delay between the node and the network
 */
public record Coordinate(List<Double> vec, double error, double adjustment, double height) {

  public Coordinate {
    vec = List.copyOf(vec);
  }

  /**
   * Returns the estimated round-trip time between two nodes.
   *
   * @throws IllegalArgumentException if the number of dimensions differs
   */
  public Duration distanceTo(Coordinate other) {
    if (vec.size() != other.vec.size()) {
      throw new IllegalArgumentException(
          "cannot compare coordinates with "
              + vec.size()
              + " and "
              + other.vec.size()
              + " dimensions");
    }
    double squares = 0;
    for (int i = 0; i < vec.size(); i++) {
      double difference = vec.get(i) - other.vec.get(i);
      squares += difference * difference;
    }
    double distance = Math.sqrt(squares) + height + other.height;
    double adjusted = distance + adjustment + other.adjustment;
    double seconds = adjusted > 0 ? adjusted : distance;
    return Duration.ofNanos((long) (seconds * 1e9));
  }
}
