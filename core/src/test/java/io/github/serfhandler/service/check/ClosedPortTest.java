package io.github.serfhandler.service.check;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how the checks of a service react to its port closing and opening, in simulated time. */
class ClosedPortTest {
  private static final CheckResult SUCCESS = CheckResult.of(PASSING, "200 OK");
  private static final CheckResult ERROR = CheckResult.of(CRITICAL, "503");
  private static final CheckResult REFUSED =
      new CheckResult(CRITICAL, "Connection refused", "", CheckResult.Cause.REFUSED);

  private long now;
  private ServiceChecks service = new ServiceChecks(Instant.EPOCH, null, /* isDamped= */ true);
  private CheckTracker check = check(CheckSpec.DEFAULT_FALL);

  private static CheckTracker check(int fall) {
    CheckSpec spec =
        new CheckSpec(
            "id",
            "",
            CheckKind.HTTP,
            List.of("http://127.0.0.1:1/"),
            Duration.ofSeconds(10),
            Duration.ofSeconds(2),
            CheckSpec.DEFAULT_RISE,
            fall,
            Duration.ZERO,
            HealthStatus.PENDING,
            CheckOptions.NONE);
    return new CheckTracker(spec, "web", HealthStatus.PENDING, Instant.EPOCH, 0);
  }

  @BeforeEach
  void start() {
    service.add(check);
    run(SUCCESS);
    assertThat(service.seePort(/* isOpen= */ true, now)).isFalse();
  }

  /** Runs the check when it is next due, and returns the milliseconds until then. */
  private long run(CheckResult result) {
    long wait = check.dueIn(now);
    now += wait;
    check.schedule.start(now);
    finish(result);
    return Duration.ofNanos(wait).toMillis();
  }

  private void finish(CheckResult result) {
    check.schedule.stop();
    boolean unused = service.record(check, result, Instant.EPOCH.plusNanos(now), now);
    check.scheduleNextRun(now);
    unused = isHeldDown();
  }

  private boolean isHeldDown() {
    return service.updateHoldDown(/* isOut= */ false, service.worst() == CRITICAL, now);
  }

  private void crash() {
    assertThat(service.seePort(/* isOpen= */ false, now)).isTrue();
    assertThat(run(REFUSED)).isZero();
    assertThat(check.status()).isEqualTo(PASSING);
    assertThat(run(REFUSED)).isEqualTo(50);
    assertThat(check.status()).isEqualTo(CRITICAL);
  }

  private void recover() {
    assertThat(service.seePort(/* isOpen= */ true, now)).isTrue();
    assertThat(run(SUCCESS)).isZero();
    assertThat(check.status()).isEqualTo(CRITICAL);
    assertThat(run(SUCCESS)).isEqualTo(100);
    assertThat(check.status()).isEqualTo(PASSING);
  }

  @Test
  void aRestartIsNoticedAtOnceAndKeepsTheRegularSchedule() {
    crash();
    assertThat(service.mayBeRestarting()).isTrue();
    recover();
    assertThat(service.mayBeRestarting()).isFalse();
    assertThat(run(SUCCESS)).isEqualTo(10_000 - 150);
  }

  @Test
  void theGracePeriodOfFailOpenCoversNodesWhosePortStaysOpen() {
    crash();
    run(ERROR);
    assertThat(Duration.ofNanos(check.detectionSpread())).hasSeconds(40);
    recover();
    assertThat(Duration.ofNanos(check.detectionSpread())).hasSeconds(20);
  }

  @Test
  void theProbeAloneTakesNoServiceOut() {
    assertThat(service.seePort(/* isOpen= */ false, now)).isTrue();
    run(REFUSED);
    run(SUCCESS);
    assertThat(check.status()).isEqualTo(PASSING);
    assertThat(run(SUCCESS)).isGreaterThan(9_000);
  }

