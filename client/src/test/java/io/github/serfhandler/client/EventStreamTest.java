package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FakeStream;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import java.math.BigInteger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class EventStreamTest {
  private static final byte[] NONE = new byte[0];

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client = SerfClient.open(options().build());

  @AfterEach
  void close() {
    client.close();
    agent.close();
  }

  @Test
  void deliversEveryTypeOfEvent() {
    EventStream stream = client.stream(EventFilter.all());
    FakeStream at = agent.awaitStream("stream");
    at.send(Records.user(7, "deploy", new byte[] {1}));
    at.send(Records.query(3, 8, "load", NONE));
    at.send(Records.member("member-failed", FakeMember.named("n1").withStatus("failed")));
    at.send(MsgpackValues.map("Event", "member-promoted", "Members", List.of()));
    at.send(MsgpackValues.map("Event", "earthquake", "Magnitude", 6.5));
    assertThat(stream.take())
        .isEqualTo(new UserEvent(7, "deploy", Payload.of(new byte[] {1}), false));
    assertThat(stream.take()).isEqualTo(new QueryEvent(1, 3, 8, "load", Payload.EMPTY));
    assertThat(stream.take())
        .isInstanceOfSatisfying(
            MemberEvent.class,
            e -> {
              assertThat(e.type()).isEqualTo(MemberEvent.Type.FAILED);
              assertThat(e.members()).extracting(Member::name).containsExactly("n1");
            });
    assertThat(stream.take()).isEqualTo(new UnknownEvent("member-promoted"));
    assertThat(stream.take()).isEqualTo(new UnknownEvent("earthquake"));
    assertThat(stream.poll(Duration.ZERO)).isEmpty();
  }

  @Test
  void readsUnknownEventsOfNewerAgents() {
    EventStream stream = client.stream(EventFilter.all());
    Map<String, @Nullable Object> user = Records.user(0, "deploy", NONE);
    user.put("LTime", new BigInteger("18446744073709551615"));
    user.put("Source", MsgpackValues.map("Node", "a"));
    user.put("Payload", null);
    agent.awaitStream("stream").send(user);
    assertThat(stream.take()).isEqualTo(new UserEvent(-1, "deploy", Payload.EMPTY, false));
  }

  @Test
  void opensOnlyAfterTheAgentHasRegisteredTheStream() {
    CountDownLatch registered = new CountDownLatch(1);
    agent.once(
        "stop",
        x -> {
          x.await(registered);
          x.proceed();
        });
    CompletableFuture<EventStream> opening = Async.supply(() -> client.stream(EventFilter.all()));
    agent.awaitStream("stream").send(Records.user(1, "early", NONE));
    assertThat(agent.awaitRequest("stop", 1).field("Stop")).isEqualTo(0L);
    assertThat(opening).isNotDone();
    registered.countDown();
    assertThat(name(opening.join().take())).isEqualTo("early");
  }

  @Test
  void sendsTheFilterToTheAgent() {
    client.stream(EventFilter.parse("member-join,query:q"));
    assertThat(agent.awaitStream("stream").type())
        .isEqualTo("member-join,query:q,query:stream_end");
  }

  @Test
  void reportsAGapToASlowConsumer() {
    EventStream stream = client.stream(EventFilter.all());
    FakeStream at = agent.awaitStream("stream");
    for (int i = 0; i < 4100; i++) {
      at.send(Records.user(i, "e" + i, NONE));
    }
    Awaitility.await().until(() -> stream.dropped() == 4);
    for (int i = 0; i < 4096; i++) {
      assertThat(name(stream.take())).isEqualTo("e" + i);
    }
    at.send(Records.user(0, "next", NONE));
    assertThat(stream.take()).isEqualTo(new StreamGap(StreamGap.Reason.OVERFLOW, 4));
    assertThat(name(stream.take())).isEqualTo("next");
  }

  /** Events queued for a slow consumer must not exhaust its memory. */
  @Test
  void limitsTheBytesThatWait() {
    EventStream stream = client.stream(EventFilter.all());
    FakeStream at = agent.awaitStream("stream");
    byte[] large = new byte[5 << 20];
    at.send(Records.user(1, "large", large));
    at.send(Records.user(2, "lost", NONE));
    Awaitility.await().until(() -> stream.dropped() == 1);
    assertThat(name(stream.take())).isEqualTo("large");
    assertThat(stream.take()).isEqualTo(new StreamGap(StreamGap.Reason.OVERFLOW, 1));
    at.send(Records.user(3, "next", NONE));
    assertThat(name(stream.take())).isEqualTo("next");
  }

  @Test
  void respondsOnTheConnectionThatDeliveredTheQuery() {
    EventStream stream = client.stream(EventFilter.parse("query"));
    agent.awaitStream("stream");
    agent.push(Records.query(4, 8, "load", NONE));
    QueryEvent query = (QueryEvent) stream.take();
    stream.respond(query, Payload.ofText("0.5"));
    assertThat(agent.requests("respond").get(0).field("ID")).isEqualTo(4L);
    assertThatThrownBy(() -> stream.respond(query, Payload.ofText("again")))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LATE));
  }

  @Test
  void deliversEventsWhileAResponseIsPending() {
    EventStream stream = client.stream(EventFilter.all());
    FakeStream at = agent.awaitStream("stream");
    agent.once(
        "respond",
        x -> {
          at.send(Records.user(1, "meanwhile", NONE));
          x.proceed();
        });
    agent.push(Records.query(4, 8, "load", NONE));
    stream.respond((QueryEvent) stream.take(), Payload.EMPTY);
    assertThat(name(stream.take())).isEqualTo("meanwhile");
  }

  @Test
  @Tag("slow")
  void staysOpenIfTheAgentRejectsAResponse() {
    try (SerfClient shortTimeoutClient =
        SerfClient.open(options().commandTimeout(TestClients.MEDIUM_TIMEOUT).build())) {
      EventStream stream = shortTimeoutClient.stream(EventFilter.all());
      FakeStream at = agent.awaitStream("stream");
      agent.once("respond", x -> {});
      at.send(Records.query(4, 8, "load", NONE));
      QueryEvent query = (QueryEvent) stream.take();
      assertThatThrownBy(() -> stream.respond(query, Payload.EMPTY))
          .isInstanceOfSatisfying(
              SerfConnectionException.class, e -> assertThat(e.retrySafe()).isFalse());
      at.send(Records.user(1, "after", NONE));
      assertThat(name(stream.take())).isEqualTo("after");
    }
  }

  @Test
  void reconnectsAndReportsIt() {
    EventStream stream = client.stream(EventFilter.all());
    agent.awaitStream("stream").send(Records.query(4, 8, "before", NONE));
    QueryEvent before = (QueryEvent) stream.take();
    agent.stop();
    Awaitility.await().until(() -> agent.connected() == 0);
    agent.restart();
    assertThat(stream.take()).isEqualTo(new StreamGap(StreamGap.Reason.RECONNECTED, -1));
    agent.push(Records.query(4, 9, "after", NONE));
    QueryEvent after = (QueryEvent) stream.take();
    assertThatThrownBy(() -> stream.respond(before, Payload.EMPTY))
        .isInstanceOfSatisfying(
            SerfCommandException.class,
            e -> {
              assertThat(e.reason()).isEqualTo(Reason.TOO_LATE);
              assertThat(e).hasMessageContaining("the connection");
            });
    stream.respond(after, Payload.EMPTY);
    assertThat(agent.requests("respond")).hasSize(1);
  }

  @Test
  void reconnectsAfterAMalformedRecord() {
    List<byte[]> invalid =
        List.of(
            MsgpackValues.claimedArray(7),
            MsgpackValues.encode("invalid"),
            MsgpackValues.encode(MsgpackValues.header(99, ""), Records.user(1, "e", NONE)));
    EventStream stream = client.stream(EventFilter.all());
    for (byte[] bytes : invalid) {
      agent.awaitStream("stream").raw(bytes);
      assertThat(stream.take()).isEqualTo(StreamGap.RECONNECTED);
    }
  }

  @Test
  void endsWhenTheAuthKeyHasChanged() {
    EventStream stream = client.stream(EventFilter.all());
    agent.awaitStream("stream");
    agent.authKey("new");
    agent.killConnections();
    assertThatThrownBy(stream::take).isInstanceOf(SerfAuthException.class);
    assertThatThrownBy(stream::take).isInstanceOf(SerfAuthException.class);
  }

  @Test
  void failsAtOnceIfItCannotSubscribe() {
    agent.on("stream", x -> x.error("Invalid event filter"));
    assertThatThrownBy(() -> client.stream(EventFilter.all()))
        .isInstanceOf(SerfCommandException.class);
    agent.stop();
    assertThatThrownBy(() -> client.stream(EventFilter.all()))
        .isInstanceOf(SerfConnectionException.class);
    assertThat(threads()).isEmpty();
  }

  @Test
  void closeStopsReadersThreadAndConnection() {
    EventStream stream = client.stream(EventFilter.all());
    agent.awaitStream("stream");
    List<SerfEvent> seen = new ArrayList<>();
    CompletableFuture<Void> consumer = Async.run(() -> stream.forEach(seen::add));
    agent.push(Records.user(1, "e", NONE));
    Awaitility.await().until(() -> !seen.isEmpty());
    stream.close();
    stream.close();
    consumer.join();
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
    assertThat(threads()).isEmpty();
    Awaitility.await().until(() -> agent.connected() == 0);
  }

  @Test
  void closesWhileReconnecting() {
    EventStream stream = client.stream(EventFilter.all());
    agent.awaitStream("stream");
    agent.stop();
    Awaitility.await().until(() -> agent.connected() == 0);
    client.close();
    assertThat(threads()).isEmpty();
    assertThatThrownBy(stream::take).isInstanceOf(SerfClosedException.class);
  }

  @Test
  void staysOpenWhenAReaderIsInterrupted() {
    EventStream stream = client.stream(EventFilter.all());
    FakeStream at = agent.awaitStream("stream");
    Thread.currentThread().interrupt();
    try {
      assertThatThrownBy(stream::take).isInstanceOf(SerfInterruptedException.class);
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
    at.send(Records.user(1, "e", NONE));
    assertThat(name(stream.take())).isEqualTo("e");
  }

  private String name(SerfEvent event) {
    return event instanceof UserEvent user ? user.name() : String.valueOf(event);
  }

  private List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.equals("serf-stream-" + agent.rpcAddr()))
        .toList();
  }

  private SerfClientOptions.Builder options() {
    return TestClients.at(agent);
  }
}
