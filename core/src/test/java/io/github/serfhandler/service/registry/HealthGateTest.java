package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.Services.web;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HealthGateTest {
  private static final CheckResult PASSES = CheckResult.of(HealthStatus.PASSING, "ok");
  private static final CheckResult FAILS = CheckResult.of(HealthStatus.CRITICAL, "500");

  private static final CheckResult REFUSED =
      new CheckResult(HealthStatus.CRITICAL, "refused", "", CheckResult.Cause.REFUSED);
  private static final HealthGate.Result MISSING =
      new HealthGate.Result(false, "shop/web has 0 of 1 instances in rotation", "shop/web");

  private final ManualClock clock = ManualClock.create();
  private final Instant start = clock.instant();
  private final LocalServices services =
      new LocalServices(
          new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));

  @BeforeEach
  void register() {
    services.onChange(() -> {}, () -> {}); // ServiceMonitor does the same.
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    services
        .registrar()
        .register(
            web(8080, Services.check("http", CheckKind.HTTP, "http://127.0.0.1:1/")),
            Owner.TRUSTED);
  }

  /**
   * Advances the clock, completes all due checks with the given result, and returns their number.
   */
  private int run(int seconds, CheckResult result) {
    clock.advance(Duration.ofSeconds(seconds));
    List<CheckTracker> due = services.checkLoop().start();
    due.forEach(check -> services.checkLoop().finish(check, result));
    return due.size();
  }

  @Test
  void eachCheckHasToPassOnceMore() {
    run(1, PASSES);
    clock.advance(Duration.ofMillis(1));
    HealthGate proof = HealthGate.ofCurrentState(services);
    proof.begin();
    assertThat(proof.result(/* isUsed= */ true).reason())
        .isEqualTo("the check http of shop/web:8080 has not passed yet");
    assertThat(run(0, FAILS)).isEqualTo(1);
    assertThat(proof.result(/* isUsed= */ true))
        .isEqualTo(new HealthGate.Result(false, "shop/web:8080 is unhealthy: 500", "shop/web"));
    run(1, PASSES);
    assertThat(proof.result(/* isUsed= */ true).reason()).isEmpty();
  }

  @Test
  void aCheckThatFailsAfterwardsIsAFailure() {
    run(1, PASSES);
    HealthGate proof = HealthGate.ofCurrentState(services);
    proof.begin();
    run(0, PASSES);
    for (int i = 0; i < 3; i++) {
      run(3, FAILS);
    }
    assertThat(proof.result(/* isUsed= */ true).isFailure()).isTrue();
  }

  @Test
  void whatWasBrokenOrDrainedDoesNotCount() {
    run(1, FAILS);
    HealthGate proof = HealthGate.ofCurrentState(services);
    proof.begin();
    run(0, FAILS);
    assertThat(proof.result(/* isUsed= */ true).reason()).isEmpty();
    HealthGate all = new HealthGate(services, Set.of(), Map.of());
    all.begin();
    assertThat(all.result(/* isUsed= */ true).reason()).contains("is unhealthy");
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(all.result(/* isUsed= */ true).reason()).isEmpty();
  }

  @Test
  void aSecondTryDoesNotCountAsFlapping() {
    for (int i = 0; i < 4; i++) {
      run(1, PASSES);
      HealthGate proof = HealthGate.ofCurrentState(services);
      proof.begin();
      run(0, FAILS);
      run(1, PASSES);
      assertThat(proof.result(/* isUsed= */ true).reason()).isEmpty();
    }
  }

  private HealthGate begin() {
    run(1, PASSES);
    clock.advance(Duration.ofMillis(1));
    HealthGate gate = HealthGate.ofCurrentState(services);
    gate.begin();
    return gate;
  }

  private HealthGate.Result poll(HealthGate gate, int seconds, CheckResult result) {
    HealthGate.Result last = HealthGate.Result.HEALTHY;
    for (int i = 0; i < seconds && !last.isFailure(); i++) {
      run(1, result);
      last = gate.result(/* isUsed= */ true);
    }
    return last;
  }

  private void deregister() {
    assertThat(services.registrar().deregister("web-8080")).isTrue();
  }

  private void startWithTtl(int port) {
    services
        .registrar()
        .register(
            web(port, Services.ttl("ttl" + port, Duration.ofMinutes(1), Duration.ZERO)),
            Owner.TRUSTED);
    report(port);
  }

  private void report(int port) {
    assertThat(services.registrar().report("ttl" + port, HealthStatus.PASSING, "", Owner.TRUSTED))
        .isTrue();
  }

  @Test
  void waitsForAServiceThatHasDeregistered() {
    HealthGate gate = begin();
    deregister();
    assertThat(poll(gate, 40, PASSES)).isEqualTo(MISSING);
    startWithTtl(8081);
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
    assertThat(gate.isChecked()).isTrue();
  }

  @Test
  void aJobMayEndButNotFailOnANodeThatDoesNotUseTheChange() {
    HealthGate gate = begin();
    run(1, FAILS);
    assertThat(gate.result(/* isUsed= */ false).reason()).contains("unhealthy");
    deregister();
    assertThat(gate.result(/* isUsed= */ false).reason()).isEmpty();
    assertThat(gate.result(/* isUsed= */ true)).isEqualTo(MISSING);
  }

  @Test
  void waitsForEveryInstanceEvenWithoutChecks() {
    services.registrar().register(web(8081), Owner.TRUSTED);
    HealthGate gate = begin();
    deregister();
    assertThat(gate.result(/* isUsed= */ true).reason()).contains("1 of 2");
    services.registrar().register(web(8082), Owner.TRUSTED);
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
    assertThat(gate.isChecked()).isFalse();
  }

  @Test
  void waitsForAServiceInTheTags() {
    ServiceTags both = new ServiceTags(Map.of("products", "shop", "svc", "shop/db:5432"));
    services.adopt(both);
    HealthGate gate = begin();
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    assertThat(poll(gate, 1, PASSES).service()).isEqualTo("shop/db");
    services.adopt(both);
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
  }

  @Test
  void ignoresAFailingRegistrationOnceItIsReplaced() {
    HealthGate gate = begin();
    assertThat(poll(gate, 5, REFUSED).reason()).contains("unhealthy");
    startWithTtl(8081);
    assertThat(poll(gate, 5, REFUSED).reason()).isEmpty();
  }

  @Test
  void anUnexpiredTtlNeitherPassesNorBlocks() {
    deregister();
    startWithTtl(8081);
    HealthGate gate = begin();
    assertThat(poll(gate, 5, PASSES).reason()).isNotEmpty();
    startWithTtl(8082);
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
    assertThat(HealthGate.ofCurrentState(services).baseline()).containsEntry("shop/web", 1);
  }

  @Test
  void anUnexpiredTtlDoesNotHideAFailingSuccessor() {
    deregister();
    startWithTtl(8081);
    HealthGate gate = begin();
    report(8081);
    register();
    assertThat(poll(gate, 5, FAILS).reason()).contains("8080 is unhealthy");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void noticesMissingReportsOnlyIfTheyWereRegular(boolean isRegular) {
    deregister();
    startWithTtl(8081);
    HealthGate gate = begin();
    for (int i = 0; i < (isRegular ? 5 : 1); i++) {
      report(8081);
      assertThat(poll(gate, 2, PASSES).reason()).isEmpty();
    }
    assertThat(poll(gate, 3, PASSES).reason().isEmpty()).isEqualTo(!isRegular);
  }

  @Test
  void waitsForARestartThatBeginsAfterACheckHasPassed() {
    HealthGate gate = begin();
    assertThat(poll(gate, 5, PASSES).reason()).isEmpty();
    assertThat(poll(gate, 40, REFUSED).isFailure()).isFalse();
    assertThat(poll(gate, 5, FAILS).isFailure()).isFalse();
    assertThat(poll(gate, 5, PASSES).reason()).isEmpty();
    assertThat(poll(gate, 5, REFUSED).isFailure()).as("a later crash").isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCrashLoopFailsButRepeatedRegistrationsDoNot(boolean crashes) {
    deregister();
    startWithTtl(8081);
    HealthGate gate = begin();
    for (int i = 0; i < 4; i++) {
      startWithTtl(crashes ? 8082 + i : 8081);
      assertThat(poll(gate, 2, PASSES).isFailure()).isEqualTo(crashes && i == 3);
    }
  }

  @Test
  void waitsForAServiceThatDrainedItselfForItsRestart() {
    HealthGate gate = begin();
    assertThat(poll(gate, 3, PASSES).reason()).isEmpty();
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(poll(gate, 60, PASSES).reason()).contains("0 of 1", "drained");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void acceptsALaterDrainOnlyOfAHealthyService(boolean isHealthy) {
    HealthGate gate = begin();
    assertThat(poll(gate, 31, PASSES).reason()).isEmpty();
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(poll(gate, 3, isHealthy ? PASSES : REFUSED).isFailure()).isFalse();
    deregister();
    assertThat(gate.result(/* isUsed= */ true).reason().isEmpty()).isEqualTo(isHealthy);
  }

  @Test
  void onlyTheRollbackWaitsForAServiceThatIsMeantToStop() {
    HealthGate gate = begin();
    gate.acceptStopped(Set.of("shop/web"));
    assertThat(poll(gate, 5, FAILS).reason()).isEmpty();
    services.registrar().crashed("web-8080", "status 3");
    deregister();
    assertThat(poll(gate, 1, PASSES).reason()).isEmpty();
    gate.rolledBack();
    gate.begin();
    assertThat(gate.result(/* isUsed= */ true)).isEqualTo(MISSING);
  }
}
