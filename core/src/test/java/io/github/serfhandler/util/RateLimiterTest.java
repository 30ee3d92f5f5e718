package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class RateLimiterTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** The clock overflows during each test, as {@link System#nanoTime} may. */
  private static final long START = Long.MAX_VALUE - SECOND;

  private static int addWhileAllowed(RateLimiter limiter, long now) {
    int events = 0;
    for (; events < 100 && limiter.waitAt(now) == 0; events++) {
      limiter.add(1, now);
    }
    return events;
  }

  @Test
  void allowsABurstAndThenOneEventPerInterval() {
    RateLimiter limiter = RateLimiter.every(5 * SECOND, 3, 0, START);

    assertThat(addWhileAllowed(limiter, START)).isEqualTo(3);
    assertThat(limiter.readyAt()).isEqualTo(START + 5 * SECOND);
    assertThat(addWhileAllowed(limiter, START + 5 * SECOND - 1)).isZero();
    assertThat(addWhileAllowed(limiter, START + 5 * SECOND)).isEqualTo(1);
  }

  @Test
  void savesUpNoMoreThanTheBurst() {
    RateLimiter limiter = RateLimiter.every(SECOND, 3, 0, START);
    limiter.add(2, START);

    assertThat(limiter.isFull(START + 2 * SECOND - 1)).isFalse();
    assertThat(limiter.isFull(START + 2 * SECOND)).isTrue();
    assertThat(addWhileAllowed(limiter, START + 1000 * SECOND)).isEqualTo(3);
  }

  @Test
  void countsEventsBeyondTheLimitUpToTheMaximumDebt() {
    RateLimiter limiter = RateLimiter.every(SECOND, 3, 2, START);
    limiter.add(1000, START);

    assertThat(limiter.waitAt(START)).isEqualTo(3 * SECOND);
  }

  @Test
  void chargesLargeWorkInFull() {
    RateLimiter limiter = RateLimiter.perSecond(100, Duration.ofSeconds(5), START);

    limiter.add(500, START);
    assertThat(limiter.waitAt(START)).isZero();
    limiter.add(10_000, START);
    assertThat(limiter.waitAt(START)).isEqualTo(100 * SECOND);
  }
}
