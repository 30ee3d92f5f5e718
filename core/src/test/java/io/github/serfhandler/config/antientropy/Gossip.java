package io.github.serfhandler.config.antientropy;

import java.util.SplittableRandom;

/**
 * Simulates the delivery of a message by gossip. The delay grows with the logarithm of the cluster
 * size, up to 1 s, as measured with Serf on one machine (about 0.2 s for 3 nodes, 0.65 s for 20, 1
 * s for 100). Messages can be reordered. Immutable.
 */
public record Gossip(double loss, double duplication) {
  /** A network that neither loses nor duplicates messages. */
  public static final Gossip PERFECT = new Gossip(0, 0);

  private static final double SECOND = 1e9;

  /** Returns a random delay for delivering a message to one node, in nanoseconds. */
  public static long delay(int nodes, SplittableRandom random) {
    double rounds = 0.1 * Math.log(nodes) * random.nextDouble(0.2, 2);
    return (long) (SECOND * (0.05 + Math.min(0.95, rounds)));
  }

  /** Returns how many times a message is delivered: 0, 1 or 2. */
  public int arrivals(SplittableRandom random) {
    if (random.nextDouble() < loss) {
      return 0;
    }
    return random.nextDouble() < duplication ? 2 : 1;
  }
}
