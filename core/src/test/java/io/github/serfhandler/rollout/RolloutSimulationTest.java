package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.NEW;
import static io.github.serfhandler.rollout.SimulatedRollout.OLD;
import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.Gossip;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guarantees of a rolling update under simulated faults. */
@Tag("simulation")
class RolloutSimulationTest {
  private static final Duration SOAK = Duration.ofSeconds(10);
  private static final Duration LONG = Duration.ofMinutes(20);
  private static final Gossip LOSSY = new Gossip(0.2, 0);

  private static void assertEnded(SimulatedRollout cluster) {
    assertThat(cluster.runUntil(cluster::isSettled, LONG)).as("all equal, nobody trying").isTrue();
    assertThat(cluster.violations).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"1, 1, 0", "2, 1, 0", "3, 1, 0.2", "20, 3, 0", "20, 3, 0.2", "100, 5, 0.2"})
  void aGoodVersionReachesAllNodes(int size, int services, double loss) {
    SimulatedRollout cluster = new SimulatedRollout(size, services, 1);
    cluster.gossip = new Gossip(loss, 0);
    int publisher = cluster.publish(SOAK);
    assertEnded(cluster);
    assertThat(cluster.results).containsEntry(publisher, "published");
    assertThat(cluster.nodes.get(0).shown()).isEqualTo(NEW);
    assertThat(cluster.tried).hasSize(size);
  }

  @Test
  void aVersionThatDoesNotWorkReachesOneNode() {
    SimulatedRollout cluster = new SimulatedRollout(20, 3, 1);
    cluster.gossip = LOSSY;
    cluster.bad = node -> true;
    int publisher = cluster.publish(SOAK);
    assertEnded(cluster);
    assertThat(cluster.results.get(publisher)).contains("failed on node").contains("is critical");
    assertThat(cluster.tried).hasSize(1);
    assertThat(cluster.nodes.get(0).shown()).isEqualTo(OLD);
  }

  @Test
  void aVersionThatFailsOnOneNodeIsRolledBackInBatches() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(20, 2, seed);
      cluster.gossip = LOSSY;
      SimulatedNode bad = cluster.nodes.get(seed);
      cluster.bad = node -> node == bad;
      int publisher = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results.get(publisher)).contains("failed on " + bad.name);
      assertThat(cluster.nodes.get(0).shown()).isEqualTo(OLD);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 20})
  void whenThePublisherIsKilledAtAnyStepAllNodesGoBack(int size) {
    for (int second = 1; second < 150; second += 3) {
      SimulatedRollout cluster = new SimulatedRollout(size, 2, second);
      cluster.gossip = LOSSY;
      int publisher = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      cluster.kill(publisher);
      assertEnded(cluster);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 20})
  void whoeverPublishesAgainContinues(int size) {
    for (int second = 5; second < 100; second += 9) {
      SimulatedRollout cluster = new SimulatedRollout(size, 2, second);
      int first = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      cluster.kill(first);
      int next = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results.get(cluster.results.containsKey(first) ? first : next))
          .isEqualTo("published");
    }
  }

  @Test
  void aRollbackEndsTheRolloutInBatches() {
    for (int second = 1; second < 150; second += 7) {
      SimulatedRollout cluster = new SimulatedRollout(20, 2, second);
      cluster.gossip = LOSSY;
      int publisher = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      int end = cluster.takeBack();
      assertEnded(cluster);
      assertThat(cluster.results).containsKey(end);
      if (!"published".equals(cluster.results.get(publisher))) {
        assertThat(cluster.nodes.get(0).shown()).isEqualTo(OLD);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"new", "other"})
  void ofTwoPublishersOneWins(String content) {
    for (int second = 0; second < 100; second += 3) {
      SimulatedRollout cluster = new SimulatedRollout(5, 1, second);
      int first = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      int other = cluster.publish(SOAK, SimulatedRollout.version(13, content));
      assertEnded(cluster);
      assertThat(List.of(cluster.results.get(first), cluster.results.get(other)))
          .as("after %d s", second)
          .containsOnlyOnce("published");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {13, 14})
  void aVersionThatIsPublishedAtOnceWins(int number) {
    Version urgent = SimulatedRollout.version(number, "urgent");
    for (int second = 1; second < 150; second += 7) {
      SimulatedRollout cluster = new SimulatedRollout(20, 2, second);
      cluster.gossip = LOSSY;
      cluster.mayOverlap = true; // All nodes restart at once for the urgent version.
      int publisher = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      cluster.publishAtOnce(urgent);
      assertEnded(cluster);
      if (!"published".equals(cluster.results.get(publisher))) {
        assertThat(cluster.nodes.get(0).shown()).isEqualTo(urgent);
      }
    }
  }

  @Test
  void nodesMayJoinLeaveAndReturnInTheMiddle() {
    List<String> results = new ArrayList<>();
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(12, 2, seed);
      cluster.gossip = LOSSY;
      cluster.mayOverlap = true; // A returning node is updated concurrently with the current batch.
      int publisher = cluster.publish(SOAK);
      for (int i = 0; i < 3; i++) {
        cluster.at(
            cluster.random.nextLong(150 * SECOND), () -> assertThat(cluster.join()).isNotNull());
        SimulatedNode node = cluster.nodes.get(4 * i + cluster.random.nextInt(4));
        long at = cluster.random.nextLong(150 * SECOND);
        cluster.at(at, () -> cluster.leave(node));
        cluster.at(at + cluster.random.nextLong(200 * SECOND), () -> cluster.comeBack(node));
      }
      cluster.runTo(350 * SECOND);
      assertEnded(cluster);
      results.add(Objects.requireNonNull(cluster.results.get(publisher)));
    }
    // If chance picks the first updated instances, that looks like an effect of the version.
    assertThat(results)
        .filteredOn(result -> !result.equals("published"))
        .hasSizeLessThanOrEqualTo(1)
        .allMatch(result -> result.contains("left the cluster"));
  }

  @ParameterizedTest
  @CsvSource({"5, published", "6, 6 of 20 nodes cannot take part"})
  void olderNodesGetItLastIfTheyAreFew(int older, String result) {
    SimulatedRollout cluster = new SimulatedRollout(20, 3, 1);
    cluster.nodes.subList(0, older).forEach(node -> node.isOlder = true);
    cluster.mayOverlap = true; // The nodes with an older release restart together at the end.
    int publisher = cluster.publish(SOAK);
    assertEnded(cluster);
    assertThat(cluster.results.get(publisher)).startsWith(result);
    assertThat(cluster.tried).hasSize("published".equals(result) ? 20 - older : 0);
  }

  @Test
  void nodesMayRestartInTheMiddle() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(12, 2, seed);
      cluster.gossip = LOSSY;
      cluster.mayOverlap = true; // The node restarts come on top of those of the rolling update.
      int unused = cluster.publish(SOAK);
      for (int i = 0; i < 4; i++) {
        SimulatedNode node = cluster.nodes.get(cluster.random.nextInt(12));
        long at = cluster.random.nextLong(150 * SECOND);
        cluster.at(at, () -> cluster.stop(node));
        cluster.at(at + cluster.random.nextLong(200 * SECOND), () -> cluster.start(node));
      }
      cluster.runTo(350 * SECOND);
      assertEnded(cluster);
    }
  }

  @Test
  void aNodeWhoseDiskIsReplacedStagesTheVersionAgain() {
    for (int second = 1; second < 60; second += 3) {
      SimulatedRollout cluster = new SimulatedRollout(4, 1, second);
      cluster.mayOverlap = true; // The new node starts concurrently with the current batch.
      int publisher = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      SimulatedNode first = cluster.tried.stream().findAny().orElse(cluster.nodes.get(0));
      first.start(); // An operator tries to repair the node by restarting it.
      cluster.runTo((second + 4) * SECOND);
      first.replace();
      assertEnded(cluster);
      assertThat(cluster.results).containsEntry(publisher, "published");
    }
  }

  @Test
  void publishesNothingWhileMoreThanAQuarterIsPartitioned() {
    for (int second = 1; second < 100; second += 7) {
      SimulatedRollout cluster = new SimulatedRollout(12, 2, second);
      cluster.mayOverlap = true;
      int publisher = cluster.publish(SOAK);
      cluster.runTo(second * SECOND);
      cluster.move(cluster.nodes.subList(0, 4), 1);
      cluster.runTo(second * SECOND + LONG.toNanos());
      assertThat(cluster.results.get(publisher)).isNotNull().isNotEqualTo("published");
      cluster.move(cluster.nodes, 0);
      assertEnded(cluster);
      assertThat(cluster.nodes.get(0).shown()).isEqualTo(OLD);
    }
  }

  @Test
  void aSplitNetworkEndsEqual() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(12, 2, seed);
      cluster.mayOverlap = true;
      int unused = cluster.publish(SOAK);
      List<SimulatedNode> some = cluster.nodes.subList(0, 1 + cluster.random.nextInt(11));
      long at = cluster.random.nextLong(150 * SECOND);
      cluster.at(at, () -> cluster.move(some, 1));
      cluster.at(at + cluster.random.nextLong(300 * SECOND), () -> cluster.move(some, 0));
      cluster.runTo(500 * SECOND);
      assertEnded(cluster);
    }
  }

  /**
   * Returns a cluster whose restarts take longer than the pauses between batches, but stay within
   * the publisher's timeout.
   */
  private static SimulatedRollout slowCluster(int seed) {
    SimulatedRollout cluster = new SimulatedRollout(11, 1, seed);
    cluster.gossip = LOSSY;
    cluster.shortestRestart = 35 * SECOND;
    cluster.longestRestart = 80 * SECOND;
    return cluster;
  }

  @Test
  void slowRestartsWaitForEachOtherOnTheWayBack() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = slowCluster(seed);
      SimulatedNode bad = cluster.nodes.get(seed % 11);
      cluster.bad = node -> node == bad;
      int publisher = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results.get(publisher)).contains("failed on " + bad.name);
    }
  }

  /** Such a node restarts to roll back while the nodes of a later batch are restarting. */
  @Test
  void slowRestartsWaitForANodeThatFailsAfterItsBatch() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = slowCluster(seed);
      int publisher = cluster.publish(SOAK);
      assertThat(cluster.runUntil(() -> cluster.batches == 3, LONG)).isTrue();
      SimulatedNode bad =
          cluster.tried.stream().filter(SimulatedNode::works).findAny().orElseThrow();
      cluster.bad = node -> node == bad;
      assertEnded(cluster);
      assertThat(cluster.results.get(publisher)).contains("failed on " + bad.name);
    }
  }

  @Test
  void slowRestartsWaitForEachOtherAfterARollback() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = slowCluster(seed);
      int unused = cluster.publish(SOAK);
      cluster.runTo(seed * 30 * SECOND);
      unused = cluster.takeBack();
      assertEnded(cluster);
    }
  }

  @Test
  void slowRestartsWaitForEachOtherWithoutThePublisher() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = slowCluster(seed);
      int publisher = cluster.publish(SOAK);
      cluster.runTo(seed * 30 * SECOND);
      cluster.kill(publisher);
      assertEnded(cluster);
    }
  }

  @Test
  void theLastInstanceInRotationDoesNotRestart() {
    for (int seed = 0; seed < 10; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(2, 1, seed);
      SimulatedNode drained = cluster.nodes.get(seed % 2);
      String other = cluster.nodes.get(1 - seed % 2).name;
      drained.isDrained = true;
      int publisher = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results)
          .containsEntry(
              publisher,
              "only %s has service0 in rotation, and the update would restart it; first return the service to rotation on %s (it is drained)"
                  .formatted(other, drained.name));
      assertThat(cluster.tried).isEmpty();
      drained.isDrained = false;
      publisher = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results).containsEntry(publisher, "published");
    }
  }

  @Test
  void aServiceThatIsDrainedOnTheWayIsWaitedFor() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(2, 1, seed);
      int publisher = cluster.publish(SOAK);
      assertThat(cluster.runUntil(() -> cluster.tried.size() == 1, LONG)).isTrue();
      SimulatedNode first = cluster.tried.iterator().next();
      first.isDrained = true;
      cluster.runTo(cluster.now + 60 * SECOND);
      assertThat(cluster.tried).hasSize(1);
      first.isDrained = seed % 2 == 0;
      assertEnded(cluster);
      assertThat(cluster.results.get(publisher))
          .startsWith(first.isDrained ? "only node" : "published");
    }
  }

  /**
   * All instances but one are unhealthy with the old value, so the corrected value must reach them
   * first.
   */
  @Test
  void aVersionRepairsBrokenInstancesBeforeTheLastOneRestarts() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout cluster = new SimulatedRollout(4, 1, seed);
      SimulatedNode working = cluster.nodes.get(seed % 4);
      cluster.nodes.forEach(node -> node.isBrokenByOld = node != working);
      int publisher = cluster.publish(SOAK);
      assertEnded(cluster);
      assertThat(cluster.results).containsEntry(publisher, "published");
    }
  }
}
