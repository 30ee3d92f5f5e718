package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.RolloutProgress.NodeState;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.KeyWatchers;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.rollout.BatchResponse.Evidence;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.VirtualTime;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests rolling updates on a single node whose service reports its own health. */
class NodeRolloutsTest {
  private static final Key KEY = new Key("shop", "db");
  private static final Window ALL = new Window(Window.FIRST, Window.LAST, Window.LAST);
  private static final Window NOBODY = new Window(Window.FIRST, Window.LAST, Window.FIRST);

  /** A window for a batch that comes before this node's. */
  private static final Window OTHERS = new Window(Window.FIRST, "00", "00");

  private static final String REMEDY =
      "; if you intend it to go down, add --accept=shop/web:stopped";

  @TempDir Path folder;

  private final VirtualTime time = new VirtualTime();
  private final Clock clock = time.clock;
  private final RecordingLog log = new RecordingLog();
  private final LocalServices services = new LocalServices(new Scheduler(clock, System::nanoTime));
  private final List<String> events = new ArrayList<>();
  private Progress progressOfWeb = Progress.DONE;

  /** A program that watches the key shop/web. */
  private final KeyWatchers program =
      new KeyWatchers() {
        @Override
        public Progress progress(String key) {
          return key.equals("shop/web") ? progressOfWeb : Progress.DONE;
        }
      };

  private ManagedFiles files;
  private LocalReplica replica;
  private NodeRollouts node;
  private boolean hasRule = true;

  /** How long the program of a validation rule runs. */
  private Duration ruleTime = Duration.ZERO;

  private static Update update(long number) {
    return Update.of(KEY, number, JsonObject.builder().put("port", number).build());
  }

  @BeforeEach
  void publish() throws InterruptedException {
    services
        .registrar()
        .register(
            new LocalService(
                "web",
                "shop",
                "web",
                8080,
                null,
                List.of(),
                Map.of(),
                List.of(
                    new CheckSpec(
                        "ttl",
                        "ttl",
                        CheckKind.TTL,
                        List.of(),
                        Duration.ofHours(1),
                        Duration.ofSeconds(1),
                        1,
                        1,
                        Duration.ZERO,
                        HealthStatus.PENDING,
                        CheckOptions.NONE)),
                false),
            Owner.TRUSTED);
    report(HealthStatus.PASSING);
    files =
        ManagedFiles.start(
            Scheduler.SYSTEM,
            List.of(),
            List.of(),
            program,
            time::nanoTime,
            new FileStore(clock, notice -> {}),
            folder,
            log);
    open(Trust.EVERYONE);
    replica.apply(update(1), "event");
  }

  private void open(Trust trust) throws InterruptedException {
    LocalStore store =
        new LocalStore(folder, new FileStore(clock, notice -> {}), clock, 10, log::add);
    replica =
        new LocalReplica(
            store,
            trust,
            update -> {
              time.pass(ruleTime);
              return update.version().number() == 13
                  ? Optional.of("/port: type")
                  : Optional.empty();
            });
    node =
        new NodeRollouts(
            time.scheduler,
            replica,
            new NodeEffects(files, key -> hasRule, services),
            Duration.ofSeconds(10),
            log);
    node.start();
  }

  @AfterEach
  void close() {
    node.close();
    files.close();
  }

  private void report(HealthStatus status) {
    assertThat(services.registrar().report("ttl", status, "says " + status, Owner.TRUSTED))
        .isTrue();
  }

  private void failForTheGracePeriod() throws InterruptedException {
    report(HealthStatus.CRITICAL);
    node.step();
    assertShows(2);
    time.pass(Duration.ofSeconds(40));
  }

  private static BatchQuery query(long number, Window window) {
    Update update = update(number);
    return new BatchQuery(
        KEY,
        update.version(),
        update.content(),
        window,
        1,
        "db1",
        "a",
        Duration.ofMinutes(1),
        0,
        0,
        List.of(),
        false);
  }

  private static byte[] payload(BatchQuery query, Optional<String> signature) {
    return query.payload(signature, Authorship.UNKNOWN, Long.MAX_VALUE);
  }

  private BatchResponse send(long number, Window window) throws InterruptedException {
    return BatchResponse.parse(
        node.answer(payload(query(number, window), Optional.empty()), "web1"));
  }

  private Map<Key, StagedVersion> staged() throws InterruptedException {
    Map<Key, StagedVersion> staged = new HashMap<>(replica.store().staged());
    staged.values().removeIf(StagedVersion::isReturned);
    return staged;
  }

  private void assertShows(long number) {
    assertThat(KEY.file(folder)).hasBinaryContent(update(number).fileBytes());
  }

