package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Preview;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.KeyringState;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.rollout.Window;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.VirtualTime;
import io.github.serfhandler.testkit.ManualClock;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.Executable;

/**
 * Tests each of the {@link Queries} with 1,000 nodes and names of 63 characters: a message fits
 * Serf's limits, and is either complete or says that it is not.
 */
class QuerySizeTest {
  private static final List<String> NAMES =
      IntStream.range(0, 1000).mapToObj(i -> "n%062d".formatted(i)).toList();
  private static final String NAME = NAMES.get(0);
  private static final List<String> SERVICES = NAMES.stream().map(one -> one + "/" + one).toList();
  private static final String SERVICE = SERVICES.get(0);
  private static final String TEXT = "€".repeat(1000);
  private static final long NUMBER = Version.MAX_NUMBER;

  /** Serf's limit, less the header of a response and the name of its sender. */
  private static final int RESPONSE_BYTES = ClusterQuery.MAX_ANSWER_BYTES - 51 - NAME.length();

  /** The queries that {@code RolloutMessageSizeTest} covers. */
  private static final Set<QueryType<?, ?>> OF_ROLLOUTS =
      Set.of(Queries.REACHABILITY, Queries.REQUESTS, Queries.TRAFFIC, Queries.Config.BATCH);

  private final Map<QueryType<?, ?>, Executable> rows =
      Map.of(
          Queries.STATUS, this::status,
          Queries.SUSPECT, this::suspect,
          Queries.DOWN_REASONS, this::downReasons,
          Queries.FAILED_MEMBERS, this::failedMembers,
          Queries.HANDLER_NODES, this::handlerNodes,
          Queries.DRAIN_ACK, this::drainAck,
          Queries.DEPENDENCIES, this::dependencies,
          Queries.Config.STATUS, this::configStatus,
          Queries.Config.PREVIEW, this::preview);

  @TestFactory
  List<DynamicTest> everyQuery() throws IllegalAccessException {
    List<DynamicTest> tests = new ArrayList<>();
    for (Class<?> holder : Queries.class.getNestMembers()) {
      for (Field field : holder.getFields()) {
        if (field.get(null) instanceof QueryType<?, ?> type && !OF_ROLLOUTS.contains(type)) {
          tests.add(
              DynamicTest.dynamicTest(
                  type.name(), Objects.requireNonNull(rows.get(type), "add a row for " + field)));
        }
      }
    }
    return tests;
  }

  private static Catalog members(MemberStatus status) {
    return Catalog.of(
        IntStream.range(0, NAMES.size())
            .mapToObj(i ->
                member(
                    NAMES.get(i),
                    "10.0.%d.%d".formatted(i / 250, 1 + i % 250),
                    i == 0 ? MemberStatus.ALIVE : status))
            .toList());
  }

  private static Snapshot snapshot() {
    return new Snapshot("asker", members(MemberStatus.ALIVE), View.EMPTY, Map.of());
  }

  private static <Q> Q sent(QueryType<Q, ?> type, Q request) {
    byte[] payload = type.requestEncoder().apply(request);
    assertThat(payload)
        .hasSizeLessThanOrEqualTo(Publisher.Limits.DEFAULT.roomInQuery(type.name(), NAME));
    return type.requestDecoder().apply(payload);
  }

  private static byte[] fitting(byte[] response) {
    assertThat(Payload.of(response).size()).isLessThanOrEqualTo(RESPONSE_BYTES);
    return response;
  }

  private static <R> R received(QueryType<?, R> type, byte[] response) {
    return type.response(NAME, Payload.of(fitting(response))).orElseThrow();
  }

  private void status() {
    Map<String, NodeStatus.Keys> keys = new HashMap<>();
    NAMES.forEach(one -> keys.put(one, new NodeStatus.Keys("a1b2c3d4", NUMBER, 999, false)));
    RolloutProgress rollout =
        new RolloutProgress(Key.parse(SERVICE), NUMBER, 1000, 1000, NAME, false)
            .at(
                new RolloutProgress.NodeState(
                    Window.position(NAME, Key.parse(SERVICE), true), 1000));
    NodeStatus status =
        received(
            Queries.STATUS,
            NodeStatus.of(
                    "10.10.10-SNAPSHOT",
                    Collections.nCopies(200, Problem.warning(ProblemCode.CHECK_WARNING, TEXT)),
                    members(MemberStatus.FAILED),
                    KnownNodes.NONE,
                    keys,
                    "12345678",
                    List.of(rollout, new RolloutProgress(rollout.key(), 1, 1, 1, NAME, true)))
                .withObservations(true, Map.of("abcd1234", NUMBER))
                .payload());
    assertThat(status.failed().more()).isTrue();
    assertThat(status.flags())
        .containsOnly(NodeStatus.Flag.KEYS_OMITTED, NodeStatus.Flag.ROLLOUTS_OMITTED);
    assertThat(
            new ClusterStatus(Map.of(NAME, status), Set.of(), Set.of(), Map.of(), List.of())
                .problems(snapshot()))
        .extracting(Problem::code)
        .containsOnly(ProblemCode.MORE_PROBLEMS, ProblemCode.STATUS_INCOMPLETE);
  }

