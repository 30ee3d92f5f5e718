package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Kills, pauses and restarts real agents while a client is connected. */
class FaultsRealAgentIT {

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @Test
  void commandsAndQueriesEndWhenTheAgentIsKilled() throws Exception {
    SerfNode node = serf.start("victim");
    try (SerfClient client = TestClients.open(node)) {
      client.setTags(TagChange.none().set("a", "1"));
      QueryRequest request = QueryRequest.builder("q").timeout(Duration.ofMinutes(5)).build();
      EventStream onNode = client.stream(EventFilter.parse("query:q"));
      CompletableFuture<QueryOutcome> query = Async.supply(() -> client.query(request));
      assertThat(onNode.take()).isInstanceOf(QueryEvent.class);
      node.kill();
      assertThatThrownBy(() -> query.get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(SerfConnectionException.class);
      assertThatThrownBy(client::members)
          .isInstanceOf(SerfConnectionException.class)
          .hasMessageContaining(node.rpcAddr());
      assertThatThrownBy(() -> client.event("e", Payload.EMPTY))
          .isInstanceOfSatisfying(
              SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue());
      node.restart();
      client.event("e", Payload.EMPTY);
      client.setTags(TagChange.none().set("a", "2"));
      assertThat(client.stats().tags()).containsEntry("a", "2");
    }
  }

  @Test
  void aStreamSurvivesManyAgentCrashes() {
    SerfNode node = serf.start("phoenix");
    try (SerfClient client = TestClients.open(node)) {
      EventStream stream = client.stream(EventFilter.parse("user"));
      for (int i = 0; i < 3; i++) {
        node.kill();
        node.restart();
        awaitEvent(stream, e -> e instanceof StreamGap);
        // Repeated, because the first events may arrive before the stream is registered.
        Payload round = Payload.ofText("round " + i);
        Awaitility.await()
            .atMost(TestClients.TIMEOUT)
            .until(() -> {
              client.event("e", round);
              return stream
                  .poll(TestClients.SHORT_TIMEOUT)
                  .filter(e -> e instanceof UserEvent user && user.payload().equals(round))
                  .isPresent();
            });
      }
    }
  }

  @Test
  void commandsTimeOutAndStreamsSurviveAPausedAgent() {
    SerfNode node = serf.start("sleeper");
    SerfClientOptions shortTimeouts =
        TestClients.at(node)
            .connectTimeout(TestClients.SHORT_TIMEOUT)
            .commandTimeout(TestClients.SHORT_TIMEOUT)
            .build();
    try (SerfClient shortTimeoutClient = SerfClient.open(shortTimeouts);
        SerfClient defaultClient = TestClients.open(node)) {
      EventStream stream = defaultClient.stream(EventFilter.parse("user"));
      Awaitility.await().ignoreExceptions().until(() -> shortTimeoutClient.members().size() == 1);
      node.pause();
      assertThatThrownBy(shortTimeoutClient::members).isInstanceOf(SerfConnectionException.class);
      // The kernel accepts a new connection, but there is no handshake.
      assertThatThrownBy(shortTimeoutClient::members)
          .isInstanceOf(SerfConnectionException.class)
          .hasMessageContaining("handshake");
      assertThat(stream.poll(Duration.ZERO)).isEqualTo(Optional.empty());
      node.resume();
      defaultClient.event("awake", Payload.EMPTY);
      assertThat(take(stream))
          .isInstanceOfSatisfying(UserEvent.class, e -> assertThat(e.name()).isEqualTo("awake"));
      Awaitility.await().ignoreExceptions().until(() -> shortTimeoutClient.members().size() == 1);
    }
  }

  @Test
  void closesInTimeWhileTheAgentIsPaused() throws Exception {
    SerfNode node = serf.start("frozen");
    SerfClient client = TestClients.open(node);
    EventStream stream = client.stream(EventFilter.all());
    LogStream log = client.monitor(LogLevel.INFO);
    node.pause();
    CompletableFuture<List<Member>> members = Async.supply(client::members);
    Async.run(client::close).get(60, TimeUnit.SECONDS);
    assertThatThrownBy(() -> members.get(60, TimeUnit.SECONDS))
        .hasCauseInstanceOf(SerfClosedException.class);
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
    assertThatThrownBy(log::take).isInstanceOf(SerfClosedException.class);
  }

  @Test
  void authenticatesAgainAfterARestart() {
    SerfNode node = serf.start(SerfOptions.named("locked").withAuthKey("one"));
    try (SerfClient right = SerfClient.open(TestClients.at(node).authKey("one").build())) {
      assertThat(right.members()).hasSize(1);
      node.restart();
      assertThat(right.members()).hasSize(1);
    }
    try (SerfClient wrong = SerfClient.open(TestClients.at(node).authKey("two").build())) {
      assertThatThrownBy(() -> wrong.stream(EventFilter.all()))
          .isInstanceOf(SerfAuthException.class);
    }
  }

  private static void awaitEvent(EventStream stream, Predicate<SerfEvent> wanted) {
    while (!wanted.test(take(stream))) {
      // Skip the events of the previous round.
    }
  }

  private static SerfEvent take(EventStream stream) {
    return stream
        .poll(TestClients.TIMEOUT)
        .orElseThrow(() -> new AssertionError("no event within " + TestClients.TIMEOUT));
  }
}
