package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Measures anti-entropy traffic and repair time in clusters of different sizes. */
class SimulatedClusterTest {
  /** Maximum number of digests per Imax in a cluster that is in sync. */
  private static final int SETTLED = 4;

  /**
   * Maximum number of repairs, and of digests, that one lost update may cause until the cluster is
   * idle again.
   */
  private static final int REPAIRS = 16;

  private static final int DIGESTS = 120;

  @ParameterizedTest
  @ValueSource(ints = {10, 500})
  @Tag("slow")
  void costDoesNotDependOnTheSize(int nodes) {
    SimulatedCluster cluster = SimulatedCluster.settled(nodes, 8, nodes);

    assertThat(cluster.digestsPerImax(10)).isLessThanOrEqualTo(SETTLED);
    assertThat(cluster.isSettled(1)).isTrue();

    SimulatedCluster.Healed one = cluster.lose(1);
    assertThat(one.repairs()).isBetween(1L, (long) REPAIRS);
    assertThat(one.digests()).isLessThanOrEqualTo(DIGESTS);

    // 30 % of the nodes miss a change. The limit is relative to the gossip delay, and the number of
    // rounds grows with the logarithm of the cluster size.
    SimulatedCluster.Healed many = cluster.lose(nodes * 3 / 10);
    double delays = many.seconds() * SECOND / delay(nodes);
    assertThat(delays).isLessThan(8 * (1 + Math.log(nodes)));
    assertThat(many.repairs()).isBetween(1L, (long) REPAIRS);
    assertThat(many.digests()).isLessThanOrEqualTo(DIGESTS);
  }

  /**
   * All nodes find the same change when, for example, each watches its own checkout of the same
   * repository.
   */
  @ParameterizedTest
  @ValueSource(ints = {2, 10, 500})
  @Tag("slow")
  void fewNodesBroadcastWhatAllFindInAStore(int nodes) {
    SimulatedCluster cluster = SimulatedCluster.settled(nodes, 8, nodes);
    for (int change = 2; change < 22; change++) {
      assertThat(cluster.findEverywhere(change)).isBetween(1L, (long) REPAIRS);
    }
  }

  private static long delay(int nodes) {
    return ResponseDelays.of(AntiEntropySettings.DEFAULT, nodes, new Random(1)).delay();
  }
}
