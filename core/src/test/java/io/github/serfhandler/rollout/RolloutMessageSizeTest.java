package io.github.serfhandler.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.rollout.Finding.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the messages of a rolling update with 1,000 nodes and names of 63 characters. */
class RolloutMessageSizeTest {
  private static final String SERVICE = name(0) + "/" + name(1);
  private static final int RESPONSE_BYTES = 1024 - 51 - 63;
  private static final Reason REFUSED =
      Reason.unreachable(SERVICE, "10.0.0.1:80", Reason.of(Reason.Code.REFUSED));

  private static String name(int number) {
    return "n%062d".formatted(number);
  }

  @Test
  void theLargestTrafficQueryFits() {
    TrafficQuery query =
        new TrafficQuery(
            name(0),
            Aliases.of("u"),
            "zzz",
            10_000,
            new RequestQuery.UpdatedNode(86_000_000, 86_000_000, RequestQuery.Phase.ROLLED_BACK),
            10_000,
            Collections.nCopies(TrafficQuery.MAX_NODES, Aliases.of("n")),
            AcceptedEffects.parse(
                List.of(SERVICE + ":stopped", name(0) + "/" + "s".repeat(40) + ":4xx")),
            Optional.of(Aliases.of("c")));
    assertThat(query.payload())
        .hasSizeLessThan(Publisher.Limits.DEFAULT.roomInQuery(TrafficQuery.NAME, name(0)));
    assertThat(TrafficQuery.parse(query.payload())).isEqualTo(query);
  }

  @Test
  void aTrafficReportKeepsTheWorstAndSaysThatItIsIncomplete() {
    FailureRate rate = new FailureRate(100_000_000, 1_000_000_000);
    List<Finding> findings = new ArrayList<>();
    List<RequestReport> services = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      String node = Aliases.of(name(i));
      findings.add(
          new Finding(
              i == 700 ? Kind.CERTAIN : i % 2 == 0 ? Kind.UNCERTAIN : Kind.EXCUSED,
              SERVICE,
              Effect.ERRORS,
              Optional.of(node),
              rate,
              rate,
              rate,
              false));
      services.add(
          new RequestReport(
              SERVICE,
              new RequestReport.NodeState(
                  node, i == 800 ? RequestReport.State.OUTLIER : RequestReport.State.NORMAL, rate),
              rate,
              rate,
              rate,
              rate));
    }
    List<String> idle = findings.stream().flatMap(one -> one.node().stream()).toList();
    byte[] payload =
        new TrafficReport(1000, List.of(), rate, findings, services, idle, true, true).payload();
    assertThat(payload).hasSizeLessThan(RESPONSE_BYTES);
    TrafficReport report = TrafficReport.parse(payload);
    assertThat(report.isComplete()).isFalse();
    assertThat(report.findings()).startsWith(findings.get(700));
    assertThat(report.services()).startsWith(services.get(800));
    assertThat(report.idle()).isEqualTo(idle.subList(0, 20));
  }

  @Test
  void excusedFindingsFillOnlyTheRestOfAReportInAFieldThatEarlierReleasesIgnore() {
    FailureRate rate = new FailureRate(1, 10);
    Finding excused =
        new Finding(Kind.EXCUSED, SERVICE, Effect.SLOW, Optional.of("n"), rate, rate, rate, true);
    List<Finding> findings = new ArrayList<>(Collections.nCopies(100, excused));
    findings.add(excused.as(Kind.UNCERTAIN));
    byte[] payload =
        new TrafficReport(1, List.of(), rate, findings, List.of(), List.of(), true, true).payload();
    assertThat(payload).hasSizeLessThan(RESPONSE_BYTES);
    assertThat(JsonValue.parseMessage(payload).asObject().required("worse").asArray().elements())
        .hasSize(1);
    TrafficReport report = TrafficReport.parse(payload);
    assertThat(report.findings()).contains(excused, excused.as(Kind.UNCERTAIN));
    assertThat(report.isComplete()).isTrue();
  }

  @Test
  void aConsumerSaysThatItHasFurtherDoubts() {
    byte[] response =
        ReachabilityQuery.answer(
            IntStream.range(0, 1000)
                .mapToObj(i -> new UnconfirmedTarget(name(i), REFUSED, 9, true))
                .toList());
    response =
        RequestQuery.markObserver(
            RequestQuery.markObserver(response, RequestQuery.NAME), TrafficQuery.NAME);
    assertThat(response).hasSizeLessThan(RESPONSE_BYTES);
    assertThat(ReachabilityQuery.doubts(response))
        .last()
        .returns("", UnconfirmedTarget::node)
        .returns(9L, UnconfirmedTarget::seconds);
  }

  /** The simulated host rejects every message that Serf would drop. */
  @Tag("simulation")
  @Test
  void consumersAndLoadBalancersAreAskedAboutEveryNode() throws InterruptedException {
    SimulatedRollout cluster = new SimulatedRollout(0, 1, 1);
    for (int i = 0; i < 1000; i++) {
      cluster.add(new SimulatedNode(name(i), List.of("web"), SimulatedRollout.OLD, cluster));
    }
    SimulatedHost host = new SimulatedHost(name(0), cluster);
    Set<String> checked = new HashSet<>();
    Set<String> watched = new HashSet<>();
    UpdateWatches watches = new UpdateWatches();
    host.users =
        query -> {
          checked.addAll(query.seconds().keySet());
          return Map.of(name(0), List.of());
        };
    host.balancer =
        query -> {
          watched.addAll(query.nodes());
          return Optional.of(watches.report(query, List.of(), cluster.now));
        };
    RolloutCoordinator coordinator =
        RolloutCoordinator.of(
            host,
            new RolloutCoordinator.Options(
                Rollout.SOAK,
                Rollout.TIMEOUT,
                Rollout.ROUND,
                Publisher.Limits.DEFAULT,
                Optional.empty(),
                List.of(),
                AcceptedEffects.NONE),
            new RolloutCoordinator.Observer() {},
            Update.of(SimulatedRollout.KEY, 14, JsonObject.EMPTY));
    for (Optional<Duration> pause = coordinator.step();
        pause.isPresent();
        pause = coordinator.step()) {
      cluster.runTo(cluster.now + pause.get().toNanos());
    }
    assertThat(coordinator.rollout().failure()).isEmpty();
    assertThat(coordinator.verification().gaps()).isEmpty();
    assertThat(checked).hasSize(1000);
    assertThat(watched).hasSize(1000);
  }
}
