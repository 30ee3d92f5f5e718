package io.github.serfhandler.app.agent;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Decides when a start or a reload is complete, because DNS, the API and the files reflect the
 * settings. Confined to the main thread.
 *
 * <p>The steps are awaited in order, and each one only until it has been reached once. For example,
 * a new service is announced, then a snapshot contains it, and then the files do. After {@link
 * #PATIENCE}, only the listeners are still awaited, so that a missing Serf agent or cluster does
 * not hold up the units that follow the daemon.
 */
final class Readiness {
  /** Leaves time for the start of Java within the 10 s that the manual promises. */
  private static final Duration PATIENCE = Duration.ofSeconds(7);

  /** What is awaited, in this order. */
  enum Step {
    LISTENERS,
    SERF_AGENT,
    /** The members, records and configuration of the other nodes; not awaited after a reload. */
    CLUSTER,
    SERVICES,
    SNAPSHOT,
    FILES
  }

  private final Map<Step, List<BooleanSupplier>> conditions = new EnumMap<>(Step.class);
  private final LongSupplier nanoTime;
  private long deadline;

  Readiness(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Adds a condition, which may write files but must not wait for anything else. */
  void await(Step step, BooleanSupplier condition) {
    conditions.computeIfAbsent(step, unused -> new ArrayList<>()).add(condition);
  }

  /** Starts the wait, when the modules have started. */
  void begin(boolean isReload) {
    deadline = nanoTime.getAsLong() + PATIENCE.toNanos();
    if (isReload) {
      conditions.remove(Step.CLUSTER);
    }
  }

  /** Returns whether the wait is over. */
  boolean isReached() {
    for (Map.Entry<Step, List<BooleanSupplier>> step : conditions.entrySet()) {
      step.getValue().removeIf(BooleanSupplier::getAsBoolean);
      if (step.getValue().isEmpty()) {
        continue;
      } else if (step.getKey() == Step.LISTENERS || nanoTime.getAsLong() - deadline < 0) {
        return false;
      }
      Daemon.LOG.log(
          Level.INFO,
          "still waiting for the %s after %d s; continuing in the background"
              .formatted(
                  step.getKey().name().toLowerCase(Locale.ROOT).replace("serf_", "Serf "),
                  PATIENCE.toSeconds()));
      break;
    }
    return true;
  }
}
