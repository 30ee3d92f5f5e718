package io.github.serfhandler.testkit;

/**
 * The seed of the tests that generate random input. It is fixed, so that a commit gets the same
 * input in every run. {@code -Dtest.seed=N} selects another seed. Stateless.
 */
public final class TestSeed {
  private TestSeed() {}

  /** Returns the seed. */
  public static long get() {
    String seed = System.getProperty("test.seed", "1");
    try {
      return Long.parseLong(seed);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("test.seed is " + seed + "; use a whole number", e);
    }
  }
}
