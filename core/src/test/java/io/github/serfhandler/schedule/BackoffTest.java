package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BackoffTest {
  @Test
  void delaysDoubleUpToTheMaximumAndRestartAfterASuccess() {
    Backoff backoff = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(5));
    assertThat(backoff.isReset()).isTrue();
    assertThat(Stream.generate(backoff::next).limit(5).map(Duration::toSeconds))
        .containsExactly(1L, 2L, 4L, 5L, 5L);
    assertThat(backoff.isReset()).isFalse();
    backoff.reset();
    assertThat(backoff.nextWithJitter()).isBetween(Duration.ofMillis(500), Duration.ofSeconds(1));
    assertThat(backoff.next()).isEqualTo(Duration.ofSeconds(2));
  }

  @Test
  void rejectsDelaysThatDoNotGrow() {
    for (List<Duration> bad :
        List.of(
            List.of(Duration.ZERO, Duration.ofSeconds(1)),
            List.of(Duration.ofSeconds(2), Duration.ofSeconds(1)))) {
      assertThatThrownBy(() -> new Backoff(bad.get(0), bad.get(1)))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }
}
