package io.github.serfhandler.problem;

import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Debounces the problems of a component by reporting only those that have persisted for a grace
 * period. Not thread-safe.
 *
 * <p>Many problems resolve themselves within a second or two: a reload succeeds on the second
 * attempt, the Serf agent is restarting, or a new version is still propagating. These should not
 * trigger an alert.
 */
public final class ProblemGracePeriod {
  private final Duration gracePeriod;
  private final LongSupplier nanoTime;

  /** When each problem was first seen, by each of its {@link #keys}. */
  private Map<String, Long> seen = Map.of();

  public ProblemGracePeriod(Duration gracePeriod, LongSupplier nanoTime) {
    this.gracePeriod = gracePeriod;
    this.nanoTime = nanoTime;
  }

  /** Returns the problems that every call has found for at least the grace period. */
  public List<Problem> lasting(List<Problem> found) {
    long now = nanoTime.getAsLong();
    Map<String, Long> before = seen;
    Map<String, Long> next = new HashMap<>();
    List<Problem> lasting = new ArrayList<>();
    for (Problem problem : found) {
      List<String> keys = keys(problem);
      keys.forEach(key -> next.put(key, before.getOrDefault(key, now)));
      if (keys.stream()
          .anyMatch(
              key -> Reactions.isDue(next.getOrDefault(key, now) + gracePeriod.toNanos() - now))) {
        lasting.add(problem);
      }
    }
    seen = next;
    return lasting;
  }

  /** Identifies a problem on each of its nodes, since nodes may restart one after another. */
  private static List<String> keys(Problem problem) {
    return problem.nodes().isEmpty() || problem.kind() == Problem.Kind.SERVICE
        ? List.of(problem.identity())
        : problem.nodes().stream().map(node -> node + ": " + problem.identity()).toList();
  }
}
