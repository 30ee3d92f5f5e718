package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.testkit.Exchange;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests Serf agents that respond late or not at all. */
class TimeoutsFakeAgentTest {

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient shortTimeoutClient =
      SerfClient.open(
          TestClients.at(agent)
              .connectTimeout(TestClients.SHORT_TIMEOUT)
              .commandTimeout(TestClients.SHORT_TIMEOUT)
              .build());
  private final SerfClient defaultClient = TestClients.open(agent);

  @AfterEach
  void closeAll() {
    shortTimeoutClient.close();
    defaultClient.close();
    agent.close();
  }

  /** Connects first, which may take longer than the timeout on a slow machine. */
  private void connect() {
    Awaitility.await().ignoreExceptions().until(() -> !shortTimeoutClient.members().isEmpty());
  }

  @Test
  void timesOutWithoutAHandshakeResponse() {
    agent.once("handshake", Exchange::hang);
    assertThatThrownBy(shortTimeoutClient::members)
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining("handshake")
        .hasMessageContaining("250 ms");
    assertThat(defaultClient.members()).hasSize(1);
  }

  @Test
  @Tag("slow")
  void usesANewConnectionAfterATimeout() {
    agent.once("members", Exchange::hang);
    try (SerfClient other =
        SerfClient.open(TestClients.at(agent).commandTimeout(TestClients.MEDIUM_TIMEOUT).build())) {
      assertThatThrownBy(other::members)
          .isInstanceOfSatisfying(
              SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue());
      assertThat(other.members()).hasSize(1);
    }
    assertThat(agent.accepted()).isEqualTo(2);
    assertThat(agent.requests("members")).hasSize(2);
  }

  @Test
  void anEventWithoutAResponseIsNotSafeToRetry() {
    agent.on("event", Exchange::hang);
    connect();
    assertThatThrownBy(() -> shortTimeoutClient.event("deploy", Payload.EMPTY))
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isFalse());
    agent.awaitRequest("event", 1);
    assertThat(agent.requests("event")).hasSize(1);
  }

  @Test
  void aSlowResponseDoesNotExtendTheTimeout() {
    connect();
    FakeMember[] many =
        IntStream.range(0, 2_000)
            .mapToObj(i -> FakeMember.named("n" + i))
            .toArray(FakeMember[]::new);
    agent.members(many);
    // About 300 kB, sent byte by byte at intervals of 0.1 ms.
    agent.once(
        "members",
        x ->
            x.drip(
                x.encode(
                    MsgpackValues.header(x.request().seq(), ""),
                    MsgpackValues.map(
                        "Members", List.of(many).stream().map(FakeMember::toMap).toList()))));
    assertThatThrownBy(shortTimeoutClient::members).hasMessageContaining("no complete response");
  }

  @Test
  void aSlowJoinDoesNotDelayOtherCommands() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    agent.on(
        "join",
        x -> {
          x.await(release);
          x.proceed();
        });
    CompletableFuture<Integer> join =
        Async.supply(() -> defaultClient.join(List.of("10.0.0.1"), false));
    agent.awaitRequest("join", 1);
    assertThat(defaultClient.members()).hasSize(1);
    assertThat(join).isNotDone();
    release.countDown();
    assertThat(join.get(2, TimeUnit.MINUTES)).isEqualTo(1);
  }

  @Test
  void anInterruptEndsACommandAndStaysSet() throws Exception {
    agent.on("members", Exchange::hang);
    CompletableFuture<Boolean> flag = new CompletableFuture<>();
    Thread thread =
        new Thread(() -> {
          try {
            defaultClient.members();
            flag.completeExceptionally(new AssertionError("members were answered"));
          } catch (SerfInterruptedException e) {
            flag.complete(Thread.currentThread().isInterrupted());
          } catch (RuntimeException e) {
            flag.completeExceptionally(e);
          }
        });
    thread.start();
    agent.awaitRequest("members", 1);
    thread.interrupt();
    assertThat(flag.get(2, TimeUnit.MINUTES)).isTrue();
    agent.reset("members");
    assertThat(defaultClient.members()).hasSize(1);
  }

  @Test
  void closeEndsRunningCommands() {
    agent.on("members", Exchange::hang);
    CompletableFuture<List<Member>> members = Async.supply(defaultClient::members);
    agent.awaitRequest("members", 1);
    defaultClient.close();
    assertThatThrownBy(() -> members.get(2, TimeUnit.MINUTES))
        .isInstanceOf(ExecutionException.class)
        .hasCauseInstanceOf(SerfClosedException.class);
    assertThatThrownBy(defaultClient::stats).isInstanceOf(SerfClosedException.class);
    defaultClient.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"handshake", "stream"})
  @Tag("slow")
  void closeEndsCommandsThatAreConnecting(String step) {
    agent.on(step, Exchange::hang);
    CompletableFuture<EventStream> stream =
        Async.supply(() -> defaultClient.stream(EventFilter.all()));
    CompletableFuture<List<Member>> members = Async.supply(defaultClient::members);
    agent.awaitRequest("handshake", 2);
    agent.awaitRequest(step, 1);
    defaultClient.close();
    assertThatThrownBy(() -> stream.get(2, TimeUnit.MINUTES))
        .isInstanceOf(ExecutionException.class)
        .hasCauseInstanceOf(SerfClosedException.class);
    if (step.equals("handshake")) {
      assertThatThrownBy(() -> members.get(2, TimeUnit.MINUTES))
          .isInstanceOf(ExecutionException.class)
          .hasCauseInstanceOf(SerfClosedException.class);
    }
  }

  @Test
  void closeEndsStreamsAndQueriesToo() {
    EventStream stream = defaultClient.stream(EventFilter.all());
    LogStream log = defaultClient.monitor(LogLevel.INFO);
    agent.on("query", Exchange::reply);
    CompletableFuture<QueryOutcome> query =
        Async.supply(() -> defaultClient.query(QueryRequest.of("q")));
    agent.awaitRequest("query", 1);
    defaultClient.close();
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
    assertThatThrownBy(log::take).isInstanceOf(SerfClosedException.class);
    assertThatThrownBy(query::join).hasCauseInstanceOf(SerfClosedException.class);
    Awaitility.await().until(() -> agent.connected() == 0);
  }

  @Test
  void doesNotUseALateReplyForAnotherCommand() {
    CountDownLatch late = new CountDownLatch(1);
    agent.once(
        "stats",
        x -> {
          x.await(late);
          x.proceed();
        });
    assertThatThrownBy(shortTimeoutClient::stats).isInstanceOf(SerfConnectionException.class);
    late.countDown();
    assertThat(defaultClient.members()).hasSize(1);
  }

  @Test
  void manyThreadsShareTwoConnections() {
    List<CompletableFuture<Void>> callers = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      String node = "node" + i;
      callers.add(
          Async.run(() -> {
            for (int call = 0; call < 50; call++) {
              assertThat(defaultClient.members()).hasSize(1);
              assertThat(defaultClient.coordinate(node)).isEmpty();
              assertThat(defaultClient.join(List.of(node, node), false)).isEqualTo(2);
            }
          }));
    }
    callers.forEach(CompletableFuture::join);
    assertThat(agent.accepted()).isEqualTo(2);
  }
}
