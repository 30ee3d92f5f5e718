package io.github.serfhandler.testkit;

import java.util.concurrent.ThreadLocalRandom;

/**
 * The seed of the tests that generate random input. It is fixed, so that a commit gets the same
 * result in every run. {@code -Dtest.seed=N} selects another seed, and {@code -Dtest.seed=random} a
 * new one for each test. Stateless.
 */
public final class TestSeed {
  private TestSeed() {}

  /** Returns the seed for one test, which must report it when it fails. */
  public static long get() {
    String seed = System.getProperty("test.seed", "1");
    if (seed.equals("random")) {
      return ThreadLocalRandom.current().nextLong();
    }
    try {
      return Long.parseLong(seed);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "test.seed is " + seed + "; use a whole number or the word random", e);
    }
  }
}
