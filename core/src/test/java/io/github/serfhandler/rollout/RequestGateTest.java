package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the real coordinator and a simulated load balancer. The health checks always pass. */
class RequestGateTest {
  private SimulatedRollout cluster;
  private SimulatedBalancer balancer;
  private SimulatedHost host;
  private UpdateWatches watches;
  private List<String> command = List.of();
  private long version = SimulatedRollout.NEW.number();
  private final Map<Integer, Long> stagedAt = new HashMap<>();

  private void start(int instances, double rate) {
    cluster = new SimulatedRollout(instances, 1, 1);
    cluster.shortestRestart = 0;
    cluster.longestRestart = 1;
    balancer = new SimulatedBalancer(cluster, "shop/service0", instances, rate);
    watches = new UpdateWatches();
    host = new SimulatedHost("node0", cluster);
    host.balancer =
        query -> Optional.of(watches.report(query, List.of(balancer.traffic), cluster.now));
    cluster.pass(Duration.ofMinutes(1));
  }

  private boolean isUpdated(int instance) {
    return cluster.nodes.get(instance).isTrying();
  }

  private long secondsUpdated(int instance) {
    return (balancer.now - stagedAt.computeIfAbsent(instance, first -> balancer.now)) / SECOND;
  }

  private RolloutCoordinator update() throws InterruptedException {
    return update(Rollout.SOAK);
  }

  private RolloutCoordinator update(Duration soak) throws InterruptedException {
    Update update =
        Update.of(SimulatedRollout.KEY, ++version, JsonObject.builder().put("v", version).build());
    RolloutCoordinator coordinator =
        RolloutCoordinator.of(
            host,
            new RolloutCoordinator.Options(
                soak,
                Rollout.TIMEOUT,
                Rollout.ROUND,
                Publisher.Limits.DEFAULT,
                Optional.empty(),
                command,
                AcceptedEffects.NONE),
            new RolloutCoordinator.Observer() {},
            update);
    for (Optional<Duration> pause = coordinator.step();
        pause.isPresent();
        pause = coordinator.step()) {
      cluster.pass(pause.get());
    }
    if (coordinator.rollout().failure().isEmpty()) {
      cluster.nodes.forEach(node -> node.publish(update.version()));
    }
    return coordinator;
  }

  private void assertRolledBackAtTheCanary(RolloutCoordinator coordinator) {
    assertThat(coordinator.rollout().failure().orElse("published"))
        .contains("HAProxy on node0 saw");
    assertThat(cluster.tried).hasSize(1).noneMatch(SimulatedNode::isTrying);
  }

  @ParameterizedTest
  @CsvSource({
    "3, 3, 1, true",
    "3, 3, 1, false",
    "3, 30, 0.3, true",
    "3, 3000, 1, true",
    "10, 3, 1, true",
    "2, 3, 1, true",
    "1, 3, 1, true"
  })
  void rollsBackABadValueAtTheCanary(int instances, int rate, double errors, boolean isEjecting)
      throws Exception {
    start(instances, rate);
    balancer.isEjecting = isEjecting;
    balancer.errors = instance -> isUpdated(instance) ? errors : 0;
    assertRolledBackAtTheCanary(update());
  }

