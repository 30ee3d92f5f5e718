package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.LogStream.LogEvent;
import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.client.LogStream.LogLine;
import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Streams, logs and queries of real agents. Streams stay open, because closing one can crash an
 * agent.
 */
class StreamsRealAgentIT {

  private static final Duration LONG = Duration.ofSeconds(60);

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  private static SerfClient a;
  private static SerfClient b;
  private static SerfClient c;
  private static SerfNode first;

  @BeforeAll
  static void startAgents() {
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                reliable("a").withTag("role", "db"),
                reliable("b").withTag("role", "web"),
                reliable("c").withTag("role", "webapp")));
    first = nodes.get(0);
    a = TestClients.open(first);
    b = TestClients.open(nodes.get(1));
    c = TestClients.open(nodes.get(2));
  }

  @AfterAll
  static void closeClients() {
    a.close();
    b.close();
    c.close();
  }

  @Test
  void deliversAllBytesOfAPayloadToAllNodes() {
    byte[] bytes = new byte[256];
    IntStream.range(0, 256).forEach(i -> bytes[i] = (byte) i);
    EventStream local = a.stream(EventFilter.parse("user:bytes"));
    EventStream remote = b.stream(EventFilter.parse("user:bytes"));
    a.event("other", Payload.EMPTY);
    a.event("bytes", Payload.of(bytes));
    UserEvent here = (UserEvent) next(local, e -> e instanceof UserEvent);
    assertThat(here.payload()).isEqualTo(Payload.of(bytes));
    assertThat(here.coalesce()).isFalse();
    assertThat(next(remote, e -> e instanceof UserEvent)).isEqualTo(here);
    a.event("bytes", Payload.EMPTY);
    assertThat(((UserEvent) next(remote, e -> true)).payload()).isEqualTo(Payload.EMPTY);
  }

  @Test
  void reportsMembersThatJoinChangeAndLeave() {
    EventStream stream = b.stream(EventFilter.parse("member-join,member-leave,member-update"));
    SerfNode guest = serf.start(reliable("guest"));
    guest.join(first);
    assertThat(members(stream, MemberEvent.Type.JOIN, "guest"))
        .allSatisfy(m -> assertThat(m.addr()).isEqualTo(guest.rpc().getAddress()));
    guest.setTag("mood", "good");
    assertThat(members(stream, MemberEvent.Type.UPDATE, "guest"))
        .allSatisfy(m -> assertThat(m.tag("mood")).isEqualTo("good"));
    guest.leave();
    assertThat(members(stream, MemberEvent.Type.LEAVE, "guest")).hasSize(1);
  }

  @Test
  void oneClientCanOpenManyStreams() {
    List<EventStream> streams =
        IntStream.range(0, 5).mapToObj(i -> c.stream(EventFilter.parse("user:many" + i))).toList();
    for (int i = 4; i >= 0; i--) {
      a.event("many" + i, Payload.ofText(String.valueOf(i)));
    }
    for (int i = 0; i < 5; i++) {
      assertThat(((UserEvent) next(streams.get(i), e -> true)).payload().text())
          .isEqualTo(String.valueOf(i));
    }
  }

  @Test
  void streamsTheAgentsLogAtOnce() {
    try (LogStream log = a.monitor(LogLevel.INFO)) {
      a.event("in-the-log", Payload.EMPTY);
      assertThat(next(log, e -> e instanceof LogLine line && line.text().contains("in-the-log")))
          .extracting(e -> ((LogLine) e).text())
          .asString()
          .contains("[INFO]");
    }
    try (LogStream quiet = a.monitor(LogLevel.ERR)) {
      a.event("not-in-the-log", Payload.EMPTY);
      for (Optional<LogEvent> line = quiet.poll(TestClients.SHORT_TIMEOUT);
          line.isPresent();
          line = quiet.poll(TestClients.SHORT_TIMEOUT)) {
        // Disconnected clients of other tests are logged as errors.
        assertThat(line.get().toString()).contains("[ERR]").doesNotContain("not-in-the-log");
      }
    }
  }

  @Test
  void aQueryEndsWithTheLastExpectedResponse() {
    EventStream onB = b.stream(EventFilter.parse("query:load"));
    EventStream onC = c.stream(EventFilter.parse("query:load"));
    QueryRequest request =
        QueryRequest.builder("load")
            .payload(Payload.ofText("1m"))
            .filterTag("role", "web")
            .requestAck(true)
            .timeout(LONG)
            .build();
    CompletableFuture<QueryOutcome> query = Async.supply(() -> a.query(request));
    QueryEvent asked = (QueryEvent) next(onB, e -> true);
    assertThat(asked.payload().text()).isEqualTo("1m");
    onB.respond(asked, Payload.ofText("b"));
    onC.respond((QueryEvent) next(onC, e -> true), Payload.of(new byte[] {0, -1}));
    QueryOutcome outcome = query.join();
    assertThat(outcome.answers())
        .isEqualTo(Map.of("b", Payload.ofText("b"), "c", Payload.of(new byte[] {0, -1})));
    assertThat(outcome.missing()).isEmpty();
    assertThatThrownBy(() -> onB.respond(asked, Payload.ofText("again")))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LATE));
  }

  @Test
  void rejectsAResponseAfterTheDeadline() {
    EventStream onB = b.stream(EventFilter.parse("query:late"));
    QueryRequest request =
        QueryRequest.builder("late")
            .filterNodes(List.of("b"))
            .timeout(Duration.ofMillis(200))
            .build();
    assertThat(a.query(request).missing()).containsExactly("b");
    QueryEvent asked = (QueryEvent) next(onB, e -> true);
    // Each node measures the timeout from the arrival of the query, so b may have some time left.
    assertThat(b.query(request).missing()).containsExactly("b");
    assertThatThrownBy(() -> onB.respond(asked, Payload.ofText("late")))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LATE));
  }

  @Test
  void rejectsATooLargeResponseAndAcceptsASmallerOne() {
    EventStream onB = b.stream(EventFilter.parse("query:size"));
    QueryRequest request =
        QueryRequest.builder("size").filterNodes(List.of("b")).timeout(LONG).build();
    CompletableFuture<QueryOutcome> query = Async.supply(() -> a.query(request));
    QueryEvent asked = (QueryEvent) next(onB, e -> true);
    assertThatThrownBy(() -> onB.respond(asked, Payload.of(new byte[2_000])))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LARGE));
    onB.respond(asked, Payload.of(new byte[974]));
    assertThat(query.join().answers()).containsKey("b");
  }

  @Test
  void acksComeFromEachNodeThatMatchesTheFilter() {
    QueryRequest request =
        QueryRequest.builder("ack")
            .filterTag("role", "^web")
            .relayFactor(2)
            .end(QueryEnd.ACKS)
            .repeatAfter(Duration.ofSeconds(5)) // Gossip can miss a node.
            .timeout(LONG)
            .build();
    QueryOutcome outcome = a.query(request);
    assertThat(outcome.acks()).containsExactlyInAnyOrder("b", "c");
    assertThat(outcome.missing()).isEmpty();
  }

  @Test
  void rejectsInvalidQueries() {
    QueryRequest huge =
        QueryRequest.builder("q").payload(Payload.of(new byte[2_000])).timeout(LONG).build();
    assertThatThrownBy(() -> a.query(huge))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LARGE));
    assertThatThrownBy(() -> a.query(QueryRequest.of("_serf_reserved")))
        .isInstanceOf(SerfCommandException.class);
  }

  @Test
  void hidesNamelessRecordsAfterATimeout() {
    QueryRequest request =
        QueryRequest.builder("nobody")
            .requestAck(true)
            .end(QueryEnd.TIMEOUT)
            .timeout(Duration.ofMillis(300))
            .build();
    for (int i = 0; i < 3; i++) {
      QueryOutcome outcome = a.query(request);
      assertThat(outcome.acks()).doesNotContain("");
      assertThat(outcome.answers()).isEmpty();
    }
  }

  @Test
  void endingAQueryEarlyDoesNotHarmTheAgent() {
    QueryRequest request =
        QueryRequest.builder("early")
            .end(QueryEnd.ACKS)
            .expect(List.of("a"))
            .timeout(Duration.ofSeconds(5))
            .build();
    for (int i = 0; i < 200; i++) {
      // The agent itself acknowledges at once; the acks of others arrive after the connection was
      // closed.
      assertThat(a.query(request).missing()).isEmpty();
    }
    first.awaitLog("Failed to stream");
    assertThat(a.members()).isNotEmpty();
    assertThat(first.log()).doesNotContain("panic");
  }

  private static SerfOptions reliable(String name) {
    return SerfOptions.named(name).withProfile("lan");
  }

  private static List<Member> members(EventStream stream, MemberEvent.Type type, String name) {
    MemberEvent event =
        (MemberEvent)
            next(
                stream,
                e ->
                    e instanceof MemberEvent m
                        && m.type() == type
                        && m.members().stream().anyMatch(member -> member.name().equals(name)));
    return event.members().stream().filter(member -> member.name().equals(name)).toList();
  }

  private static SerfEvent next(EventStream stream, Predicate<SerfEvent> wanted) {
    Set<SerfEvent> others = new HashSet<>();
    while (true) {
      SerfEvent event =
          stream
              .poll(TestClients.TIMEOUT)
              .orElseThrow(() -> new AssertionError("timed out; other events: " + others));
      if (wanted.test(event)) {
        return event;
      }
      others.add(event);
    }
  }

  private static LogEvent next(LogStream stream, Predicate<LogEvent> wanted) {
    while (true) {
      LogEvent event =
          stream.poll(TestClients.TIMEOUT).orElseThrow(() -> new AssertionError("timed out"));
      if (wanted.test(event)) {
        return event;
      }
    }
  }
}
