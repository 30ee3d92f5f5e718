package io.github.serfhandler.config.antientropy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import io.github.serfhandler.config.antientropy.PersistentConflicts.Answer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PersistentConflictsTest {
  private static final KeySum THEIRS = new KeySum(7, 3);

  private final PersistentConflicts conflicts = new PersistentConflicts(60);

  @Test
  void respondsToAPersistentConflictRarely() {
    for (int i = 0; i < PersistentConflicts.MAX_MESSAGES; i++) {
      assertThat(conflicts.received(THEIRS, i)).isEqualTo(Answer.NORMAL);
    }
    assertThat(conflicts.exist()).isFalse();
    long last = PersistentConflicts.MAX_MESSAGES - 1;
    assertThat(conflicts.received(THEIRS, last + 59)).isEqualTo(Answer.NONE);
    assertThat(conflicts.exist()).isTrue();
    assertThat(conflicts.received(THEIRS, last + 60)).isEqualTo(Answer.ONCE);
    assertThat(conflicts.received(THEIRS, last + 61)).isEqualTo(Answer.NONE);
    assertThat(conflicts.received(new KeySum(8, 3), last + 62)).isEqualTo(Answer.NORMAL);
  }

  @Test
  void startsAgainAfterALocalChange() {
    for (int i = 0; i <= PersistentConflicts.MAX_MESSAGES; i++) {
      var ignored = conflicts.received(THEIRS, 0);
    }
    conflicts.reset();
    assertThat(conflicts.exist()).isFalse();
    assertThat(conflicts.received(THEIRS, 1)).isEqualTo(Answer.NORMAL);
  }

  @Test
  void limitsTheNumberOfConflicts() {
    for (int i = 0; i < 10_000; i++) {
      assertThat(conflicts.received(new KeySum(i, 1), i)).isEqualTo(Answer.NORMAL);
    }
  }

  @ParameterizedTest
  @CsvSource({"3, 8", "100, 8", "100, 200"})
  @Tag("slow")
  void aRejectedVersionCausesLittleTrafficUntilItIsAccepted(int nodes, int keys) {
    SimulatedCluster cluster = SimulatedCluster.settled(nodes, keys, nodes);
    cluster.simulation.nodes.get(1).refuses = true;
    cluster.publish(10);
    assertThat(cluster.digestsPerImax(10)).isBetween(1.0, 40.0);
    cluster.simulation.nodes.get(1).refuses = false;
    assertThat(cluster.agrees(3)).isTrue();
  }

  @Test
  void aNodeThatCannotStoreReceivesEachKeyLessAndLessOften() {
    SimulatedCluster cluster = SimulatedCluster.settled(3, 14, 1);
    SimNode broken = cluster.simulation.add(false);
    broken.storesNothing = true;
    long before = cluster.simulation.repairs;
    cluster.simulation.start(broken);
    cluster.simulation.runTo(cluster.simulation.now + 120 * Simulation.SECOND);
    // The broken node is treated as newly started for its first three digests.
    assertThat(cluster.simulation.repairs - before).isBetween(14L, 8L * 14);
    before = cluster.simulation.repairs;
    cluster.simulation.runTo(cluster.simulation.now + 120 * Simulation.SECOND);
    assertThat(cluster.simulation.repairs - before).isLessThanOrEqualTo(3L * 14);
    broken.storesNothing = false;
    assertThat(cluster.agrees(3)).isTrue();
  }
}
