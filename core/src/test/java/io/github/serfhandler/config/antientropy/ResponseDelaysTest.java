package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ResponseDelaysTest {
  /** The average number of nodes that send before the first message arrives. */
  private static final double SENDERS = 4;

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 10, 100, 1000, 10_000, 100_000})
  void letsFewNodesSendBeforeTheFirstMessageArrives(int nodes) {
    ResponseDelays delays = delays(nodes, 7);
    double senders = 0;
    int rounds = Math.max(3, 2000 / nodes);
    for (int round = 0; round < rounds; round++) {
      long[] times = new long[nodes];
      for (int i = 0; i < nodes; i++) {
        times[i] = delays.biasedDelay();
        assertThat(times[i]).isBetween(0L, delays.window());
      }
      long firstArrival = Arrays.stream(times).min().orElseThrow() + delays.delay();
      senders +=
          (double) Arrays.stream(times).filter(time -> time <= firstArrival).count() / rounds;
    }
    assertThat(senders).isBetween(0.99, SENDERS);
  }

  @Test
  void growWithTheSquareOfTheLogarithm() {
    assertThat(delays(1, 1).imin()).isEqualTo(SECOND);
    assertThat(delays(6, 1).imin()).isBetween(SECOND, SECOND * 11 / 10);
    assertThat(delays(100, 1).imin()).isBetween(SECOND * 36 / 10, SECOND * 38 / 10);
    assertThat(delays(10_000, 1).imin()).isBetween(11 * SECOND, 12 * SECOND);
    assertThat(delays(Integer.MAX_VALUE, 1).imin()).isLessThan(30 * SECOND);
  }

  @Test
  void treatInvalidNumbersAsASmallCluster() {
    assertThat(delays(0, 1).imin()).isEqualTo(SECOND);
    assertThat(delays(-5, 1).biasedDelay()).isBetween(0L, SECOND);
  }

  private static ResponseDelays delays(int nodes, long seed) {
    return ResponseDelays.of(AntiEntropySettings.DEFAULT, nodes, new SplittableRandom(seed));
  }
}
