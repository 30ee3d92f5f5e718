package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.Exchange;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class RunningQueryTest {
  private static final byte[] YES = {'y'};
  private static final Duration LONG = Duration.ofSeconds(50);

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client = SerfClient.open(options().build());

  @AfterEach
  void close() {
    client.close();
    agent.close();
  }

  @Test
  void sendsAllFieldsOfTheRequest() {
    QueryRequest request =
        QueryRequest.builder("load")
            .payload(Payload.of(YES))
            .filterNodes(List.of("n1"))
            .filterTag("role", "web")
            .timeout(Duration.ofMillis(1500))
            .relayFactor(3)
            .expect(List.of())
            .build();
    QueryOutcome unused = client.query(request);
    Map<String, @Nullable Object> body = agent.awaitRequest("query", 1).body();
    assertThat(body)
        .containsEntry("Name", "load")
        .containsEntry("FilterNodes", List.of("n1"))
        .containsEntry("FilterTags", Map.of("role", "web"))
        .containsEntry("Timeout", 1_500_000_000L)
        .containsEntry("RelayFactor", 3L)
        .containsEntry("RequestAck", false);
    assertThat(body.get("Payload")).isEqualTo(YES);
    assertThat(agent.requests("members-filtered")).isEmpty();
  }

  @Test
  void expectsResponsesFromMatchingAliveNodes() throws IOException {
    agent.members(
        FakeMember.named("n1").withTag("role", "web"),
        FakeMember.named("n2").withTag("role", "webapp"),
        FakeMember.named("n3").withTag("role", "web").withStatus("failed"),
        FakeMember.named("n4").withTag("role", "db"));
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n2", YES));
          x.reply(Records.response("n1", YES));
        });
    QueryRequest request =
        QueryRequest.builder("q")
            .filterTag("role", "we.")
            .filterNodes(List.of("n1", "n2", "n4"))
            .timeout(LONG)
            .build();
    QueryOutcome outcome = client.query(request);
    assertThat(outcome.answers().keySet()).containsExactlyInAnyOrder("n1", "n2");
    assertThat(outcome.missing()).isEmpty();
    assertThat(agent.requests("members-filtered").get(0).body())
        .isEqualTo(
            Map.of(
                "Tags",
                Map.of("role", "(?s:.*)(?:we.)(?s:.*)"),
                "Status",
                "(?:alive)",
                "Name",
                ""));
    Awaitility.await().until(() -> agent.connected() == 1);
  }

  @Test
  void ignoresNamelessAndRepeatedRecords() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.ack("n1"));
          x.reply(Records.ack("n1"));
          x.reply(Records.ack(""));
          x.reply(Records.response("", YES));
          x.reply(Records.response("n1", YES));
          x.reply(Records.response("n1", new byte[] {'n'}));
          x.reply(MsgpackValues.map("Type", "rumour", "From", "n1"));
          x.reply(Records.done());
        });
    QueryRequest request =
        QueryRequest.builder("q").requestAck(true).end(QueryEnd.TIMEOUT).timeout(LONG).build();
    assertThat(client.query(request))
        .isEqualTo(new QueryOutcome(Set.of("n1"), Map.of("n1", Payload.of(YES)), Set.of()));
  }

  @Test
  void aNodeWhoseResponseIsDroppedHasNotResponded() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.ack("forged"));
          x.reply(Records.response("forged", YES));
          x.reply(Records.response("n1", new byte[11]));
          x.reply(Records.response("n1", YES));
        });
    QueryRequest request = QueryRequest.builder("q").expect(List.of("n1")).timeout(LONG).build();
    QueryOutcome outcome =
        client.query(request, (node, answer) -> node.equals("n1") && answer.size() <= 10);
    assertThat(outcome)
        .isEqualTo(new QueryOutcome(Set.of(), Map.of("n1", Payload.of(YES)), Set.of()));
  }

  @Test
  void countsAResponseAsTheMissingAck() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.ack("n1"));
          x.reply(Records.response("n2", YES));
        });
    QueryRequest request =
        QueryRequest.builder("q")
            .end(QueryEnd.ACKS)
            .expect(List.of("n1", "n2"))
            .timeout(LONG)
            .build();
    QueryOutcome outcome = client.query(request);
    assertThat(outcome.missing()).isEmpty();
    assertThat(outcome.acks()).containsExactly("n1");
    assertThat(agent.requests("query").get(0).field("RequestAck")).isEqualTo(true);
  }

  @Test
  void endsAtOnceIfNoNodeMatches() {
    agent.on("query", Exchange::reply);
    QueryRequest request = QueryRequest.builder("q").filterNodes(List.of("nobody")).build();
    assertThat(client.query(request).missing()).isEmpty();
  }

  @Test
  @Tag("slow")
  void timesOutIfTheAgentDoesNotEndTheQuery() {
    agent.on("query", Exchange::reply);
    try (SerfClient shortTimeoutClient =
        SerfClient.open(options().commandTimeout(TestClients.MEDIUM_TIMEOUT).build())) {
      QueryRequest request = QueryRequest.builder("q").timeout(Duration.ofMillis(10)).build();
      assertThatThrownBy(() -> shortTimeoutClient.query(request))
          .hasMessageContaining("no complete response to 'query'");
    }
  }

  @Test
  void aLostConnectionIsAnErrorThatIsNotSafeToRetry() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.close();
        });
    assertThatThrownBy(() -> client.query(QueryRequest.of("q")))
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isFalse());
  }

  @Test
  void anInterruptEndsIt() {
    Thread caller = Thread.currentThread();
    agent.on(
        "query",
        x -> {
          x.reply();
          caller.interrupt();
        });
    assertThatThrownBy(() -> client.query(QueryRequest.builder("q").timeout(LONG).build()))
        .isInstanceOf(SerfInterruptedException.class);
    assertThat(Thread.interrupted()).isTrue();
    Awaitility.await().until(() -> agent.connected() == 1);
  }

  @Test
  void startsOneQueryAtATime() {
    List<Exchange> begun = Collections.synchronizedList(new ArrayList<>());
    CountDownLatch go = new CountDownLatch(1);
    agent.on(
        "query",
        x -> {
          begun.add(x);
          x.await(go);
          x.reply();
        });
    QueryRequest request = QueryRequest.builder("q").expect(List.of()).build();
    List<CompletableFuture<QueryOutcome>> queries = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      queries.add(Async.supply(() -> query(request)));
    }
    // All three have connected, but only one has sent its query.
    Awaitility.await().until(() -> agent.requests("handshake").size() == queries.size());
    Awaitility.await().until(() -> begun.size() == 1);
    assertThat(agent.requests("query")).hasSize(1);
    go.countDown();
    queries.forEach(CompletableFuture::join);
    assertThat(begun).hasSize(3);
  }

  @Test
  void namesTheNodesThatDidNotRespondInTime() {
    agent.members(FakeMember.named("n1"), FakeMember.named("n2"));
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n1", YES));
          x.reply(Records.done());
        });
    assertThat(client.query(QueryRequest.of("q")).missing()).containsExactly("n2");
  }

  /**
   * The responses to both queries arrive on one connection, even while the second query is
   * starting.
   */
  @Test
  void asksTheSilentNodesOnceMore() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n2", YES));
          x.reply(Records.done());
        });
    agent.once(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n1", YES));
          x.reply(Records.done());
        });
    QueryRequest request =
        QueryRequest.builder("q")
            .expect(List.of("n1", "n2"))
            .repeatAfter(LONG)
            .timeout(LONG)
            .build();
    assertThat(client.query(request).answers()).containsOnlyKeys("n1", "n2");
    assertThat(agent.requests("query")).hasSize(2);
    assertThat(agent.requests("query").get(0).field("FilterNodes")).isEqualTo(List.of());
    assertThat(agent.requests("query").get(1).field("FilterNodes")).isEqualTo(List.of("n2"));
  }

  @Test
  void repeatsAQueryThatIsStillRunning() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n1", YES));
        });
    agent.once("query", x -> x.reply());
    QueryRequest request =
        QueryRequest.builder("q")
            .expect(List.of("n1"))
            .repeatAfter(Duration.ofMillis(1))
            .timeout(LONG)
            .build();

    assertThat(client.query(request).answers()).containsOnlyKeys("n1");
    assertThat(agent.requests("query").get(1).field("FilterNodes")).isEqualTo(List.of("n1"));
  }

  @Test
  void doesNotQueryANodeAgainAfterItHasResponded() {
    agent.on(
        "query",
        x -> {
          x.reply();
          x.reply(Records.response("n1", YES));
        });
    QueryRequest request =
        QueryRequest.builder("q").expect(List.of("n1")).repeatAfter(LONG).build();
    assertThat(client.query(request).missing()).isEmpty();
    assertThat(agent.requests("query")).hasSize(1);
  }

  @Test
  void leavesNoConnectionIfTheAgentRejectsIt() {
    agent.on("query", x -> x.error("query exceeds limit of 1024 bytes"));
    assertThatThrownBy(() -> client.query(QueryRequest.builder("q").end(QueryEnd.TIMEOUT).build()))
        .isInstanceOf(SerfCommandException.class);
    Awaitility.await().until(() -> agent.connected() == 0);
  }

  /** Sends a query with a separate client, as another part of the process would. */
  private QueryOutcome query(QueryRequest request) {
    try (SerfClient other = SerfClient.open(options().build())) {
      return other.query(request);
    }
  }

  private SerfClientOptions.Builder options() {
    return TestClients.at(agent);
  }
}
