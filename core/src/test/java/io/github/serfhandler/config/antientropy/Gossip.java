package io.github.serfhandler.config.antientropy;

import java.util.SplittableRandom;

/**
 * Simulates the delivery of a message by gossip. The delay grows with the logarithm of the fleet
 * size, as measured with Serf on one machine (about 0.2 s for 3 nodes, 0.65 s for 20, 1 s for 100),
 * up to 1 s. Messages can overtake each other. Immutable.
 */
public record Gossip(double loss, double duplication) {
  /** Loses nothing. */
  public static final Gossip PERFECT = new Gossip(0, 0);

  private static final double SECOND = 1e9;

  /** Returns how long a message needs to one node, in nanoseconds. */
  public static long delay(int nodes, SplittableRandom random) {
    double rounds = 0.1 * Math.log(nodes) * random.nextDouble(0.2, 2);
    return (long) (SECOND * (0.05 + Math.min(0.95, rounds)));
  }

  /** Returns how often the message arrives. */
  public int arrivals(SplittableRandom random) {
    if (random.nextDouble() < loss) {
      return 0;
    }
    return random.nextDouble() < duplication ? 2 : 1;
  }
}
