package io.github.serfhandler.app.commands.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class HealthyWaitTest {
  private static final long SECOND = 1_000_000_000L;
  private static final ClusterReport WELL = report(/* isInDoubt= */ false);

  private final HealthyWait wait = new HealthyWait(0);

  private static ClusterReport report(boolean isInDoubt, String... pending) {
    ConsumerReport use =
        new ConsumerReport(
            "lb1",
            "",
            "shop/web",
            3,
            3,
            new TreeMap<>(),
            false,
            isInDoubt,
            /* omitsNodes= */ false);
    ConsumerReports uses =
        new ConsumerReports(Map.of("lb1", List.of(use)), Set.of(), Set.of(pending));
    return new ClusterReport(List.of(), 4, 1, 4, List.of(), uses);
  }

  @Test
  void needsConnectionsFromTheTimeInWhichAllIsWell() {
    assertThat(wait.maxCheckAge(0)).contains(Duration.ZERO);
    assertThat(wait.isOver(WELL.with(List.of(Problem.warning(Kind.NODE, "x"))), SECOND)).isFalse();
    assertThat(wait.maxCheckAge(2 * SECOND)).isEmpty();
    assertThat(wait.isOver(WELL, 7 * SECOND)).as("nobody was asked to connect").isFalse();
    assertThat(wait.maxCheckAge(8 * SECOND)).contains(Duration.ofSeconds(7));
    assertThat(wait.isOver(report(false, "lb1"), 8 * SECOND)).isFalse();
    assertThat(wait.isOver(report(true), 9 * SECOND)).isFalse();
    assertThat(wait.isOver(WELL, 10 * SECOND)).isTrue();
  }

  @Test
  void waitsForRebootsAndStartsButNotForOtherNotes() {
    Problem drained = Problem.note(ProblemCode.INSTANCE_DRAINED, "drained");
    assertThat(HealthyWait.withRestarts(WELL.with(List.of(drained))).isHealthy()).isTrue();

    for (ProblemCode code : List.of(ProblemCode.NODE_REBOOTING, ProblemCode.INSTANCE_RESTARTING)) {
      Problem restart = Problem.note(code, "restarting").on(List.of("web1"));
      ClusterReport report = HealthyWait.withRestarts(WELL.with(List.of(drained, restart)));

      assertThat(wait.isOver(report, 60 * SECOND)).isFalse();
      assertThat(HealthyWait.result(report).isHealthy()).isFalse();
      assertThat(report.problems().get(0).nodes()).containsExactly("web1");
    }
  }

  @Test
  void waitsFiveSeconds() {
    assertThat(wait.isOver(WELL, 4 * SECOND)).isFalse();
    assertThat(wait.isOver(WELL, 5 * SECOND)).isTrue();
  }

  @Test
  void failsAtTheTimeoutIfAConnectionHasFailed() {
    assertThat(HealthyWait.result(WELL).isHealthy()).isTrue();
    assertThat(HealthyWait.result(report(true)).isHealthy()).isFalse();
  }

  @Test
  void aLongPauseAfterAProblemIsNoEvidenceOfHealth() {
    ClusterReport unwell =
        WELL.with(List.of(Problem.warning(Kind.NODE, "x").on(List.of("a", "b"))));
    assertThat(HealthyWait.openProblems(unwell)).isEqualTo(2);
    assertThat(wait.isOver(unwell, 0)).isFalse();
    wait.resumed(9 * SECOND);
    assertThat(wait.isOver(WELL, 9 * SECOND)).isFalse();
    wait.resumed(10 * SECOND);
    assertThat(wait.isOver(WELL, 10 * SECOND)).isFalse();
    assertThat(wait.isOver(WELL, 14 * SECOND)).isTrue();
  }
}
