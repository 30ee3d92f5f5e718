package io.github.serfhandler.handler.dispatch;

import static java.lang.System.Logger.Level.INFO;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.Request;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Tests handlers with a fake Serf agent whose event stream the test controls. */
@Timeout(600)
class FakeStreamIT {
  private static final FakeMember SELF =
      FakeMember.named("fake").withTag("products", "p").withTag("role", "web");

  @TempDir Path conf;

  private final FakeAgent agent = FakeAgent.start().members(SELF);
  private final RecordingHandler web = new RecordingHandler("web");
  private final RecordingHandler all = new RecordingHandler("all");
  private DaemonFixture fixture;

  @BeforeEach
  void follow() throws InterruptedException {
    fixture = fixture(DaemonFixture.settings());
    assertThat(web.next()).isEqualTo("join fake");
    assertThat(all.next()).isEqualTo("join fake");
    agent.awaitStream("stream");
    // This log line shows that the Serf agent's response has arrived.
    awaitLog(System.Logger.Level.DEBUG, "listening to user events and queries");
  }

  private DaemonFixture fixture(HandlerLimits settings) {
    return new DaemonFixture(
        agent.address(),
        conf,
        settings,
        new SerfHandlerProxy().register("web", web).register(SerfHandlerProxy.DEFAULT, all));
  }

