package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class RetryScheduleTest {
  private static final long SECOND = 1_000_000_000L;

  private final RetrySchedule schedule =
      new RetrySchedule(Duration.ofSeconds(1), Duration.ofSeconds(5), Duration.ofSeconds(3));

  /** The clock of {@link System#nanoTime} can overflow. */
  private long now = Long.MAX_VALUE - SECOND;

  @Test
  void retriesFailedWorkUntilItSucceeds() {
    assertThat(schedule.isPending()).isFalse();
    schedule.changed(now);
    assertThat(schedule.poll(now)).isFalse();
    now += SECOND;
    assertThat(schedule.poll(now)).isTrue();
    assertThat(schedule.isPending()).isFalse();
    for (long delay : new long[] {1, 2, 3, 3}) {
      schedule.failed(now);
      assertThat(schedule.remaining(now)).isEqualTo(delay * SECOND);
      now += delay * SECOND;
      assertThat(schedule.poll(now)).isTrue();
    }
    schedule.succeeded();
    assertThat(schedule.remaining(now)).isEqualTo(WorkerThread.NEVER);
    schedule.failed(now);
    assertThat(schedule.remaining(now)).isEqualTo(SECOND);
  }

  @Test
  void aChangeDoesNotWaitForTheRetry() {
    schedule.failed(now);
    now += SECOND;
    assertThat(schedule.poll(now)).isTrue();
    schedule.failed(now);
    schedule.changed(now);
    now += SECOND;
    assertThat(schedule.poll(now)).isTrue();
    assertThat(schedule.isPending()).isFalse();
  }

  @Test
  void waitsForMoreChangesUpToAMaximum() {
    for (int i = 0; i < 5; i++) {
      schedule.changed(now);
      assertThat(schedule.remaining(now)).isEqualTo(SECOND);
      now += SECOND - 1;
      assertThat(schedule.poll(now)).isFalse();
    }
    schedule.changed(now);
    assertThat(schedule.remaining(now)).isEqualTo(5);
    assertThat(schedule.poll(now + 5)).isTrue();
    assertThat(schedule.poll(now + 5)).isFalse();
  }

  @Test
  void letsTheFirstChangeNotWait() {
    RetrySchedule quick =
        new RetrySchedule(
            Duration.ofSeconds(1), Duration.ofSeconds(5), Duration.ofSeconds(3), true);
    quick.changed(now);
    assertThat(quick.poll(now)).isTrue();
    quick.changed(now + 1);
    assertThat(quick.remaining(now + 1)).isEqualTo(SECOND);
    now += 1 + SECOND;
    assertThat(quick.poll(now)).isTrue();
    now += SECOND;
    quick.changed(now);
    assertThat(quick.poll(now)).isTrue();
  }
}