  @Test
  void truncatedListsDoNotShowThatOnlyOneNodeSeesAFailure() {
    Map<String, NodeStatus> answers = new HashMap<>();
    for (int i = 0; i < 3; i++) {
      FailedMembers failed = new FailedMembers(List.of(NAMES.get(10 + i)), true);
      answers.put(
          NAMES.get(i),
          new NodeStatus(
              "1", List.of(), 0, failed, Map.of(), "", List.of(), false, Map.of(), Set.of()));
    }
    assertThat(
            new ClusterStatus(answers, Set.of(), Set.of(), Map.of(), List.of())
                .problems(snapshot()))
        .isNotEmpty()
        .extracting(Problem::reason)
        .allMatch(reason -> reason.contains("truncated") && !reason.contains("only"));
  }

  @Test
  void statusOfEventFitsAndIsNotTakenForThatOfADaemon() {
    for (int length = 1; length < 400; length += 7) {
      byte[] response =
          EventStatus.response(
              Collections.nCopies(
                  200, Problem.warning(ProblemCode.RUN_FAILED, "x".repeat(length))));

      assertThat(received(EventStatus.TYPE, response).problemsOn(NAME))
          .extracting(Problem::code)
          .contains(ProblemCode.MORE_PROBLEMS);
      assertThat(Queries.STATUS.response(NAME, Payload.of(response))).isEmpty();
    }
  }

  private void suspect() {
    SuspectQuery query = new SuspectQuery(SERVICE, NUMBER);
    // Without the filter, the query would reach the handlers of earlier releases.
    assertThat(QueryRequest.hasRoom(Payload.of(query.payload()), NAMES.subList(0, 5))).isTrue();
    RecentChange change =
        new RecentChange(
            Key.parse(SERVICE),
            NUMBER,
            NUMBER,
            NUMBER - 1,
            RecentChange.Type.PUBLISHED,
            "root@" + NAME);
    ManualClock clock = ManualClock.create();
    SuspectChanges suspects =
        new SuspectChanges(new Scheduler(clock, new VirtualTime()), new RecordingLog());
    JsonValue unused =
        suspects.restore(
            JsonObject.builder()
                .put("changes", JsonArray.of(Collections.nCopies(200, change.json())))
                .put("services", JsonObject.EMPTY)
                .build());
    suspects.read(
        new Snapshot(
            NAME,
            members(MemberStatus.ALIVE),
            View.EMPTY,
            Map.of(),
            Map.of(),
            ProductSubscription.of(List.of(NAME), List.of())));
    suspects.configure(
        new LocalStore(
            Path.of("unused"), new FileStore(clock, notice -> {}), clock, 10, notice -> {}),
        key -> true);
    suspects.flush();
    assertThat(received(Queries.SUSPECT, suspects.answer(sent(Queries.SUSPECT, query))).problems())
        .singleElement()
        .returns(change.remedy(), Problem::remedy)
        .returns(ProblemCode.FAILED_AFTER_CHANGE, Problem::code);
  }

  private void downReasons() {
    Map<String, Reason> reasons = new TreeMap<>();
    SERVICES.forEach(
        one -> reasons.put(one, Reason.since(Reason.Code.DRAINED, Instant.EPOCH, TEXT)));
    Map<String, Reason> found = received(Queries.DOWN_REASONS, DownReasons.answer(reasons));
    assertThat(new DownReasons(Map.of(NAME, found)).isTruncated(NAME)).isTrue();
    assertThat(found.getOrDefault(SERVICE, Reason.NONE).isPlanned()).isTrue();
    found = received(Queries.DOWN_REASONS, DownReasons.answer(Map.of(SERVICE, Reason.other(TEXT))));
    assertThat(found).containsOnlyKeys(SERVICE);
  }

  private void failedMembers() {
    assertThat(
            received(
                    Queries.FAILED_MEMBERS,
                    FailedMembers.of(members(MemberStatus.FAILED)).payload())
                .text())
        .contains("\"more\":true");
  }

  /** Without a response, the sender waits for every node. */
  private void handlerNodes() {
    assertThat(SerfOnlyNodes.answer(members(MemberStatus.ALIVE), KnownNodes.NONE, 0)).isEmpty();
  }

