package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the direct comparison with which a node starts. */
class RestartTest {
  @ParameterizedTest
  @ValueSource(ints = {2, 60, 1000})
  void aNodeInSyncBroadcastsNothing(int nodes) {
    Simulation simulation = settled(nodes);
    SimNode node = simulation.nodes.get(0);
    long broadcasts = node.broadcasts;
    long all = simulation.messages();
    long direct = simulation.directMessages;
    simulation.start(node);
    simulation.runTo(simulation.now + 30 * SECOND);
    assertThat(node.broadcasts).isEqualTo(broadcasts);
    assertThat(simulation.messages() - all).as("periodic digests").isLessThanOrEqualTo(2);
    assertThat(simulation.directMessages - direct).isBetween(2L, 6L);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 60, 1000})
  @Tag("slow")
  void aNodeGetsAChangeThatItMissed(int nodes) {
    Simulation simulation = settled(nodes);
    missChange(simulation);
    assertConvergesAfterRestart(simulation, 30);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 60})
  void aNodeWithThePeerPortCatchesUpWithoutABroadcast(int nodes) {
    Simulation simulation = new LoadedCluster(nodes, /* servesPulls= */ true, 1).simulation;
    simulation.startAll();
    simulation.runTo(90 * SECOND);
    missChange(simulation);
    long repairs = simulation.repairs;
    long broadcasts = simulation.nodes.get(0).broadcasts;
    assertConvergesAfterRestart(simulation, 10);
    simulation.runTo(simulation.now + 20 * SECOND);
    assertThat(simulation.repairs).isEqualTo(repairs);
    assertThat(simulation.nodes.get(0).broadcasts).isEqualTo(broadcasts);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 60, 1000})
  void aNodeSpreadsANewerVersion(int nodes) {
    Simulation simulation = settled(nodes);
    simulation.store(simulation.nodes.get(0), PRODUCT, "key0", revision(2, "new"));
    assertConvergesAfterRestart(simulation, 30);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 60})
  void aNodeGetsAChangeFromReleasesThatIgnoreDirectRequests(int nodes) {
    Simulation simulation = settled(nodes);
    simulation.nodes.subList(1, nodes).forEach(node -> node.isOlder = true);
    missChange(simulation);
    assertConvergesAfterRestart(simulation, 90);
  }

  private static Simulation settled(int nodes) {
    LoadedCluster cluster = new LoadedCluster(nodes, /* servesPulls= */ false, 1);
    cluster.simulation.startAll();
    cluster.simulation.runTo(90 * SECOND);
    return cluster.simulation;
  }

  private static void missChange(Simulation simulation) {
    simulation.nodes.get(0).up = false;
    simulation.publish(simulation.nodes.get(1), PRODUCT, "key0", revision(2, "new"));
    simulation.runTo(simulation.now + 120 * SECOND);
  }

  private static void assertConvergesAfterRestart(Simulation simulation, int seconds) {
    assertThat(simulation.converged()).isFalse();
    long before = simulation.messages();
    simulation.start(simulation.nodes.get(0));
    long end = simulation.now + seconds * SECOND;
    assertThat(simulation.runUntil(simulation::converged, SECOND, end)).isTrue();
    assertThat(simulation.messages() - before).isLessThan(40);
  }
}
