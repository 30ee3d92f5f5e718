package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.Exchange;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.Request;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the steps that a stream takes before closing so that the Serf agent does not crash. */
@Timeout(600)
class StreamEndTest {
  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client = TestClients.open(agent);

  @BeforeEach
  void addScripts() {
    agent.on(
        "stats",
        x ->
            x.reply(
                MsgpackValues.map(
                    "agent",
                    MsgpackValues.map("name", "n1"),
                    "event_handlers",
                    MsgpackValues.map("user:deploy", "sleep 1"))));
  }

  @AfterEach
  void close() {
    agent.close(); // Close the agent first. Otherwise each stream would wait for its query.
    client.close();
  }

  private EventStream stream(EventFilter filter) {
    return client.stream(filter, TestClients.TIMEOUT);
  }

  /** Delivers a query to the streams as an agent does to its own node. */
  private void deliver(Exchange x, String... newerEvents) throws IOException {
    x.proceed();
    agent
        .awaitStream("monitor")
        .sendTogether(
            Stream.concat(Stream.of("query: " + x.request().field("Name")), Stream.of(newerEvents))
                .map(event -> "2026/01/01 00:00:00 [INFO] agent: Received event: " + event)
                .map(Records::log)
                .toArray());
    Request query = x.request();
    byte[] payload = (byte[]) Objects.requireNonNull(query.field("Payload"));
    int unused = agent.push(Records.query(1, 1, "" + query.field("Name"), payload));
  }

  @Test
  void goesOnUntilTheScriptsHaveEnded() throws Exception {
    CountDownLatch ended = new CountDownLatch(1);
    agent.on(
        "query",
        x -> {
          x.await(ended);
          deliver(x);
        });
    EventStream stream = stream(EventFilter.parse("user"));
    CompletableFuture<Void> closing = Async.run(stream::close);
    Request query = agent.awaitRequest("query", 1);
    assertThat(query.field("FilterNodes")).isEqualTo(List.of("n1"));
    assertThat(query.field("RequestAck")).isEqualTo(false);
    int pushed = agent.push(Records.user(1, "late", new byte[0]));
    assertThat(pushed).isEqualTo(1);
    assertThat(stream.take()).isInstanceOf(UserEvent.class);
    assertThat(closing).isNotDone();
    ended.countDown();
    closing.join();
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
    assertThat(agent.requests("query")).hasSize(1);
  }

  @Test
  void triesAgainWhileTheAgentHasBegunWithAnotherEvent() {
    agent.once("query", x -> deliver(x, "user-event: deploy"));
    agent.on("query", this::deliver);
    stream(EventFilter.all()).close();
    assertThat(agent.requests("query")).hasSize(2);
  }

  @Test
  void doesNotDeliverTheQueriesOfOthers() {
    EventStream stream = stream(EventFilter.all());
    int pushed =
        agent.push(Records.query(1, 1, EventStream.END_QUERY, new byte[] {1}))
            + agent.push(Records.query(2, 2, "load", new byte[0]));
    assertThat(pushed).isEqualTo(2);
    assertThat(stream.take())
        .isInstanceOfSatisfying(
            QueryEvent.class, query -> assertThat(query.name()).isEqualTo("load"));
  }

  @Test
  void aSecondCallClosesAtOnce() {
    EventStream stream = stream(EventFilter.all());
    CompletableFuture<Void> closing = Async.run(stream::close);
    Request unused = agent.awaitRequest("query", 1); // This query is never delivered.
    stream.close();
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
    closing.join();
  }

  @Test
  void sendsNothingIfTheAgentHasNoScripts() {
    agent.reset("stats");
    stream(EventFilter.all()).close();
    assertThat(agent.requests("query")).isEmpty();
  }
}
