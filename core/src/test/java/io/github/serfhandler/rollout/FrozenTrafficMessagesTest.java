package io.github.serfhandler.rollout;

import static io.github.serfhandler.testing.FrozenMessages.EIGHTH;
import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads and writes the messages in which released load balancers report their requests. */
class FrozenTrafficMessagesTest {
  private static final String REQUESTS = "traffic/" + RequestQuery.NAME;

  @Test
  void readsAndWritesTheQueries() {
    for (Message frozen : SEVENTH.all(REQUESTS, "query")) {
      // The parser turns every negative age into -1.
      assertThat(RequestQuery.parse(frozen.bytes()).payload())
          .asString(UTF_8)
          .isEqualTo(frozen.text().replaceAll("-[0-9]+", "-1"));
    }
    assertThat(RequestQuery.parse(SEVENTH.find(REQUESTS, "query", "rolled_back").bytes()).nodes())
        .containsEntry(
            "m4", new RequestQuery.UpdatedNode(14001, 7920, RequestQuery.Phase.ROLLED_BACK));
  }

  @Test
  void readsAndWritesTheReports() {
    for (Message frozen : SEVENTH.all(REQUESTS, "response")) {
      assertThat(RequestReport.payload(RequestReport.parse(frozen.bytes())))
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
    assertThat(RequestReport.parse(SEVENTH.find(REQUESTS, "response", "outlier").bytes()))
        .containsExactly(
            new RequestReport(
                "shop/web",
                new RequestReport.NodeState(
                    "m4", RequestReport.State.OUTLIER, new FailureRate(45, 48)),
                /* seen= */ new FailureRate(45, 48),
                /* warm= */ new FailureRate(3, 3),
                /* past= */ new FailureRate(0, 868),
                /* others= */ new FailureRate(0, 96)));
  }

  @Test
  void readsAndWritesTheMarkOfALoadBalancer() {
    byte[] marked = SEVENTH.find("traffic/service_reach", "response", RequestQuery.NAME).bytes();
    byte[] plain = ReachabilityQuery.answer(ReachabilityQuery.doubts(marked));
    assertThat(RequestQuery.isFromObserver(marked, RequestQuery.NAME)).isTrue();
    assertThat(RequestQuery.isFromObserver(plain, RequestQuery.NAME)).isFalse();
    assertThat(RequestQuery.markObserver(plain, RequestQuery.NAME)).isEqualTo(marked);
  }

  @ParameterizedTest
  @EnumSource(from = "EIGHTH")
  void readsAndWritesTheTrafficOfABatch(FrozenMessages release) {
    String name = "traffic/" + TrafficQuery.NAME;
    for (Message frozen : release.all(name, "query")) {
      assertThat(TrafficQuery.parse(frozen.bytes()).payload())
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
    for (Message frozen : release.all(name, "response")) {
      assertThat(TrafficReport.parse(frozen.bytes()).payload())
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
    assertThat(TrafficQuery.parse(release.find(name, "query", "\"n\":1").bytes()).nodes())
        .containsExactly(Aliases.of("m4"));
    assertThat(TrafficReport.parse(release.find(name, "response", "outlier").bytes()).seen())
        .isEqualTo(release == EIGHTH ? new FailureRate(39, 54) : new FailureRate(42, 53));
    byte[] marked = release.find("traffic/service_reach", "response", TrafficQuery.NAME).bytes();
    assertThat(RequestQuery.isFromObserver(marked, TrafficQuery.NAME)).isTrue();
  }

  @ParameterizedTest
  @EnumSource(from = "SEVENTH")
  void readsAndWritesTheProblemsInStatusResponses(FrozenMessages release) {
    List<Problem> problems = new ArrayList<>();
    for (Message frozen : release.all("traffic/" + NodeStatus.QUERY, "response")) {
      if (!frozen.text().contains("\"keyring\":")) { // See FrozenMembershipTest.
        NodeStatus status = NodeStatus.parse(frozen.bytes());
        assertThat(status.payload()).asString(UTF_8).isEqualTo(frozen.text());
        problems.addAll(status.problems());
      }
    }
    assertThat(problems)
        .extracting(Problem::code, Problem::severity)
        .contains(
            tuple(ProblemCode.INSTANCE_OUTLIER, Problem.Severity.WARNING),
            tuple(ProblemCode.REQUESTS_FAILING, Problem.Severity.CRITICAL));
  }
}