  @Test
  void otherFailuresWaitForTheRegularRun() {
    assertThat(service.seePort(/* isOpen= */ false, now)).isTrue();
    while (check.status() == PASSING) {
      run(ERROR);
    }
    assertThat(Duration.ofNanos(now)).hasSeconds(12);
    assertThat(service.mayBeRestarting()).isFalse();
  }

  @Test
  void aRunThatBeganBeforeTheCrashDoesNotCancelTheConfirmation() {
    now += check.dueIn(now);
    check.schedule.start(now++);
    assertThat(service.seePort(/* isOpen= */ false, now)).isTrue();
    finish(SUCCESS);
    assertThat(run(REFUSED) + run(REFUSED)).isEqualTo(50);
    assertThat(check.status()).isEqualTo(CRITICAL);
  }

  @Test
  void anOutageThatOnlyARegularRunSawEndsAsQuickly() {
    run(REFUSED);
    assertThat(run(REFUSED)).isEqualTo(50);
    assertThat(check.status()).isEqualTo(CRITICAL);
    recover();
  }

  @Test
  void aServiceThatIsWarmingUpIsCheckedEverySecondForAMinute() {
    crash();
    assertThat(service.seePort(/* isOpen= */ true, now)).isTrue();
    while (Duration.ofNanos(now).toSeconds() <= 60) {
      assertThat(run(ERROR)).isLessThanOrEqualTo(1000);
    }
    run(ERROR);
    assertThat(run(ERROR)).isEqualTo(10_000);
  }

  @Test
  void aServiceThatStaysAwayIsNoLongerTakenForRestarting() {
    crash();
    while (service.mayBeRestarting()) {
      run(REFUSED);
    }
    assertThat(Duration.ofNanos(now)).hasMillis(30_050);
  }

  @Test
  void ordinaryRestartsAreNotDampedButACrashLoopIs() {
    for (int i = 0; i < 10; i++) {
      crash();
      recover();
      assertThat(isHeldDown()).isFalse();
      for (int runs = 0; runs < 7; runs++) {
        run(SUCCESS);
      }
    }
    for (int i = 0; i < 4; i++) {
      crash();
      assertThat(service.mayBeRestarting()).isEqualTo(i < 2);
      recover();
    }
    assertThat(isHeldDown()).isTrue();
  }

  private void stayClosed() {
    while (check.mayBeRestarting()) {
      run(REFUSED);
    }
  }

  @Test
  void anOutageThatTwoChecksSeeCountsOnce() {
    CheckSpec spec = Services.ttl("ttl", Duration.ofHours(1), Duration.ZERO);
    CheckTracker ttl = new CheckTracker(spec, "web", PASSING, Instant.EPOCH, now);
    service.add(ttl);
    crash();
    for (CheckResult report : List.of(SUCCESS, ERROR, SUCCESS)) {
      boolean unused = service.record(ttl, report, Instant.EPOCH, now);
      assertThat(isHeldDown()).isFalse();
    }
    stayClosed();
    recover();
    assertThat(isHeldDown()).isFalse();
  }

  @Test
  void aDelayDoesNotElapseWhileThePortIsClosed() {
    for (CheckResult result : List.of(ERROR, SUCCESS, ERROR, SUCCESS)) {
      while (check.status() != result.status() || check.mayBeTransient()) {
        run(result);
      }
    }
    assertThat(isHeldDown()).isTrue();
    long delay = service.holdDownRemaining(now);
    crash();
    stayClosed();
    recover();
    assertThat(service.holdDownRemaining(now)).isEqualTo(delay);
  }

  @Test
  void anExplicitFallKeepsItsTiming() {
    service = new ServiceChecks(Instant.EPOCH, null, /* isDamped= */ true);
    check = check(2);
    start();
    assertThat(service.seePort(/* isOpen= */ false, now)).isFalse();
    assertThat(run(REFUSED) + run(REFUSED)).isEqualTo(20_000);
    assertThat(check.status()).isEqualTo(CRITICAL);
  }
}
