package io.github.serfhandler.handler.dispatch;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.ERROR;
import static java.lang.System.Logger.Level.INFO;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.BalancedConsumerHandler;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.OpenConnections;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the handler queues with real threads and without fixed sleeps. */
@Timeout(600)
class AgentHandlersTest {
  private static final Duration EVER = Duration.ofHours(1);
  private static final Duration SOON = Duration.ofMillis(1);
  private static final FileStore FILES = new FileStore(Clock.systemUTC(), notice -> {});

  /** Static, because it is used before the fields of an instance are set. */
  @TempDir static Path conf;

  private final RecordingLog log = new RecordingLog();
  private final AgentConnection agent =
      new AgentConnection(
          Scheduler.SYSTEM, SerfClient.open(SerfClientOptions.builder().build()), log);
  private final EventCounters counters = agent.counters();
  private final BlockingQueue<String> answers = new LinkedBlockingQueue<>();
  private final RecordingHandler web = new RecordingHandler("web");
  private final RecordingHandler db = new RecordingHandler("db");
  private final RecordingHandler all = new RecordingHandler("all");

  private static HandlerLimits settings(Duration timeout, int queue) {
    return new HandlerLimits(timeout, SOON, queue, Duration.ZERO, Duration.ZERO);
  }

  private AgentHandlers queues = queues(settings(EVER, 4));

  private AgentHandlers queues(HandlerLimits settings) {
    SerfHandlerProxy proxy =
        new SerfHandlerProxy()
            .register("web", web)
            .register("db", db)
            .register(SerfHandlerProxy.DEFAULT, all);
    return queues(proxy, settings);
  }

  private AgentHandlers queues(SerfHandlerProxy proxy, HandlerLimits limits) {
    LocalReplica replica = DaemonFixture.replica(conf);
    replica.rollouts((query, self) -> Payload.ofText("staged on " + self).bytes());
    return new AgentHandlers(Scheduler.SYSTEM, agent, proxy, limits, replica, conf, FILES, log);
  }

  /** Replaces the queues as a restart would, and registers the given handlers for all roles. */
  private void restart(Handler... handlers) {
    queues.close();
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    for (Handler handler : handlers) {
      proxy.register(SerfHandlerProxy.DEFAULT, handler);
    }
    queues = queues(proxy, settings(EVER, 4));
  }

  private static ConsumerHandler recording(BlockingQueue<View> changes) {
    return new ConsumerHandler() {
      @Override
      protected void servicesChanged(View view) {
        changes.add(view);
      }
    };
  }

  @AfterEach
  void release() throws IOException {
    for (RecordingHandler probe : List.of(web, db, all)) {
      probe.release.countDown();
    }
    queues.close();
    agent.close();
    Files.deleteIfExists(conf.resolve(".serf-handler/members.json"));
  }

  private static Member member(String name, String... tags) {
    return Fixtures.member(name, MemberStatus.ALIVE, tags);
  }

  private void passed(Member... members) {
    passed(View.EMPTY, List.of(), members);
  }

  private void passed(View view, List<Path> updated, Member... members) {
    PassResult result =
        new PassResult(
            new Snapshot(
                "self",
                Catalog.of(List.of(members)),
                view,
                Map.of(),
                Map.of(),
                ProductSubscription.of(List.of("p"), List.of())),
            List.of(),
            updated,
            List.of(),
            List.of(),
            Optional.empty());
    queues.update(result);
  }

  /**
   * Starts with this node as the only member, in the given role, and consumes the initial join
   * calls.
   */
  private void begin(String role) throws InterruptedException {
    passed(member("self", "role=" + role));
    for (RecordingHandler probe : role.isEmpty() ? List.of(all) : probes(role)) {
      assertThat(probe.next()).isEqualTo("join self");
    }
  }

  private List<RecordingHandler> probes(String role) {
    List<RecordingHandler> probes = new ArrayList<>(List.of(all));
    if (role.contains("web")) {
      probes.add(web);
    }
    if (role.contains("db")) {
      probes.add(db);
    }
    return probes;
  }

  private void event(String name, String payload) {
    deliver(new UserEvent(1, name, Payload.ofText(payload), false));
  }

  private void query(String name, String payload) {
    deliver(new QueryEvent(1, 1, 1, name, Payload.ofText(payload)));
  }

  private void deliver(SerfEvent event) {
    queues.deliver(event, (query, answer, from) -> answers.add(from + " " + answer.text()));
  }

