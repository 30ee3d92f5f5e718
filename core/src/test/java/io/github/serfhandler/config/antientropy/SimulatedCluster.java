package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;

import io.github.serfhandler.config.Version;
import java.util.HashSet;
import java.util.Set;

/** A simulated cluster that starts in sync and is used to measure the cost of repairs. */
final class SimulatedCluster {
  /** The cost of repairing one lost update. */
  record Healed(double seconds, long repairs, long digests) {}

  final Simulation simulation;
  private int version = 1;

  private SimulatedCluster(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Creates nodes with the same keys, and runs them for ten times Imax. */
  static SimulatedCluster settled(int nodes, int keys, long seed) {
    Simulation simulation = new Simulation(seed, Set.of(PRODUCT));
    for (int i = 0; i < nodes; i++) {
      SimNode node = simulation.add(false);
      for (int k = 0; k < keys; k++) {
        simulation.store(node, PRODUCT, "key" + k, REVISIONS[k]);
      }
    }
    simulation.startAll();
    simulation.runTo(600 * SECOND);
    return new SimulatedCluster(simulation);
  }

  /**
   * Runs the simulation for {@code intervals} times Imax and returns the cluster's average number
   * of messages per Imax.
   */
  double digestsPerImax(int intervals) {
    long before = simulation.messages();
    simulation.runTo(simulation.now + intervals * imax());
    return (double) (simulation.messages() - before) / intervals;
  }

  /** Publishes an update that some nodes miss, and waits until all have it. */
  Healed lose(int missing) {
    version++;
    Version update = revision(version, "lost");
    simulation.expect(PRODUCT, "key0", update);
    Set<Integer> without = new HashSet<>();
    while (without.size() < missing) {
      without.add(1 + simulation.random.nextInt(simulation.nodes.size() - 1));
    }
    long start = simulation.now;
    for (SimNode node : simulation.nodes) {
      if (!without.contains(node.number)) {
        long arrives = start + Gossip.delay(simulation.nodes.size(), simulation.random);
        simulation.at(
            arrives,
            () -> {
              Message.update(PRODUCT, "key0", update).reach(node, simulation.now);
              simulation.wake(node);
            });
      }
    }
    long repairs = simulation.repairs;
    long digests = simulation.digests;
    boolean healed = simulation.runUntil(simulation::converged, SECOND / 10, start + 10 * imax());
    double seconds = (double) (simulation.now - start) / SECOND;
    // Include the messages that are sent until the cluster is idle again.
    simulation.runTo(start + 10 * imax());
    if (!healed) {
      throw new AssertionError("not repaired within ten times Imax");
    }
    return new Healed(seconds, simulation.repairs - repairs, simulation.digests - digests);
  }

  /**
   * Makes all nodes find the same change in a source within 0.1 s, and returns how many of them
   * broadcast it.
   */
  long findEverywhere(int number) {
    Version found = revision(number, "found");
    long repairs = simulation.repairs;
    for (SimNode node : simulation.nodes) {
      simulation.at(
          simulation.now + simulation.random.nextLong(SECOND / 10),
          () -> {
            node.take(PRODUCT, "key0", found, simulation.now);
            node.convergence().broadcast(PRODUCT, "key0", simulation.now);
            simulation.wake(node);
          });
    }
    simulation.runTo(simulation.now + 30 * SECOND);
    return simulation.repairs - repairs;
  }

  /**
   * Delivers an update to all nodes, which may reject it, and then runs the simulation for {@code
   * intervals} times Imax.
   */
  void publish(int intervals) {
    version++;
    Version update = revision(version, "refused");
    simulation.expect(PRODUCT, "key0", update);
    for (SimNode node : simulation.nodes) {
      Message.update(PRODUCT, "key0", update).reach(node, simulation.now);
      simulation.wake(node);
    }
    simulation.runTo(simulation.now + intervals * imax());
  }

  /** Waits until all nodes have the same revisions. */
  boolean agrees(int intervals) {
    return simulation.runUntil(
        simulation::converged, SECOND / 10, simulation.now + intervals * imax());
  }

  /** Whether the last digests that the node received matched its own state. */
  boolean isSettled(int node) {
    return !simulation.nodes.get(node).convergence().outOfSync().containsValue(true);
  }

  private long imax() {
    return simulation.settings.imax().toNanos();
  }

  static final Version[] REVISIONS = revisions(2000);

  private static Version[] revisions(int number) {
    Version[] all = new Version[number];
    for (int i = 0; i < number; i++) {
      all[i] = revision(1, "content" + i);
    }
    return all;
  }
}
