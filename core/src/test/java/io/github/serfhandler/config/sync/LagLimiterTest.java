package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LagLimiterTest {
  @Test
  void aThousandLaggingNodesSendFewMessagesButNeverStop() {
    LagLimiter limiter = new LagLimiter(() -> true, () -> false, new Random(1));
    int sent = 0;
    for (int node = 0; node < 1000; node++) {
      for (long now = 0; now < Duration.ofSeconds(800).toNanos(); ) {
        long delay = limiter.delay(1000);
        sent += delay == 0 ? 1 : 0;
        now += delay;
      }
    }

    assertThat(sent).isBetween(70, 130);
  }

  @Test
  void delaysNeitherASmallClusterNorANodeThatKeepsUp() {
    assertThat(new LagLimiter(() -> true, () -> false, new Random(1)).delay(20)).isZero();
    assertThat(new LagLimiter(() -> false, () -> false, new Random(1)).delay(1000)).isZero();
  }

  @Test
  void delaysANodeThatReceivesVersionsAlsoInASmallCluster() {
    assertThat(new LagLimiter(() -> false, () -> true, new Random(1)).delay(2)).isPositive();
  }
}
