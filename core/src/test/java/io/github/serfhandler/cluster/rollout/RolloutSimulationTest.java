package io.github.serfhandler.cluster.rollout;

import static io.github.serfhandler.cluster.rollout.SimulatedRollout.NEW;
import static io.github.serfhandler.cluster.rollout.SimulatedRollout.OLD;
import static io.github.serfhandler.cluster.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.Gossip;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guarantees of a rolling update under simulated faults. */
@Tag("slow")
class RolloutSimulationTest {
  private static final Duration SOAK = Duration.ofSeconds(10);
  private static final Duration LONG = Duration.ofMinutes(20);
  private static final Gossip LOSSY = new Gossip(0.2, 0);

  private static void assertEnded(SimulatedRollout fleet) {
    assertThat(fleet.runUntil(fleet::isSettled, LONG)).as("all equal, nobody trying").isTrue();
    assertThat(fleet.violations).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"1, 1, 0", "2, 1, 0", "3, 1, 0.2", "20, 3, 0", "20, 3, 0.2", "100, 5, 0.2"})
  void aGoodVersionReachesAllNodes(int size, int services, double loss) {
    SimulatedRollout fleet = new SimulatedRollout(size, services, 1);
    fleet.gossip = new Gossip(loss, 0);
    int publisher = fleet.publish(SOAK);
    assertEnded(fleet);
    assertThat(fleet.results).containsEntry(publisher, "published");
    assertThat(fleet.nodes.get(0).shown()).isEqualTo(NEW);
    assertThat(fleet.tried).hasSize(size);
  }

  @Test
  void aVersionThatDoesNotWorkReachesOneNode() {
    SimulatedRollout fleet = new SimulatedRollout(20, 3, 1);
    fleet.gossip = LOSSY;
    fleet.bad = node -> true;
    int publisher = fleet.publish(SOAK);
    assertEnded(fleet);
    assertThat(fleet.results.get(publisher)).contains("failed on node").contains("is critical");
    assertThat(fleet.tried).hasSize(1);
    assertThat(fleet.nodes.get(0).shown()).isEqualTo(OLD);
  }

  @Test
  void aVersionThatFailsOnOneNodeIsRolledBackInBatches() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(20, 2, seed);
      fleet.gossip = LOSSY;
      SimulatedNode bad = fleet.nodes.get(seed);
      fleet.bad = node -> node == bad;
      int publisher = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results.get(publisher)).contains("failed on " + bad.name);
      assertThat(fleet.nodes.get(0).shown()).isEqualTo(OLD);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 20})
  void whenThePublisherIsKilledAtAnyStepAllNodesGoBack(int size) {
    for (int second = 1; second < 150; second += 3) {
      SimulatedRollout fleet = new SimulatedRollout(size, 2, second);
      fleet.gossip = LOSSY;
      int publisher = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      fleet.kill(publisher);
      assertEnded(fleet);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 20})
  void whoeverPublishesAgainContinues(int size) {
    for (int second = 5; second < 100; second += 9) {
      SimulatedRollout fleet = new SimulatedRollout(size, 2, second);
      int first = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      fleet.kill(first);
      int next = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results.get(fleet.results.containsKey(first) ? first : next))
          .isEqualTo("published");
    }
  }

  @Test
  void aRollbackEndsTheRolloutInBatches() {
    for (int second = 1; second < 150; second += 7) {
      SimulatedRollout fleet = new SimulatedRollout(20, 2, second);
      fleet.gossip = LOSSY;
      int publisher = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      int end = fleet.takeBack();
      assertEnded(fleet);
      assertThat(fleet.results).containsKey(end);
      if (!"published".equals(fleet.results.get(publisher))) {
        assertThat(fleet.nodes.get(0).shown()).isEqualTo(OLD);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"new", "other"})
  void ofTwoPublishersOneWins(String content) {
    for (int second = 0; second < 100; second += 3) {
      SimulatedRollout fleet = new SimulatedRollout(5, 1, second);
      int first = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      int other = fleet.publish(SOAK, SimulatedRollout.version(13, content));
      assertEnded(fleet);
      assertThat(List.of(fleet.results.get(first), fleet.results.get(other)))
          .as("after %d s", second)
          .containsOnlyOnce("published");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {13, 14})
  void aVersionThatIsPublishedAtOnceWins(int number) {
    Version urgent = SimulatedRollout.version(number, "urgent");
    for (int second = 1; second < 150; second += 7) {
      SimulatedRollout fleet = new SimulatedRollout(20, 2, second);
      fleet.gossip = LOSSY;
      fleet.mayOverlap = true; // All nodes restart at once for the urgent version.
      int publisher = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      fleet.publishAtOnce(urgent);
      assertEnded(fleet);
      if (!"published".equals(fleet.results.get(publisher))) {
        assertThat(fleet.nodes.get(0).shown()).isEqualTo(urgent);
      }
    }
  }

  @Test
  void nodesMayJoinLeaveAndReturnInTheMiddle() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(12, 2, seed);
      fleet.gossip = LOSSY;
      fleet.mayOverlap = true; // A returning node is updated concurrently with the current batch.
      int publisher = fleet.publish(SOAK);
      for (int i = 0; i < 3; i++) {
        fleet.at(fleet.random.nextLong(150 * SECOND), () -> assertThat(fleet.join()).isNotNull());
        SimulatedNode node = fleet.nodes.get(4 * i + fleet.random.nextInt(4));
        long at = fleet.random.nextLong(150 * SECOND);
        fleet.at(at, () -> fleet.leave(node));
        fleet.at(at + fleet.random.nextLong(200 * SECOND), () -> fleet.comeBack(node));
      }
      fleet.runTo(350 * SECOND);
      assertEnded(fleet);
      assertThat(fleet.results).containsEntry(publisher, "published");
    }
  }

  @ParameterizedTest
  @CsvSource({"5, published", "6, 6 of 20 nodes cannot take part"})
  void olderNodesGetItLastIfTheyAreFew(int older, String result) {
    SimulatedRollout fleet = new SimulatedRollout(20, 3, 1);
    fleet.nodes.subList(0, older).forEach(node -> node.isOlder = true);
    fleet.mayOverlap = true; // The nodes with an older release restart together at the end.
    int publisher = fleet.publish(SOAK);
    assertEnded(fleet);
    assertThat(fleet.results.get(publisher)).startsWith(result);
    assertThat(fleet.tried).hasSize("published".equals(result) ? 20 - older : 0);
  }

  @Test
  void nodesMayRestartInTheMiddle() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(12, 2, seed);
      fleet.gossip = LOSSY;
      fleet.mayOverlap = true; // The node restarts come on top of those of the rolling update.
      int unused = fleet.publish(SOAK);
      for (int i = 0; i < 4; i++) {
        SimulatedNode node = fleet.nodes.get(fleet.random.nextInt(12));
        long at = fleet.random.nextLong(150 * SECOND);
        fleet.at(at, () -> fleet.stop(node));
        fleet.at(at + fleet.random.nextLong(200 * SECOND), () -> fleet.start(node));
      }
      fleet.runTo(350 * SECOND);
      assertEnded(fleet);
    }
  }

  @Test
  void aNodeWhoseDiskIsReplacedStagesTheVersionAgain() {
    for (int second = 1; second < 60; second += 3) {
      SimulatedRollout fleet = new SimulatedRollout(4, 1, second);
      fleet.mayOverlap = true; // The new node starts concurrently with the current batch.
      int publisher = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      SimulatedNode first = fleet.tried.stream().findAny().orElse(fleet.nodes.get(0));
      first.start(); // An operator tries to repair the node by restarting it.
      fleet.runTo((second + 4) * SECOND);
      first.replace();
      assertEnded(fleet);
      assertThat(fleet.results).containsEntry(publisher, "published");
    }
  }

  @Test
  void publishesNothingWhileMoreThanAQuarterIsPartitioned() {
    for (int second = 1; second < 100; second += 7) {
      SimulatedRollout fleet = new SimulatedRollout(12, 2, second);
      fleet.mayOverlap = true;
      int publisher = fleet.publish(SOAK);
      fleet.runTo(second * SECOND);
      fleet.move(fleet.nodes.subList(0, 4), 1);
      fleet.runTo(second * SECOND + LONG.toNanos());
      assertThat(fleet.results.get(publisher)).isNotNull().isNotEqualTo("published");
      fleet.move(fleet.nodes, 0);
      assertEnded(fleet);
      assertThat(fleet.nodes.get(0).shown()).isEqualTo(OLD);
    }
  }

  @Test
  void aSplitNetworkEndsEqual() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(12, 2, seed);
      fleet.mayOverlap = true;
      int unused = fleet.publish(SOAK);
      List<SimulatedNode> some = fleet.nodes.subList(0, 1 + fleet.random.nextInt(11));
      long at = fleet.random.nextLong(150 * SECOND);
      fleet.at(at, () -> fleet.move(some, 1));
      fleet.at(at + fleet.random.nextLong(300 * SECOND), () -> fleet.move(some, 0));
      fleet.runTo(500 * SECOND);
      assertEnded(fleet);
    }
  }

  /**
   * Returns a cluster whose restarts take longer than the pauses between batches, but stay within
   * the publisher's timeout.
   */
  private static SimulatedRollout slowFleet(int seed) {
    SimulatedRollout fleet = new SimulatedRollout(11, 1, seed);
    fleet.gossip = LOSSY;
    fleet.shortestRestart = 35 * SECOND;
    fleet.longestRestart = 80 * SECOND;
    return fleet;
  }

  @Test
  void slowRestartsWaitForEachOtherOnTheWayBack() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = slowFleet(seed);
      SimulatedNode bad = fleet.nodes.get(seed % 11);
      fleet.bad = node -> node == bad;
      int publisher = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results.get(publisher)).contains("failed on " + bad.name);
    }
  }

  /** Such a node restarts to roll back while the nodes of a later batch are restarting. */
  @Test
  void slowRestartsWaitForANodeThatFailsAfterItsBatch() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = slowFleet(seed);
      int publisher = fleet.publish(SOAK);
      assertThat(fleet.runUntil(() -> fleet.turns == 3, LONG)).isTrue();
      SimulatedNode bad = fleet.tried.stream().filter(SimulatedNode::works).findAny().orElseThrow();
      fleet.bad = node -> node == bad;
      assertEnded(fleet);
      assertThat(fleet.results.get(publisher)).contains("failed on " + bad.name);
    }
  }

  @Test
  void slowRestartsWaitForEachOtherAfterARollback() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = slowFleet(seed);
      int unused = fleet.publish(SOAK);
      fleet.runTo(seed * 30 * SECOND);
      unused = fleet.takeBack();
      assertEnded(fleet);
    }
  }

  @Test
  void slowRestartsWaitForEachOtherWithoutThePublisher() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = slowFleet(seed);
      int publisher = fleet.publish(SOAK);
      fleet.runTo(seed * 30 * SECOND);
      fleet.kill(publisher);
      assertEnded(fleet);
    }
  }

  @Test
  void theLastInstanceInRotationDoesNotRestart() {
    for (int seed = 0; seed < 10; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(2, 1, seed);
      SimulatedNode drained = fleet.nodes.get(seed % 2);
      String other = fleet.nodes.get(1 - seed % 2).name;
      drained.isDrained = true;
      int publisher = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results)
          .containsEntry(
              publisher,
              "only %s has service0 in rotation, and the update would restart it; first return the service to rotation on %s (it is drained)"
                  .formatted(other, drained.name));
      assertThat(fleet.tried).isEmpty();
      drained.isDrained = false;
      publisher = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results).containsEntry(publisher, "published");
    }
  }

  @Test
  void aServiceThatIsDrainedOnTheWayIsWaitedFor() {
    for (int seed = 0; seed < 20; seed++) {
      SimulatedRollout fleet = new SimulatedRollout(2, 1, seed);
      int publisher = fleet.publish(SOAK);
      assertThat(fleet.runUntil(() -> fleet.tried.size() == 1, LONG)).isTrue();
      SimulatedNode first = fleet.tried.iterator().next();
      first.isDrained = true;
      fleet.runTo(fleet.now + 60 * SECOND);
      assertThat(fleet.tried).hasSize(1);
      first.isDrained = seed % 2 == 0;
      assertEnded(fleet);
      assertThat(fleet.results.get(publisher))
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
      SimulatedRollout fleet = new SimulatedRollout(4, 1, seed);
      SimulatedNode working = fleet.nodes.get(seed % 4);
      fleet.nodes.forEach(node -> node.isBrokenByOld = node != working);
      int publisher = fleet.publish(SOAK);
      assertEnded(fleet);
      assertThat(fleet.results).containsEntry(publisher, "published");
    }
  }
}