  @AfterEach
  void close() {
    web.release.countDown();
    all.release.countDown();
    fixture.close();
    agent.close();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private void user(long ltime, String name, String payload) {
    assertThat(agent.push(Records.user(ltime, name, bytes(payload)))).isEqualTo(1);
  }

  private void query(long id, String name, String payload) {
    assertThat(agent.push(Records.query(id, id, name, bytes(payload)))).isEqualTo(1);
  }

  private String answer(int count) {
    Request respond = agent.awaitRequest("respond", count);
    return new String((byte[]) respond.field("Payload"), StandardCharsets.UTF_8);
  }

  private void awaitLog(System.Logger.Level level, String text) {
    Awaitility.await(text)
        .until(() -> fixture.log.lines(level).stream().anyMatch(l -> l.contains(text)));
  }

  /** Waits until a JSON field of handlers.json has the given value. */
  private void awaitStatus(String key, Object value) {
    Awaitility.await(key + " is " + value)
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(() -> assertThat(status().get(key)).isEqualTo(value));
  }

  /** Waits until a JSON field in the status of the {@code web} handler has the given value. */
  private void awaitWeb(String key, Object value) {
    Awaitility.await(key + " of web is " + value)
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(() -> assertThat(handler(0).get(key)).isEqualTo(value));
  }

  private Map<?, ?> status() throws IOException {
    String json = Files.readString(conf.resolve(".serf-handler/handlers.json"));
    return (Map<?, ?>) new Load(LoadSettings.builder().build()).loadFromString(json);
  }

  private Map<?, ?> handler(int index) throws IOException {
    assertThat(status().get("handlers")).isInstanceOf(List.class);
    List<?> handlers = status().get("handlers") instanceof List<?> list ? list : List.of();
    return (Map<?, ?>) handlers.get(index);
  }

  @Test
  void subscribesToAllEvents() {
    assertThat(agent.awaitStream("stream").type())
        .isEqualTo("user,query,member-join,member-leave,member-failed,member-update,member-reap");
    assertThat(agent.requests("stream")).hasSize(1);
  }

  @Test
  void deliversUserEventsToAllHandlersOfTheNode() throws InterruptedException, IOException {
    user(1, "note", "a");
    user(2, "note", "b");
    for (RecordingHandler probe : List.of(web, all)) {
      assertThat(probe.next()).isEqualTo("note a");
      assertThat(probe.next()).isEqualTo("note b");
    }
    awaitStatus("userEvents", 2);
    awaitWeb("handled", 3);
    assertThat(handler(0).get("name")).isEqualTo("web");
    assertThat(handler(0).get("state")).isEqualTo("idle");
  }

  @Test
  void passesMessagesOfOtherNodesOnBeforeAllElse() throws InterruptedException {
    BlockingQueue<String> passed = new LinkedBlockingQueue<>();
    fixture.connection.onDirectMessage(
        () -> passed.add("connected"), payload -> passed.add(new String(payload, UTF_8)));
    CountDownLatch release = new CountDownLatch(1);
    agent.once(
        "stats",
        x -> {
          x.await(release);
          x.proceed();
        });
    user(1, "note", "waits for the tags of this node");
    for (int i = 0; i < 2; i++) {
      query(5, "node_record", "same");
      assertThat(passed.take()).as("also when it comes twice").isEqualTo("same");
    }
    assertThat(fixture.log.lines().toString()).doesNotContain("cannot read the tags");
    release.countDown();
    assertThat(web.next()).startsWith("note waits");
    agent.killConnections();
    assertThat(passed.take()).isEqualTo("connected");
    assertThat(agent.requests("respond")).isEmpty();
    assertThat(fixture.log.visibleLines().toString()).doesNotContain("node_record");
  }

  @Test
  void passesMessagesOnWithoutAHandOverWhileAResponderIsBlocked() throws InterruptedException {
    BlockingQueue<String> threads = new LinkedBlockingQueue<>();
    Runnable note = () -> threads.add(Thread.currentThread().getName());
    fixture.connection.onDirectMessage(() -> {}, payload -> note.run());
    fixture.connection.onMemberEvent(note);
    CompletableFuture<byte[]> response = new CompletableFuture<>();
    fixture.handlers.queries().register(Queries.DOWN_REASONS, none -> response.join());
    query(1, Queries.DOWN_REASONS.name(), "");
    query(2, "node_record", "change");
    assertThat(agent.push(Records.member("member-join", SELF))).isEqualTo(1);
    assertThat(List.of(threads.take(), threads.take()))
        .containsOnly("serf-stream-" + agent.rpcAddr());
    response.complete(bytes("late"));
    assertThat(answer(1)).isEqualTo("late");
  }

  @Test
  void keepsMessagesForTheNextHandlers() throws InterruptedException {
    BlockingQueue<String> passed = new LinkedBlockingQueue<>();
    Awaitility.await().until(() -> fixture.handlers.finish(/* last= */ false));
    query(1, "node_record", "change");
    fixture.connection.onDirectMessage(() -> {}, payload -> passed.add(new String(payload, UTF_8)));
    fixture.reload();
    assertThat(passed.take()).isEqualTo("change");
  }

  @Test
  void letsNoMessageOvertakeOneThatWasKept() throws InterruptedException {
    BlockingQueue<String> passed = new LinkedBlockingQueue<>();
    CountDownLatch entered = new CountDownLatch(1);
    CompletableFuture<Boolean> memberEvent = new CompletableFuture<>();
    fixture.connection.onMemberEvent(() -> memberEvent.complete(true));
    Awaitility.await().until(() -> fixture.handlers.finish(/* last= */ false));
    fixture.connection.onDirectMessage(
        () -> {},
        payload -> {
          entered.countDown();
          if (!Thread.currentThread().getName().startsWith("serf-stream-")) {
            memberEvent.join(); // The stream has then read the second message.
          }
          passed.add(new String(payload, UTF_8));
        });
    query(1, "node_record", "first");
    fixture.reload();
    entered.await();
    query(2, "node_record", "second");
    assertThat(agent.push(Records.member("member-join", SELF))).isEqualTo(1);
    assertThat(List.of(passed.take(), passed.take())).containsExactly("first", "second");
  }

  @Test
  void servesOtherNodesWhileTheEventBufferIsFull() throws InterruptedException {
    BlockingQueue<String> passed = new LinkedBlockingQueue<>();
    fixture.connection.onDirectMessage(() -> {}, payload -> passed.add(new String(payload, UTF_8)));
    fixture.handlers.queries().register(Queries.STATUS, asker -> bytes("status"));
    user(1, "hold", "");
    web.awaitHeld();
    assertThat(fixture.handlers.finish(/* last= */ false)).as("a reload can proceed").isFalse();
    int responses = 0;
    for (int i = 1; i <= EventBuffer.MAX_EVENTS + 3; i++) {
      user(1 + i, "note", "" + i);
      if (i % 1000 == 0) { // This keeps the client's own queue from overflowing.
        query(i, Queries.STATUS.name(), "");
        assertThat(answer(++responses)).isEqualTo("status");
      }
    }
    query(1, "node_record", "change");
    query(2, Queries.STATUS.name(), "");
    assertThat(passed.take()).isEqualTo("change");
    assertThat(answer(++responses)).isEqualTo("status");
    awaitStatus("missed", 3);
    awaitStatus("gaps", 1);
  }

  @Test
  void hasOnlyTheThreadOfTheStreamWhileIdle() throws InterruptedException {
    user(1, "note", "a");
    assertThat(web.next()).isEqualTo("note a");
    Awaitility.await()
        .untilAsserted(() ->
            assertThat(Thread.getAllStackTraces().keySet())
                .extracting(Thread::getName)
                .doesNotContain("handler-events", "handler-delivery"));
    user(2, "note", "b");
    assertThat(web.next()).isEqualTo("note b");
  }

  @Test
  void respondsToAQueryOnce() {
    query(7, "name", "");
    assertThat(answer(1)).isIn("web", "all");
    query(8, "echo", "x");
    assertThat(answer(2)).isEqualTo("x");
    assertThat(agent.requests("respond").get(1).field("ID")).isEqualTo(8L);
    assertThat(fixture.log.lines(WARNING)).isEmpty();
  }

  @Test
  void respondsToAQueryIfItsHandlersFail() {
    query(1, "throw", "");
    assertThat(answer(1)).isEqualTo("error: throw failed on fake; see the log on that node");
  }

  @Test
  void respondsWithAShortErrorIfTheAgentsLimitIsLower() {
    agent.once("respond", x -> x.error("response exceeds limit of 100 bytes"));
    query(1, "echo", "x".repeat(500));
    assertThat(answer(1)).hasSize(500);
    assertThat(answer(2)).isEqualTo("error: the response of 500 bytes exceeds Serf's limit");
  }

  @Test
  void respondsWithAShortErrorIfTheResponseFitsInNoRequest() {
    query(1, "long", "");
    assertThat(answer(1)).startsWith("error: ").contains("65536 bytes");
  }

  @Test
  void reportsALateResponse() {
    agent.once("respond", x -> x.error("response is past the deadline"));
    query(1, "echo", "x");
    awaitLog(WARNING, "did not reach the sender");
    query(2, "echo", "y");
    assertThat(answer(2)).isEqualTo("y");
  }

  @Test
  void neverRespondsToAQueryOnAnotherConnection() throws InterruptedException {
    query(1, "hold", "old");
    web.awaitHeld();
    all.awaitHeld();
    agent.killConnections();
    awaitLog(WARNING, "the event stream was interrupted");
    web.release.countDown();
    awaitLog(WARNING, "the response of web to the query hold did not reach the sender");
    query(1, "echo", "new");
    assertThat(answer(1)).isEqualTo("new");
  }

  @Test
  void detectsDuplicatesAfterAReconnection() throws InterruptedException {
    agent.serfStat("event_time", "10");
    agent.serfStat("members", "2");
    user(1, "note", "a");
    user(2, "note", "b");
    assertThat(all.next()).isEqualTo("note a");
    assertThat(all.next()).isEqualTo("note b");
    agent.killConnections();
    awaitLog(WARNING, "the event stream was interrupted");
    user(1, "note", "a");
    user(2, "note", "b");
    user(3, "note", "c");
    assertThat(all.next()).isEqualTo("note c");
    awaitLog(INFO, "user event note is a duplicate");
    awaitStatus("duplicates", 2);
    awaitStatus("gaps", 1);
    awaitStatus("userEvents", 3);
  }

  @Test
  void detectsDuplicatesAfterAReloadOfTheSettings() throws InterruptedException {
    agent.serfStat("event_time", "10");
    agent.serfStat("members", "2");
    user(1, "note", "a");
    assertThat(all.next()).isEqualTo("note a");
    fixture.reload();
    assertThat(all.next()).isEqualTo("join fake");
    agent.killConnections();
    awaitLog(WARNING, "the event stream was interrupted");
    user(1, "note", "a");
    user(2, "note", "b");
    assertThat(all.next()).isEqualTo("note b");
  }

  @Test
  void acceptsEventsOfARestartedClusterAsNew() throws InterruptedException {
    user(1, "note", "a");
    assertThat(all.next()).isEqualTo("note a");
    agent.serfStat("event_time", "1");
    agent.stop();
    agent.restart();
    awaitLog(WARNING, "the event stream was interrupted");
    user(1, "note", "a");
    assertThat(all.next()).isEqualTo("note a");
    awaitStatus("duplicates", 0);
  }

  @Test
  void dropsOldEventsOnlyForTheSlowHandler() throws InterruptedException, IOException {
    user(1, "hold", "first");
    web.awaitHeld();
    all.awaitHeld();
    all.release.countDown();
    assertThat(all.next()).isEqualTo("held first");
    for (int i = 2; i <= 300; i++) {
      user(i, "note", "" + i);
      assertThat(all.next()).isEqualTo("note " + i);
    }
    awaitLog(WARNING, "web is too slow: 256 events");
    awaitWeb("dropped", 43);
    assertThat(handler(0).get("state")).isEqualTo("running");
    assertThat(handler(0).get("waiting")).isEqualTo(256);
    web.release.countDown();
    assertThat(web.next()).isEqualTo("held first");
    assertThat(web.next()).isEqualTo("note 45");
  }

  @Test
  void runsTheOthersWhileOneHandlerIsBlocked() throws InterruptedException {
    fixture.close();
    // Otherwise the code below would find the stream of the closed fixture.
    Awaitility.await("no stream").until(() -> agent.streams().isEmpty());
    fixture =
        fixture(
            new HandlerLimits(
                Duration.ofMillis(20),
                Duration.ofMillis(1),
                8,
                Duration.ZERO,
                Duration.ofMillis(1)));
    assertThat(all.next()).isEqualTo("join fake");
    assertThat(web.next()).isEqualTo("join fake");
    agent.awaitStream("stream");
    all.release.countDown();
    user(1, "stuck", "");
    assertThat(web.next()).isEqualTo("interrupted");
    awaitLog(System.Logger.Level.ERROR, "web is stuck");
    awaitWeb("state", "stuck");
    assertThat(all.next()).isEqualTo("free");
    user(2, "note", "on");
    assertThat(all.next()).isEqualTo("note on");
    fixture.close();
    assertThat(web.rest()).doesNotContain("free");
    assertThat(fixture.log.lines(WARNING))
        .anyMatch(l -> l.contains("although a handler is still running"));
  }

  @Test
  void reportsMembersAfterTheFilesAreWritten() throws InterruptedException, IOException {
    agent.members(SELF, FakeMember.named("other").withTag("svc", "p/web:81"));
    assertThat(web.next()).isEqualTo("join other");
    assertThat(Files.readString(conf.resolve("services.json"))).contains("other");
  }

  @Test
  void updatesFilesEvenIfTheStreamIsRejected() throws InterruptedException {
    agent.on("stream", x -> x.error("Invalid event filter"));
    agent.killConnections();
    awaitLog(WARNING, "not receiving user events or queries");
    agent.members(SELF, FakeMember.named("other"));
    assertThat(web.next()).isEqualTo("join other");
    Awaitility.await()
        .untilAsserted(() ->
            assertThat(fixture.problems())
                .extracting(Problem::code, Problem::text)
                .containsExactly(
                    tuple(
                        ProblemCode.EVENT_STREAM_DOWN,
                        "user events and queries are not being received")));
    agent.reset("stream");
    awaitLog(WARNING, "the event stream was interrupted");
    user(1, "note", "again");
    assertThat(web.next()).isEqualTo("note again");
    assertThat(fixture.problems()).isEmpty();
  }

  @Test
  void takesEventsAfterAnInternalError() throws InterruptedException {
    fixture.connection.onMemberEvent(() -> {
      throw new OutOfMemoryError("as if");
    });
    assertThat(agent.push(Records.member("member-join", SELF))).isEqualTo(1);
    awaitLog(System.Logger.Level.ERROR, "internal error; member-join");
    user(1, "note", "again");
    assertThat(web.next()).isEqualTo("note again");
  }

  @Test
  void doesNotRepeatMembersAfterAReconnection() throws InterruptedException {
    agent.stop();
    agent.restart();
    awaitLog(WARNING, "the event stream was interrupted");
    user(1, "note", "end");
    assertThat(web.next()).isEqualTo("note end");
  }

  @Test
  void closesTheStreamAtTheStop() {
    fixture.close();
    Awaitility.await("no connection").until(() -> agent.connected() == 0);
    assertThat(fixture.log.lines(WARNING)).isEmpty();
  }
}