  private String answer() throws InterruptedException {
    String answer = answers.poll(30, TimeUnit.SECONDS);
    return answer == null ? "no answer" : answer;
  }

  private JsonObject status(String name) {
    return queues.statuses().stream()
        .filter(status -> status.name().equals(name))
        .findFirst()
        .map(HandlerStatus::json)
        .orElseThrow(() -> new AssertionError("no queue " + name));
  }

  private long count(String name, String counter) {
    return status(name).required(counter).asLong();
  }

  private String text(String name, String key) {
    return status(name).required(key).asText();
  }

  @Test
  void reportsAllMembersAsOneJoinAtTheStart() throws InterruptedException {
    passed(
        member("n2"),
        member("n10"),
        member("self", "role=web"),
        Fixtures.member("gone", MemberStatus.FAILED));
    assertThat(web.next()).isEqualTo("join n2,n10,self");
    assertThat(all.next()).isEqualTo("join n2,n10,self");
    event("note", "end");
    assertThat(web.next()).isEqualTo("note end");
    assertThat(db.rest()).isEmpty();
  }

  @Test
  void deliversChangesMadeWhileTheProcessWasDown(@TempDir Path folder) throws InterruptedException {
    RecordingHandler java = new RecordingHandler("web");
    Path notes = folder.resolve("notes");
    ScriptHandler script = new ScriptHandler(ScriptSpec.parse("cut -f1 >> " + notes));
    Map<String, Member> members = new HashMap<>();
    for (Member member : List.of(member("self", "role=web"), member("gone"), member("stays"))) {
      members.put(member.name(), member);
    }
    new MembersFile(Scheduler.SYSTEM, FILES, conf, log)
        .write(Map.of("web", members, script.name(), members), true);
    SerfHandlerProxy proxy = new SerfHandlerProxy().register("web", java).register("web", script);
    try (AgentHandlers next = queues(proxy, settings(EVER, 4))) {
      queues.close();
      queues = next;
      passed(
          member("self", "role=web"), Fixtures.member("gone", MemberStatus.LEFT), member("stays"));
      assertThat(java.next()).isEqualTo("join self,stays");
      assertThat(java.next()).isEqualTo("leave gone");
      Awaitility.await().until(queues::isIdle);
      assertThat(notes).hasContent("gone");
    }
  }

  @Test
  void remembersTheMembersOfAHandlerThatIsBusyAtTheStop() throws InterruptedException {
    passed(member("self", "role=web"), member("gone"));
    assertThat(web.next()).isEqualTo("join gone,self");
    event("hold", "1");
    web.awaitHeld();
    Member[] members = {member("self", "role=web"), Fixtures.member("gone", MemberStatus.LEFT)};
    passed(members);
    queues.close();
    queues = queues(settings(EVER, 4));
    passed(members);
    assertThat(web.next()).isEqualTo("join self");
    assertThat(web.next()).isEqualTo("leave gone");
  }

  @Test
  void librariesOfAHandlerFindTheirClasses() throws InterruptedException {
    BlockingQueue<Boolean> found = new LinkedBlockingQueue<>();
    SerfHandler handler =
        new SerfHandler() {
          @Override
          public void memberJoin(MemberEvent event) {
            ClassLoader loader = Thread.currentThread().getContextClassLoader();
            found.add(loader == getClass().getClassLoader());
          }
        };
    queues.close();
    queues = queues(new SerfHandlerProxy().register("web", handler), settings(EVER, 4));
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    thread.setContextClassLoader(ClassLoader.getPlatformClassLoader());
    try {
      passed(member("self", "role=web"));
    } finally {
      thread.setContextClassLoader(before);
    }
    assertThat(found.take()).isTrue();
  }

  @Test
  void deliversEventsLaterIfTheProcessHasTooManyThreads() throws InterruptedException {
    AtomicBoolean full = new AtomicBoolean();
    BlockingQueue<String> events = new LinkedBlockingQueue<>();
    SerfHandler handler =
        new SerfHandler() {
          @Override
          public String name() {
            if (full.getAndSet(false)) { // Called for the name of the new thread.
              throw new OutOfMemoryError("unable to create native thread");
            }
            return "first";
          }

          @Override
          public void memberJoin(MemberEvent event) {
            events.add("join");
          }
        };
    queues.close();
    queues =
        queues(
            new SerfHandlerProxy().register("web", handler).register("web", web),
            settings(EVER, 4));
    ObservedTask<AgentHandlers> retries =
        new ObservedTask<>(() -> {
          queues.retryCallbacks();
          return queues;
        });
    full.set(true);
    passed(member("self", "role=web"));
    assertThat(web.next()).isEqualTo("join self");
    assertThat(log.lines(ERROR))
        .containsExactly(
            "ERROR first cannot be started and will receive its events later: unable to create native thread");
    retries.get();
    assertThat(events.take()).isEqualTo("join");
  }

