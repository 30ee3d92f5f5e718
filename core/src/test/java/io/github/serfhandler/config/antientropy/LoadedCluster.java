package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.NodeMetadata;
import java.util.Set;
import java.util.function.ToLongFunction;

/** A simulated cluster with limited gossip capacity, whose nodes start with the same 20 keys. */
final class LoadedCluster {
  private static final int KEYS = 20;
  private static final int SERVICES = 5;

  /**
   * The traffic in a period.
   *
   * @param broadcasts events sent in the whole cluster
   * @param updates updates received per node
   * @param packets gossip packets sent per node
   * @param queued events in the queue of each node at the end
   */
  record Traffic(long broadcasts, long updates, long packets, long queued) {}

  final Simulation simulation;
  private int version = 1;

  /** Creates nodes whose daemons have not started. */
  LoadedCluster(int nodes, boolean servesPulls, long seed) {
    simulation = new Simulation(seed, Set.of(PRODUCT));
    for (int i = 0; i < nodes; i++) {
      SimNode node = simulation.add(servesPulls);
      node.up = false;
      for (int k = 0; k < KEYS; k++) {
        simulation.store(node, PRODUCT, "key" + k, SimulatedCluster.REVISIONS[k]);
      }
    }
    simulation.limitCapacity();
  }

  /** Makes all nodes wait for the CPU for up to this many seconds at a time. */
  void setMaxPause(int seconds) {
    simulation.nodes.forEach(node -> node.maxPause = seconds * SECOND);
  }

  /**
   * Starts a release without the budget on all nodes, within 42 s. Ten seconds after its start,
   * each publisher takes a silent member for an older release, and publishes a key for each
   * service.
   */
  void bootWithoutBudget(int publishers) {
    for (SimNode node : simulation.nodes) {
      node.isOlder = true;
      long start = simulation.now + 42 * SECOND * node.number / simulation.nodes.size();
      simulation.at(start, node, () -> simulation.start(node));
      if (node.number < publishers) {
        simulation.at(start + 10 * SECOND, node, () -> publishMetadata(node));
      }
    }
  }

  private void publishMetadata(SimNode node) {
    for (int i = 0; i < SERVICES; i++) {
      String key = NodeMetadata.key(PRODUCT, Simulation.name(node.number), "s" + i).name();
      Version revision = revision(1, key);
      simulation.expect(PRODUCT, key, revision);
      node.take(PRODUCT, key, revision, simulation.now);
      node.convergence().broadcast(PRODUCT, key, simulation.now);
    }
  }

  /** Restarts all daemons with the budget. The Serf agents keep their queues. */
  void upgrade() {
    simulation.nodes.forEach(node -> node.isOlder = false);
    simulation.startAll();
  }

  /** Schedules changes on random nodes, one every ten seconds. */
  void publishChanges(int count) {
    for (int i = 0; i < count; i++) {
      SimNode node = simulation.nodes.get(simulation.random.nextInt(simulation.nodes.size()));
      String key = "key" + i % KEYS;
      Version revision = revision(++version, "changed");
      simulation.at(
          simulation.now + i * 10 * SECOND, () -> simulation.publish(node, PRODUCT, key, revision));
    }
  }

  /** Advances the time, and returns the traffic in that period. */
  Traffic run(int seconds) {
    long broadcasts = simulation.messages();
    long updates = mean(serf -> serf.receivedUpdates);
    long packets = mean(serf -> serf.packets);
    simulation.runTo(simulation.now + seconds * SECOND);
    return new Traffic(
        simulation.messages() - broadcasts,
        mean(serf -> serf.receivedUpdates) - updates,
        mean(serf -> serf.packets) - packets,
        mean(serf -> serf.queued));
  }

  private long mean(ToLongFunction<SimSerfAgent> figure) {
    return simulation.nodes.stream().map(node -> node.serf).mapToLong(figure).sum()
        / simulation.nodes.size();
  }
}
