package io.github.serfhandler.testkit;

/**
 * The seed of the tests that generate random input. It is fixed, so that a commit gets the same
 * input in every run. {@code -Dtest.seed=N} selects another seed. Stateless.
 */
public final class TestSeed {
  private static final long DEFAULT = 1;

  private TestSeed() {}

  /** Returns whether the seed is the one that CI uses. */
  public static boolean isDefault() {
    return get() == DEFAULT;
  }

  /** Returns the seed. */
  public static long get() {
    String seed = System.getProperty("test.seed", Long.toString(DEFAULT));
    try {
      return Long.parseLong(seed);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("test.seed is " + seed + "; use a whole number", e);
    }
  }
}