  /** A script that restarts an application on config_updated must find the new file. */
  @Test
  void storesPublishedConfigurationBeforeOtherHandlersSeeTheEvent() throws InterruptedException {
    BlockingQueue<String> found = new LinkedBlockingQueue<>();
    Handler reader =
        new Handler() {
          @Override
          public String name() {
            return "reader";
          }

          @Override
          public boolean wants(SerfEvent event) {
            return event instanceof UserEvent;
          }

          @Override
          public Payload handle(SerfEvent event, LocalNode node) throws IOException {
            found.add(Files.readString(conf.resolve("p/late.json")));
            return Payload.EMPTY;
          }
        };
    restart(reader, new ConfigHandler());
    passed(member("self"));
    for (int i = 1; i <= 20; i++) {
      event(
          "config_updated",
          "{\"p\":\"p\",\"k\":\"late\",\"v\":%d,\"c\":{\"n\":\"is %d\"}}".formatted(i, i));
      assertThat(found.poll(30, TimeUnit.SECONDS)).contains("is " + i + "\"");
    }
  }

  @Test
  void countsRejectedConfiguration() {
    SerfHandlerProxy proxy =
        new SerfHandlerProxy()
            .register("web", new ConfigHandler())
            .register(SerfHandlerProxy.DEFAULT, new ConfigHandler());
    queues.close();
    queues = queues(proxy, settings(EVER, 4));
    passed(member("self", "role=web"));
    event("config_updated", "{}");
    Awaitility.await().until(queues::isIdle);
    Metrics metrics = new Metrics(Clock.systemUTC(), System::nanoTime);
    metrics.source("handlers", queues::collect);
    assertThat(new String(metrics.text(), UTF_8)).contains("serf_handler_config_rejected_total 2");
  }

  @Test
  void callsNoHandlerIfNothingChanged() throws InterruptedException {
    begin("");
    passed(member("self", "role="));
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
    // The two calls are the initial join and this event.
    Awaitility.await("two calls").until(() -> count("all", "handled") >= 2);
    assertThat(count("all", "handled")).isEqualTo(2);
  }

  @Test
  void reportsServicesThatChangeWithoutTheMembers() throws InterruptedException {
    BlockingQueue<View> changes = new LinkedBlockingQueue<>();
    restart(recording(changes), web);
    Member[] members = {
      member("self", "role=web"), Fixtures.member("gone", MemberStatus.FAILED, "svc=p/db:80")
    };
    List<Instance> retained = List.of(Fixtures.instance("gone", "10.0.0.1", 80));
    View before =
        new View(new TreeMap<>(Map.of("p", new TreeMap<>(Map.of("db", retained)))), List.of());
    passed(before, List.of(conf.resolve("services.json")), members);
    assertThat(changes.poll(30, TimeUnit.SECONDS)).isEqualTo(before);
    passed(View.EMPTY, List.of(), members);
    assertThat(changes.poll(30, TimeUnit.SECONDS)).isEqualTo(View.EMPTY);
    event("note", "end");
    assertThat(List.of(web.next(), web.next())).containsExactly("join self", "note end");
  }

