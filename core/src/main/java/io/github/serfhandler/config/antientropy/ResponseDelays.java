package io.github.serfhandler.config.antientropy;

import java.util.random.RandomGenerator;

/**
 * Random delays before a message that many nodes could send, so that only a few send it before the
 * others have received it. Immutable.
 *
 * <p>With delays uniform over T, about N·δ/T of N nodes send before the first message arrives after
 * the time δ: hundreds. The delays are therefore biased towards the end (Nonnenmacher and Biersack,
 * Scalable feedback for large groups): {@code t = T/λ · ln(1 + (e^λ - 1)·u)} with λ = ln N + 1.
 * About e^(λδ/T) nodes then send, which is constant for any N if T is proportional to λδ.
 *
 * <p>δ grows with the number of gossip rounds, about ln N + 1 of 50 ms (measured: 0.1 s for 3
 * nodes, half a second for 100). So T = δ·(ln N + 2), and the shortest interval is 2T: a second for
 * up to 6 nodes, 3.7 s for 100, 7 s for 1,000, 11 s for 10,000.
 *
 * @param nodes the number of nodes
 * @param bias λ
 * @param delay δ, the time in which a message reaches all nodes, in nanoseconds
 * @param window T, the longest delay of a response, in nanoseconds
 * @param imin the shortest interval between digests, in nanoseconds
 */
record ResponseDelays(
    RandomGenerator random, int nodes, double bias, long delay, long window, long imin) {
  /** Ratio of the shortest interval of a small cluster to δ. */
  private static final double DELAYS = 20;

  /** Larger clusters use the delays for this number of nodes. */
  private static final int MAX_NODES = 1_000_000;

  static ResponseDelays of(AntiEntropySettings settings, int nodes, RandomGenerator random) {
    int known = Math.max(1, Math.min(nodes, MAX_NODES));
    double log = Math.log(known);
    long base = AntiEntropySettings.IMIN.toNanos();
    long delay = (long) (base / DELAYS * (log + 1));
    long scaled = Math.max(base, (long) (2 * delay * (log + 2)));
    long imin = Math.min(scaled, settings.imax().toNanos());
    return new ResponseDelays(random, known, log + 1, delay, imin / 2, imin);
  }

  /** Returns a delay for a message that many nodes may send: 0 to {@link #window}, mostly long. */
  long biasedDelay() {
    return biasedDelay(window);
  }

  /** As {@link #biasedDelay()} with this maximum. */
  long biasedDelay(long length) {
    return (long) (length / bias * Math.log1p(Math.expm1(bias) * random.nextDouble()));
  }

  /** Returns a uniform delay for a message that only this node sends. */
  long uniformDelay(long length) {
    return (long) (length * random.nextDouble());
  }
}
