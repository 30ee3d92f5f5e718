package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class OverloadSymptomsTest {
  private static final Problem OVERLOAD =
      Problem.warning(ProblemCode.GOSSIP_OVERLOADED, "overloaded");
  private static final Problem SILENT =
      Problem.critical(ProblemCode.DAEMON_UNAVAILABLE, "silent").on(List.of("db1"));

  private final ProblemList list = new ProblemList(Clock.systemUTC());

  @Test
  void showsOneProblemForManyNodesAndKeepsUnrelatedOnes() {
    List<Problem> found =
        new ArrayList<>(List.of(SILENT, Problem.warning(ProblemCode.DISK_NEARLY_FULL, "full")));
    for (int i = 0; i < 300; i++) {
      found.add(OVERLOAD.on(List.of("web" + i)));
      found.add(Problem.warning(ProblemCode.RECORD_MISSING, "missing " + i).on(List.of("web" + i)));
    }
    list.others("cluster", () -> found);
    List<Problem> shown = list.evaluate("lb1");
    assertThat(shown)
        .extracting(Problem::code)
        .containsExactly(ProblemCode.GOSSIP_OVERLOADED, ProblemCode.DISK_NEARLY_FULL);
    assertThat(shown.get(0).severity()).isEqualTo(Problem.Severity.CRITICAL);
    assertThat(shown.get(0).nodes()).hasSize(301).contains("db1");
  }

  @Test
  void oneOverloadedNodeElsewhereDoesNotExplainAnotherNodesSilence() {
    list.others("cluster", () -> List.of(SILENT, OVERLOAD.on(List.of("web1"))));
    assertThat(list.evaluate("lb1"))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.DAEMON_UNAVAILABLE, ProblemCode.GOSSIP_OVERLOADED);
  }

  @Test
  void otherNodesReceiveTheUnmergedProblem() {
    list.own("budget", () -> List.of(OVERLOAD));
    list.others("cluster", () -> List.of(SILENT));
    assertThat(list.evaluate("lb1")).hasSize(1);
    assertThat(list.lastOwn()).extracting(Problem::statement).containsExactly(OVERLOAD.statement());
  }

  @Test
  void anIsolatedNodeDoesNotReportItsLateProbesAsOverload() {
    list.own("node", () -> List.of(OVERLOAD, Problem.critical(ProblemCode.NODE_ISOLATED, "alone")));
    assertThat(list.evaluate("lb1"))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.NODE_ISOLATED);
  }
}
