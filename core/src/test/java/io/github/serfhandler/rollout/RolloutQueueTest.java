package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.rollout.SimulatedRollout.OLD;
import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.schedule.Scheduler;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests nodes that watch the same configuration source and publish its changes as rolling updates.
 */
class RolloutQueueTest {
  @TempDir Path folder;

  private final SimulatedRollout cluster = new SimulatedRollout(5, 1, 1);
  private final List<Follower> followers = new ArrayList<>();
  private Optional<SigningKey> signer = Optional.empty();

  /** A node that watches the source, and retries changes that it cannot publish yet. */
  private final class Follower implements RolloutQueue.Owner {
    final SimulatedHost host;
    final LocalReplica replica;
    final RolloutQueue queue;
    final List<String> results = new ArrayList<>();
    private long next;

    Follower(String name) {
      host = new SimulatedHost(name, cluster);
      LocalStore store =
          new LocalStore(
              folder.resolve(name),
              new FileStore(Clock.systemUTC(), notice -> {}),
              Clock.systemUTC(),
              2,
              notice -> {});
      replica = new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
      queue =
          new RolloutQueue(
              Scheduler.SYSTEM,
              host,
              new RolloutCoordinator.Options(
                  Duration.ofSeconds(10),
                  Duration.ofMinutes(1),
                  Rollout.ROUND,
                  Publisher.Limits.DEFAULT,
                  signer,
                  List.of(),
                  AcceptedEffects.NONE),
              Duration.ofSeconds(1),
              replica);
      followers.add(this);
    }

    void finds(String content) {
      finds(update(content), false);
    }

    private void finds(Update update, boolean isFirst) {
      queue.add(List.of(update), isFirst, this);
      next = cluster.now;
    }

    void step() throws InterruptedException {
      if (cluster.now >= next) {
        long pause = queue.step();
        next = pause > 60 * SECOND ? Long.MAX_VALUE : cluster.now + pause;
      }
    }

    @Override
    public void succeeded(List<Update> updates) {
      for (Update update : updates) {
        results.add("published " + update.version().number());
        cluster.nodes.forEach(node -> node.publish(update.version()));
      }
    }

    @Override
    public void ended(Update update, FailureKind how, String reason) {
      results.add(how + " " + reason);
      if (how != FailureKind.FAILED) {
        cluster.at(
            cluster.now + (how == FailureKind.BUSY ? 20 : 60) * SECOND, () -> finds(update, false));
      }
    }
  }

  private static Update update(String content) {
    return Update.of(KEY, 13, JsonObject.builder().put("v", content).build());
  }

  private void runFor(int seconds) throws InterruptedException {
    long end = cluster.now + seconds * SECOND;
    while (cluster.now < end) {
      for (Follower follower : List.copyOf(followers)) {
        follower.step();
      }
      cluster.runTo(cluster.now + SECOND / 4);
    }
    assertThat(cluster.violations).isEmpty();
  }

  private void assertShown(Version version) {
    assertThat(cluster.nodes)
        .allSatisfy(node -> assertThat(node.shown().hasContentOf(version)).isTrue())
        .noneMatch(SimulatedNode::isTrying);
  }

  /** Makes all nodes respond to reachability queries. Only node0 reports these doubts. */
  private void usersSay(Follower leader, Function<String, List<UnconfirmedTarget>> doubts) {
    leader.host.users =
        query -> {
          Map<String, List<UnconfirmedTarget>> answers = new HashMap<>();
          cluster.nodes.forEach(node -> answers.put(node.name, List.of()));
          answers.put(
              "node0",
              query.seconds().keySet().stream().flatMap(n -> doubts.apply(n).stream()).toList());
          return answers;
        };
  }

  @Test
  void rollsBackAtTheCanaryIfItsConsumersCannotReachIt() throws Exception {
    Follower web1 = new Follower("web1");
    Map<String, Long> since = new HashMap<>();
    usersSay(
        web1,
        node -> {
          long seconds = (cluster.now - since.computeIfAbsent(node, first -> cluster.now)) / SECOND;
          return List.of(
              new UnconfirmedTarget(
                  node, LegacyReasons.readDoubt("shop/web: no answer"), seconds, seconds >= 20));
        });
    web1.finds("new");
    runFor(120);
    assertThat(since).hasSize(1);
    assertThat(web1.results)
        .singleElement()
        .asString()
        .matches("FAILED the update failed on node.: node0 cannot reach shop/web: no answer.*");
    assertShown(OLD);
  }

