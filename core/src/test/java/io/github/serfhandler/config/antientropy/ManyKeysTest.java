package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests a node that joins a cluster with 1,000 keys, either with no keys or with many that differ.
 */
class ManyKeysTest {
  private static final int KEYS = 1000;

  @Test
  @Tag("slow")
  void anEmptyNodeGetsAllKeysByGossip() {
    Simulation simulation = cluster(10, false);
    simulation.gossip = new Gossip(0.05, 0.05);
    SimNode empty = simulation.add(false);
    simulation.start(empty);
    long start = simulation.now;
    int before = 0;
    int rate = AntiEntropySettings.RATE;
    long most = 0;
    long messages = simulation.messages();
    while (!simulation.converged() && simulation.now < start + 900 * SECOND) {
      simulation.runTo(simulation.now + 10 * SECOND);
      // No key is lost, and the cluster stays close to the message rate limit.
      int held = empty.disk.getOrDefault(PRODUCT, Map.of()).size();
      assertThat(held).isGreaterThanOrEqualTo(before);
      before = held;
      most = Math.max(most, simulation.messages() - messages);
      messages = simulation.messages();
    }
    assertThat(simulation.converged()).isTrue();
    assertThat(simulation.now - start).isLessThan(3 * KEYS / rate * SECOND);
    assertThat(most).isLessThanOrEqualTo(10L * rate * 3 / 2);
    assertThat(simulation.repairs).isLessThan(KEYS * 3 / 2);
    for (SimNode node : simulation.nodes) {
      assertThat(node.busiestSecond()).isLessThanOrEqualTo(rate + 1);
    }
  }

  @Test
  void aNodeThatCanPullSavesGossip() {
    Simulation simulation = cluster(10, true);
    SimNode empty = simulation.add(true);
    simulation.start(empty);
    long repairs = simulation.repairs;
    assertThat(simulation.runUntil(simulation::converged, SECOND, simulation.now + 60 * SECOND))
        .isTrue();
    assertThat(simulation.repairs - repairs).isLessThan(20);
    assertThat(simulation.pulls).isBetween(1L, 4L);
  }

  @Test
  void gossipRepairsANodeThatCannotPull() {
    Simulation simulation = cluster(10, true);
    simulation.pullsFail = true;
    SimNode empty = simulation.add(true);
    simulation.start(empty);
    assertThat(simulation.runUntil(simulation::converged, SECOND, simulation.now + 600 * SECOND))
        .isTrue();
  }

  @Test
  @Tag("slow")
  void findsOneDifferentKeyWithFewMessages() {
    Simulation simulation = cluster(50, false);
    simulation.runTo(simulation.now + 300 * SECOND);
    long messages = simulation.messages();
    long start = simulation.now;
    SimNode publisher = simulation.nodes.get(7);
    simulation.expect(PRODUCT, "key77", revision(2, "new"));
    publisher.take(PRODUCT, "key77", revision(2, "new"), simulation.now);
    simulation.wake(publisher);
    assertThat(simulation.runUntil(simulation::converged, SECOND / 10, start + 60 * SECOND))
        .isTrue();
    assertThat(simulation.now - start).isLessThan(30 * SECOND);
    assertThat(simulation.messages() - messages).isLessThan(40);
  }

  private static Simulation cluster(int nodes, boolean pulls) {
    Simulation simulation = new Simulation(nodes, Set.of(PRODUCT));
    for (int i = 0; i < nodes; i++) {
      SimNode node = simulation.add(pulls);
      for (int k = 0; k < KEYS; k++) {
        simulation.store(node, PRODUCT, "key" + k, SimulatedCluster.REVISIONS[k]);
      }
    }
    simulation.startAll();
    simulation.runTo(60 * SECOND);
    return simulation;
  }
}
