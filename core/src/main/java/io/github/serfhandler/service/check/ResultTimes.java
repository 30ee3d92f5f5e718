package io.github.serfhandler.service.check;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The timing of a check's recent results, in nanoseconds. Not thread-safe. */
final class ResultTimes {
  /** The number of consecutive passing reports from which their rhythm is known. */
  private static final int REGULAR_REPORTS = 4;

  private static final long MIN_RHYTHM_NANOS = Duration.ofMillis(500).toNanos();
  private static final long MIN_LATENESS_NANOS = Duration.ofSeconds(2).toNanos();

  /** When the last result arrived; before the first one, when the check was created. */
  private long resultAt;

  /** The time between the last two results, in nanoseconds. */
  private long resultGap;

  /** The number of consecutive successes, up to {@link #REGULAR_REPORTS}. */
  private int successes;

  /** The longest time between two of the consecutive successes, in nanoseconds. */
  private long longestGap;

  /** When the first of the current consecutive failed runs began; null after a success. */
  private @Nullable Long failingSince;

  /** The time from {@link #failingSince} to the start of the last failed run, in nanoseconds. */
  private long failingNanos;

  ResultTimes(long now) {
    resultAt = now;
  }

  void record(CheckResult result, long startedAt, long now) {
    resultGap = now - resultAt;
    resultAt = now;
    if (!result.fails()) {
      longestGap = successes == 0 ? 0 : Math.max(longestGap, resultGap);
      successes = Math.min(REGULAR_REPORTS, successes + 1);
      failingSince = null;
      failingNanos = 0;
    } else if (result.problem().isEmpty()) {
      successes = 0;
      failingSince = failingSince == null ? (Long) startedAt : failingSince;
      failingNanos = startedAt - failingSince;
    }
  }

  long resultAt() {
    return resultAt;
  }

  long resultGap() {
    return resultGap;
  }

  boolean isFailing() {
    return failingSince != null;
  }

  long failingNanos() {
    return failingNanos;
  }

  /** Returns whether successes used to arrive regularly, and one is now missing. */
  boolean isOverdue(long now) {
    return successes == REGULAR_REPORTS
        && longestGap >= MIN_RHYTHM_NANOS
        && now - resultAt > longestGap + Math.max(longestGap / 2, MIN_LATENESS_NANOS);
  }
}
