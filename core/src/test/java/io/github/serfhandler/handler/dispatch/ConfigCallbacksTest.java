package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.ConfigChange;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests subclasses of {@link ConfigHandler}, and its absence, with the daemon's queues. */
@Timeout(120)
@SuppressWarnings("NullAway.Init")
class ConfigCallbacksTest {
  private static final Key DB = new Key("shop", "db");
  private static final Duration EVER = Duration.ofHours(1);

  @TempDir Path conf;

  private final RecordingLog log = new RecordingLog();
  private final AgentConnection agent =
      new AgentConnection(
          Scheduler.SYSTEM, SerfClient.open(SerfClientOptions.builder().build()), log);
  private final BlockingQueue<String> calls = new LinkedBlockingQueue<>();
  private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
  private final Set<Long> failing = ConcurrentHashMap.newKeySet();
  private volatile CountDownLatch gate = new CountDownLatch(0);
  private SerfHandlerProxy proxy;
  private LocalReplica replica;
  private AgentHandlers handlers;

  private class Recorder extends ConfigHandler {
    @Override
    protected void configChanged(ConfigChange change) throws InterruptedException {
      boolean fails = failing.contains(change.version());
      log("received " + change);
      calls.add(
          change.key()
              + " "
              + change.version()
              + " "
              + change.content().map(JsonObject::compact).orElse("deleted"));
      gate.await();
      if (fails) {
        throw new IllegalStateException("broken");
      }
    }
  }

  @BeforeEach
  void start() {
    start(EVER, "default", new Recorder());
  }

  private void start(Duration timeout, String role, Handler... all) {
    proxy = new SerfHandlerProxy();
    for (Handler handler : all) {
      proxy.register(role, handler);
    }
    replica = DaemonFixture.replica(conf);
    HandlerLimits limits = new HandlerLimits(timeout, EVER, 4, Duration.ZERO, Duration.ZERO);
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    handlers = new AgentHandlers(Scheduler.SYSTEM, agent, proxy, limits, replica, conf, files, log);
    pass("");
  }

  private void restart(Duration timeout, String role, Handler... all) {
    await().until(handlers::isIdle);
    handlers.close();
    start(timeout, role, all);
  }

  private void pass(String role) {
    Snapshot snapshot =
        new Snapshot(
            "self",
            Catalog.of(List.of(Fixtures.member("self", MemberStatus.ALIVE, "role=" + role))),
            View.EMPTY,
            Map.of(),
            Map.of(),
            ProductSubscription.of(List.of("shop"), List.of()));
    handlers.update(
        new PassResult(snapshot, List.of(), List.of(), List.of(), List.of(), Optional.empty()));
  }

  @AfterEach
  void stop() {
    gate.countDown();
    handlers.close();
    agent.close();
  }

  private static Update update(Key key, long number) {
    return Update.of(key, number, JsonObject.builder().put("n", number).build());
  }

  private void apply(Update update) throws InterruptedException {
    UpdateResult unused = replica.apply(update, "peer");
  }

  private void query(String name, String payload) {
    handlers.deliver(
        new QueryEvent(1, 1, 1, name, Payload.ofText(payload)),
        (query, response, from) -> responses.add(response.text()));
  }

  private String publish(long number) throws InterruptedException {
    query(
        "config_updated",
        "{\"p\":\"shop\",\"k\":\"db\",\"v\":%d,\"c\":{\"n\":%d}}".formatted(number, number));
    return responses.take();
  }

  private void assertCalls(long... numbers) throws InterruptedException {
    for (long number : numbers) {
      assertThat(calls.take()).isEqualTo("db %d {\"n\":%d}".formatted(number, number));
    }
  }

  private List<ProblemCode> problems() {
    return handlers.problems().stream().map(Problem::code).toList();
  }

  @Test
  void reportsEachVersionOnceHoweverItArrives() throws InterruptedException {
    assertThat(publish(1)).isEqualTo("ok");
    assertCalls(1);
    assertThat(publish(1)).isEqualTo("ok");
    apply(update(DB, 2));
    assertCalls(2);
    // A command stores the version itself, and then sends it.
    UpdateResult unused = DaemonFixture.replica(conf).apply(update(DB, 3), "command");
    assertThat(publish(3)).isEqualTo("ok");
    assertCalls(3);
    apply(Update.ofDeletion(DB, 4));
    assertThat(calls.take()).isEqualTo("db 4 deleted");
  }

  @Test
  void reportsAStagedVersionAndItsRollback() throws InterruptedException {
    Update staged = update(DB, 2);
    apply(update(DB, 1));
    assertCalls(1);
    replica.store().readers().track(DB);
    replica.facade().stage(staged, new StagedVersion(staged.version(), 1, "a", "web1"));
    assertCalls(2);
    replica.facade().giveBack(DB, "");
    assertCalls(1);
    assertThat(replica.store().readers().wasDelivered(DB, staged.version())).isTrue();
  }

  @Test
  void doesNotRepeatAStagedVersionWhenItIsPublished() throws InterruptedException {
    Update staged = update(DB, 1);
    replica.facade().stage(staged, new StagedVersion(staged.version(), 1, "a", "web1"));
    assertCalls(1);
    apply(staged);
    apply(update(DB, 2));
    assertCalls(2);
  }

