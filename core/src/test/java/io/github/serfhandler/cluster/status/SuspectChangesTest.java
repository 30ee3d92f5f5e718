package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.VirtualTime;
import io.github.serfhandler.testkit.ManualClock;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SuspectChangesTest {
  private static final String UP = "svc=shop/web:80";
  private static final String DOWN = "down=shop/web:80";
  private static final String FAILED = "check failed at 2026-01-01T00:00:00Z: status 500";
  private static final String CLOSED =
      "check failed at 2026-01-01T00:00:00Z: refused (it may be restarting)";
  private static final String DRAINED = "drained since 2026-01-01T00:00:00Z";
  private static final Key DB = new Key("shop", "db");

  @TempDir Path folder;
  private final ManualClock clock = ManualClock.create();
  private final VirtualTime time = new VirtualTime();
  private final RecordingLog log = new RecordingLog();
  private SuspectChanges suspects = new SuspectChanges(new Scheduler(clock, time), log);
  private Catalog catalog = Catalog.EMPTY;
  private LocalStore store;

  @BeforeEach
  void startWithAnOldValue() throws InterruptedException {
    store = new LocalStore(folder, new FileStore(clock, notice -> {}), clock, 10, notice -> {});
    suspects.configure(store, DB::equals);
    see("", UP);
    publish(1, "good");
    pass(3600);
  }

  @AfterEach
  void hasLoggedNoError() {
    assertThat(log.lines()).isEmpty();
  }

  private void see(String reason, String... tags) {
    String[] all =
        Stream.concat(Stream.of("products=shop:base"), Stream.of(tags)).toArray(String[]::new);
    catalog =
        ClusterProblemsTest.withReason(
            Catalog.of(
                List.of(
                    member("web1", "10.0.0.1", MemberStatus.ALIVE, all),
                    member("web2", "10.0.0.2", MemberStatus.ALIVE, "products=shop", UP))),
            reason);
    suspects.read(
        new Snapshot(
            "web1",
            catalog,
            View.EMPTY,
            Map.of(),
            Map.of(),
            ProductSubscription.of(List.of("shop", "base"), List.of())));
    pass(1);
  }

  private void pass(long seconds) {
    time.runDue();
    clock.advance(Duration.ofSeconds(seconds));
    time.pass(Duration.ofSeconds(seconds));
  }

  private static Update update(Key key, long number, String value) {
    return Update.of(key, number, JsonObject.builder().put("value", value).build());
  }

  private void publish(long number, String value) throws InterruptedException {
    publish(update(DB, number, value), "event");
  }

  private void publish(Update update, String origin) throws InterruptedException {
    if (store.apply(update, origin).result() == UpdateResult.Result.RENEWED) {
      suspects.renewed(update.key(), update.version());
    } else {
      suspects.changed(update.key(), update.version());
    }
    pass(1);
  }

  private void restart() {
    suspects.flush();
    suspects.close();
    JsonObject saved = suspects.json();
    suspects = new SuspectChanges(new Scheduler(clock, time), log);
    assertThat(suspects.restore(saved)).isEqualTo(saved);
    suspects.configure(store, DB::equals);
  }

  private String report() {
    pass(10);
    return suspects.problems().stream().map(Problem::toString).collect(Collectors.joining("\n"));
  }

  private String failCheck() {
    see(FAILED, UP, DOWN);
    return report();
  }

  private List<Problem> ask(long since) {
    return NodeStatus.parse(suspects.answer(new SuspectQuery("shop/web", since))).problems();
  }

  @Test
  void namesTheChangeUntilTheServiceRecovers() throws InterruptedException {
    publish(2, "bad");
    pass(899);
    assertThat(failCheck())
        .isEqualTo(
            "shop/web failed after a configuration change: shop/db was changed to version 2 at most 15 minutes earlier; to roll it back at once (or in batches, with --rolling), run on a node of shop: serf-handler config rollback shop db --to=1");
    pass(7200);
    publish(3, "no better");
    assertThat(report()).endsWith("--to=1");
    see("", UP);
    assertThat(report()).isEmpty();
  }

  @Test
  void remembersAVanishedInstanceAcrossARestart() throws InterruptedException {
    publish(2, "bad");
    see("");
    assertThat(suspects.problems()).as("it may be restarting").isEmpty();
    pass(3600);
    restart();
    see("");
    assertThat(report()).endsWith("--to=1");
    see("", "svc=shop/web:81");
    assertThat(report()).isEmpty();
  }

  @Test
  void ignoresAnOldChangeAndOneAfterTheFailure() throws InterruptedException {
    publish(2, "other");
    pass(900);
    assertThat(failCheck()).isEmpty();
    publish(3, "attempt");
    assertThat(failCheck()).isEmpty();
    restart();
    assertThat(failCheck()).isEmpty();
  }

  @Test
  void ignoresAServiceThatComesAndGoesAfterTheChange() throws InterruptedException {
    publish(2, "other");
    see("", UP + ",shop/job:81");
    see("", UP);
    assertThat(report()).isEmpty();
  }

  @Test
  void ignoresAServiceThatWasRemovedFromTheSettings() throws InterruptedException {
    publish(2, "unrelated");
    suspects.configure(store, DB::equals);
    assertThat(failCheck()).as("it is still in the settings").endsWith("--to=1");
    see("");
    assertThat(report()).isEmpty();

    see("", UP);
    assertThat(failCheck()).as("an application has registered it").endsWith("--to=1");
  }

  @ParameterizedTest
  @CsvSource({"banner, 2, ''", "banner, 2, " + CLOSED, "banner, 2, " + FAILED, "db, 120, ''"})
  void ignoresARetiredService(String key, int seconds, String lastReason)
      throws InterruptedException {
    publish(update(new Key("shop", key), 2, "unrelated"), "event");
    pass(seconds);
    if (!lastReason.isEmpty()) {
      see(lastReason, UP, DOWN);
    }
    see("");
    pass(60);
    assertThat(report()).isEmpty();
    restart();
    see("");
    assertThat(report()).isEmpty();
    see(FAILED, UP, DOWN);
    assertThat(report()).as("it returns, but does not start").contains("shop/" + key);
  }

  @Test
  void namesTheChangeIfAnInstanceIsRemovedForAFailure() throws InterruptedException {
    publish(2, "bad");
    pass(600);
    suspects.failed("shop/web");
    see("");
    assertThat(report()).endsWith("--to=1");
  }

  @Test
  void namesTheChangeIfTheSuccessorOfARetiredInstanceFails() throws InterruptedException {
    publish(2, "bad");
    pass(600);
    see("", UP + ",shop/web:81");
    see("", UP);
    assertThat(failCheck()).endsWith("--to=1");
  }

  @Test
  void waitsAMinuteForAnApplicationThatIsStarting() throws InterruptedException {
    publish(2, "release");
    see(CLOSED, UP, DOWN);
    pass(45);
    assertThat(report()).isEmpty();
    assertThat(report()).endsWith("--to=1");
  }

  @Test
  void waitsForTheWarmUpOfAnApplicationThatHasStarted() throws InterruptedException {
    publish(2, "release");
    see(DRAINED, UP, DOWN);
    see("", UP);
    assertThat(failCheck()).isEmpty();
    see("", UP);
    assertThat(failCheck()).isEmpty();
    assertThat(report()).endsWith("--to=1");
  }

  @Test
  void ignoresDrainsAndReplacedInstances() throws InterruptedException {
    publish(2, "other");
    see("", UP + ",shop/web:81");
    see("", "svc=shop/web:81");
    assertThat(report()).isEmpty();
    see(DRAINED, UP, DOWN);
    assertThat(report()).isEmpty();
    see("");
    assertThat(report()).isEmpty();
    see("", UP);
    assertThat(failCheck()).isNotEmpty();
  }

  @Test
  void ignoresOtherProductsInternalKeysAndUnchangedContent() throws InterruptedException {
    publish(update(new Key("blog", "db"), 1, "x"), "event");
    publish(update(NodeMetadata.key("shop", "", "db"), 1, "x"), "event");
    publish(2, "good");
    assertThat(failCheck()).isEmpty();
  }

  @Test
  void ignoresTheInitialSync() throws InterruptedException {
    restart();
    see("", UP);
    publish(7, "missed");
    pass(30);
    publish(update(new Key("shop", "old"), 1, "x"), "peer web2");
    assertThat(failCheck()).isEmpty();
  }

  @Test
  void neverAdvisesReturningToTheBadValue() throws InterruptedException {
    publish(2, "bad");
    assertThat(failCheck()).isNotEmpty();
    publish(3, "good");
    assertThat(failCheck()).isEmpty();
    see("", UP);
    assertThat(failCheck()).contains("itself a rollback").doesNotContain("config rollback");
    see("", UP);
    publish(4, "bad");
    assertThat(failCheck()).endsWith("--to=3");
  }

  @Test
  void saysThatNothingUsesTheKey() throws InterruptedException {
    publish(update(new Key("shop", "other"), 1, "x"), "api");
    String advice = "on the service's node uses it; if the application reads it, correct or delete";
    assertThat(failCheck()).contains("shop/other was changed", advice);
    assertThat(ask(clock.millis())).singleElement().asString().contains(advice);
  }

  @Test
  void prefersAKeyThatIsUsed() throws InterruptedException {
    publish(2, "bad");
    publish(update(new Key("shop", "other"), 1, "x"), "api");
    assertThat(failCheck()).contains("other changes: shop/other").endsWith("shop db --to=1");
  }

  @Test
  void advisesRevertingInTheSource() throws InterruptedException {
    publish(update(DB, 2, "bad"), "store: event");
    assertThat(failCheck()).contains("revert the change in").doesNotContain("config rollback");
  }

  @Test
  void offersNoRollbackOfAFirstVersion() throws InterruptedException {
    Key key = new Key("shop", "new");
    publish(update(key, 1, "bad"), "api");
    assertThat(failCheck()).contains("shop/new", "no earlier version");
    publish(Update.of(key, 2, Optional.empty()), "api");
    see("", UP);
    assertThat(failCheck()).doesNotContain("config rollback");
  }

  @Test
  void forgetsAStagedVersionThatWasRolledBack() throws InterruptedException {
    Update staged = update(DB, 2, "bad");
    store.facade().stage(staged, new StagedVersion(staged.version(), 1, "a", "web2"));
    suspects.changed(DB, staged.version());
    assertThat(failCheck()).endsWith("config rollback shop db");
    assertThat(store.facade().giveBack(DB, "")).isTrue();
    suspects.changed(DB, store.newest(DB).orElseThrow());
    see("", UP);
    assertThat(failCheck()).isEmpty();
  }

  @Test
  void explainsRequestsOnlyByEarlierChangesThatAllInstancesHave() throws InterruptedException {
    publish(update(new Key("base", "db"), 1, "x"), "event");
    long before = clock.millis();
    pass(1);
    publish(2, "bad");
    assertThat(ask(before)).isEmpty();
    assertThat(ask(clock.millis())).singleElement().asString().endsWith("--to=1");
  }

  @ParameterizedTest
  @CsvSource({
    "INSTANCE_OUTLIER,true,1",
    "REQUESTS_FAILING,true,1",
    "REQUESTS_FAILING,false,0",
    "ERROR_RATE_HIGH,true,0",
    "CHECK_WARNING,true,0"
  })
  void queriesOnlyIfRequestsFailOnNodesWithChanges(
      ProblemCode code, boolean hasChanges, int queries) {
    List<Problem> problems = List.of(Problem.warning(code, "x").naming("shop/web").found(1));
    NodeStatus status =
        NodeStatus.of("1", problems, catalog, KnownNodes.NONE, Map.of(), "", List.of())
            .withFlag(NodeStatus.Flag.HAS_CHANGES, hasChanges);
    assertThat(
            new ClusterStatus(Map.of("web1", status), Set.of(), Set.of(), Map.of(), List.of())
                .suspectQueries(catalog))
        .hasSize(queries);
  }

  @Test
  void aRestartedLoadBalancerKeepsTheTimeOfTheFailure() {
    Problem failing = Problem.critical(ProblemCode.REQUESTS_FAILING, "x").naming("shop/web");
    ProblemList list = new ProblemList(clock);
    list.restore(List.of(failing.found(5)));
    assertThat(list.evaluate("lb")).isEmpty();
    pass(20);
    list.own("requests", () -> List.of(failing));
    assertThat(list.evaluate("lb")).extracting(Problem::since).containsExactly(5L);
  }

  @Test
  void savesAChangeThatDirectlyPrecedesAStop() throws InterruptedException {
    suspects.changed(DB, store.newest(DB).orElseThrow());
    time.runDue(); // The next read of the history is not due for a second.
    Update bad = update(DB, 2, "bad");
    assertThat(store.apply(bad, "event").result()).isEqualTo(UpdateResult.Result.APPLIED);
    suspects.changed(DB, bad.version());
    restart();
    see("", UP);

    assertThat(failCheck()).contains("shop/db was changed to version 2");
  }

  @Test
  void runsOnlyForLocalChangesAndDeadlines() throws InterruptedException {
    ObservedTask<JsonObject> saved = new ObservedTask<>(suspects::json);
    ObservedTask<List<Problem>> shown =
        new ObservedTask<>(suspects.problemChanges(), suspects::problems);
    see("", UP);
    assertThat(List.of(saved.runs(), shown.runs())).containsOnly(1);
    publish(2, "bad");
    assertThat(saved.get()).isNotEqualTo(JsonObject.EMPTY);
    see("");
    assertThat(shown.get()).isEmpty();
    clock.advance(Duration.ofSeconds(9));
    assertThat(shown.after(Duration.ofSeconds(9))).hasSize(1);
    see("", UP);
    assertThat(shown.get()).isEmpty();
  }
}