  @Test
  void aBusyHandlerReceivesOnlyTheDifference() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    passed(member("self"), member("a"), member("flap"));
    passed(member("self"), member("a", "t=1"), member("b"));
    passed(
        member("self"), member("a", "t=2"), member("b"), Fixtures.member("c", MemberStatus.LEFT));
    all.release.countDown();
    assertThat(all.next()).isEqualTo("held 1");
    assertThat(all.next()).isEqualTo("join a,b");
    // The update is the removal of the initial role= tag.
    assertThat(all.next()).isEqualTo("update self");
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
  }

  @Test
  void deliversMemberChangesBeforeQueuedEvents() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    event("note", "2");
    event("note", "3");
    passed(member("self", "t=1"), member("a"));
    all.release.countDown();
    assertThat(List.of(all.next(), all.next(), all.next(), all.next(), all.next()))
        .containsExactly("held 1", "join a", "update self", "note 2", "note 3");
  }

  @Test
  void runsHandlersInParallelAndEachOneSequentially() throws InterruptedException {
    begin("web:db");
    event("hold", "1");
    for (RecordingHandler probe : List.of(web, db, all)) {
      probe.awaitHeld();
    }
    event("note", "2");
    event("note", "3");
    for (RecordingHandler probe : List.of(db, all, web)) {
      assertThat(probe.rest()).isEmpty();
      probe.release.countDown();
      assertThat(List.of(probe.next(), probe.next(), probe.next()))
          .containsExactly("held 1", "note 2", "note 3");
    }
  }

  @Test
  void dropsTheOldestEventIfTheQueueIsFull() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    for (int i = 2; i <= 8; i++) {
      event("note", "" + i);
    }
    assertThat(count("all", "waiting")).isEqualTo(4);
    assertThat(count("all", "dropped")).isEqualTo(3);
    assertThat(log.lines(WARNING)).singleElement().asString().contains("all is too slow: 4 events");
    all.release.countDown();
    assertThat(List.of(all.next(), all.next(), all.next(), all.next(), all.next()))
        .containsExactly("held 1", "note 5", "note 6", "note 7", "note 8");
    assertThat(log.lines(INFO)).anyMatch(line -> line.contains("user event note: all handled in"));
  }

  /** The queues share the heap with the rest of the daemon. */
  @Test
  void dropsTheOldestEventsIfTheirPayloadsAreTooLong() throws InterruptedException {
    queues.close();
    queues = queues(settings(EVER, 100_000));
    begin("");
    event("hold", "1");
    all.awaitHeld();
    String mebibyte = "x".repeat(1 << 20);
    for (int i = 0; i < 10; i++) {
      event("note", i + mebibyte);
    }
    assertThat(count("all", "waiting")).isEqualTo(2); // The three handlers share a limit of 8 MiB.
    assertThat(count("all", "dropped")).isEqualTo(8);
    event("note", "x".repeat(5 << 20));
    assertThat(count("all", "waiting")).as("a single longer one").isEqualTo(1);
    event("note", "next");
    assertThat(count("all", "waiting")).isEqualTo(1);
    all.release.countDown();
    assertThat(List.of(all.next(), all.next())).containsExactly("held 1", "note next");
  }

  @Test
  void doesNotQueueEventsThatAHandlerIgnores() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    event("note", "2");
    for (int i = 0; i < 20; i++) {
      event("foreign", "" + i);
      query("foreign", "" + i);
    }
    assertThat(count("all", "waiting")).isEqualTo(1);
    assertThat(count("all", "dropped")).isZero();
    assertThat(counters.notHandled.get()).isEqualTo(40);
    all.release.countDown();
    assertThat(List.of(all.next(), all.next())).containsExactly("held 1", "note 2");
  }

  @Test
  void respondsToAQueryThatWasDropped() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    query("echo", "dropped");
    for (int i = 0; i < 4; i++) {
      event("note", "" + i);
    }
    assertThat(answer()).isEqualTo("all error: busy");
  }

  @Test
  void anotherHandlerCanRespondToADroppedQuery() throws InterruptedException {
    begin("web");
    event("hold", "1");
    web.awaitHeld();
    all.awaitHeld();
    all.release.countDown();
    assertThat(all.next()).isEqualTo("held 1");
    query("name", "");
    assertThat(answer()).isEqualTo("all all");
    for (int i = 0; i < 4; i++) {
      event("note", "" + i);
    }
    assertThat(count("web", "dropped")).isEqualTo(1);
    assertThat(answers).isEmpty();
  }

  @Test
  void sendsOnlyTheFirstResponse() throws InterruptedException {
    begin("web");
    query("hold", "x");
    web.awaitHeld();
    all.awaitHeld();
    all.release.countDown();
    assertThat(answer()).isEqualTo("all x");
    web.release.countDown();
    event("note", "end");
    assertThat(web.next()).isEqualTo("note end");
    assertThat(answers).isEmpty();
  }

  @Test
  void respondsToAQueryWithTheFailure() throws InterruptedException {
    begin("");
    query("throw", "");
    assertThat(answer()).isEqualTo("all error: throw failed on self; see the log on that node");
    assertThat(log.lines(WARNING))
        .singleElement()
        .asString()
        .contains("query throw: all failed after", "IllegalStateException: a bug");
  }

  @Test
  void sendsNoResponseIfTheHandlerReturnsNone() throws InterruptedException {
    begin("");
    query("none", "");
    query("echo", "");
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
    assertThat(answers).isEmpty();
    Awaitility.await("join and three more").until(() -> count("all", "handled") == 4);
    assertThat(text("all", "lastOutcome")).isEqualTo("handled");
  }

  @ParameterizedTest
  @CsvSource({
    "throw, IllegalStateException: a bug, 1",
    "fail, no such host, 0",
    "error, OutOfMemoryError: as if, 1"
  })
  void continuesAfterAFailure(String event, String reason, int traces) throws InterruptedException {
    begin("");
    event(event, "");
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
    assertThat(count("all", "failed")).isEqualTo(1);
    assertThat(text("all", "lastFailure")).isEqualTo(reason);
    assertThat(queues.problems()).as("a single failure").isEmpty();
    assertThat(log.lines(WARNING)).singleElement().asString().endsWith(": " + reason);
    assertThat(log.lines(DEBUG)).filteredOn(l -> l.startsWith("DEBUG  java.lang")).hasSize(traces);
  }

  @Test
  void aHandlerThatAlwaysFailsIsAProblemUntilItSucceeds() throws InterruptedException {
    begin("");
    for (int i = 0; i < 3; i++) {
      event("fail", "");
    }
    Awaitility.await("three failures").until(() -> queues.problems().size() == 1);
    assertThat(queues.problems().get(0))
        .returns(ProblemCode.HANDLER_FAILING, Problem::code)
        .returns("no such host", Problem::reason)
        .extracting(Problem::text)
        .asString()
        .contains("handler all");
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
    Awaitility.await("the end").until(() -> queues.problems().isEmpty());
  }

  @Test
  void countsAnUnknownEvent() throws InterruptedException {
    begin("web");
    event("dream", "");
    Awaitility.await("log line")
        .untilAsserted(() ->
            assertThat(log.lines(INFO))
                .containsExactly("INFO user event dream: event not handled"));
    assertThat(counters.notHandled.get()).isEqualTo(1);
    assertThat(counters.noHandler.get()).isEqualTo(0);
  }

  @Test
  void countsAnEventWithoutAHandler() {
    queues.close();
    SerfHandlerProxy proxy = new SerfHandlerProxy().register("web", web);
    queues = queues(proxy, settings(EVER, 4));
    passed(member("self", "role=cache"));
    event("note", "");
    assertThat(counters.noHandler.get()).isEqualTo(1);
    assertThat(log.lines(INFO)).singleElement().asString().contains("event note", "role cache");
    assertThat(queues.statuses()).isEmpty();
  }

  @Test
  void startsAndStopsHandlersWhenTheRolesChange() throws InterruptedException {
    begin("web");
    passed(member("self", "role=db"), member("a"));
    assertThat(db.next()).isEqualTo("join a,self");
    event("note", "1");
    assertThat(db.next()).isEqualTo("note 1");
    // The call of the web handler may still be running, although its note was read.
    Awaitility.await("web is gone")
        .untilAsserted(() ->
            assertThat(queues.statuses())
                .extracting(HandlerStatus::name)
                .containsExactly("db", "all"));
    passed(member("self", "role=web"), member("b"));
    assertThat(web.next()).isEqualTo("join b,self");
    assertThat(db.rest()).isEmpty();
  }

  @Test
  void anEventAfterAScriptThatChangesTheRoleIsForTheNewOne() throws Exception {
    Path changed = conf.resolve("changed");
    queues.close();
    SerfHandlerProxy proxy =
        new SerfHandlerProxy()
            .register("web", web)
            .register("db", db)
            .register(SerfHandlerProxy.DEFAULT, all)
            .register(
                SerfHandlerProxy.DEFAULT,
                new ScriptHandler(
                    ScriptSpec.parse(
                        "user:promote=until [ -e %s ]; do sleep 0.05; done".formatted(changed))));
    queues = queues(proxy, settings(EVER, 4));
    begin("web");
    event("promote", "");
    event("note", "1");
    passed(member("self", "role=db"));
    assertThat(db.next()).isEqualTo("join self");
    Files.createFile(changed);
    assertThat(db.next()).isEqualTo("note 1");
    all.await("note 1");
    assertThat(web.rest()).isEmpty();
    assertThat(all.rest()).doesNotContain("note 1");
  }

  @Test
  void neverRunsAHandlerTwiceAtOnceWhenItsRoleReturns() throws InterruptedException {
    begin("web");
    event("hold", "1");
    web.awaitHeld();
    event("note", "1");
    passed(member("self", "role="));
    assertThat(text("web", "state")).isEqualTo("running");
    passed(member("self", "role=web"));
    event("note", "2");
    assertThat(web.rest()).isEmpty();
    web.release.countDown();
    assertThat(List.of(web.next(), web.next(), web.next(), web.next()))
        .containsExactlyInAnyOrder("held 1", "note 1", "join self", "note 2");
  }

  @Test
  void interruptsACallAfterItsTimeout() throws InterruptedException {
    queues.close();
    queues = queues(settings(SOON, 4));
    begin("");
    event("hold", "for ever");
    event("note", "end");
    assertThat(all.next()).isEqualTo("note end");
    assertThat(count("all", "timedOut")).isEqualTo(1);
    assertThat(log.lines(WARNING))
        .anyMatch(line -> line.contains("exceeded its timeout of 1 ms"))
        .anyMatch(line -> line.contains("user event hold: all timed out"));
  }

  @Test
  void reportsABlockedHandlerAndRunsTheOthers() throws InterruptedException {
    begin("web");
    all.release.countDown();
    // The short timeout applies only to this call, because on a slow machine any other call could
    // time out too.
    web.timeout = Optional.of(SOON);
    event("stuck", "");
    web.awaitHeld();
    assertThat(web.next()).isEqualTo("interrupted");
    web.timeout = Optional.empty();
    Awaitility.await("web is stuck").until(() -> text("web", "state").equals("stuck"));
    Awaitility.await("log line").until(() -> log.lines(ERROR).size() == 1);
    assertThat(log.lines(ERROR).get(0)).contains("web is stuck", "user event stuck");
    assertThat(all.next()).isEqualTo("free");
    event("note", "2");
    assertThat(all.next()).isEqualTo("note 2");
    assertThat(count("web", "waiting")).isEqualTo(1);
    web.release.countDown();
    assertThat(web.next()).isEqualTo("free");
    assertThat(web.next()).isEqualTo("note 2");
  }

  private static void ignoreInterrupts(CountDownLatch end) {
    while (end.getCount() > 0) {
      try {
        end.await();
      } catch (InterruptedException e) {
        assertThat(end.getCount()).isPositive();
      }
    }
  }

  /** Otherwise a user who publishes configuration would get no response from the node. */
  @Test
  void respondsThatTheHandlerOfTheConfigurationHangs() throws InterruptedException {
    CountDownLatch end = new CountDownLatch(1);
    ConfigHandler hanging =
        new ConfigHandler() {
          {
            onEvent("hang", event -> ignoreInterrupts(end));
          }

          @Override
          public Optional<Duration> timeout() {
            return Optional.of(SOON);
          }
        };
    restart(hanging);
    passed(member("self", "role=web"));
    event("hang", "");
    Awaitility.await().until(() -> text(hanging.name(), "state").equals("stuck"));
    query("config_status", "");
    assertThat(answer()).endsWith("is stuck on user event hang");
    end.countDown();
  }

  @Test
  void aRollingUpdateWaitsOnlyForAHandlerThatIsBusyWithItsOwnKey() throws InterruptedException {
    CountDownLatch end = new CountDownLatch(1);
    ConfigHandler hanging =
        new ConfigHandler() {
          {
            onEvent("hang", event -> ignoreInterrupts(end));
          }

          @Override
          public Optional<Duration> timeout() {
            return Optional.of(SOON);
          }
        };
    restart(hanging);
    passed(member("self", "role=web"));
    event("hang", "{\"p\":\"p\",\"k\":\"slow\"}");
    Awaitility.await().until(() -> text(hanging.name(), "state").equals("stuck"));

    query("config_turn", "{\"p\":\"p\",\"k\":\"web\"}");
    assertThat(answer()).isEqualTo("agent staged on self");
    query("config_turn", "{\"p\":\"p\",\"k\":\"slow\"}");
    assertThat(answer()).endsWith("is stuck on user event hang");
    query("config_turn", "{\"p\":\"unrelated\",\"k\":\"web\"}");
    assertThat(answer()).endsWith("is stuck on user event hang");
    end.countDown();
  }

  @Test
  @Tag("slow")
  void stopsWithoutWaitingForABlockedHandler() throws InterruptedException {
    begin("");
    event("stuck", "");
    all.awaitHeld();
    event("note", "lost");
    event("note", "lost, too");
    queues.close();
    assertThat(all.next()).isEqualTo("interrupted");
    assertThat(log.lines(WARNING))
        .containsExactly(
            "WARNING 2 queued events were discarded at shutdown",
            "WARNING stopping although a handler is still running");
    assertThat(all.rest()).isEmpty();
  }

  @Test
  void finishesRunningAndQueuedCallsAtTheStop() throws InterruptedException {
    queues.close();
    queues = queues(new HandlerLimits(EVER, EVER, 4, Duration.ZERO, EVER));
    begin("");
    query("hold", "first words");
    all.awaitHeld();
    query("echo", "last words");
    Thread stop = new Thread(queues::close);
    stop.start();
    Awaitility.await("the stop").until(() -> stop.getState() == Thread.State.TIMED_WAITING);
    all.release.countDown();
    stop.join();
    assertThat(answer()).isEqualTo("all first words");
    assertThat(answer()).isEqualTo("all last words");
    assertThat(log.lines(WARNING)).isEmpty();
  }

  @Test
  void changesAfterTheFinishWaitForTheNextHandlers() throws InterruptedException {
    begin("");
    event("hold", "1");
    all.awaitHeld();
    assertThat(queues.finish(false)).isFalse();
    passed(member("self"), member("a"));
    all.release.countDown();
    assertThat(all.next()).isEqualTo("held 1");
    Awaitility.await().until(() -> queues.finish(false));
    assertThat(all.rest()).isEmpty();
    queues.close();
    queues = queues(settings(EVER, 4));
    passed(member("self"), member("a"));
    assertThat(all.next()).isEqualTo("join a,self");
  }

  /** When the process exits, no later handlers exist that could handle the remaining events. */
  @Test
  void theLastHandlersGoOnUntilAllHaveFinished() throws InterruptedException {
    begin("web");
    event("hold", "1");
    web.awaitHeld();
    all.awaitHeld();
    all.release.countDown();
    assertThat(all.next()).isEqualTo("held 1");
    assertThat(queues.finish(true)).isFalse();
    event("note", "2");
    passed(member("self", "role=web"), member("a"));
    assertThat(List.of(all.next(), all.next())).containsExactlyInAnyOrder("note 2", "join a");
    web.release.countDown();
    Awaitility.await().until(() -> queues.finish(true));
    assertThat(List.of(web.next(), web.next(), web.next()))
        .containsExactlyInAnyOrder("held 1", "note 2", "join a");
    passed(member("self", "role=web"), member("a"), member("b"));
    assertThat(queues.isIdle()).as("b is for the next process").isTrue();
  }

  @Test
  void theNextConsumerHandlerGetsChangesAfterTheFinish() throws InterruptedException {
    BlockingQueue<View> changes = new LinkedBlockingQueue<>();
    View view =
        new View(
            new TreeMap<>(
                Map.of(
                    "p",
                    new TreeMap<>(Map.of("db", List.of(Fixtures.instance("a", "10.0.0.1", 80)))))),
            List.of());
    Member[] members = {member("self"), member("a", "svc=p/db:80")};
    restart(recording(changes));
    passed(View.EMPTY, List.of(conf.resolve("services.json")), member("self"));
    assertThat(changes.take()).isEqualTo(View.EMPTY);
    Awaitility.await().until(() -> queues.finish(false));
    passed(view, List.of(conf.resolve("services.json")), members);
    assertThat(queues.isIdle()).isTrue();
    restart(recording(changes));
    passed(view, List.of(), members);
    assertThat(changes.take()).isEqualTo(view);
  }

  @Test
  void respondsWhetherAServiceIsInRotationWithoutAHandler() throws InterruptedException {
    passed(member("self"));
    String question = new String(new DrainAckQuery("web1", List.of(), false).payload(), UTF_8);
    query(DrainAckQuery.NAME, question);
    queues.answerDrainQueries(query -> Reason.NONE, instances -> OpenConnections.NONE);
    query(DrainAckQuery.NAME, "no JSON");
    query(DrainAckQuery.NAME, question);
    assertThat(answers.take()).contains("ok");
    assertThat(answers).isEmpty();
  }

  @Test
  void aServiceIsInRotationUntilTheHandlersOfLoadBalancersHaveSucceeded()
      throws InterruptedException {
    CountDownLatch reloading = new CountDownLatch(1);
    restart(
        new BalancedConsumerHandler() {
          @Override
          public String name() {
            return "balancer";
          }

          @Override
          public void memberJoin(MemberEvent event) throws InterruptedException {
            reloading.await();
            throw new HandlerException("the reload failed");
          }
        });
    queues.answerDrainQueries(query -> Reason.NONE, instances -> OpenConnections.NONE);
    passed(member("self"), member("web1", "svc=p/web:80", "down=p/web"));
    String question = new String(new DrainAckQuery("web1", List.of(), false).payload(), UTF_8);
    String notYet = "agent not yet: the handler balancer is running or has failed; see the log";
    query(DrainAckQuery.NAME, question);
    assertThat(answers.take()).isEqualTo(notYet);
    reloading.countDown();
    Awaitility.await().until(queues::isIdle);
    query(DrainAckQuery.NAME, question);
    // The query delivers the event to the handler again.
    assertThat(answers.take()).isEqualTo(notYet);
    Awaitility.await().until(queues::isIdle);
    query(DrainAckQuery.NAME, question);
    assertThat(answers.take()).isEqualTo("agent ok");
  }

  @Test
  void aHandlerCanRestartAServiceWhoseStopWaitsForAllNodes() throws InterruptedException {
    CountDownLatch restarted = new CountDownLatch(1);
    restart(
        new ConsumerHandler() {
          @Override
          public void memberJoin(MemberEvent event) throws InterruptedException {
            restarted.await();
          }
        });
    queues.answerDrainQueries(query -> Reason.NONE, instances -> OpenConnections.NONE);
    passed(member("self", "svc=p/web:80", "down=p/web"));
    query(
        DrainAckQuery.NAME,
        new String(new DrainAckQuery("self", List.of(), false).payload(), UTF_8));
    assertThat(answers.take()).isEqualTo("agent ok");
    restarted.countDown();
  }

  @Test
  void passesEachQueryOfOtherNodesToItsResponder() {
    passed(member("self"));
    List<String> names =
        List.of("services_down", "node_status", "service_uses", "service_reach", "node_handlers");
    names.forEach(name -> query(name, "web1"));
    assertThat(answers).as("while another process answers").isEmpty();
    NodeQueries queries = queues.queries();
    queries.register(Queries.DOWN_REASONS, none -> "reasons".getBytes(UTF_8));
    queries.register(Queries.STATUS, asker -> ("status for " + asker).getBytes(UTF_8));
    queries.register(Queries.DEPENDENCIES, request -> "service_uses".getBytes(UTF_8));
    queries.register(Queries.REACHABILITY, request -> "service_reach".getBytes(UTF_8));
    queries.register(Queries.HANDLER_NODES, none -> "node_handlers".getBytes(UTF_8));
    query("services_down", "");
    query("node_status", "web1");
    query("service_uses", new String(DependencyQuery.about(Set.of()).payload(), UTF_8));
    query("service_reach", new String(new ReachabilityQuery(Map.of()).payload(), UTF_8));
    query("node_handlers", "");
    query("members_failed", "");
    assertThat(answers)
        .containsExactly(
            "agent reasons",
            "agent status for web1",
            "agent service_uses",
            "agent service_reach",
            "agent node_handlers",
            "agent {\"failed\":[],\"more\":false}");
  }

  private ObservedTask<Path> statusFile() {
    return new ObservedTask<>(() -> {
      queues.writeStatus();
      return conf.resolve(".serf-handler/handlers.json");
    });
  }

  @Test
  void savesTheMembersOfAHandlerOnlyAfterAChange() throws InterruptedException {
    ObservedTask<Path> file = statusFile();
    begin("");
    Awaitility.await().until(queues::isIdle);
    assertThat(file.get().resolveSibling(MembersFile.NAME)).content().contains("self");
    int runs = file.runs();
    passed(member("self", "role="));
    assertThat(file.runs()).isEqualTo(runs);
  }

  @Test
  void memberEventsOfTheBuiltInHandlersCauseNoPromptWrite() throws IOException {
    restart(new ConsumerHandler(), new ConfigHandler());
    passed(member("self"));
    Awaitility.await().until(queues::isIdle);
    ObservedTask<Path> file = statusFile();
    String first = Files.readString(file.get());
    passed(member("self"), member("other"));
    Awaitility.await().until(queues::isIdle);
    assertThat(file.get()).hasContent(first);
    Path members = file.get().resolveSibling(MembersFile.NAME);
    assertThat(members).doesNotExist();
    counters.gaps.add(1);
    assertThat(file.get()).content().contains("\"gaps\": 1", "\"handled\": 2");
    queues.close();
    assertThat(members).content().contains("other");
  }
}