  @Test
  void reportsTheRollbackOfANewKeyAsADeletion() throws InterruptedException {
    Update staged = update(DB, 1);
    replica.facade().stage(staged, new StagedVersion(staged.version(), 1, "a", "web1"));
    assertCalls(1);
    replica.facade().giveBack(DB, "");
    assertThat(calls.take()).isEqualTo("db 1 deleted");
  }

  @Test
  void ignoresMetadataAndOtherProducts() throws InterruptedException {
    apply(update(new Key("shop", "service.web"), 1));
    apply(update(new Key("blog", "db"), 1));
    apply(update(DB, 2));
    assertCalls(2);
  }

  @Test
  void aSlowCallbackDelaysNoVersionAndMissesNone() throws InterruptedException {
    gate = new CountDownLatch(1);
    apply(update(new Key("shop", "first"), 1));
    assertThat(calls.take()).startsWith("first 1");
    for (int number = 1; number <= 8; number++) {
      assertThat(publish(number)).isEqualTo("ok");
    }
    assertThat(DB.file(conf)).content().contains("\"n\": 8");
    ConfigCallbacks callbacks = (ConfigCallbacks) proxy.handlers().get(1);
    assertThat(callbacks.problems(System.nanoTime() + EVER.toNanos()))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.HANDLER_TOO_SLOW);
    gate.countDown();
    assertCalls(1, 2, 3, 4, 5, 6, 7, 8);
    await().until(() -> callbacks.problems(System.nanoTime() + EVER.toNanos()).isEmpty());
  }

  @Test
  void aCallbackThatTimesOutIsAProblem() throws InterruptedException {
    gate = new CountDownLatch(1);
    restart(Duration.ofMillis(1), "default", new Recorder());
    assertThat(publish(1)).isEqualTo("ok");
    await().until(() -> problems().contains(ProblemCode.HANDLER_FAILING));
  }

  @Test
  void aFailureIsAProblemUntilItsRetrySucceeds() throws InterruptedException {
    Reactions retries = new Reactions(System::nanoTime, () -> {});
    retries.add("retries", Duration.ZERO, handlers::retryCallbacks);
    retries.run();
    ObservedTask<List<Problem>> shown =
        new ObservedTask<>(handlers.problemChanges(), handlers::problems);
    failing.add(1L);
    assertThat(publish(1)).isEqualTo("ok");
    assertCalls(1);
    await().until(() -> problems().contains(ProblemCode.HANDLER_FAILING));
    apply(update(new Key("shop", "other"), 2));
    await().until(() -> calls.contains("other 2 {\"n\":2}") && handlers.isIdle());
    assertThat(problems()).contains(ProblemCode.HANDLER_FAILING);
    assertThat(shown.get()).hasSize(1);
    failing.clear();
    await()
        .until(() -> {
          retries.run();
          return problems().isEmpty();
        });
  }

  @Test
  void aNewerVersionReplacesOneThatFails() throws InterruptedException {
    failing.add(1L);
    apply(update(DB, 1));
    await().until(() -> problems().contains(ProblemCode.HANDLER_FAILING));
    apply(update(DB, 2));
    await().until(() -> calls.contains("db 2 {\"n\":2}") && problems().isEmpty());
  }

  @Test
  void aRestartDeliversOnlyWhatWasMissed() throws InterruptedException {
    apply(update(new Key("shop", "a"), 1));
    apply(update(DB, 1));
    await().until(() -> calls.size() == 2);
    calls.clear();
    restart(EVER, "default", new ConfigHandler());
    apply(update(DB, 2));
    apply(update(DB, 3));
    restart(EVER, "default", new Recorder());
    assertCalls(2, 3);
  }

  @Test
  void aHandlerReceivesTheCurrentVersionsWhenTheNodeGetsItsRole() throws InterruptedException {
    restart(EVER, "web", new Recorder(), new Recorder());
    apply(update(DB, 1));
    apply(update(DB, 2));
    pass("web");
    assertCalls(2, 2);
  }

  @Test
  void aSubclassWithoutTheCallbackNeedsNoFurtherHandler() {
    assertThat(new SerfHandlerProxy().register("web", new ConfigHandler() {}).handlers())
        .hasSize(1);
  }

  @Test
  void aNodeWithoutAConfigHandlerNamesThatCause() throws InterruptedException {
    assertThat(handlers.configurationProblems()).isEmpty();
    restart(EVER, "default", new ConsumerHandler());
    assertThat(handlers.configurationProblems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.CONFIG_HANDLER_MISSING);
    assertThat(publish(1)).startsWith("error: ").contains("ConfigHandler");
    query("config_status", "shop/db");
    assertThat(responses.take()).startsWith("error: ").contains("ConfigHandler");
    query("config_status", "blog/db");
    query("config_updated", "no JSON");
    query("config_turn", "{\"p\":\"shop\",\"k\":\"db\",\"v\":1}");
    query("deploy", "shop");
    assertThat(responses).isEmpty();
  }

  @Test
  void aConfigHandlerForAnotherRoleDoesNotCount() {
    restart(EVER, "web", new ConfigHandler());
    assertThat(handlers.configurationProblems()).hasSize(1);
    pass("web");
    assertThat(handlers.configurationProblems()).isEmpty();
  }
}
