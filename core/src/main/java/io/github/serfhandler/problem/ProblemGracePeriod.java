package io.github.serfhandler.problem;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Debounces the problems of a component by reporting only those that have persisted for a grace
 * period. Thread-safe.
 *
 * <p>Many problems resolve themselves within a second or two: a reload succeeds on the second
 * attempt, the Serf agent is restarting, or a new version is still propagating. These should not
 * trigger an alert.
 */
public final class ProblemGracePeriod implements Supplier<List<Problem>> {
  private final Supplier<List<Problem>> part;
  private final Duration gracePeriod;
  private final LongSupplier nanoTime;

  /** When each problem was first seen, keyed by its identity. */
  @GuardedBy("this")
  private Map<String, Long> seen = Map.of();

  /**
   * Creates a filter for a component's problems. Call {@link #get} about once a second.
   *
   * @param gracePeriod the grace period, during which a problem must be present on every call
   * @param nanoTime a clock like {@link System#nanoTime}
   */
  public ProblemGracePeriod(
      Supplier<List<Problem>> part, Duration gracePeriod, LongSupplier nanoTime) {
    this.part = part;
    this.gracePeriod = gracePeriod;
    this.nanoTime = nanoTime;
  }

  @Override
  public synchronized List<Problem> get() {
    long now = nanoTime.getAsLong();
    Map<String, Long> next = new HashMap<>();
    List<Problem> lasting = new ArrayList<>();
    for (Problem problem : part.get()) {
      long first = seen.getOrDefault(problem.identity(), now);
      next.put(problem.identity(), first);
      if (now - first >= gracePeriod.toNanos()) {
        lasting.add(problem);
      }
    }
    seen = next;
    return lasting;
  }
}
