package io.github.serfhandler.catalog;

import java.time.Duration;

/**
 * Settings of the {@link MassLossGuard}. Immutable.
 *
 * @param enabled whether the guard retains any instances
 * @param window the maximum time between two failures that are treated as one loss
 * @param fraction a failure affects most nodes if more than this fraction of all nodes is lost;
 *     from 0 (inclusive) to 1 (exclusive)
 * @param minimum the minimum number of lost nodes, or lost instances of one service, that is a mass
 *     loss; 1 or more
 * @param hold the maximum time for which the guard retains an instance; at least the window
 */
public record GuardSettings(
    boolean enabled, Duration window, double fraction, int minimum, Duration hold) {
  /** The maximum window and hold time. */
  public static final Duration MAX = Duration.ofDays(365);

  /**
   * The defaults: a window of 30 s, a fraction of 0.5, a minimum of 2, and a hold time of 10 min.
   */
  public static final GuardSettings DEFAULT =
      new GuardSettings(true, Duration.ofSeconds(30), 0.5, 2, Duration.ofMinutes(10));

  /** Settings that disable the guard. */
  public static final GuardSettings OFF =
      new GuardSettings(false, DEFAULT.window, DEFAULT.fraction, DEFAULT.minimum, DEFAULT.hold);

  /**
   * Checks the ranges.
   *
   * @throws IllegalArgumentException for a value out of range; its message is one line
   */
  public GuardSettings {
    if (window.isNegative() || window.isZero() || window.compareTo(MAX) > 0) {
      throw new IllegalArgumentException("the guard's window must be above 0 and at most a year");
    }
    if (!(fraction >= 0 && fraction < 1)) {
      throw new IllegalArgumentException("the guard's fraction must be from 0 to below 1");
    }
    if (minimum < 1) {
      throw new IllegalArgumentException("the guard's minimum must be 1 or more");
    }
    if (hold.compareTo(window) < 0 || hold.compareTo(MAX) > 0) {
      throw new IllegalArgumentException(
          "the guard's hold time must be at least its window and at most a year");
    }
  }
}
