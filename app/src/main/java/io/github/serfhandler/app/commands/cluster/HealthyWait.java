package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.problem.Problem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Decides when {@code status --wait} ends: the cluster must have been healthy for five seconds, and during that time consumers must have connected to their services. While any other problem exists, no reachability checks are requested. The caller passes the time in nanoseconds. Not thread-safe.
 */
final class HealthyWait {
  /**
   * How long the cluster must stay healthy. Most problems are reported only after they have lasted a few seconds.
   */
  private static final Duration WELL = Duration.ofSeconds(5);

  private long wellSince;
  private boolean wasWell = true;

  HealthyWait(long now) {
    wellSince = now;
  }

  /**
   * Returns the maximum age of the reachability checks for the next report; empty if none are needed.
   */
  Optional<Duration> proof(long now) {
    return wasWell ? Optional.of(Duration.ofNanos(now - wellSince)) : Optional.empty();
  }

  /**
   * Records a report and returns whether it ends the wait.
   */
  boolean isOver(ClusterReport report, long now) {
    boolean isProved =
        wasWell && report.uses().pending().isEmpty() && report.uses().doubts().isEmpty();
    wasWell = report.isWell();
    wellSince = wasWell ? wellSince : now;
    return isProved && now - wellSince >= WELL.toNanos();
  }

  /**
   * Returns the final report for printing, in which failing reachability checks are problems.
   */
  static ClusterReport result(ClusterReport last) {
    List<Problem> problems = new ArrayList<>(last.isWell() ? last.uses().doubts() : List.of());
    problems.addAll(last.problems());
    return last.with(problems);
  }
}
