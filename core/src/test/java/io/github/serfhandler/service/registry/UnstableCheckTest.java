package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnstableCheckTest {
  @ParameterizedTest
  @CsvSource({
    "FFP, 0, true",
    "HHP, 0, true",
    "FFP, 3, true",
    "FFFFFFFFP, 10, true",
    "FPP, 0, false",
    "F, 0, false",
    "FFFFFFFFPPPPPPPPPPPP, 10, false"
  })
  @Tag("slow")
  void reportsOnlyRepeatedFailuresOfAHealthyCheck(String responses, int fall, boolean expected) {
    CheckedNode node = new CheckedNode(Map.of(), fall);
    node.respond(responses);
    boolean isReported = false;
    for (int i = 0; i < 200; i++) {
      node.run(1);
      boolean wasReported = isReported;
      isReported = !node.services.warnings().unstableChecks().isEmpty();
      assertThat(wasReported && !isReported).as("the warning flaps").isFalse();
    }
    assertThat(isReported).isEqualTo(expected);
  }

  private static CheckedNode unstable() {
    CheckedNode node = new CheckedNode();
    node.respond("FFP");
    node.run(36);
    return node;
  }

  @Test
  void namesTheServiceAndMasksTheOutput() {
    assertThat(unstable().services.warnings().unstableChecks())
        .singleElement()
        .returns(ProblemCode.CHECK_UNSTABLE, Problem::code)
        .returns("shop/web", Problem::about)
        .returns(
            "the check service:shop/web:80 fails most of its runs, but not 3 in a row; last failure: 500 dsn=***",
            Problem::reason);
  }

  @Test
  void theWarningEndsAfterARecovery() {
    CheckedNode node = unstable();
    node.respond("P");
    node.run(60);
    assertThat(node.services.warnings().unstableChecks()).isEmpty();
  }

  @Test
  void aDrainEndsTheWarning() {
    CheckedNode node = unstable();
    node.services.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(node.services.warnings().unstableChecks()).isEmpty();
  }

  @Test
  void onlyAnUnstableCheckSchedulesTheProblems() {
    CheckedNode node = new CheckedNode();
    LocalServices services = node.services;
    CheckTracker check = services.checked().get(0).checks.all().iterator().next();
    List<List<Problem>> runs = new ArrayList<>();
    Reactions tasks = new Reactions(() -> 0, () -> {});
    tasks.add(
        "problems",
        Duration.ZERO,
        services.changes,
        () -> {
          runs.add(services.warnings().unstableChecks());
        });

    for (int result : "PPPFFPFFPFFP".chars().toArray()) {
      HealthStatus status = result == 'P' ? HealthStatus.PASSING : HealthStatus.CRITICAL;
      services.checkLoop().finish(check, CheckResult.of(status, ""));
      long unused = tasks.run();
    }

    assertThat(runs).extracting(List::size).containsExactly(0, 1);
  }
}