  @Test
  void stagesAVersionAndReportsWhetherItIsHealthy() throws Exception {
    assertThat(send(2, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
    assertThat(send(2, Window.STATUS_REQUEST).usesKey()).isTrue();
    assertShows(1);
    assertThat(send(2, ALL).state()).isEqualTo(State.LENT);
    assertShows(2);
    node.step();
    assertThat(send(2, ALL).reason())
        .isEqualTo("the check ttl of shop/web:8080 has not passed yet");
    report(HealthStatus.PASSING);
    node.step();
    time.pass(Duration.ofSeconds(5));
    assertThat(send(2, ALL).seconds()).isEqualTo(5);
    replica.apply(update(2), "event");
    node.step();
    assertThat(staged()).isEmpty();
    assertThat(send(2, ALL).reason())
        .isEqualTo("another publisher has published version 2 in the meantime");
    assertShows(2);
  }

  @Test
  void rollsBackWhileTheRuleOfAnotherKeyRuns() throws Exception {
    assertThat(send(2, ALL).state()).isEqualTo(State.LENT);
    report(HealthStatus.CRITICAL);
    List<Map<Key, StagedVersion>> meanwhile = new ArrayList<>();
    time.at(Duration.ofMinutes(5).toNanos(), () -> meanwhile.add(assertDoesNotThrow(this::staged)));
    ruleTime = Duration.ofMinutes(10);
    List<Update> others =
        Stream.of("a", "b")
            .map(name -> Update.of(new Key("mail", name), 2, JsonObject.EMPTY))
            .toList();
    assertThat(sendJointly(others, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
    assertThat(meanwhile).containsExactly(Map.of());
    assertShows(1);
  }

  private State sendAfter(long base, BatchQuery query) throws InterruptedException {
    byte[] payload = query.payload(Optional.empty(), Authorship.UNKNOWN, base);
    return BatchResponse.parse(node.answer(payload, "web1")).state();
  }

  @Test
  void aPublicationWithALowerNumberEndsTheUpdateEvenAfterARestart() throws Exception {
    assertThat(sendAfter(1, query(3, ALL))).isEqualTo(State.LENT);
    replica.apply(update(2), "event");
    node.step();
    assertThat(staged()).isEmpty();
    assertThat(sendAfter(1, query(3, ALL))).isEqualTo(State.OTHER);
    node.close();
    open(Trust.EVERYONE);
    assertThat(sendAfter(1, query(3, ALL))).isEqualTo(State.OTHER);
    assertShows(2);
  }

  @Test
  void aNodeThatOnlyCatchesUpStagesTheVersionAgain() throws Exception {
    assertThat(sendAfter(2, query(4, ALL))).isEqualTo(State.LENT);
    replica.apply(update(2), "peer web2");
    assertThat(sendAfter(2, query(4, ALL))).isEqualTo(State.LENT);
    assertShows(4);
  }

  @Test
  void knowsTheNumberOfAnUpdateThatOtherNodesHaveStaged() throws Exception {
    BatchQuery query =
        new BatchQuery(
            KEY,
            at(3),
            update(3).content(),
            OTHERS,
            1,
            "db1",
            "a",
            Duration.ofMinutes(1),
            1,
            2,
            List.of(),
            false);
    node.answer(payload(query, Optional.empty()), "web1");
    node.step();
    replica.rollouts(node);
    assertShows(1);
    assertThat(NextVersion.of(replica, KEY).number()).isEqualTo(4);
    assertThat(NextVersion.of(replica, KEY).rollingNumber()).isEqualTo(3);
  }

  private BatchResponse sendJointly(List<Update> updates, Window window)
      throws InterruptedException {
    Update joint = new CombinedUpdate(updates).asUpdate(2);
    Optional<JsonObject> content = window.needsContent() ? joint.content() : Optional.empty();
    BatchQuery query =
        new BatchQuery(
            joint.key(),
            joint.version(),
            content,
            window,
            1,
            "db1",
            "a",
            Duration.ofMinutes(1),
            0,
            0,
            List.of(),
            false);
    return BatchResponse.parse(node.answer(payload(query, Optional.empty()), "web1"));
  }

  @Test
  void stagesAndRollsBackSeveralKeysTogether() throws Exception {
    Key web = new Key("shop", "web");
    replica.apply(Update.of(web, 1, JsonObject.EMPTY), "event");
    Update other = Update.of(web, 2, JsonObject.builder().put("a", 1).build());
    List<Update> both = List.of(update(2), other);
    assertThat(sendJointly(both, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
    assertThat(sendJointly(both, Window.STATUS_REQUEST).state())
        .as("asked again")
        .isEqualTo(State.READY);
    assertThat(sendJointly(both, ALL).state()).isEqualTo(State.LENT);
    assertShows(2);
    assertThat(web.file(folder)).hasBinaryContent(other.fileBytes());
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    time.pass(Duration.ofSeconds(5));
    assertThat(sendJointly(both, ALL).seconds()).isEqualTo(5);
    Update third = Update.of(new Key("shop", "new"), 2, JsonObject.EMPTY);
    List<Update> more = List.of(update(2), other, third);
    assertThat(sendJointly(more, Window.STATUS_REQUEST).isPartlyStaged()).isTrue();
    assertThat(sendJointly(both, Window.STATUS_REQUEST).isPartlyStaged()).isFalse();
    failForTheGracePeriod();
    node.step();
    BatchResponse answer = sendJointly(both, NOBODY);
    assertThat(answer.state()).isEqualTo(State.RETURNED);
    assertThat(answer.reason()).isEqualTo("shop/web:8080 is unhealthy: says CRITICAL" + REMEDY);
    assertThat(answer.isFaulty()).as("each may work alone").isFalse();
    assertShows(1);
    assertThat(web.file(folder)).hasContent("{\n    \"_version\": 1\n}");
    assertThat(send(3, ALL).state()).isEqualTo(State.LENT);
  }

  @Test
  void rollsBackAVersionThatBreaksAService() throws Exception {
    send(2, ALL);
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    failForTheGracePeriod();
    node.step();
    assertShows(1);
    BatchResponse answer = send(2, ALL);
    assertThat(answer.state()).isEqualTo(State.RETURNED);
    assertThat(answer.reason()).isEqualTo("shop/web:8080 is unhealthy: says CRITICAL" + REMEDY);
    assertThat(answer.seconds()).isEqualTo(-1);
    assertShows(1);
    assertThat(log.visibleLines()).hasSize(2);
  }

  @Test
  void aCheckMustPassAgainAfterARollback() throws Exception {
    send(2, ALL);
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    assertThat(send(2, ALL).isHealthyFor(0)).isTrue();

    assertThat(send(2, NOBODY).state()).isEqualTo(State.RETURNED);
    node.step();
    assertThat(send(2, NOBODY).isHealthyFor(0)).isFalse();
    report(HealthStatus.PASSING);
    node.step();
    assertThat(send(2, NOBODY).isHealthyFor(0)).isTrue();
  }

  @Test
  void rollsBackAsSoonAsItCanWrite() throws Exception {
    send(2, ALL);
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    Path lock = folder.resolve(".serf-handler/config.lock");
    Files.delete(lock);
    // With a directory in place of the lock file, nothing can be written.
    Files.createDirectory(lock);
    failForTheGracePeriod();
    for (int i = 0; i < 3; i++) {
      node.step();
      assertThat(send(2, ALL).seconds()).isNegative();
    }
    assertShows(2);
    assertThat(log.visibleLines()).hasSize(2);
    Files.delete(lock);
    node.step();
    assertShows(1);
    assertThat(send(2, ALL).reason())
        .isEqualTo("shop/web:8080 is unhealthy: says CRITICAL" + REMEDY);
  }

  private void sendProgress(long number, Window window, long having) throws InterruptedException {
    BatchQuery query = query(number, window);
    BatchQuery full =
        new BatchQuery(
            KEY,
            query.version(),
            query.content(),
            window,
            query.batch(),
            query.from(),
            query.publisher(),
            query.timeout(),
            having,
            20,
            List.of(),
            false);
    byte[] unused = node.answer(payload(full, Optional.empty()), "web1");
    node.step();
  }

  @Test
  void reportsItsOwnPartInARollout() throws Exception {
    sendProgress(2, OTHERS, 7);
    NodeState waiting = node.progress().get(0).own();
    assertThat(waiting.batch()).isEqualTo(NodeState.WAITS);
    assertThat(waiting.position())
        .isIn(Window.position("web1", KEY, true), Window.position("web1", KEY, false));
    sendProgress(2, ALL, 8);
    assertThat(node.progress().get(0).own()).isEqualTo(new NodeState(waiting.position(), 1));
    sendProgress(2, NOBODY, 3);
    RolloutProgress back = node.progress().get(0);
    assertThat(back.own()).isEqualTo(new NodeState(waiting.position(), NodeState.RETURNED));
    assertThat(RolloutProgress.parse(back.json())).isEqualTo(back);
  }

  @Test
  void tracksARolloutInProgressUntilItIsPublished() throws Exception {
    sendProgress(2, Window.STATUS_REQUEST, 0);
    assertThat(node.progress()).isEmpty();
    sendProgress(2, OTHERS, 7);
    assertThat(node.progress())
        .singleElement()
        .returns(KEY, RolloutProgress::key)
        .returns(2L, RolloutProgress::version)
        .returns(7L, RolloutProgress::having)
        .returns(20L, RolloutProgress::nodes)
        .returns("db1", RolloutProgress::from)
        .returns(false, RolloutProgress::isReturn);
    sendProgress(2, NOBODY, 3);
    assertThat(node.progress())
        .singleElement()
        .returns(KEY, RolloutProgress::key)
        .returns(2L, RolloutProgress::version)
        .returns(true, RolloutProgress::isReturn);
    time.pass(Duration.ofSeconds(10));
    node.step();
    assertThat(node.progress()).isEmpty();
    sendProgress(2, OTHERS, 20);
    replica.apply(update(2), "event");
    node.step();
    assertThat(node.progress()).isEmpty();
    assertThat(node.problems()).isEmpty();
  }

  /** Two concurrent rolling updates could restart more instances than one batch may. */
  @Test
  void oneKeyOfAProductWaitsForAnother() throws Exception {
    BatchQuery query = query(1, Window.STATUS_REQUEST);
    BatchQuery other =
        new BatchQuery(
            new Key("shop", "other"),
            query.version(),
            query.content(),
            Window.STATUS_REQUEST,
            1,
            "db2",
            "b",
            query.timeout(),
            0,
            0,
            List.of(),
            false);
    sendProgress(2, OTHERS, 7);
    BatchResponse busy = BatchResponse.parse(node.answer(payload(other, Optional.empty()), "web1"));
    assertThat(busy.state()).isEqualTo(State.BUSY);
    assertThat(busy.reason())
        .startsWith(
            "rolling update of shop/db to version 2 is in progress, started on db1; wait for it, or abort it: ");
    replica.apply(update(2), "event");
    BatchResponse ready =
        BatchResponse.parse(node.answer(payload(other, Optional.empty()), "web1"));
    assertThat(ready.state()).isEqualTo(State.READY);
  }

  private State ask(String name) throws InterruptedException {
    Update update = Update.of(new Key("shop", name), 2, JsonObject.builder().put("a", 2).build());
    BatchQuery question =
        new BatchQuery(
            update.key(),
            update.version(),
            update.content(),
            Window.STATUS_REQUEST,
            0,
            "db1",
            name,
            Duration.ofMinutes(1),
            0,
            0,
            List.of(),
            false);
    return BatchResponse.parse(node.answer(payload(question, Optional.empty()), "web1")).state();
  }

  /** Two operators start rolling updates of both keys in the same second. */
  @Test
  void ofTwoKeysThatBeginTogetherOneGoesOn() throws Exception {
    for (String name : List.of("early", "late")) {
      replica.apply(Update.of(new Key("shop", name), 1, JsonObject.EMPTY), "event");
    }
    assertThat(ask("late")).isEqualTo(State.READY);
    assertThat(ask("early")).isEqualTo(State.BUSY);
    // The update of the other key has not started, because another node rejects it.
    time.pass(Rollout.ROUND);
    assertThat(ask("early")).isEqualTo(State.READY);
    assertThat(ask("late")).isEqualTo(State.BUSY);
    time.pass(Rollout.ROUND);
    assertThat(ask("late")).isEqualTo(State.BUSY);
    time.pass(Rollout.ROUND.multipliedBy(2)); // The update of "early" never started.
    assertThat(ask("late")).isEqualTo(State.READY);
  }

  @Test
  void aNodeWithABrokenServiceComesLastAndSaysSo() throws Exception {
    report(HealthStatus.CRITICAL);
    assertThat(send(2, Window.STATUS_REQUEST).usesKey()).isFalse();
    send(2, ALL);
    node.step();
    BatchResponse answer = send(2, ALL);
    assertThat(answer.state()).isEqualTo(State.LENT);
    assertThat(answer.isHealthyFor(0)).isTrue();
    assertThat(answer.reason()).isEqualTo("shop/web:8080 was already unhealthy");
    report(HealthStatus.PASSING); // The new version has fixed the service.
    node.step();
    assertThat(send(2, ALL).reason()).isEmpty();
  }

  @Test
  void mentionsTheSourceOnlyForAKeyThatComesFromOne() throws Exception {
    replica.apply(update(2), Entry.STORE + "etcd");
    sendProgress(3, ALL, 1);
    report(HealthStatus.PASSING);
    time.pass(Duration.ofMinutes(3));
    node.step();
    assertThat(node.problems())
        .singleElement()
        .returns("correct the value in its configuration source", Problem::remedy);
  }

  @Test
  void reportsThatARolloutHasNoCoordinatorAndThatItWasRolledBack() throws Exception {
    sendProgress(2, ALL, 1);
    report(HealthStatus.PASSING);
    assertThat(node.problems()).isEmpty();
    time.pass(Duration.ofSeconds(10));
    node.step();
    assertThat(node.problems())
        .singleElement()
        .extracting(Problem::code, Problem::text, Problem::remedy)
        .containsExactly(
            ProblemCode.ROLLOUT_ORPHANED,
            "shop/db version 2 is staged, but its rolling update has no coordinator",
            "publish it again to resume the update, or abort it: serf-handler config rollback shop db");
    time.pass(Duration.ofMinutes(2));
    node.step();
    assertThat(node.problems())
        .singleElement()
        .returns(ProblemCode.ROLLOUT_ROLLED_BACK, Problem::code)
        .returns("shop/db version 2 was rolled back", Problem::text)
        .returns(
            "correct the value or the cause of the failure, and publish it again with --rolling",
            Problem::remedy)
        .extracting(Problem::reason)
        .asString()
        .contains("2 minutes");
    replica.apply(update(3), "event");
    node.step();
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void aRolledBackVersionIsANoteOnceAllIsHealthyAndEndsWithAnyPublication() throws Exception {
    send(5, ALL);
    time.pass(Duration.ofSeconds(70));
    assertThat(node.problems())
        .singleElement()
        .returns(ProblemCode.ROLLOUT_ROLLED_BACK, Problem::code)
        .returns(false, Problem::isNote)
        .extracting(Problem::text)
        .asString()
        .contains("shop/db version 5");
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    assertThat(node.problems())
        .singleElement()
        .returns(ProblemCode.ROLLOUT_ROLLED_BACK, Problem::code)
        .returns(true, Problem::isNote)
        .extracting(Problem::text)
        .asString()
        .contains("shop/db version 5");
    replica.apply(update(2), "event");
    node.step();
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void aRestartedProcessStillKnowsWhatWasBrokenBefore() throws Exception {
    report(HealthStatus.CRITICAL);
    send(2, ALL);
    node.close();
    open(Trust.EVERYONE);
    for (int i = 0; i < 6; i++) {
      time.pass(Duration.ofSeconds(20));
      assertThat(send(2, ALL).state()).isEqualTo(State.LENT);
      node.step();
    }
    assertThat(send(2, ALL).isHealthyFor(60)).isTrue();
    assertThat(send(2, ALL).reason()).isEqualTo("shop/web:8080 was already unhealthy");
  }

  /**
   * Otherwise the service that the version broke would restart at the same time as those of the
   * next batch.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nothingElseBeginsUntilTheServiceIsHealthyWithTheOldVersion(boolean restarts)
      throws Exception {
    send(2, ALL);
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    failForTheGracePeriod();
    node.step();
    assertShows(1);
    if (restarts) {
      node.close();
      open(Trust.EVERYONE);
    }
    node.step();
    assertThat(send(2, NOBODY).isHealthyFor(0)).isFalse();
    assertThat(send(3, Window.STATUS_REQUEST).state()).isEqualTo(State.BUSY);
    assertThat(ask("other")).isEqualTo(State.BUSY);
    time.pass(Duration.ofSeconds(1));
    report(HealthStatus.PASSING);
    node.step();
    assertThat(send(2, NOBODY).isHealthyFor(0)).isTrue();
    assertThat(send(3, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
  }

  /** A corrected value must be able to reach a node that stays unhealthy. */
  @Test
  void aNodeThatStaysBrokenHoldsUpNothing() throws Exception {
    send(2, ALL);
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    failForTheGracePeriod();
    node.step();
    time.pass(Duration.ofMinutes(2));
    node.step();
    assertThat(send(3, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
  }

  /**
   * The nodes of an abandoned rolling update roll back automatically, which restarts their
   * programs.
   */
  @Test
  void anotherKeyWaitsAlsoIfNobodyLeadsTheFirst() throws Exception {
    sendProgress(2, ALL, 1);
    time.pass(Duration.ofSeconds(30));
    node.step();
    assertThat(ask("other")).isEqualTo(State.BUSY);
  }

  @Test
  void rejectsWhatItsRulesReject() throws Exception {
    assertThat(send(13, Window.STATUS_REQUEST).reason()).isEqualTo("/port: type");
    assertThat(send(13, ALL).state()).isEqualTo(State.REJECTED);
    assertShows(1);
  }

  @Test
  void aNodeThatWasDownForLongDoesNotUseItAgain() throws Exception {
    send(2, ALL);
    node.close();
    time.pass(Duration.ofMinutes(3));
    open(Trust.EVERYONE);
    assertShows(1);
  }

  @Test
  void anotherProcessGoesOn() throws Exception {
    send(2, ALL);
    node.close();
    time.pass(Duration.ofSeconds(100));
    open(Trust.EVERYONE);
    node.step();
    assertShows(2);
    assertThat(staged()).containsKey(KEY);
    time.pass(Duration.ofSeconds(20));
    node.step();
    assertShows(1);
    node.close();
    open(Trust.EVERYONE);
    assertThat(send(2, ALL).state()).isEqualTo(State.RETURNED);
  }

  @Test
  void nobodyCanChangeASignedMessage() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("admin");
    SigningKey signer = SigningKey.parse(pair.text());
    PublicKey trusted = pair.publicKey();
    node.close();
    open(Trust.of(List.of(trusted)));
    BatchQuery question = query(2, Window.STATUS_REQUEST);
    Optional<String> signature =
        Optional.of(signer.signBatch(KEY, question.version(), question.signedText()));
    assertThat(BatchResponse.parse(node.answer(payload(question, signature), "web1")).state())
        .isEqualTo(State.READY);
    assertThatThrownBy(() -> node.answer(payload(query(2, ALL), signature), "web1"))
        .isInstanceOf(RejectedException.class);
    assertThatThrownBy(() -> replica.apply(update(2).withSignature(signature), "event"))
        .isInstanceOf(RejectedException.class);
    assertThatThrownBy(() -> send(2, NOBODY)).isInstanceOf(RejectedException.class);
    assertShows(1);

    // The node must first learn which versions were rolled back.
    BatchQuery stage = query(2, ALL);
    byte[] signed =
        payload(stage, Optional.of(signer.signBatch(KEY, stage.version(), stage.signedText())));
    assertThat(BatchResponse.parse(node.answer(signed, "web1")).state()).isEqualTo(State.FETCHING);
    assertShows(1);
    time.pass(Duration.ofSeconds(10));
    assertThat(BatchResponse.parse(node.answer(signed, "web1")).state()).isEqualTo(State.LENT);
    assertShows(2);
  }

  /** Any member can replay a signed message, even to a node that has joined since. */
  @Test
  void stagesNothingThatWasRolledBackOnAllNodes() throws Exception {
    replica.apply(RollbackMarker.of(KEY, update(2).version()), "event");
    assertThat(send(2, Window.STATUS_REQUEST).state()).isEqualTo(State.RETURNED);
    assertThat(send(2, ALL).state()).isEqualTo(State.RETURNED);
    assertShows(1);
    assertThat(NextVersion.of(replica, KEY).rollingNumber()).isEqualTo(3);
    assertThat(send(3, ALL).state()).isEqualTo(State.LENT);
    assertShows(3);

    replica.apply(RollbackMarker.of(KEY, update(3).version()), "event");
    for (int i = 0; i < 3; i++) { // Replayed messages do not make the node keep the version.
      time.pass(Duration.ofSeconds(40));
      assertThat(send(3, ALL)).isNotNull();
      assertThat(send(3, Window.STATUS_REQUEST)).isNotNull();
    }
    node.step();
    assertShows(1);
  }

  private static Version at(long number) {
    return update(2).withNumber(number).version();
  }

  @Test
  void stagesNoChangeSetThatWasRolledBack() throws Exception {
    Update other = Update.of(new Key("shop", "web"), 2, JsonObject.EMPTY);
    List<Update> both = List.of(update(2), other);
    Update joint = new CombinedUpdate(both).asUpdate(2);
    replica.apply(RollbackMarker.of(joint.key(), joint.version()), "event");
    assertThat(sendJointly(both, ALL).state()).isEqualTo(State.RETURNED);
    assertShows(1);
    List<Update> others =
        List.of(
            Update.of(new Key("shop", "new"), 2, JsonObject.EMPTY),
            Update.of(new Key("shop", "newer"), 2, JsonObject.EMPTY));
    assertThat(sendJointly(others, ALL).state())
        .as("the numbers of other keys")
        .isEqualTo(State.LENT);
  }

  @Test
  void invalidMessagesAreRejected() {
    for (String payload :
        List.of("", "{}", "{\"p\":\"shop\",\"k\":\"db\",\"v\":2,\"t\":\"9\"}", "[]")) {
      assertThatThrownBy(() -> node.answer(payload.getBytes(UTF_8), "web1"))
          .isInstanceOf(RejectedException.class);
    }
    BatchQuery deletion =
        new BatchQuery(
            KEY,
            Version.ofDeletion(2),
            Optional.empty(),
            ALL,
            1,
            "db1",
            "a",
            Duration.ZERO,
            0,
            0,
            List.of(),
            false);
    assertThatThrownBy(() -> node.answer(payload(deletion, Optional.empty()), "web1"))
        .hasMessageContaining("c is missing");
  }

  private static BatchQuery offered(long number, Window window) {
    return new BatchQuery(
        KEY,
        update(number).version(),
        Optional.empty(),
        window,
        1,
        "db1",
        "a",
        Duration.ofMinutes(1),
        0,
        0,
        List.of(),
        false);
  }

  private BatchResponse offer(long number, Window window) throws InterruptedException {
    return BatchResponse.parse(
        node.answer(payload(offered(number, window), Optional.empty()), "web1"));
  }

  @Test
  void fetchesAContentThatIsTooLongForAMessage() throws Exception {
    assertThatThrownBy(() -> offer(2, Window.STATUS_REQUEST))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("peer.secret_file");
    List<Consumer<String>> problems = new ArrayList<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public boolean offered(
              Key key, Version version, String holder, Consumer<String> problem) {
            assertThat(holder).isEqualTo("db1");
            return problems.add(problem);
          }
        });
    assertThat(offer(2, Window.STATUS_REQUEST))
        .isEqualTo(new BatchResponse(State.FETCHING, true, 0, -1, "no response from db1 yet"));
    problems.get(0).accept("connection refused");
    assertThat(offer(2, ALL).reason()).isEqualTo("connection refused");
    assertShows(1);

    replica.store().offer(update(2));
    assertThat(offer(2, Window.STATUS_REQUEST).state()).isEqualTo(State.READY);
    assertThat(offer(2, ALL).state()).isEqualTo(State.LENT);
    assertShows(2);
    assertThat(problems).hasSize(2);

    time.pass(Duration.ofMinutes(2));
    node.step();
    assertShows(1);
    assertThat(replica.store().offered()).isEmpty();
  }

  @Test
  void checksAFetchedContent() throws Exception {
    replica.store().offer(update(13));
    assertThat(offer(13, ALL).reason()).isEqualTo("/port: type");
    assertShows(1);
  }

  @Test
  void doesNotFetchAgainWhatIsPublishedAfterItsBatch() throws Exception {
    assertThat(send(2, ALL).state()).isEqualTo(State.LENT);
    replica.announced(
        new Announcement(
            KEY, update(2).version(), 1_000, Optional.empty(), "db1", Authorship.UNKNOWN));
    assertThat(replica.store().newest(KEY)).hasValue(update(2).version());
    assertThat(replica.store().staged(KEY)).isEmpty();
  }

  @Test
  void removesWhatWasOfferedBeforeARestart() throws Exception {
    replica.store().offer(update(2));
    node.close();
    open(Trust.EVERYONE);
    node.step();
    assertThat(replica.store().offered()).containsExactly(KEY);
    time.pass(Duration.ofMinutes(2));
    node.step();
    assertThat(replica.store().offered()).isEmpty();
  }

  @Test
  void recordsTheEndOfARollbackButNoTakeover() throws Exception {
    List<String> history = new ArrayList<>();
    node.onChange((key, text) -> history.add(text));
    assertThat(send(2, ALL).state()).isEqualTo(State.LENT);
    byte[] unused = node.answer(payload(query(2, Window.TAKEOVER), Optional.empty()), "web1");
    assertThat(history).hasSize(1);
    assertThat(send(2, NOBODY).state()).isNotEqualTo(State.LENT);
    node.step();
    assertThat(history)
        .hasSize(2)
        .last()
        .asString()
        .contains("is being rolled back")
        .doesNotContain(";");
    time.pass(Duration.ofSeconds(4));
    node.step();
    node.step();
    assertThat(history).hasSize(3).last().asString().contains("version 2 has ended");
  }

  @Test
  void aRestartedProcessAndItsRollbackWaitForAMissingService() throws Exception {
    send(2, ALL);
    assertThat(services.registrar().deregister("web")).isTrue();
    node.close();
    open(Trust.EVERYONE);
    node.step();
    String missing = "shop/web has 0 of 1 instances in rotation";
    assertThat(send(2, ALL).reason()).isEqualTo(missing);
    time.pass(Duration.ofSeconds(61));
    node.step();
    node.step();
    assertShows(1);
    assertThat(send(2, NOBODY).reason()).isEqualTo(missing + REMEDY);
    assertThat(send(2, NOBODY).isHealthyFor(0)).isFalse();
    assertThat(ask("other")).isEqualTo(State.BUSY);
    time.pass(Duration.ofSeconds(61));
    assertThat(ask("other")).isEqualTo(State.READY);
  }

  @Test
  void aRestartedProcessStillAcceptsAnIntendedStop() throws Exception {
    BatchQuery query =
        new BatchQuery(
            KEY,
            at(2),
            update(2).content(),
            ALL,
            1,
            "db1",
            "a",
            Duration.ofMinutes(1),
            0,
            0,
            List.of("shop/web"),
            false);
    byte[] unused = node.answer(payload(query, Optional.empty()), "web1");
    report(HealthStatus.CRITICAL);
    node.close();
    open(Trust.EVERYONE);
    node.step();
    assertThat(send(2, ALL).isHealthyFor(0)).isTrue();
    assertThat(send(2, ALL).reason()).isEmpty();
  }

  private static List<Update> twoKeys() {
    return List.of(update(2), Update.of(new Key("shop", "web"), 2, JsonObject.EMPTY));
  }

  private void recordSets() {
    replica.addListener(
        new KeyChange.Listener() {
          @Override
          public void changed(Key key, Version version) {
            events.add(key.name());
          }

          @Override
          public void changedTogether(List<KeyChange> changes) {
            events.add(String.join(" ", changes.stream().map(one -> one.key().name()).toList()));
          }
        });
  }

  @Test
  void stagesADeletionWithItsSetAndRestoresTheKey() throws Exception {
    List<Update> set = List.of(Update.ofDeletion(KEY, 2), twoKeys().get(1));
    assertThat(sendJointly(set, ALL).state()).isEqualTo(State.LENT);
    assertThat(KEY.file(folder)).doesNotExist();
    node.close();
    open(Trust.EVERYONE);
    assertThat(replica.store().state(KEY).shown()).contains(Version.ofDeletion(2));
    assertThat(sendJointly(set, NOBODY).state()).isEqualTo(State.RETURNED);
    assertShows(1);
    assertThat(new Key("shop", "web").file(folder)).doesNotExist();
  }

  @Test
  void aFailureOfOneKeyRollsBackTheSetTogether() throws Exception {
    recordSets();
    sendJointly(twoKeys(), ALL);
    sendJointly(twoKeys(), ALL);
    assertThat(events).containsExactly("db web");
    node.close();
    open(Trust.EVERYONE);
    recordSets();
    progressOfWeb = Progress.failed("app exited with status 1");
    node.step();
    assertThat(events).containsExactly("db web", "db web");
    assertThat(staged()).isEmpty();
    assertThat(sendJointly(twoKeys(), ALL).isFaulty()).isFalse();
  }

  @Test
  void noKeyOfASetIsCheckedBeforeAllAreApplied() throws Exception {
    progressOfWeb = Progress.inProgress("app is restarting");
    sendJointly(twoKeys(), ALL);
    node.step();
    report(HealthStatus.PASSING);
    report(HealthStatus.CRITICAL);
    node.step();
    assertThat(staged()).hasSize(2);
  }

  @Test
  void keepsNoPartOfASetThatItCannotStage() throws Exception {
    Files.writeString(new Key("shop", "web").file(folder), "foreign");
    recordSets();
    assertThat(sendJointly(twoKeys(), ALL).state()).isEqualTo(State.REJECTED);
    assertShows(1);
    assertThat(events).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void reportsWhetherTheValueWasUsedAndChecked(boolean runsCommand) throws Exception {
    hasRule = runsCommand;
    assertThat(send(2, ALL).evidence()).hasValue(new Evidence(false, false));
    node.step();
    report(HealthStatus.PASSING);
    node.step();
    replica.store().readers().delivered(KEY, update(1).version());
    assertThat(send(2, ALL).evidence()).hasValue(new Evidence(runsCommand, true));
    replica.store().readers().delivered(KEY, at(2));
    assertThat(send(2, ALL).evidence()).hasValue(new Evidence(true, true, !runsCommand));
  }

  @Test
  void aNodeComesFirstWhileAnApplicationWatchesTheKey() throws Exception {
    hasRule = false;
    CompletableFuture<String> query = new CompletableFuture<>();
    replica.store().readers().watch(KEY::equals, query);
    assertThat(send(2, Window.STATUS_REQUEST).usesKey()).isTrue();
    query.complete("");
    assertThat(send(3, Window.STATUS_REQUEST).usesKey()).isFalse();
  }
}
