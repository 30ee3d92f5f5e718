package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PollerTest {
  private final AtomicInteger attempts = new AtomicInteger();

  @Test
  void repeatsUntilTheConditionHolds() throws InterruptedException {
    Poller poller = new Poller(Duration.ofDays(1), Duration.ofNanos(1));
    assertThat(poller.await(() -> attempts.incrementAndGet() == 3)).isTrue();
    assertThat(attempts).hasValue(3);
    assertThat(poller.hasExpired()).isFalse();
  }

  @Test
  void makesOneAttemptAfterTheTimeout() throws InterruptedException {
    Poller poller = new Poller(Duration.ZERO, Duration.ofDays(1));
    assertThat(poller.await(() -> attempts.incrementAndGet() == 3)).isFalse();
    assertThat(attempts).hasValue(1);
    assertThat(poller.hasExpired()).isTrue();
  }
}
