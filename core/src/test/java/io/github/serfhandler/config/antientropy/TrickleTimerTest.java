package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class TrickleTimerTest {
  private static final AntiEntropySettings SETTINGS = AntiEntropySettings.DEFAULT;

  private final ResponseDelays delays = ResponseDelays.of(SETTINGS, 3, new SplittableRandom(1));
  private final TrickleTimer trickle = new TrickleTimer(SETTINGS, delays, 0);

  @Test
  void doublesTheIntervalUpToImax() {
    long[] seconds = {1, 2, 4, 8, 16, 32, 60, 60};
    long begin = 0;
    for (long expected : seconds) {
      long fire = trickle.next();
      assertThat(fire - begin).isBetween(expected * SECOND / 2, expected * SECOND);
      assertThat(trickle.run(delays, fire)).isTrue();
      begin += expected * SECOND;
      assertThat(trickle.next()).isEqualTo(begin);
      assertThat(trickle.run(delays, begin)).isFalse();
    }
  }

  @Test
  void doesNotFireIfAnotherNodeSentTheSame() {
    trickle.consistent();
    assertThat(trickle.next()).isEqualTo(SECOND);
    assertThat(trickle.run(delays, SECOND)).isFalse();
    // It fires in the next interval.
    assertThat(trickle.run(delays, trickle.next())).isTrue();
  }

  @Test
  void returnsToTheShortestIntervalAfterADifference() {
    assertThat(trickle.run(delays, SECOND)).isTrue();
    assertThat(endOfInterval()).isEqualTo(3 * SECOND);
    trickle.inconsistent(delays, SECOND + 1);
    assertThat(trickle.next()).isBetween(SECOND * 3 / 2, 2 * SECOND + 1);
    assertThat(endOfInterval()).isEqualTo(2 * SECOND + 1);
  }

  /** Suppresses the digest, after which the next deadline is the end of the interval. */
  private long endOfInterval() {
    trickle.consistent();
    return trickle.next();
  }

  @Test
  void keepsTheShortestIntervalAfterADifference() {
    long before = trickle.next();
    trickle.inconsistent(delays, SECOND / 3);
    assertThat(trickle.next()).isEqualTo(before);
  }

  @Test
  void firesOnceAfterALongSleep() {
    assertThat(trickle.run(delays, 1000 * SECOND)).isTrue();
    assertThat(trickle.next()).isGreaterThan(1000 * SECOND);
  }
}
