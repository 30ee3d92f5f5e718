package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.problem.Problem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * When {@code status --wait} ends: all has been well for five seconds, and in this time the users
 * of services have connected to them. While something else is wrong, nobody is made to connect. Has
 * no clock: the caller passes the time in nanoseconds. Not thread-safe.
 */
final class HealthyWait {
  /** Most problems are only shown when they have lasted for some seconds. */
  private static final Duration WELL = Duration.ofSeconds(5);

  private long wellSince;
  private boolean wasWell = true;

  HealthyWait(long now) {
    wellSince = now;
  }

  /** Returns how old connections may be for the next report; empty if it needs none. */
  Optional<Duration> proof(long now) {
    return wasWell ? Optional.of(Duration.ofNanos(now - wellSince)) : Optional.empty();
  }

  /** Takes a report, and returns whether it ends the wait. */
  boolean isOver(ClusterReport report, long now) {
    boolean isProved =
        wasWell && report.uses().pending().isEmpty() && report.uses().doubts().isEmpty();
    wasWell = report.isWell();
    wellSince = wasWell ? wellSince : now;
    return isProved && now - wellSince >= WELL.toNanos();
  }

  /** Returns the last report as it is printed: all is not well while a connection fails. */
  static ClusterReport result(ClusterReport last) {
    List<Problem> problems = new ArrayList<>(last.isWell() ? last.uses().doubts() : List.of());
    problems.addAll(last.problems());
    return last.with(problems);
  }
}