  @Test
  void addsWhatUsersSayToTheFailureOfANode() throws Exception {
    cluster.bad = node -> true;
    Follower web1 = new Follower("web1");
    usersSay(
        web1,
        node ->
            List.of(
                new UnconfirmedTarget(
                    node, LegacyReasons.readDoubt("shop/web: no answer"), 8, false)));
    web1.finds("new");
    runFor(300);
    assertThat(web1.results)
        .singleElement()
        .asString()
        .matches("FAILED the update failed on node.: .+; node0 cannot reach shop/web: no answer.*");
  }

  @Test
  void endsWhenAUserStaysInDoubt() throws Exception {
    Follower web1 = new Follower("web1");
    usersSay(
        web1,
        node ->
            List.of(
                new UnconfirmedTarget(
                    node, LegacyReasons.readDoubt("shop/web: connecting"), 0, false)));
    web1.finds("new");
    runFor(150);
    assertThat(web1.results).singleElement().asString().startsWith("FAILED");
    assertShown(OLD);
  }

  @ParameterizedTest
  @CsvSource({"connecting, published 13", "no answer, FAILED"})
  void aConsumerThatFallsSilentFailsTheUpdateOnlyAfterAFailedConnection(
      String report, String result) throws Exception {
    Follower web1 = new Follower("web1");
    usersSay(
        web1,
        node -> {
          web1.host.users = query -> Map.of();
          return List.of(
              new UnconfirmedTarget(
                  node, LegacyReasons.readDoubt("shop/web: " + report), 0, false));
        });
    web1.finds("new");
    runFor(300);
    assertThat(web1.results).singleElement().asString().startsWith(result);
  }

  @Test
  void doesNotBlameAVersionForWhatUsersDidNotReachBefore() throws Exception {
    Follower web1 = new Follower("web1");
    usersSay(
        web1,
        node ->
            List.of(
                new UnconfirmedTarget(
                    node, LegacyReasons.readDoubt("shop/web: no answer"), 3600, true)));
    web1.finds("new");
    runFor(150);
    assertThat(web1.results).containsExactly("published 13");
  }

  @Test
  void limitsTheWaitForConsumersThatNeverRespond() throws Exception {
    Follower web1 = new Follower("web1");
    web1.host.users = query -> Map.of();
    web1.finds("new");
    runFor(150);
    assertThat(web1.results).containsExactly("published 13");
  }

  @Test
  void waitsForNoNodeThatHasOnlySerf() throws Exception {
    Follower web1 = new Follower("web1");
    SimulatedNode plain = cluster.nodes.get(3);
    plain.isUp = false;
    web1.host.serfOnly.add(plain.name);
    web1.host.users = query -> Map.of();
    web1.finds("new");
    runFor(150);
    assertThat(web1.results).containsExactly("published 13");
    assertThat(web1.host.awaited).hasSize(4).doesNotContain(plain.name);
  }

  @Test
  void waitsForADaemonThatHasJustStartedOnASerfOnlyNode() throws Exception {
    Follower web1 = new Follower("web1");
    SimulatedNode slow = cluster.nodes.get(3);
    slow.isUp = false;
    web1.host.serfOnly.add(slow.name);
    web1.host.started.add(slow.name);
    web1.finds("new");
    runFor(3);
    assertThat(web1.host.awaited).contains(slow.name);
  }

  @Test
  void believesAUserThatSeemsToHaveOnlySerf() throws Exception {
    Follower web1 = new Follower("web1");
    web1.host.serfOnly.add("node0");
    usersSay(
        web1,
        node ->
            List.of(
                new UnconfirmedTarget(
                    node, LegacyReasons.readDoubt("shop/web: connecting"), 0, false)));
    web1.finds("new");
    runFor(150);
    assertThat(web1.results).singleElement().asString().startsWith("FAILED");
  }

  @Test
  void publishesAVersionThatIsHealthyOnAllNodes() throws Exception {
    Follower web1 = new Follower("web1");
    web1.host.busy.add("node3"); // A busy node is queried again.
    web1.finds("new");
    runFor(3);
    assertThat(web1.results).isEmpty();
    web1.host.busy.clear();
    runFor(200);
    assertThat(web1.results).containsExactly("published 13");
    assertThat(cluster.tried).hasSize(5);
    assertShown(update("new").version());
  }

