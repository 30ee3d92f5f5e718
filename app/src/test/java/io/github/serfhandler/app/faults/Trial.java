package io.github.serfhandler.app.faults;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.testkit.TestSeed;
import java.util.Locale;
import java.util.Random;

/**
 * One run of a fault: its length, its random numbers and its result. Confined to the test's thread.
 *
 * <p>{@code -Dfaults=full} selects the long form, as {@code ./faults} does. The random numbers come
 * from {@code -Dfaults.seed=N}, or else from the {@link TestSeed}. With {@code -Dfaults.skip=fail}
 * a fault that cannot be caused here fails the test; {@code ./test} and {@code ./faults} use it
 * where root may create namespaces, so that no fault is skipped because of a missing program or a
 * wrong line.
 */
final class Trial {
  private final boolean full = "full".equals(System.getProperty("faults"));
  private final long seed = Long.getLong("faults.seed", TestSeed.get());
  private final Random random = new Random(seed);
  private String result = "";

  /** Skips a fault that cannot be caused here, or fails if none may be skipped. */
  static void require(boolean possible, String reason) {
    if (!possible && "fail".equals(System.getProperty("faults.skip"))) {
      throw new AssertionError("no fault may be left out here (-Dfaults.skip=fail), but " + reason);
    }
    assumeTrue(possible, reason);
  }

  /**
   * Returns the number of repetitions: {@code inShort} in a short run, {@code inFull} in a full
   * run.
   */
  int rounds(int inShort, int inFull) {
    return full ? inFull : inShort;
  }

  /** Whether this is a full run. */
  boolean isFull() {
    return full;
  }

  /** Returns the seed of the random numbers. */
  long seed() {
    return seed;
  }

  Random random() {
    return random;
  }

  /**
   * Records the result in one line with figures: {@code "30 kills, 412 updates, none lost, no file
   * incomplete"}. Each call replaces the previous result.
   */
  void report(String format, Object... values) {
    result = String.format(Locale.ROOT, format, values);
  }

  String result() {
    return result;
  }
}
