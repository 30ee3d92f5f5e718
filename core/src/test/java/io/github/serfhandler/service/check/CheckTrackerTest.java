package io.github.serfhandler.service.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class CheckTrackerTest {
  private static final CheckResult FAILURE = CheckResult.of(HealthStatus.CRITICAL, "no");
  private static final CheckResult SUCCESS = CheckResult.of(HealthStatus.PASSING, "ok");
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** A check with an interval of ten seconds. */
  private final CheckTracker check =
      new CheckTracker(
          new CheckSpec(
              "id",
              "",
              CheckKind.TCP,
              List.of("127.0.0.1:1"),
              Duration.ofSeconds(10),
              Duration.ofSeconds(1),
              2,
              3,
              Duration.ZERO,
              HealthStatus.PENDING,
              CheckOptions.NONE),
          "service",
          HealthStatus.PENDING,
          Instant.EPOCH,
          0);

  private HealthStatus record(CheckResult result, long second) {
    check.record(result, Instant.ofEpochSecond(second), second * SECOND);
    check.scheduleNextRun(second * SECOND);
    return check.status();
  }

  @Test
  void aRestartedServiceBeginsAnew() {
    assertThat(record(SUCCESS, 0)).isEqualTo(HealthStatus.PASSING);
    assertThat(record(FAILURE, 10)).isEqualTo(HealthStatus.PASSING);
    assertThat(check.dueIn(10 * SECOND)).isLessThanOrEqualTo(SECOND);

    check.restart(11 * SECOND);
    assertThat(check.dueIn(11 * SECOND)).isZero();
    long[][] pauses = {{11, 1}, {12, 2}, {14, 4}, {18, 8}, {26, 10}};
    for (long[] pause : pauses) {
      assertThat(record(FAILURE, pause[0])).isEqualTo(HealthStatus.CRITICAL);
      assertThat(check.state().since()).isEqualTo(Instant.ofEpochSecond(11));
      assertThat(check.dueIn(pause[0] * SECOND)).isEqualTo(pause[1] * SECOND);
    }
    assertThat(record(SUCCESS, 36)).isEqualTo(HealthStatus.PASSING);
    assertThat(record(FAILURE, 46)).isEqualTo(HealthStatus.PASSING);
  }

  /** An application may register a second before it starts listening. */
  @Test
  void aNewServiceIsInRotationAfterItsFirstSuccess() {
    assertThat(record(FAILURE, 0)).isEqualTo(HealthStatus.CRITICAL);
    assertThat(check.dueIn(0)).isEqualTo(SECOND);
    assertThat(record(SUCCESS, 1)).isEqualTo(HealthStatus.PASSING);
    assertThat(record(FAILURE, 11)).isEqualTo(HealthStatus.PASSING);
    assertThat(record(FAILURE, 21)).isEqualTo(HealthStatus.PASSING);
    assertThat(record(FAILURE, 31)).isEqualTo(HealthStatus.CRITICAL);
    assertThat(record(SUCCESS, 41)).isEqualTo(HealthStatus.CRITICAL);
    assertThat(record(SUCCESS, 51)).isEqualTo(HealthStatus.PASSING);
  }

  /** The failure time shows that the failure does not stem from the previous version. */
  @Test
  void aServiceThatFailsAgainFailsSinceItsRestart() {
    assertThat(record(FAILURE, 1)).isEqualTo(HealthStatus.CRITICAL);
    check.restart(20 * SECOND);
    assertThat(check.state().since()).isEqualTo(Instant.ofEpochSecond(1));
    assertThat(record(FAILURE, 21)).isEqualTo(HealthStatus.CRITICAL);
    assertThat(check.state().since()).isEqualTo(Instant.ofEpochSecond(21));
  }
}
