package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static io.github.serfhandler.gossip.GossipBudget.CLUSTER_BURST;
import static io.github.serfhandler.gossip.GossipBudget.CLUSTER_RATE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.antientropy.LoadedCluster.Traffic;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Shows that slow nodes flood gossip without the budget, and that a cluster with the budget
 * recovers from overload. All times are in seconds.
 */
@Tag("simulation")
class GossipOverloadTest {
  private static final int FAULT = 120;
  private static final int MAX_PAUSE = 4;
  private static final int CHANGES = 12;
  private static final int BUDGET = CLUSTER_BURST + FAULT * CLUSTER_RATE;

  /**
   * One of 60 real nodes on two cores received 127, 250, 561, 756 and 973 updates in successive
   * minutes. The real flood did not end. The simulated one does after about seven minutes, or
   * sooner with a peer port; it adds no CPU load, and no member is declared failed.
   */
  @Test
  void withoutTheBudgetMetadataKeysFloodGossip() {
    LoadedCluster cluster = stopped(60);
    cluster.setMaxPause(MAX_PAUSE);
    cluster.bootWithoutBudget(60);
    Traffic last = cluster.run(60);
    assertThat(last.updates()).isBetween(60L, 250L);
    for (int minute = 2; minute <= 4; minute++) {
      Traffic next = cluster.run(60);
      assertThat(next.broadcasts()).isGreaterThan(1000);
      assertThat(next.queued()).isGreaterThan(last.queued());
      last = next;
    }
    assertThat(last.updates()).isBetween(500L, 1500L);
    assertThat(cluster.simulation.outOfDate()).isGreaterThan(50);
  }

  @Test
  void withoutTheBudgetTheOverloadOutlastsTheSlowness() {
    LoadedCluster cluster = settled(60);
    cluster.simulation.nodes.forEach(node -> node.isOlder = true);
    cluster.setMaxPause(MAX_PAUSE);
    cluster.publishChanges(CHANGES);
    assertThat(cluster.run(FAULT).broadcasts()).isGreaterThan(4 * BUDGET);
    cluster.setMaxPause(0);
    assertThat(cluster.run(FAULT).queued()).isGreaterThan(500);
  }

  @ParameterizedTest
  @ValueSource(ints = {60, 1000})
  void recoversFromSlowness(int nodes) {
    LoadedCluster cluster = settled(nodes);
    cluster.setMaxPause(MAX_PAUSE);
    runWithChanges(cluster);
    assertRecovers(cluster, 60);
  }

  @ParameterizedTest
  @ValueSource(ints = {60, 1000})
  void recoversFromPacketLoss(int nodes) {
    LoadedCluster cluster = settled(nodes);
    cluster.simulation.gossip = new Gossip(0.3, 0);
    runWithChanges(cluster);
    assertRecovers(cluster, 60);
  }

  @Test
  void suspendedNodesCatchUp() {
    LoadedCluster cluster = settled(60);
    long end = cluster.simulation.now + FAULT * SECOND;
    cluster.simulation.nodes.subList(0, 12).forEach(node -> node.suspendedUntil = end);
    runWithChanges(cluster);
    assertRecovers(cluster, 120);
  }

  @ParameterizedTest
  @CsvSource({"60, 0", "60, 4", "1000, 0", "1000, 4"})
  void aSimultaneousBootNeedsFewBroadcasts(int nodes, int maxPause) {
    LoadedCluster cluster = stopped(nodes);
    cluster.setMaxPause(maxPause);
    cluster.simulation.startAll();
    assertThat(cluster.run(FAULT).broadcasts()).isLessThan(20);
    assertRecovers(cluster, 10);
  }

  /** The flood among 1,000 nodes is kept short, because each event costs 16,000 transmissions. */
  @ParameterizedTest
  @CsvSource({"60, 60, 120", "1000, 4, 30"})
  void recoversFromAFloodAfterAnUpgrade(int nodes, int publishers, int seconds) {
    LoadedCluster cluster = new LoadedCluster(nodes, /* servesPulls= */ true, 1);
    cluster.setMaxPause(MAX_PAUSE);
    cluster.bootWithoutBudget(publishers);
    assertThat(cluster.run(seconds).broadcasts()).isGreaterThan(8L * seconds);
    assertThat(cluster.simulation.converged()).isFalse();
    cluster.upgrade();
    assertRecovers(cluster, 300);
  }

  @ParameterizedTest
  @ValueSource(ints = {60, 1000})
  void staysWithinTheBudgetIfNoNodeHearsAnother(int nodes) {
    LoadedCluster cluster = stopped(nodes);
    cluster.simulation.gossip = new Gossip(1, 0);
    cluster.simulation.startAll();
    assertThat(cluster.run(5 * FAULT).broadcasts()).isBetween(1L, (long) BUDGET);
  }

  /** The slots are random, so the budget applies to the mean; the test allows a tenth more. */
  @ParameterizedTest
  @ValueSource(ints = {60, 1000})
  void staysWithinTheBudgetEvenIfSerfReportsNoOverload(int nodes) {
    SimulatedCluster cluster = SimulatedCluster.settled(nodes, 8, 1);
    cluster.simulation.gossip = new Gossip(1, 0);
    assertThat(cluster.digestsPerImax(10)).isBetween(1.0, 1.1 * 60 * CLUSTER_RATE);
  }

  private static LoadedCluster stopped(int nodes) {
    return new LoadedCluster(nodes, /* servesPulls= */ false, 1);
  }

  private static LoadedCluster settled(int nodes) {
    LoadedCluster cluster = stopped(nodes);
    cluster.simulation.startAll();
    cluster.simulation.runTo(120 * SECOND);
    return cluster;
  }

  private static void runWithChanges(LoadedCluster cluster) {
    cluster.publishChanges(CHANGES);
    assertThat(cluster.run(FAULT).broadcasts()).isLessThan(BUDGET);
  }

  /** Ends all faults, and expects equal state and idle traffic after the given time. */
  private static void assertRecovers(LoadedCluster cluster, int seconds) {
    Simulation simulation = cluster.simulation;
    cluster.setMaxPause(0);
    simulation.gossip = Gossip.PERFECT;
    simulation.runTo(simulation.now + seconds * SECOND);
    assertThat(simulation.outOfDate()).isZero();
    Traffic idle = cluster.run(180);
    assertThat(idle.broadcasts()).as("broadcasts in three minutes").isLessThanOrEqualTo(9);
    assertThat(idle.packets()).as("packets per node in three minutes").isLessThan(150);
  }
}
