package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no kind of start counts as flapping, in simulated time. */
class SlowStartTest {
  private final ManualClock clock = ManualClock.create();
  private final Instant begin = clock.instant();
  private final LocalServices services =
      new LocalServices(
          new Scheduler(clock, () -> Duration.between(begin, clock.instant()).toNanos()));

  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));
  private boolean hasTtl;

  private void configure(int port) {
    CheckSpec check =
        hasTtl
            ? Services.ttl("check", Duration.ofHours(1), Duration.ZERO)
            : Services.check("check", CheckKind.TCP, "127.0.0.1:" + port);
    services.configure(
        List.of(Services.service("web", "shop", port, /* configured= */ true, check)));
  }

  private void startDaemon(boolean isTtl) {
    hasTtl = isTtl;
    services.onChange(() -> {}, () -> {}); // ServiceMonitor does the same.
    configure(80);
    services.adopt(tags);
  }

  /** Repeats a result until it applies, and returns whether the service is then in rotation. */
  private boolean isInRotationAfter(HealthStatus status) {
    tags = services.next(tags);
    for (int i = 0; i < 5; i++) {
      clock.advance(Duration.ofSeconds(1));
      if (hasTtl) {
        assertThat(services.registrar().report("check", status, "", Owner.TRUSTED)).isTrue();
      }
      services
          .checkLoop()
          .start()
          .forEach(check -> services.checkLoop().finish(check, CheckResult.of(status, "")));
      tags = services.next(tags);
    }
    return !tags.all().containsKey("down");
  }

  private boolean returnsWithoutDelay() {
    assertThat(isInRotationAfter(CRITICAL)).isFalse();
    return isInRotationAfter(PASSING);
  }

  private void assertOnlyTheSecondOutageIsDamped() {
    assertThat(returnsWithoutDelay()).as("the slow start").isTrue();
    assertThat(returnsWithoutDelay()).as("the first outage").isTrue();
    assertThat(returnsWithoutDelay()).as("the second outage").isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theFirstStartIsNoOutage(boolean isTtl) {
    startDaemon(isTtl);
    assertOnlyTheSecondOutageIsDamped();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStartBehindTagsThatSayHealthyIsNoOutage(boolean isTtl) {
    tags = tags.with("svc", "shop/web:80");
    startDaemon(isTtl);
    assertOnlyTheSecondOutageIsDamped();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStartThatOutlastsTheDaemonIsNoOutage(boolean isTtl) {
    tags = tags.with("svc", "shop/web:80").with("down", "shop/web:80");
    startDaemon(isTtl);
    assertOnlyTheSecondOutageIsDamped();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStartAfterADrainIsNoOutage(boolean isTtl) {
    startDaemon(isTtl);
    assertThat(isInRotationAfter(PASSING)).isTrue();
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(isInRotationAfter(PASSING)).isFalse();
    services.drainer().undrain("shop/web");
    assertOnlyTheSecondOutageIsDamped();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStartInARollingUpdateIsNoOutage(boolean isTtl) {
    startDaemon(isTtl);
    assertThat(isInRotationAfter(PASSING)).isTrue();
    HealthGate.ofCurrentState(services).begin();
    assertOnlyTheSecondOutageIsDamped();
  }

  @Test
  void aStartOnAnotherPortIsNoOutage() {
    startDaemon(/* isTtl= */ false);
    assertThat(isInRotationAfter(PASSING)).isTrue();
    configure(81);
    assertOnlyTheSecondOutageIsDamped();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReloadDoesNotForgetAnOutage(boolean isTtl) {
    startDaemon(isTtl);
    assertThat(isInRotationAfter(PASSING)).isTrue();
    assertThat(returnsWithoutDelay()).isTrue();
    configure(80);
    assertThat(returnsWithoutDelay()).isFalse();
  }
}
