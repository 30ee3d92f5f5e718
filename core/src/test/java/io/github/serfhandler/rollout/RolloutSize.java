package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.config.antientropy.Gossip;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/**
 * The cost of a rolling update in a cluster of a given size, from several simulation runs. Each
 * node has one of up to 20 services, each batch must stay healthy for 10 s, and the application
 * needs 2 to 6 s to restart. Immutable.
 *
 * @param batches the number of batches that a good version needs
 * @param seconds the times until all nodes have a good version, sorted
 * @param lossy the times until all nodes have a good version if each message is lost with a
 *     probability of 20 %
 * @param back the longest time until all nodes have rolled back after the publisher was killed; it
 *     is killed at a different moment in each run
 * @param tried the largest number of nodes that received a version which fails everywhere
 */
record RolloutSize(
    int nodes, int batches, List<Long> seconds, List<Long> lossy, long back, int tried) {
  /** The columns of {@link #line}. */
  static final String COLUMNS =
      "nodes,turns,seconds_median,seconds_worst,lossy_seconds_median,lossy_seconds_worst"
          + ",seconds_until_back_worst,nodes_with_a_broken_version";

  private static final Duration SOAK = Duration.ofSeconds(10);
  private static final Duration LIMIT = Duration.ofMinutes(30);
  private static final Gossip LOSSY = new Gossip(0.2, 0);

  static RolloutSize of(int nodes) {
    int runs = nodes > 500 ? 5 : 11;
    List<Long> seconds = new ArrayList<>();
    List<Long> lossy = new ArrayList<>();
    int batches = 0;
    long back = 0;
    int tried = 0;
    for (int run = 0; run < runs; run++) {
      SimulatedRollout good = cluster(nodes, run);
      seconds.add(end(good));
      batches = Math.max(batches, good.batches);
      SimulatedRollout loss = cluster(nodes, run);
      loss.gossip = LOSSY;
      lossy.add(end(loss));

      SimulatedRollout killed = cluster(nodes, run);
      killed.gossip = LOSSY;
      int publisher = killed.publish(SOAK);
      long moment = (run + 1) * seconds.get(run) * SECOND / (runs + 1);
      killed.runTo(moment);
      killed.kill(publisher);
      back = Math.max(back, settle(killed) - moment / SECOND);

      SimulatedRollout broken = cluster(nodes, run);
      broken.gossip = LOSSY;
      broken.bad = node -> true;
      long unused = end(broken);
      tried = Math.max(tried, broken.tried.size());
    }
    Collections.sort(seconds);
    Collections.sort(lossy);
    return new RolloutSize(nodes, batches, seconds, lossy, back, tried);
  }

  private static SimulatedRollout cluster(int nodes, int run) {
    return new SimulatedRollout(nodes, Math.max(1, Math.min(20, nodes / 10)), 1000L * nodes + run);
  }

  private static long end(SimulatedRollout cluster) {
    int unused = cluster.publish(SOAK);
    return settle(cluster);
  }

  /**
   * Returns the time in seconds at which all nodes have the same version. Fails if a guarantee is
   * violated.
   */
  private static long settle(SimulatedRollout cluster) {
    if (!cluster.runUntil(cluster::isSettled, LIMIT) || !cluster.violations.isEmpty()) {
      throw new AssertionError("%d nodes: %s".formatted(cluster.nodes.size(), cluster.violations));
    }
    return cluster.now / SECOND;
  }

  /** Returns the figures as a line of the file, without the line end. */
  String line() {
    return String.format(
        Locale.ROOT,
        "%d,%d,%d,%d,%d,%d,%d,%d",
        nodes,
        batches,
        seconds.get(seconds.size() / 2),
        seconds.get(seconds.size() - 1),
        lossy.get(lossy.size() / 2),
        lossy.get(lossy.size() - 1),
        back,
        tried);
  }
}
