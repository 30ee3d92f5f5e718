package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static io.github.serfhandler.testing.FrozenMessages.FOURTH;
import static io.github.serfhandler.testing.FrozenMessages.NINTH;
import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ReleaseProbe;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.ConsumerVerdict;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.reachability.ReachabilityTrackerTest;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.PerRelease;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Reads and writes the tags of released nodes and their messages about status, drains and
 * reachability. Several decisions depend on the sentences in these messages.
 */
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenStatusMessagesTest {
  private final Snapshot snapshot;
  private final FrozenMessages release;

  FrozenStatusMessagesTest(FrozenMessages release) {
    this.release = release;
    this.snapshot = ReachabilityTrackerTest.snapshot(release.members().toArray(Member[]::new));
  }

  private ConsumerReports uses(String part) {
    return ConsumerReports.parse(
        Map.of("m1", release.find(ConsumerReports.QUERY, "response", part).payload()));
  }

  private Reason notYet(String part) {
    return ResponseToken.NOT_YET
        .read(release.find(DrainAckQuery.NAME, "response", part).text())
        .map(LegacyReasons::readDrainAck)
        .orElseThrow();
  }

  private DownReasons reasons(String node, String part) {
    return new DownReasons(
        Map.of(node, DownReasons.parse(release.find(DownReasons.QUERY, "response", part).bytes())));
  }

  private Reason reason(String part) {
    return reasons("any", part).byNode().values().stream()
        .flatMap(byService -> byService.values().stream())
        .filter(reason -> LegacyReasons.write(reason).contains(part))
        .findFirst()
        .orElseThrow();
  }

  private Instance instance(String service) {
    return snapshot.view().instances("shop", service).get(0);
  }

  @Test
  void readsTheTags() {
    Node node = snapshot.node("m2").orElseThrow();
    assertThat(snapshot.catalog().nodes()).allMatch(one -> one.problems().isEmpty());
    assertThat(node.services())
        .extracting(
            ServiceRegistration::toString, ServiceRegistration::down, ServiceRegistration::starting)
        .contains(
            tuple("shop/web:8080", false, false),
            tuple("shop/remote:192.0.2.22:8082", false, false),
            tuple("shop/app:8080", true, false),
            tuple("shop/new:8084", true, true));
    assertThat(instance("web").source().weight()).isEqualTo(50);
    assertThat(instance("web").source().check()).isEqualTo("/missing");
    assertThat(node.zone()).isEqualTo(release.compareTo(SIXTH) < 0 ? "" : "paris");
  }

  @Test
  void readsAndWritesTheStatusOfNodes() {
    List<NodeStatus> all = new ArrayList<>();
    for (Message frozen : release.all(NodeStatus.QUERY, "response")) {
      if (frozen.text().contains("\"keyring\":")) {
        continue; // See FrozenMembershipTest.
      }
      NodeStatus status = NodeStatus.parse(frozen.bytes());
      // An unknown severity, kind or command of a remedy would be replaced.
      assertThat(status.payload()).asString(UTF_8).isEqualTo(frozen.text());
      all.add(status);
    }
    assertThat(all)
        .anyMatch(NodeStatus::isConsumer)
        .anyMatch(one -> one.failed().names().equals(List.of("m5")));
    assertThat(all.stream().flatMap(one -> one.problems().stream()))
        .extracting(Problem::severity, Problem::kind, Problem::about, Problem::code)
        .contains(
            tuple(
                Problem.Severity.CRITICAL,
                Problem.Kind.REACH,
                "shop/closed",
                release == FOURTH ? ProblemCode.OTHER : ProblemCode.INSTANCE_UNREACHABLE));
    assertThat(all.stream().flatMap(one -> one.rollouts().stream()))
        .extracting(one -> one.key().toString(), RolloutProgress::version, RolloutProgress::from)
        .contains(tuple("shop/limits", 2L, "m1"));
  }

  @Test
  void writesTheSameListsOfMembers() {
    assertThat(FailedMembers.of(snapshot.catalog()).payload())
        .isEqualTo(release.find(FailedMembers.QUERY, "response", "m5").bytes());
    assertThat(SerfOnlyNodes.answer(snapshot.catalog(), KnownNodes.NONE, 0))
        .isEqualTo(release.find(SerfOnlyNodes.QUERY, "response", "").bytes());
  }

  @Test
  void readsAndWritesWhichServicesNodesUse() {
    for (Message frozen : release.all(ConsumerReports.QUERY, "query")) {
      // The parser raises a {@code proof} age of zero to one second.
      assertThat(DependencyQuery.parse(frozen.bytes()).payload())
          .asString(UTF_8)
          .isEqualTo(frozen.text().replace("\"proof\":0", "\"proof\":1000"));
    }
    for (Message frozen : release.all(ConsumerReports.QUERY, "response")) {
      ConsumerReports uses = ConsumerReports.parse(Map.of("m1", frozen.payload()));
      assertThat(
              ConsumerReports.answer(
                  requireNonNull(uses.uses().get("m1")), Set.of(), !uses.pending().isEmpty()))
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
    assertThat(uses("HAProxy").of("shop/web"))
        .containsExactly(
            new ConsumerReport(
                "m1",
                "HAProxy",
                "shop/web",
                1,
                0,
                new TreeMap<>(
                    Map.of("m2", Reason.of(Code.BAD_RESPONSE, "", "with the status 404"))),
                false,
                false,
                /* omitsNodes= */ false));
  }

  @ParameterizedTest
  @CsvSource({
    "shop/web, serf-handler why",
    "shop/remote, announce an address",
    "shop/closed, listen on all addresses"
  })
  void choosesTheRemedyByTheReasonOfTheConsumer(String service, String remedy) {
    List<ConsumerReport> users = uses("HAProxy").of(service);
    assertThat(users.get(0).problem(users).remedy()).contains(remedy);
  }

  @Test
  void readsAndWritesReachabilityChecks() {
    for (Message frozen : release.all(ReachabilityQuery.NAME, "query")) {
      assertThat(ReachabilityQuery.parse(frozen.bytes()).payload()).isEqualTo(frozen.bytes());
    }
    List<UnconfirmedTarget> all = new ArrayList<>();
    for (Message frozen : release.all(ReachabilityQuery.NAME, "response")) {
      List<UnconfirmedTarget> doubts = ReachabilityQuery.doubts(frozen.bytes());
      assertThat(ReachabilityQuery.answer(doubts)).asString(UTF_8).isEqualTo(frozen.text());
      all.addAll(doubts);
    }
    assertThat(all)
        .extracting(
            UnconfirmedTarget::node,
            one -> LegacyReasons.writeDoubt(one.reason()),
            UnconfirmedTarget::isFailure)
        .contains(
            tuple("m2", "shop/closed at 127.0.0.2:8081: connection refused", true),
            tuple("m2", "shop/web at 127.0.0.2:8080: connecting", false));
  }

  @Test
  void readsAndWritesTheQueriesOfADrain() {
    for (Message frozen : release.all(DrainAckQuery.NAME, "query")) {
      assertThat(DrainAckQuery.parse(frozen.bytes()).payload()).isEqualTo(frozen.bytes());
    }
    assertThat(release.all(DrainAckQuery.NAME, "response"))
        .anyMatch(frozen -> frozen.text().equals(ResponseToken.OK))
        .allMatch(frozen ->
            frozen.text().equals(ResponseToken.OK)
                || frozen.text().equals(ReleaseProbe.RESPONSE)
                || ResponseToken.NOT_YET.read(frozen.text()).isPresent());

    DrainAckQuery drain =
        DrainAckQuery.parse(release.find(DrainAckQuery.NAME, "query", "shop/pair").bytes());
    boolean countsConnections = release.compareTo(NINTH) >= 0;
    assertThat(drain)
        .isEqualTo(new DrainAckQuery("m2", List.of("shop/pair:8080"), false, countsConnections));
    assertThat(notYet("stays in use")).isEqualTo(Reason.of(Code.FAIL_OPEN, "shop/pair:8080", ""));
    assertThat(drain.answer(snapshot, () -> Reason.NONE))
        .isEqualTo(release.find(DrainAckQuery.NAME, "response", "stays in use").text());
  }

  @Test
  void decidesByTheSentencesWhetherAnInstanceIsUnreachable() {
    ConsumerReports uses = uses("HAProxy");
    assertThat(
            ConsumerVerdict.failure(
                instance("closed"), uses, Map.of("m1", notYet("shop/closed at"))))
        .contains("connection refused");
    if (release != FIFTH) { // Its messages lack this sentence.
      assertThat(ConsumerVerdict.failure(instance("web"), uses, Map.of("m1", notYet("shop/web: "))))
          .contains("status 404");
    }
    assertThat(ConsumerVerdict.failure(instance("web"), uses, Map.of("m1", notYet(": connecting"))))
        .isEmpty();
    assertThat(ConsumerVerdict.isUnreached(notYet("stays in use"))).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"by root, true", "new disks, true", "set by hand, true", "check failed, false"})
  void decidesByTheReasonWhetherAnOutageIsPlanned(String part, boolean isPlanned) {
    assertThat(reason(part).isPlanned()).isEqualTo(isPlanned);
  }

  @PerRelease(except = SIXTH)
  void treatsARecoveryAsPlanned() {
    assertThat(reason("works again").isPlanned()).isTrue();
  }

  @Test
  void treatsAnInstanceThatAwaitsItsCheckAsAPlannedOutage() {
    byte[] response = FOURTH.find(DownReasons.QUERY, "response", "returns after").bytes();
    assertThat(DownReasons.parse(response).values())
        .anyMatch(reason -> reason.code() == Code.AWAITING_CHECK && reason.isPlanned());
  }

  @Test
  void readsTheStartOfADrainFromItsReason() {
    Instant since =
        Instant.parse(
            switch (release) {
              case FOURTH -> "2026-12-26T13:48:28Z";
              case FIFTH -> "2026-12-28T05:47:03Z";
              case SIXTH -> "2026-12-30T07:57:09Z";
              case SEVENTH -> "2026-12-31T19:20:53Z";
              case EIGHTH -> "2027-01-02T03:29:17Z";
              case NINTH -> "2027-01-04T18:02:53Z";
            });
    DownReasons reasons = reasons("m1", "by root");
    assertThat(
            ForgottenDrains.of(
                snapshot.catalog(),
                reasons,
                Set.of(),
                since.plus(Duration.ofHours(23)).toEpochMilli()))
        .singleElement()
        .returns("drained: shop/pair", Problem::text);
    assertThat(
            ForgottenDrains.of(
                snapshot.catalog(),
                reasons,
                Set.of(),
                since.plus(Duration.ofHours(25)).toEpochMilli()))
        .singleElement()
        .satisfies(problem -> assertThat(problem.nodes()).containsExactly("m1"));
  }

  @Test
  void advisesToUndrainOnlyWhatIsDrained() {
    ClusterProblems.Evidence evidence =
        new ClusterProblems.Evidence(reasons("m2", "shop/job"), KnownNodes.NONE, Map.of());
    assertThat(ClusterProblems.of(snapshot, evidence, 0))
        .extracting(Problem::remedy)
        .anyMatch(remedy -> remedy.endsWith("undrain shop/job"))
        .noneMatch(remedy -> remedy.endsWith("undrain shop/app"));
  }

  @Test
  void recognisesANodeWhoseServicesAreAllDrained() {
    Node node = snapshot.node("m1").orElseThrow();
    assertThat(node.down()).isNotEmpty();
    Catalog catalog =
        snapshot
            .catalog()
            .with(
                List.of(
                    node.with(
                        service -> service.withReason(LegacyReasons.write(reason("by root"))))));
    assertThat(AbsentNodes.drained(catalog, Set.of("m1", "m2"))).containsExactly("m1");
  }
}
