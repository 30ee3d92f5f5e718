package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class CpuTimeLimitTest {
  private static final long HOUR = Duration.ofHours(1).toNanos();

  @Test
  void letsWorkThatWaitsForTheCpuContinueButNotForever() {
    CpuTimeLimit limit = new CpuTimeLimit(Duration.ofHours(1));
    assertThat(limit.isReachedAfter(HOUR / 2)).isFalse();
    assertThat(limit.isReachedAfter(5 * HOUR)).isFalse();
    assertThat(limit.isReachedAfter(6 * HOUR)).isTrue();
  }
}
