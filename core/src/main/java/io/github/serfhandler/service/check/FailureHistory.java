package io.github.serfhandler.service.check;

import java.util.Optional;

/**
 * Detects a check that fails most of its runs without becoming critical. Not thread-safe.
 *
 * <p>A check is unstable from the time that six of its last ten runs have failed, until at most two
 * have. For example, a check that passes every third run is unstable after nine runs. Failures that
 * have made the check critical are not counted, because they are reported anyway.
 */
final class FailureHistory {
  private static final int RUNS = 10;
  private static final int UNSTABLE_FAILURES = 6;
  private static final int STABLE_FAILURES = 2;

  /** The consecutive failures that are counted, so that one outage alone is never enough. */
  private static final int MAX_CONSECUTIVE = 3;

  /** One bit per run, which is set for a failure. The lowest bit is the last run. */
  private int runs;

  private boolean isUnstable;
  private boolean hasJustRecovered;
  private String lastOutput = "";

  void failed(String output) {
    lastOutput = output;
    hasJustRecovered = false;
  }

  /** Records a success of a healthy check, and the failures since its previous success. */
  void passedAfter(int failures) {
    hasJustRecovered = failures > 0;
    for (int i = 0; i < Math.min(failures, MAX_CONSECUTIVE); i++) {
      runs = (runs << 1) | 1;
    }
    runs = (runs << 1) & ((1 << RUNS) - 1);
    int failed = Integer.bitCount(runs);
    isUnstable = isUnstable ? failed > STABLE_FAILURES : failed >= UNSTABLE_FAILURES;
  }

  /** Returns whether the last result was a success after fewer than {@code fall} failures. */
  boolean hasJustRecovered() {
    return hasJustRecovered;
  }

  void clear() {
    hasJustRecovered = false;
    runs = 0;
    isUnstable = false;
  }

  /** Returns the masked output of the last failure; empty if the check is stable. */
  Optional<String> instability() {
    return isUnstable ? Optional.of(CheckSecrets.withoutValues(lastOutput)) : Optional.empty();
  }
}
