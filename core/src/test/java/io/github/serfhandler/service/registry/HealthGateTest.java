package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.Services.web;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HealthGateTest {
  private static final CheckResult PASSES = CheckResult.of(HealthStatus.PASSING, "ok");
  private static final CheckResult FAILS = CheckResult.of(HealthStatus.CRITICAL, "500");

  private final ManualClock clock = ManualClock.create();
  private final Instant start = clock.instant();
  private final LocalServices services =
      new LocalServices(clock, () -> Duration.between(start, clock.instant()).toNanos());

  @BeforeEach
  void register() {
    services.onChange(() -> {}, () -> {}); // ServiceMonitor does the same.
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    services
        .registrar()
        .register(web(8080, Services.check("http", CheckKind.HTTP, "http://127.0.0.1:1/")));
  }

  /**
   * Advances the clock, completes all due checks with the given result, and returns their number.
   */
  private int run(int seconds, CheckResult result) {
    clock.advance(Duration.ofSeconds(seconds));
    List<CheckTracker> due = services.start();
    due.forEach(check -> services.finish(check, result));
    return due.size();
  }

  @Test
  void eachCheckHasToPassOnceMore() {
    run(1, PASSES);
    clock.advance(Duration.ofMillis(1));
    HealthGate proof = services.newHealthGate();
    proof.begin();
    assertThat(proof.result().reason())
        .isEqualTo("the check http of shop/web:8080 has not passed yet");
    assertThat(run(0, FAILS)).isEqualTo(1);
    assertThat(proof.result())
        .isEqualTo(new HealthGate.Result(false, "shop/web:8080 is unhealthy: 500", "shop/web"));
    run(1, PASSES);
    assertThat(proof.result().reason()).isEmpty();
  }

  @Test
  void aCheckThatFailsAfterwardsIsAFailure() {
    run(1, PASSES);
    HealthGate proof = services.newHealthGate();
    proof.begin();
    run(0, PASSES);
    for (int i = 0; i < 3; i++) {
      run(3, FAILS);
    }
    assertThat(proof.result().isFailure()).isTrue();
  }

  @Test
  void whatWasBrokenOrDrainedDoesNotCount() {
    run(1, FAILS);
    HealthGate proof = services.newHealthGate();
    proof.begin();
    run(0, FAILS);
    assertThat(proof.result().reason()).isEmpty();
    HealthGate all = services.newHealthGate(Set.of(), Map.of());
    all.begin();
    assertThat(all.result().reason()).contains("is unhealthy");
    services.drainer().drain("shop/web");
    assertThat(all.result().reason()).isEmpty();
  }

  @Test
  void aSecondTryDoesNotCountAsFlapping() {
    for (int i = 0; i < 4; i++) {
      run(1, PASSES);
      HealthGate proof = services.newHealthGate();
      proof.begin();
      run(0, FAILS);
      run(1, PASSES);
      assertThat(proof.result().reason()).isEmpty();
    }
  }
}
