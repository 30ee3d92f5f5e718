package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Decides when {@code status --wait} ends: the cluster must have been healthy for five seconds, and
 * during that time consumers must have connected to their services. While any other problem exists,
 * no reachability checks are requested. The caller passes the time in nanoseconds. Not thread-safe.
 */
final class HealthyWait {
  /**
   * How long the cluster must stay healthy. Most problems are reported only after they have lasted
   * a few seconds.
   */
  private static final Duration HEALTHY_PERIOD = Duration.ofSeconds(5);

  private static final Set<ProblemCode> RESTARTS =
      Set.of(ProblemCode.INSTANCE_RESTARTING, ProblemCode.NODE_REBOOTING);

  private long healthySince;
  private boolean wasHealthy = true;

  HealthyWait(long now) {
    healthySince = now;
  }

  /**
   * Returns the maximum age of the reachability checks for the next report; empty if none are
   * needed.
   */
  Optional<Duration> maxCheckAge(long now) {
    return wasHealthy ? Optional.of(Duration.ofNanos(now - healthySince)) : Optional.empty();
  }

  /** Records a report and returns whether it ends the wait. */
  boolean isOver(ClusterReport report, long now) {
    boolean isProved =
        wasHealthy && report.uses().pending().isEmpty() && report.uses().doubts().isEmpty();
    wasHealthy = report.isHealthy();
    healthySince = wasHealthy ? healthySince : now;
    return isProved && now - healthySince >= HEALTHY_PERIOD.toNanos();
  }

  /**
   * Records the end of a pause, which is no part of the healthy period if it followed a problem.
   */
  void resumed(long now) {
    healthySince = wasHealthy ? healthySince : now;
  }

  /** Turns the notes about restarts into warnings, because the next machine must wait for them. */
  static ClusterReport withRestarts(ClusterReport report) {
    List<Problem> problems = new ArrayList<>(report.problems());
    problems.replaceAll(one ->
        RESTARTS.contains(one.code())
            ? Problem.warning(one.code(), one.text())
                .because(one.reason())
                .fix(one.remedy())
                .naming(one.about())
                .on(one.nodes())
                .found(one.since())
            : one);
    problems.sort(Comparator.comparing(Problem::severity));
    return report.with(problems);
  }

  /** Counts the problems that prolong the wait, once for each affected node. */
  static int openProblems(ClusterReport report) {
    return report.problems().stream()
        .filter(one -> !one.isNote())
        .mapToInt(one -> Math.max(1, one.nodes().size()))
        .sum();
  }

  /** Returns the final report for printing, in which failing reachability checks are problems. */
  static ClusterReport result(ClusterReport last) {
    List<Problem> problems = new ArrayList<>(last.isHealthy() ? last.uses().doubts() : List.of());
    problems.addAll(last.problems());
    return last.with(problems);
  }
}
