package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Coordinate;
import io.github.serfhandler.client.SerfCommandException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Estimates the round-trip times to the nodes of a view from Serf's network coordinates. Not
 * thread-safe.
 *
 * <p>The Serf agent returns one coordinate per request. The daemon therefore requests at most
 * {@link #MAX_CALLS} per pass, and refreshes each after 30 s, or later with more than a thousand
 * nodes. Coordinates change constantly, so a distance is updated only when it is off by more than
 * both 25% and 2 ms. This keeps files that are sorted by distance stable.
 */
public final class NodeDistances {
  /**
   * The maximum number of nodes whose coordinates are requested in one pass; each request takes
   * about 0.1 ms.
   */
  static final int MAX_CALLS = 100;

  private static final long INTERVAL_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long INTERVAL_PER_NODE_NANOS = Duration.ofMillis(30).toNanos();
  private static final double MAX_ERROR = 0.25;
  private static final double MAX_ERROR_MILLIS = 2;

  private final Function<String, Optional<Coordinate>> agent;
  private final LongSupplier nanoTime;
  private final int maxCalls;
  private final Map<String, Double> distances = new HashMap<>();

  /** The time of the last request for each node, oldest first. */
  private final LinkedHashMap<String, Long> lastRequested = new LinkedHashMap<>();

  private NodeDistances(
      Function<String, Optional<Coordinate>> agent, LongSupplier nanoTime, int maxCalls) {
    this.agent = agent;
    this.nanoTime = nanoTime;
    this.maxCalls = maxCalls;
  }

  /**
   * Creates an instance for a daemon, which spreads its requests over several passes.
   *
   * @param agent returns the coordinate of a node
   * @param nanoTime a monotonic clock in nanoseconds
   */
  public static NodeDistances forDaemon(
      Function<String, Optional<Coordinate>> agent, LongSupplier nanoTime) {
    return new NodeDistances(agent, nanoTime, MAX_CALLS);
  }

  /** Creates an instance for a single pass, which requests the coordinates of all nodes. */
  public static NodeDistances once(Function<String, Optional<Coordinate>> agent) {
    return new NodeDistances(agent, System::nanoTime, Integer.MAX_VALUE);
  }

  /** Returns whether requests are spread over several passes. */
  boolean isForDaemon() {
    return maxCalls == MAX_CALLS;
  }

  /**
   * Refreshes the distances that are due, and returns all known distances in milliseconds by node
   * name.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  Map<String, Double> of(String self, View view) {
    Set<String> shown = new HashSet<>();
    for (Instance instance : view.all()) {
      shown.add(instance.node());
    }
    shown.remove("");
    shown.remove(self);
    lastRequested.keySet().retainAll(shown);
    distances.keySet().retainAll(shown);
    List<String> due = due(shown);
    Optional<Coordinate> own = due.isEmpty() ? Optional.empty() : coordinate(self);
    for (String node : due) {
      lastRequested.remove(node);
      lastRequested.put(node, nanoTime.getAsLong());
      if (own.isPresent()) {
        coordinate(node).ifPresent(there -> update(node, own.get(), there));
      }
    }
    return Map.copyOf(distances);
  }

  private List<String> due(Set<String> shown) {
    long pause = Math.max(INTERVAL_NANOS, shown.size() * INTERVAL_PER_NODE_NANOS);
    long now = nanoTime.getAsLong();
    shown.forEach(node -> lastRequested.putIfAbsent(node, now - pause));
    return lastRequested.entrySet().stream()
        .filter(node -> now - node.getValue() >= pause)
        .limit(maxCalls)
        .map(Map.Entry::getKey)
        .toList();
  }

  private Optional<Coordinate> coordinate(String node) {
    try {
      return node.isEmpty() ? Optional.empty() : agent.apply(node);
    } catch (SerfCommandException e) {
      return Optional.empty(); // The Serf agent provides no coordinates.
    }
  }

  private void update(String node, Coordinate own, Coordinate there) {
    if (own.vec().size() == there.vec().size()) {
      double millis = own.distanceTo(there).toNanos() / 1e6;
      Double known = distances.get(node);
      if (known == null
          || Math.abs(millis - known) > Math.max(MAX_ERROR_MILLIS, known * MAX_ERROR)) {
        distances.put(node, millis);
      }
    }
  }
}
