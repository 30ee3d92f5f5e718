package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;

import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * The cost of propagating one change in a cluster of a given size, measured in several simulation
 * runs. Immutable.
 *
 * <p>All nodes have the same 8 keys and none serves pulls. Before and after the change, each node
 * misses each message with a probability of 20 %, including the change itself. 5 % of the nodes, at
 * least one, are down when the change is published and start a second later.
 *
 * @param round the length of a round in seconds, which is the shortest interval of TrickleTimer at
 *     that cluster size
 */
record ClusterSize(int nodes, double round, List<Run> runs) {
  /**
   * The CSV header for {@link #line}. Message counts are totals for the cluster, except in the
   * per-node column.
   */
  static final String COLUMNS =
      "nodes,round_s,seconds_median,seconds_worst,rounds_median,rounds_worst"
          + ",messages_median,messages_worst,messages_per_node_median"
          + ",messages_until_quiet_median,idle_messages_per_minute,idle_messages_per_minute_lossy";

  private static final int RUNS = 11;
  private static final Gossip LOSSY = new Gossip(0.2, 0);
  private static final int MINUTES = 10;

  /**
   * The result of one simulation run.
   *
   * @param seconds time from the publication until all nodes have the change
   * @param messages digests and repairs that the cluster sent in that time, excluding the change
   *     itself
   * @param untilQuiet additional messages in the ten minutes after the change
   * @param idle messages per minute while all nodes are in sync and no message is lost
   * @param idleLossy messages per minute while all nodes are in sync and messages are lost
   */
  record Run(double seconds, long messages, double untilQuiet, double idle, double idleLossy) {}

  static ClusterSize of(int nodes) {
    ResponseDelays delays = ResponseDelays.of(AntiEntropySettings.DEFAULT, nodes, new Random(1));
    List<Run> runs = IntStream.range(0, RUNS).mapToObj(run -> run(nodes, run)).toList();
    return new ClusterSize(nodes, (double) delays.imin() / SECOND, runs);
  }

  private static Run run(int nodes, int number) {
    SimulatedCluster cluster = SimulatedCluster.settled(nodes, 8, 1000L * nodes + number);
    Simulation simulation = cluster.simulation;
    double idle = cluster.digestsPerImax(MINUTES);
    simulation.gossip = LOSSY;
    double idleLossy = cluster.digestsPerImax(MINUTES);

    long start = simulation.now;
    for (SimNode away : simulation.nodes.subList(nodes - Math.max(1, nodes / 20), nodes)) {
      away.up = false;
      simulation.at(start + SECOND, () -> simulation.start(away));
    }
    simulation.publish(simulation.nodes.get(0), PRODUCT, "key0", revision(2, "new"));
    long before = simulation.messages();
    long end = start + MINUTES * 60 * SECOND;
    if (!simulation.runUntil(simulation::converged, SECOND / 10, end)) {
      throw new AssertionError(
          String.format(
              "Run %d: %d of %d nodes lack the change after %d minutes",
              number, simulation.outOfDate(), nodes, MINUTES));
    }
    double seconds = (double) (simulation.now - start) / SECOND;
    long messages = simulation.messages() - before;
    simulation.runTo(end);
    double untilQuiet = simulation.messages() - before - MINUTES * idleLossy;
    return new Run(seconds, messages, untilQuiet, idle, idleLossy);
  }

  double median(ToDoubleFunction<Run> figure) {
    return figures(figure).sorted().skip(RUNS / 2).findFirst().orElseThrow();
  }

  double worst(ToDoubleFunction<Run> figure) {
    return figures(figure).max().orElseThrow();
  }

  private double mean(ToDoubleFunction<Run> figure) {
    return figures(figure).average().orElseThrow();
  }

  private DoubleStream figures(ToDoubleFunction<Run> figure) {
    return runs.stream().mapToDouble(figure);
  }

  /** Returns the figures as a CSV line without a line terminator. */
  String line() {
    return String.format(
        Locale.ROOT,
        "%d,%.1f,%.1f,%.1f,%.1f,%.1f,%.0f,%.0f,%.3f,%.0f,%.1f,%.1f",
        nodes,
        round,
        median(Run::seconds),
        worst(Run::seconds),
        median(Run::seconds) / round,
        worst(Run::seconds) / round,
        median(Run::messages),
        worst(Run::messages),
        median(Run::messages) / nodes,
        median(Run::untilQuiet),
        mean(Run::idle),
        mean(Run::idleLossy));
  }
}
