package io.github.serfhandler.files;

import java.time.Duration;

/**
 * The debounce delay of a file: how long to wait for further changes before updating it. Immutable.
 *
 * @param min the quiet period; the update starts once nothing has changed for this long
 * @param max the longest time that the first change may wait
 * @param firstAtOnce whether a change is applied immediately if nothing has changed for {@code
 *     min}; the changes that follow it are debounced
 */
public record DebounceDelay(Duration min, Duration max, boolean firstAtOnce) {
  /** The largest allowed value of {@code max}. */
  public static final Duration LONGEST = Duration.ofHours(1);

  /** No delay. */
  public static final DebounceDelay NONE = new DebounceDelay(Duration.ZERO, Duration.ZERO);

  /**
   * The default for files with a check or a reload. A burst of changes causes two reloads, one at
   * its start and one at its end.
   */
  public static final DebounceDelay DEFAULT =
      new DebounceDelay(Duration.ofMillis(500), Duration.ofSeconds(10), /* firstAtOnce= */ true);

  /** Creates a delay that also applies to the first change. */
  public DebounceDelay(Duration min, Duration max) {
    this(min, max, /* firstAtOnce= */ false);
  }

  /**
   * Validates the durations.
   *
   * @throws IllegalArgumentException if they are negative or too long, or if {@code max} is shorter
   *     than {@code min}; the message explains how to fix it
   */
  public DebounceDelay {
    if (min.isNegative() || max.compareTo(min) < 0 || max.compareTo(LONGEST) > 0) {
      throw new IllegalArgumentException(
          "must be MIN:MAX, where MAX is at least MIN and at most 1h; use "
              + "a value such as 2s:10s");
    }
  }

  /** Returns whether there is no delay. */
  public boolean isNone() {
    return max.isZero();
  }
}
