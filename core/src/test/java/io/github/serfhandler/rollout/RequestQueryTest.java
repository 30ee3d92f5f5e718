package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.rollout.RequestQuery.Phase;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import io.github.serfhandler.rollout.RequestReport.NodeState;
import io.github.serfhandler.rollout.RequestReport.State;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RequestQueryTest {
  @Test
  void keepsTheFirstNodesOfALargeBatch() {
    Map<String, UpdatedNode> nodes = new LinkedHashMap<>();
    for (int i = 999; i >= 0; i--) {
      nodes.put("web" + i, new UpdatedNode(12_000, 5000, Phase.CURRENT));
    }
    byte[] payload = new RequestQuery(nodes).payload();
    assertThat(payload).hasSizeLessThan(510);
    assertThat(RequestQuery.parse(payload).nodes())
        .hasSizeGreaterThan(14)
        .containsEntry("web999", nodes.get("web999"));
  }

  @Test
  void keepsTheWorstOfManyReports() {
    List<RequestReport> reports = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      NodeState worst =
          new NodeState("web1", i == 500 ? State.OUTLIER : State.NORMAL, new FailureRate(1, 2));
      reports.add(
          new RequestReport(
              "shop/s" + i,
              worst,
              new FailureRate(3, 4),
              new FailureRate(5, 6),
              new FailureRate(7, 8),
              new FailureRate(9, 10)));
    }
    byte[] payload = RequestReport.payload(reports);
    assertThat(payload).hasSizeLessThan(810);
    assertThat(RequestReport.parse(payload)).startsWith(reports.get(500));
  }

  @Test
  void boundsImpossibleCounts() {
    String response = "[[], ['shop/web', 'web1', 'new', 0, 0, 9, 3, -1, -1, 0, 0, 0, 0]]";
    RequestReport report = RequestReport.parse(response.replace('\'', '"').getBytes(UTF_8)).get(0);
    assertThat(report.worst().state()).isEqualTo(State.NORMAL);
    assertThat(report.seen()).isEqualTo(new FailureRate(3, 3));
    assertThat(report.warm()).isEqualTo(FailureRate.NONE);
  }

  @Test
  void marksAResponseWithoutAddingADoubt() {
    byte[] plain = ReachabilityQuery.answer(List.of());
    byte[] marked = RequestQuery.markObserver(plain, RequestQuery.NAME);
    assertThat(RequestQuery.isFromObserver(plain, RequestQuery.NAME)).isFalse();
    assertThat(RequestQuery.isFromObserver(marked, RequestQuery.NAME)).isTrue();
    assertThat(ReachabilityQuery.doubts(marked)).isEmpty();
  }
}
