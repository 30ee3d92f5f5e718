package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a cluster that creates and deletes more keys than its nodes can hold, for example one key
 * per branch. Half of the nodes have a lower key limit than the others.
 */
class ManyDeletionsTest {
  private static final int MAX_KEYS = 50;
  private static final Version CREATED = revision(1, "x");
  private static final Version DELETED = Version.ofDeletion(2);

  private final Simulation simulation = new Simulation(1, Set.of(PRODUCT));
  private int keys;

  private void start(int nodes, boolean pulls) {
    for (int i = 0; i < nodes; i++) {
      SimNode node = simulation.add(pulls);
      node.maxKeys = i % 2 == 0 ? MAX_KEYS : 2 * MAX_KEYS;
    }
    simulation.startAll();
    simulation.publish(simulation.nodes.get(0), PRODUCT, "lasting", CREATED);
  }

  /** Creates and deletes {@code count} keys, one every 2 s. */
  private void use(int count) {
    for (int i = 0; i < count; i++) {
      String key = "branch" + keys++;
      simulation.publish(simulation.nodes.get(0), PRODUCT, key, CREATED);
      simulation.runTo(simulation.now + SECOND);
      simulation.publish(simulation.nodes.get(0), PRODUCT, key, DELETED);
      simulation.runTo(simulation.now + SECOND);
    }
  }

  /** Whether all nodes have the same keys, deleted ones included. */
  private boolean areEqual() {
    Map<String, Version> first = simulation.nodes.get(0).disk.get(PRODUCT);
    return simulation.nodes.stream().allMatch(node -> first.equals(node.disk.get(PRODUCT)));
  }

  private void awaitEqual() {
    assertThat(simulation.runUntil(this::areEqual, SECOND, simulation.now + 600 * SECOND))
        .as("all nodes are equal")
        .isTrue();
  }

  private Map<String, Version> existing(SimNode node) {
    Map<String, Version> existing = new TreeMap<>(node.disk.get(PRODUCT));
    existing.values().removeIf(Version::deleted);
    return existing;
  }

  private void assertOnlyTheLastingKeyExists() {
    for (SimNode node : simulation.nodes) {
      assertThat(existing(node)).containsOnlyKeys("lasting");
      assertThat(node.disk.get(PRODUCT)).hasSizeLessThanOrEqualTo(2 * MAX_KEYS);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void allNodesEndEqual(boolean pulls) {
    start(6, pulls);
    simulation.gossip = new Gossip(0.1, 0.1);
    use(300);
    awaitEqual();
    assertOnlyTheLastingKeyExists();
    long before = simulation.messages();
    simulation.runTo(simulation.now + 600 * SECOND);
    assertThat(areEqual()).isTrue();
    assertThat(simulation.messages() - before).as("messages in ten minutes").isLessThan(60);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void aKeyDoesNotComeBackFromANodeThatWasDown(boolean pulls) {
    start(5, pulls);
    SimNode away = simulation.nodes.get(4);
    for (int i = 0; i < 20; i++) {
      simulation.publish(simulation.nodes.get(0), PRODUCT, "old" + i, CREATED);
    }
    simulation.runTo(simulation.now + 60 * SECOND);
    assertThat(existing(away)).hasSize(21);
    away.up = false;
    for (int i = 0; i < 20; i++) {
      simulation.publish(simulation.nodes.get(0), PRODUCT, "old" + i, DELETED);
    }
    use(300);
    assertThat(simulation.nodes.get(0).disk.get(PRODUCT)).doesNotContainKey("old0");

    simulation.start(away);
    awaitEqual();
    assertOnlyTheLastingKeyExists();
    use(100);
    awaitEqual();
    assertOnlyTheLastingKeyExists();
  }

  @Test
  void aNewNodeGetsTheDeletionsThatTheOthersList() {
    start(4, false);
    use(200);
    SimNode fresh = simulation.add(false);
    simulation.start(fresh);
    awaitEqual();
    assertOnlyTheLastingKeyExists();
  }

  @Test
  void aSmallClusterArchivesNothing() {
    start(4, false);
    use(20);
    awaitEqual();
    assertThat(simulation.nodes).noneMatch(SimNode::archivesDeletions);
    assertThat(simulation.nodes.get(3).disk.get(PRODUCT)).hasSize(21);
  }
}