  private void drainAck() {
    assertThat(
            new DrainAckQuery(NAME, SERVICES, false)
                .split().stream()
                    .flatMap(part -> sent(Queries.DRAIN_ACK, part).services().stream()))
        .isEqualTo(SERVICES);
    assertThat(new DrainAckQuery(NAME, List.of(), false).split()).hasSize(1);
    String waiting =
        SafeText.shorten(ResponseToken.NOT_YET.write(TEXT), DrainAckQuery.MAX_RESPONSE);
    String ok = ResponseToken.OK;
    assertThat(received(Queries.DRAIN_ACK, waiting.getBytes(UTF_8)).text()).endsWith("...");
    assertThat(DrainAckQuery.merge(List.of(ok, ok), 2)).isEqualTo(ok);
    assertThat(DrainAckQuery.merge(List.of(ok, waiting), 2)).isEqualTo(waiting);
    assertThat(DrainAckQuery.pending(DrainAckQuery.merge(List.of(ok), 2))).isPresent();
  }

  private void dependencies() {
    DependencyQuery query =
        sent(
            Queries.DEPENDENCIES,
            new DependencyQuery(Set.copyOf(SERVICES), NAME, Optional.of(Duration.ofDays(1))));
    SortedMap<String, Reason> unreached = new TreeMap<>();
    NAMES.stream().skip(1).forEach(one -> unreached.put(one, Reason.of(Reason.Code.REFUSED)));
    List<ConsumerReport> own =
        SERVICES.stream()
            .limit(20)
            .map(one ->
                new ConsumerReport(
                    NAME, "", one, 1000, 1, unreached, false, false, /* omitsNodes= */ false))
            .toList();
    ConsumerReports found =
        received(Queries.DEPENDENCIES, ConsumerReports.answer(own, query.first(), false));
    assertThat(found.isComplete(SERVICES.get(19))).isFalse();
    assertThat(found.mergeProblems(List.of()))
        .extracting(Problem::code)
        .contains(ProblemCode.STATUS_INCOMPLETE);
    // The other consumer reaches all nodes that the report names, but no consumer reaches the last.
    ConsumerReport other =
        new ConsumerReport(
            "other",
            "",
            SERVICE,
            1000,
            999,
            unreached.tailMap(NAMES.get(999)),
            false,
            false,
            /* omitsNodes= */ false);
    assertThat(found.of(SERVICE).get(0).problem(List.of(other)).isNote()).isFalse();
  }

  private void configStatus() {
    assertThat(sent(Queries.Config.STATUS, SERVICE)).isEqualTo(SERVICE);
    Optional<String> cluster = Optional.of("12345678");
    List<ConfigStatus.ProductStatus> products =
        NAMES.stream()
            .map(one ->
                new ConfigStatus.ProductStatus(one, 9999, "a".repeat(16), 9999, 9999, NUMBER, TEXT))
            .toList();
    for (int count : List.of(1, 1000)) {
      ConfigStatus status =
          new ConfigStatus(products.subList(0, count), false, Optional.empty(), cluster, true);
      assertThat(received(Queries.Config.STATUS, status.payload()).more()).isEqualTo(count > 1);
    }
    Optional<Long> number = Optional.of(NUMBER);
    ConfigStatus.KeyStatus key =
        new ConfigStatus.KeyStatus(
            Optional.of(Version.of(NUMBER, JsonObject.EMPTY)),
            "trying " + NUMBER,
            number,
            Optional.of("s".repeat(94)),
            true,
            NUMBER,
            TEXT,
            Optional.of("a".repeat(16)),
            number,
            number,
            true);
    assertThat(
            received(
                    Queries.Config.STATUS,
                    new ConfigStatus(List.of(), false, Optional.of(key), cluster, true).payload())
                .key()
                .orElseThrow()
                .reason())
        .endsWith("...");
  }

  private void preview() {
    Preview preview = received(Queries.Config.PREVIEW, new Preview(TEXT, TEXT).payload());
    assertThat(List.of(preview.rejection(), preview.effects()))
        .allMatch(text -> text.endsWith("€..."));
  }

  @Test
  void membershipReportSaysThatThereAreMore() {
    KnownNodes known = KnownNodes.NONE.next(NAME, members(MemberStatus.FAILED), false, 1);
    byte[] response =
        MembershipReport.respond(
            "?membership {\"node\":\"\",\"key\":\"1f\"}",
            known,
            key -> new KeyringState(KeyringState.Storage.UNREADABLE, NUMBER, 100, 100));
    assertThat(JsonValue.parse(fitting(response)).member("more")).isPresent();
  }

  @Test
  void theLongestNodeFilterFits() {
    int count =
        (int)
            IntStream.rangeClosed(1, NAMES.size())
                .filter(i -> QueryRequest.hasRoom(Payload.EMPTY, NAMES.subList(0, i)))
                .count();
    assertThat((count + 1) * (NAME.length() + 3))
        .isLessThan(Publisher.Limits.DEFAULT.roomInQuery(SuspectQuery.NAME, NAME));
  }
}