  @Test
  void waitsWhileTheSerfAgentRestarts() throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(30);
    web1.host.isAway = true;
    runFor(40);
    web1.host.isAway = false;
    runFor(200);
    assertThat(web1.results).containsExactly("published 13");
    assertShown(update("new").version());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 12, 30})
  void aNodeThatStopsBeforeItsBatchIsLeftOut(int second) throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(second);
    SimulatedNode ended =
        cluster.nodes.stream()
            .filter(node -> !cluster.tried.contains(node))
            .findAny()
            .orElseThrow();
    ended.stop(); // Its Serf agent keeps running.
    runFor(120);
    assertThat(web1.results).containsExactly("published 13");
    assertThat(cluster.tried).hasSize(4).doesNotContain(ended);
  }

  @ParameterizedTest
  // If all instances are drained, consumers fail open and keep using all of them.
  @ValueSource(ints = {1, 2})
  void aQuarterOfTheInstancesInRotationRestartsTogether(int drained) throws Exception {
    while (cluster.nodes.size() < 16) {
      SimulatedNode unused = cluster.join();
    }
    for (int i = 0; i < cluster.nodes.size(); i += drained) {
      cluster.nodes.get(i).isDrained = true;
    }
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(400);
    assertThat(web1.results).containsExactly("published 13");
  }

  @Test
  void standbysRestartOneByOneAndDoNotBlockTheActiveInstance() throws Exception {
    InstanceMetadata profile = InstanceMetadata.NONE.with(new CheckProfile(false, 0, true));
    Follower web1 = new Follower("web1");
    web1.host.records =
        catalog ->
            catalog.with(
                catalog.nodes().stream()
                    .skip(1)
                    .map(node -> {
                      String all = node.tags().getOrDefault("svc", "");
                      return node.withServicesOf(Map.of("svc", all, "down", all))
                          .with(service -> service.with(profile));
                    })
                    .toList());
    web1.finds("new");
    runFor(300);
    assertThat(web1.results).containsExactly("published 13");
  }

  @Test
  void waitsForTheOtherNodesWhileARestartedAgentDoesNotKnowThem() throws Exception {
    Follower first = new Follower("node0");
    first.finds("new");
    for (int i = 0; i < 5; i++) {
      runFor(15);
      first.host.isAlone = true;
      runFor(5);
      first.host.isAlone = false;
    }
    runFor(200);
    assertThat(first.results).containsExactly("published 13");
    assertThat(cluster.tried).hasSize(5);
  }

  @Test
  void theNewestValueReplacesTheRolloutInProgress() throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(40);
    assertThat(cluster.tried).hasSizeBetween(1, 4);
    web1.finds("newer");
    runFor(300);
    assertThat(web1.results).containsExactly("published 14");
    assertShown(update("newer").version());
  }

  @Test
  void aValueThatTheSourceNoLongerHasIsRolledBack() throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(40);
    web1.queue.remove(KEY);
    runFor(100);
    assertThat(web1.results).isEmpty();
    assertShown(OLD);
  }

  /** Nodes that join later must not accept the rolled-back version from a replayed message. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void publishesASignedRollbackMarker(boolean succeeded) throws Exception {
    SigningKey.Pair pair = SigningKey.generate("admin");
    signer = Optional.of(SigningKey.parse(pair.text()));
    cluster.bad = node -> !succeeded;
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(200);
    List<Update> ends = web1.host.published;
    if (succeeded) {
      assertThat(ends).isEmpty();
      return;
    }
    assertThat(ends)
        .as("the verdict and the end")
        .hasSize(2)
        .allMatch(one -> one.signature().isPresent());
    Trust trust = Trust.of(List.of(pair.publicKey()));
    Update end = ends.get(1);
    assertThat(trust.check(end.key(), end.version(), end.signature())).hasValue("admin");
    assertThat(end.withSignature(Optional.empty()))
        .isEqualTo(RollbackMarker.of(KEY, update("new").version()));
  }

  @Test
  void nobodyTriesAgainWhatDidNotWork() throws Exception {
    cluster.bad = node -> true;
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(200);
    assertThat(web1.results)
        .singleElement()
        .asString()
        .matches("FAILED the update failed on node\\d: shop/web:8080 is critical");
    Follower web2 = new Follower("web2");
    web2.finds("new");
    runFor(200);
    assertThat(web2.results).isEqualTo(web1.results);
    assertThat(cluster.tried).hasSize(1);
    assertShown(OLD);
    web2.finds("better");
    runFor(300);
    assertThat(web2.results).hasSize(2).last().isEqualTo("published 14");
  }

  @Test
  void aManuallyRolledBackValueIsNotRetried() throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    runFor(40);
    int unused = cluster.takeBack();
    runFor(200);
    assertThat(web1.results).last().asString().startsWith("FAILED");
    Follower web2 = new Follower("web2");
    web2.finds("new");
    runFor(200);
    assertThat(web2.results).containsExactly("FAILED the version was rolled back manually");
    assertShown(OLD);
  }

  @Test
  void oneOfSeveralWatchersCoordinates() throws Exception {
    for (String name : List.of("web1", "web2", "web3")) {
      new Follower(name).finds("new");
    }
    runFor(300);
    assertThat(followers.stream().flatMap(follower -> follower.results.stream()))
        .containsOnlyOnce("published 13")
        .allMatch(result -> result.equals("published 13") || result.startsWith("BUSY"));
    assertShown(update("new").version());
  }

  @Test
  void aValueThatAnotherWatcherHasPublishedIsNotRetried() throws Exception {
    Follower web1 = new Follower("web1");
    web1.finds("new");
    assertThat(web1.replica.facade().applyAll(List.of(update("new")), "gossip").values())
        .noneMatch(UpdateResult::isError);
    runFor(10);
    assertThat(web1.results).containsExactly("BUSY ");
    assertThat(cluster.tried).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"new", "newer"})
  void anotherWatcherContinuesWithTheNewestValue(String newest) throws Exception {
    Follower killed = new Follower("web1");
    killed.finds("new");
    runFor(40);
    followers.remove(killed);
    Follower web2 = new Follower("web2");
    web2.finds(newest);
    runFor(600);
    assertThat(web2.results).last().asString().startsWith("published");
    assertShown(update(newest).version());
  }

  /**
   * Otherwise the other nodes would keep the failed version until they notice that the first
   * coordinator is gone.
   */
  @Test
  void theNextCoordinatorRollsBackAFailedVersion() throws Exception {
    Follower killed = new Follower("web1");
    killed.finds("new");
    while (cluster.tried.isEmpty()) {
      runFor(1);
    }
    SimulatedNode first = cluster.tried.iterator().next();
    cluster.bad = node -> !node.equals(first);
    while (cluster.tried.stream().allMatch(SimulatedNode::isTrying)) {
      runFor(1);
    }
    followers.remove(killed);
    assertThat(first.isTrying()).isTrue();
    Follower next = new Follower("web1");
    next.finds("new");
    runFor(60);
    assertShown(OLD);
    assertThat(next.results).singleElement().asString().startsWith("FAILED the update failed on ");
  }

  /** An unresponsive node is no evidence that the value is bad. */
  @ParameterizedTest
  @ValueSource(ints = {0, 4, 12, 15})
  void theOthersGoOnWithoutALeaderThatEndsOnceItHasTheVersion(int seconds) throws Exception {
    Follower leader = new Follower("web1");
    leader.finds("new");
    while (cluster.tried.isEmpty()) {
      runFor(1);
    }
    followers.remove(leader);
    Follower web2 = new Follower("web2");
    web2.finds("new");
    runFor(seconds); // Until it is stopped, the coordinator's node may still respond.
    cluster.tried.iterator().next().stop();
    runFor(600);
    assertThat(web2.results).last().asString().startsWith("published");
  }

  @Test
  void newKeysOfANewSourceNeedNoRollingUpdate() throws Exception {
    cluster.nodes.forEach(node -> node.published = Version.ofDeletion(1));
    cluster.mayOverlap = true;
    Follower web1 = new Follower("web1");
    web1.finds(update("new"), true);
    runFor(2);
    assertThat(web1.results).containsExactly("published 13");
    assertThat(web1.host.queries).isEqualTo(1);
  }

  @Test
  void queriesLessOftenWhileANodeIsSilent() throws InterruptedException {
    Follower follower = new Follower("node0");
    follower.finds("new");
    runFor(4);
    cluster.tried.forEach(SimulatedNode::stop); // Serf still lists the node as alive.
    runFor(6);
    int before = follower.host.queries;
    runFor(40);
    assertThat(follower.host.queries - before).isBetween(8, 11);
  }
}