  @ParameterizedTest
  @CsvSource({"3, 3", "3, 300", "1, 3"})
  void rollsBackAValueWithWhichRequestsHang(int instances, int rate) throws Exception {
    start(instances, rate);
    balancer.delaySeconds = 50;
    balancer.delays = instance -> isUpdated(instance) ? 1 : 0;
    assertRolledBackAtTheCanary(update());
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.3, 0.5})
  void rollsBackABadValueWhoseEjectionIsUndone(double errors) throws Exception {
    start(2, 60);
    balancer.capacities = SimulatedCapacity.of(SimulatedCapacity.Excess.SHED, 36, 36);
    cluster.pass(Duration.ofMinutes(1));
    balancer.errors = instance -> isUpdated(instance) ? errors : 0;
    assertRolledBackAtTheCanary(update());
    assertThat(balancer.problems()).contains(ProblemCode.SERVICE_OVERLOADED);
  }

  @ParameterizedTest
  @CsvSource({"22, 36", "36, 22"})
  @Tag("slow")
  void publishesAGoodValueWhileEjectionsAreUndone(int first, int second) throws Exception {
    for (int delay = 30; delay < 75; delay += 3) {
      start(2, 20);
      balancer.capacities = SimulatedCapacity.of(SimulatedCapacity.Excess.SHED, first, second);
      balancer.rate = 60;
      cluster.pass(Duration.ofSeconds(120 + delay));
      assertThat(update().rollout().failure()).as("after %d s", delay).isEmpty();
    }
  }

  private static long canaryRequests(RolloutCoordinator coordinator) {
    return coordinator.requests(coordinator.rollout().batches().get(0)).total();
  }

  private void useSlowStart() {
    balancer.shares =
        instance ->
            isUpdated(instance) ? Math.min(1, (1 + secondsUpdated(instance) / 3) / 10.0) : 1;
  }

  @ParameterizedTest
  @CsvSource({"2, 3, 1", "3, 3, 1", "3, 10, 0.3", "3, 30, 0.1", "3, 3000, 0.05", "10, 3, 1"})
  void rollsBackABadValueAtACanaryInASlowStart(int instances, int rate, double errors)
      throws Exception {
    start(instances, rate);
    useSlowStart();
    balancer.errors = instance -> isUpdated(instance) ? errors : 0;
    assertRolledBackAtTheCanary(update());
  }

  @ParameterizedTest
  @CsvSource({"3, 20", "30, 20", "3000, 0"})
  void waitsForTheRequestsThatASlowStartWithholds(int rate, int maxDelay) throws Exception {
    start(3, rate);
    long requests = canaryRequests(update());
    long end = cluster.now;

    start(3, rate);
    useSlowStart();
    RolloutCoordinator coordinator = update();
    assertThat(coordinator.rollout().failure()).isEmpty();
    assertThat(canaryRequests(coordinator)).isGreaterThanOrEqualTo(Math.min(300, requests * 3 / 4));
    assertThat(cluster.now).isLessThanOrEqualTo(end + maxDelay * SECOND);
  }

  @Test
  void waitsForTheWarmUpEvenWithAShortSoakTime() throws Exception {
    start(3, 30);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    assertRolledBackAtTheCanary(update(Duration.ofSeconds(1)));
  }

  @ParameterizedTest
  @CsvSource({"30, 10", "3, 8", "30, 0"})
  void stopsASecondBadValueAtTheSameCanary(int rate, int pause) throws Exception {
    start(3, rate);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    assertRolledBackAtTheCanary(update());
    cluster.pass(Duration.ofSeconds(pause));
    assertRolledBackAtTheCanary(update());
    cluster.pass(Duration.ofSeconds(15));
    assertThat(balancer.problems()).isEmpty();
  }

  @Test
  void waitsForALoadBalancerWhoseFirstReportsAreLost() throws Exception {
    start(3, 30);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    AtomicInteger queries = new AtomicInteger();
    host.balancer =
        query -> {
          TrafficReport report = watches.report(query, List.of(balancer.traffic), cluster.now);
          boolean isLost = query.batch() > 0 && queries.incrementAndGet() <= 4;
          return isLost ? Optional.empty() : Optional.of(report);
        };
    assertRolledBackAtTheCanary(update(Duration.ofSeconds(1)));
  }

  @Test
  void doesNotPassAnEjectedCanaryForLackOfRequests() throws Exception {
    start(3, 30);
    balancer.errors =
        instance -> {
          balancer.rate = balancer.everEjected.isEmpty() ? 30 : 0;
          return isUpdated(instance) ? 1 : 0;
        };
    assertRolledBackAtTheCanary(update());
  }

  @Test
  void rollsBackIfAnEarlierBatchFailsLater() throws Exception {
    start(4, 30);
    balancer.errors = instance -> isUpdated(instance) && secondsUpdated(instance) > 25 ? 1 : 0;
    assertThat(update().rollout().failedBatch().map(Rollout.FailedBatch::batch)).contains(1);
    assertThat(cluster.tried).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 30, 3000})
  void acceptsErrorsDuringAWarmUp(int rate) throws Exception {
    start(3, rate);
    balancer.errors = instance -> isUpdated(instance) && secondsUpdated(instance) < 4 ? 1 : 0;
    assertThat(update().rollout().failure()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"3, 1, 3", "3, 1, 300", "30, 1, 10", "30, 0.3, 300", "30, 0.15, 300", "3, 0.3, 300"})
  @Tag("slow")
  void acceptsErrorsFromBeforeTheUpdate(int rate, double errors, int seconds) throws Exception {
    for (int broken : List.of(0, 1, 2)) {
      start(3, rate);
      balancer.errors = instance -> instance == broken ? errors : 0;
      cluster.pass(Duration.ofSeconds(seconds));
      for (int i = 0; i < 20; i++) {
        assertThat(update().rollout().failure()).isEmpty();
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"3, 0.5", "3, 1", "3000, 0.5", "3000, 1"})
  void waitsForASharedOutageUntilTheTimeout(int rate, double errors) throws Exception {
    start(3, rate);
    balancer.errors =
        instance -> cluster.tried.isEmpty() || balancer.now > 150 * SECOND ? 0 : errors;
    Rollout patient = update().rollout();
    assertThat(patient.failure()).isEmpty();
    assertThat(patient.batches()).as("no node restarts for an experiment").hasSize(3);

    start(3, rate);
    balancer.errors = instance -> cluster.tried.isEmpty() ? 0 : errors;
    assertThat(update().rollout().failureKind()).hasValue(Rollout.FailureKind.INCONCLUSIVE);
    assertThat(cluster.tried).hasSize(1).noneMatch(SimulatedNode::isTrying);
  }

  @ParameterizedTest
  @CsvSource({"1, true", "1, false", "3, true", "3, false"})
  void rollsOneNodeBackIfNoneIsLeftForComparison(int instances, boolean isValue) throws Exception {
    start(instances, 30);
    balancer.errors =
        instance ->
            cluster.tried.size() == instances
                    && (isValue ? isUpdated(instance) : secondsUpdated(0) < 50)
                ? 1
                : 0;
    Rollout rollout = update().rollout();
    if (isValue) {
      assertThat(rollout.failureKind()).hasValue(Rollout.FailureKind.FAILED);
      assertThat(cluster.nodes).noneMatch(SimulatedNode::isTrying);
    } else {
      assertThat(rollout.failure()).isEmpty();
      assertThat(rollout.batch()).as("the control has its own batch").isEqualTo(instances + 1);
      assertThat(rollout.stagedNodes()).hasSize(instances);
    }
  }

  @Test
  void blamesTheFailuresOfAStandbyThatPassedWithoutRequests() throws Exception {
    start(2, 30);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    Set<Integer> rolledBack = new LinkedHashSet<>();
    balancer.onStep =
        (traffic, instances) -> {
          cluster.tried.stream()
              .filter(node -> !node.isTrying())
              .forEach(node -> rolledBack.add(node.lastBatch));
          balancer.outOfRotation.clear();
          IntStream.range(0, 2)
              .filter(i -> isUpdated(i) && cluster.nodes.get(i).lastBatch == cluster.tried.size())
              .forEach(balancer.outOfRotation::add);
        };
    Rollout rollout = update().rollout();
    assertThat(rollout.failureKind()).hasValue(Rollout.FailureKind.FAILED);
    assertThat(rollout.failedBatch().map(Rollout.FailedBatch::batch)).hasValue(1);
    assertThat(rolledBack).as("the batch with the clients is first").containsExactly(1, 2);
  }

  @Test
  void namesAControlThatCannotBeUpdatedAgain() throws Exception {
    start(1, 30);
    SimulatedNode node = cluster.nodes.get(0);
    balancer.errors =
        instance -> {
          if (!cluster.tried.isEmpty() && !node.isTrying() && secondsUpdated(0) == 0) {
            node.start();
          }
          return node.isTrying() ? 1 : 0;
        };
    assertThat(update().rollout().failure().orElseThrow())
        .contains("inconclusive", "node0 cannot be updated again");
  }

  @ParameterizedTest
  @CsvSource({"220, 0, true", "220, 1, false", "9999, 0, false"})
  void publishesDuringAnOutageOnlyOnceRequestsSucceed(int end, double errors, boolean isPublished)
      throws Exception {
    start(3, 30);
    balancer.errors =
        instance -> balancer.now < end * SECOND ? 1 : isUpdated(instance) ? errors : 0;
    cluster.pass(Duration.ofMinutes(1));
    assertThat(update().rollout().failureKind())
        .isEqualTo(isPublished ? Optional.empty() : Optional.of(Rollout.FailureKind.INCONCLUSIVE));
    assertThat(cluster.now).isGreaterThan(220 * SECOND);
  }

  @Test
  void publishesAFixThatWorksOnlyOnceAllNodesHaveIt() throws Exception {
    start(3, 30);
    balancer.errors = instance -> cluster.tried.size() < 3 ? 1 : 0;
    cluster.pass(Duration.ofMinutes(1));
    assertThat(update().rollout().failure()).isEmpty();
  }

  @Test
  void namesTheSlownessThatARepairExcuses() throws Exception {
    start(3, 30);
    balancer.errors = instance -> isUpdated(instance) ? 0 : 0.5;
    balancer.delaySeconds = 2;
    balancer.delays = instance -> isUpdated(instance) ? 0.5 : 0;
    cluster.pass(Duration.ofMinutes(1));
    RolloutCoordinator coordinator = update();
    assertThat(coordinator.rollout().failure()).isEmpty();
    assertThat(coordinator.verification().gaps())
        .contains(
            "HAProxy saw requests to shop/service0 wait longer than before, but the old version served fewer requests, or next to none");
  }

  @Test
  void anOutageThatEndsByItselfDoesNotExcuseABadValue() throws Exception {
    start(3, 30);
    balancer.errors = instance -> cluster.tried.isEmpty() ? 1 : isUpdated(instance) ? 0.3 : 0;
    cluster.pass(Duration.ofMinutes(1));
    assertRolledBackAtTheCanary(update());
  }

  @Test
  void doesNotBlameTheValueForAHangThatAllInstancesShare() throws Exception {
    start(3, 30);
    balancer.delaySeconds = 500;
    balancer.delays = instance -> cluster.tried.isEmpty() ? 0 : 1;
    assertThat(update().rollout().failureKind()).hasValue(Rollout.FailureKind.INCONCLUSIVE);
  }

  /** Only one instance gets requests, until its errors cause a failover to the other zone. */
  @ParameterizedTest
  @CsvSource({"0, false", "1, false", "2, false", "0, true", "1, true", "2, true"})
  void rollsBackAlthoughEarlierBatchesWithoutRequestsShareTheErrors(int local, boolean hangs)
      throws Exception {
    start(3, 10);
    IntStream.range(0, 3).filter(i -> i != local).forEach(balancer.outOfRotation::add);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    balancer.delays = instance -> hangs && isUpdated(instance) ? 1 : 0;
    balancer.delaySeconds = 500;
    host.balancer =
        query -> {
          if (!balancer.traffic.impaired(cluster.now).isEmpty()) {
            balancer.outOfRotation.clear();
          }
          return Optional.of(watches.report(query, List.of(balancer.traffic), cluster.now));
        };
    assertThat(update().rollout().failure().orElse("published")).contains("HAProxy on node0 saw");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void acceptsAnEarlierOutlierThatTheUpdateRestarts(int broken) throws Exception {
    start(3, 30);
    balancer.errors = instance -> instance == broken ? 1 : 0;
    cluster.pass(Duration.ofSeconds(35));
    host.balancer =
        query -> {
          if (isUpdated(broken) && secondsUpdated(broken) == 0) {
            balancer.outOfRotation.add(broken);
          } else {
            balancer.outOfRotation.clear();
          }
          return Optional.of(watches.report(query, List.of(balancer.traffic), cluster.now));
        };
    assertThat(update().rollout().failure()).isEmpty();
  }

  @Test
  void countsTheRequestsOfEachBatch() throws Exception {
    start(3, 30);
    RolloutCoordinator coordinator = update();
    assertThat(coordinator.rollout().batches())
        .hasSize(3)
        .map(coordinator::requests)
        .allMatch(seen -> seen.failed() == 0 && seen.total() >= 100 && seen.total() <= 180);
  }

  @Test
  void countsNoRequestsIfTheLoadBalancerDoesNotRespond() throws Exception {
    start(3, 30);
    host.balancer = query -> Optional.empty();
    RolloutCoordinator coordinator = update();
    assertThat(coordinator.rollout().batches())
        .hasSize(3)
        .map(coordinator::requests)
        .containsOnly(FailureRate.NONE);
    assertThat(coordinator.verification().gaps())
        .singleElement()
        .asString()
        .contains("HAProxy on node0 were not verified");
  }

  /**
   * Updates follow each other for a day. The shared error rate jumps every 100 s, from 0 to 70 %.
   */
  @Tag("simulation")
  @ParameterizedTest
  @ValueSource(ints = {3, 30, 3000})
  void neitherEjectsNorBlamesEqualInstancesForADay(int rate) throws Exception {
    start(3, rate);
    balancer.errors = instance -> (double) (balancer.now / (100 * SECOND) * 3 % 8) / 10;
    while (cluster.now < Duration.ofDays(1).toNanos()) {
      Rollout rollout = update().rollout();
      assertThat(rollout.failureKind())
          .as("%s", rollout.failure())
          .isNotEqualTo(Optional.of(Rollout.FailureKind.FAILED));
    }
    assertThat(balancer.everEjected).isEmpty();
  }

  @Test
  void usesALoadBalancerOfAnEarlierReleaseAndSaysSo() throws Exception {
    start(3, 30);
    host.legacyBalancer = query -> RequestReport.of(balancer.traffic, query, cluster.now);
    balancer.errors = instance -> isUpdated(instance) ? 1 : 0;
    assertRolledBackAtTheCanary(update());
    balancer.errors = instance -> 0;
    RolloutCoordinator coordinator = update();
    assertThat(coordinator.rollout().failure()).isEmpty();
    assertThat(coordinator.verification().gaps())
        .singleElement()
        .asString()
        .contains("compared only for errors");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void choosesACanaryThatGetsRequests(int used) throws Exception {
    start(4, 30);
    IntStream.range(0, 4).filter(i -> i != used).forEach(balancer.outOfRotation::add);
    cluster.pass(Duration.ofSeconds(2));
    assertThat(update().rollout().batches())
        .hasSize(4)
        .first()
        .returns(List.of("node" + used), Rollout.Batch::nodes);
  }

  @Test
  void namesAnEarlierNodeThatIsSilentAtTheEnd() throws Exception {
    start(3, 30);
    balancer.errors =
        instance -> {
          SimulatedNode node = cluster.nodes.get(instance);
          if (cluster.tried.size() == 3 && node.lastBatch == 1) {
            host.busy.add(node.name);
          }
          return 0;
        };
    assertThat(update().verification().gaps())
        .singleElement()
        .asString()
        .contains("the health of " + String.join("", host.busy) + " after the last batch");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 4})
  void runsTheCommandOnceAfterEachBatchUntilItFails(int failing, @TempDir Path folder)
      throws Exception {
    start(3, 30);
    Path calls = folder.resolve("calls");
    command =
        List.of(
            "/bin/sh",
            "-c",
            "echo $ROLLOUT_NODES >>\"$0\"; [ $ROLLOUT_BATCH != $1 ]",
            calls.toString(),
            Integer.toString(failing));
    assertThat(update().rollout().failure().isPresent()).isEqualTo(failing <= 3);
    assertThat(Files.readAllLines(calls))
        .hasSize(Math.min(3, failing))
        .containsExactlyInAnyOrderElementsOf(
            cluster.tried.stream().map(node -> node.name).toList());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void namesANodeThatDoesNotRecoverFromTheRollback(boolean staysBroken) throws Exception {
    start(3, 30);
    balancer.errors =
        instance -> {
          cluster.tried.forEach(node -> node.isBrokenByOld = staysBroken);
          return isUpdated(instance) ? 1 : 0;
        };
    assertThat(update().rollout().unrecovered()).hasSize(staysBroken ? 1 : 0);
  }

  @Test
  void namesTheCurrentBatchFirstToALoadBalancerOfAnEarlierRelease() throws Exception {
    start(40, 100);
    List<RequestQuery> queries = new ArrayList<>();
    host.legacyBalancer =
        query -> {
          queries.add(query);
          return RequestReport.of(balancer.traffic, query, cluster.now);
        };
    List<Rollout.Batch> batches = update().rollout().batches();

    Map<String, RequestQuery.UpdatedNode> last = queries.get(queries.size() - 1).nodes();
    List<String> current = batches.get(batches.size() - 1).nodes();
    assertThat(last)
        .as("the nodes that fit")
        .hasSizeLessThan(40)
        .containsKeys(current.toArray(String[]::new));
    last.forEach((name, node) ->
        assertThat(node.phase())
            .isEqualTo(
                current.contains(name) ? RequestQuery.Phase.CURRENT : RequestQuery.Phase.EARLIER));
  }

  @Test
  @Tag("slow")
  void namesEveryNodeOfABatchThatNeedsSeveralQueries() throws Exception {
    start(200, 100);
    Set<String> named = new HashSet<>();
    host.balancer =
        query -> {
          named.addAll(query.nodes());
          return Optional.of(watches.report(query, List.of(balancer.traffic), cluster.now));
        };
    assertThat(update().rollout().batches())
        .anyMatch(batch -> batch.nodes().size() > TrafficQuery.MAX_NODES);
    assertThat(named).hasSize(200);
  }

  /** The canary serves requests until it is drained, and its sticky clients do not return. */
  @ParameterizedTest
  @CsvSource({"30, true, true", "30, false, false", "0, true, false"})
  void namesAServiceWhoseRequestsAvoidTheCanary(int rate, boolean isSticky, boolean isNamed)
      throws Exception {
    start(3, rate);
    SimulatedBalancer other = new SimulatedBalancer(cluster, "shop/other", 3, 300);
    balancer.errors =
        instance -> {
          if (isSticky && isUpdated(instance) && cluster.tried.size() == 1) {
            balancer.outOfRotation.add(instance);
          }
          return 0;
        };
    host.balancer =
        query ->
            Optional.of(
                watches.report(query, List.of(balancer.traffic, other.traffic), cluster.now));
    RolloutCoordinator coordinator = update();
    Rollout.Batch canary = coordinator.rollout().batches().get(0);
    assertThat(coordinator.rollout().failure()).isEmpty();
    assertThat(coordinator.requests(canary).total()).isPositive();
    assertThat(coordinator.idleServices(canary)).hasSize(isNamed ? 1 : 0);
    assertThat(coordinator.verification().gaps())
        .hasSize(isNamed ? 1 : 0)
        .allMatch(
            gap -> gap.contains("shop/service0 were not verified on " + canary.nodes().get(0)));
  }
}
