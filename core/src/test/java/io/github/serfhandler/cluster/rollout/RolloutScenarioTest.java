package io.github.serfhandler.cluster.rollout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.github.serfhandler.cluster.rollout.Scenario.Disturbance;
import io.github.serfhandler.cluster.rollout.Scenario.Fault;
import io.github.serfhandler.cluster.rollout.Scenario.Reading;
import io.github.serfhandler.cluster.rollout.Scenario.Registration;
import io.github.serfhandler.cluster.rollout.ScenarioRun.Result;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests rolling updates from the registration of applications to the requests of their clients. */
class RolloutScenarioTest {
  private static final int DEFAULT_SEEDS = 300;

  /** The seeds that miss a goal for a reason in docs/reliability.md. They are still printed. */
  private static final Set<Long> KNOWN_MISSES = Set.of(157L, 272L, 361L, 476L, 595L, 962L);

  private static final Logger HEALTH_LOG = Logger.getLogger("io.github.serfhandler.health");

  @TempDir Path folder;
  private final Scenario scenario = new Scenario();

  @BeforeAll
  static void silenceChecks() {
    HEALTH_LOG.setLevel(Level.OFF);
  }

  @AfterAll
  static void restoreLog() {
    HEALTH_LOG.setLevel(null);
  }

  private Result run() {
    Result result = ScenarioRun.of(scenario, folder, line -> {});
    System.out.println(result);
    return result;
  }

  @Test
  void stopsAtTheCanaryIfAnApplicationDoesNotRegisterAgain() {
    scenario.registration = Registration.SAME_ID;
    scenario.fault = Fault.NO_START;

    assertThat(run()).matches(it -> !it.isPublished() && it.harmedBatches() == 1);
  }

  @Test
  void waitsForAnApplicationThatRegistersAfterASlowStart() {
    scenario.nodes = 2;
    scenario.registration = Registration.SAME_ID;
    scenario.start = 25;

    assertThat(run()).matches(it -> it.isPublished() && it.outage().isEmpty());
  }

  @Tag("long")
  @ParameterizedTest
  @CsvSource({"100, false", "100, true", "1000, true"})
  void rollsBackALateFaultInALargeCluster(int nodes, boolean hasLongNames) {
    scenario.nodes = nodes;
    scenario.hasLongNames = hasLongNames;
    scenario.reading = Reading.WATCHER;
    scenario.fault = Fault.ALL_ERRORS;
    scenario.faultDelay = 75;

    assertThat(run().failure()).contains("HAProxy");
  }

  /** The last column is the simulated time of a gate that waits only for the soak time. */
  @Tag("long")
  @ParameterizedTest
  @CsvSource({"3, 0, 43", "3, 10, 43", "3, 100, 43", "20, 0, 92", "20, 10, 93", "20, 100, 93"})
  void addsAtMostAFifthToTheUpdateOfAQuickApplication(int nodes, double totalRate, int seconds) {
    scenario.nodes = nodes;
    scenario.rate = totalRate / nodes;
    List<Result> all = repeat(10);
    double mean = all.stream().mapToLong(Result::seconds).average().orElseThrow();
    System.out.printf("%d nodes, %s requests a second: %s s%n", nodes, totalRate, mean);
    assertThat(all).allMatch(it -> it.isPublished() && it.outage().isEmpty());
    assertThat(mean).isLessThanOrEqualTo(1.2 * seconds);
  }

  private List<Result> repeat(int seeds) {
    List<Result> all = new ArrayList<>();
    for (scenario.seed = 1; scenario.seed <= seeds; scenario.seed++) {
      all.add(ScenarioRun.of(scenario, folder, line -> {}));
    }
    return all;
  }

  /** These are the figures in docs/reliability.md. */
  @Tag("long")
  @ParameterizedTest
  @CsvSource({"10, 0.03", "100, 0.015"})
  void detectsASmallRiseOfErrors(double totalRate, double errors) {
    scenario.nodes = 3;
    scenario.rate = totalRate / 3;
    scenario.fault = Fault.FEW_ERRORS;
    scenario.fewErrors = errors;
    List<Result> stopped = select(repeat(100), it -> !it.isPublished());
    System.out.printf(
        "%s errors at %s requests a second: %d of 100 stopped, %d at the canary%n",
        errors, totalRate, stopped.size(), select(stopped, it -> it.harmedBatches() == 1).size());
    assertThat(stopped.size()).isGreaterThanOrEqualTo(95);
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvSource({
    "UNAUTHORIZED, service0:4xx",
    "FEW_ERRORS, service0:errors",
    "ALL_ERRORS, service0:errors",
    "SLOW, service0:slow",
    "CALLER_ERRORS, service1:errors"
  })
  void theOptionThatARollbackNamesAcceptsOnlyThatEffect(Fault fault, String effect) {
    scenario.fault = fault;
    scenario.hasCaller = fault == Fault.CALLER_ERRORS;
    scenario.services = scenario.hasCaller ? 2 : 1;
    scenario.accepted =
        List.of("shop/other:errors", "shop/service0:" + (fault == Fault.SLOW ? "4xx" : "slow"));
    assertThat(run().failure()).endsWith("add --accept=shop/" + effect);
    scenario.accepted = List.of("shop/" + effect);
    assertThat(run()).matches(it -> it.isPublished() && it.harmedBatches() > 1);
  }

  @ParameterizedTest
  @EnumSource(Registration.class)
  void switchesAServiceOffInBatches(Registration registration) {
    scenario.registration = registration;
    scenario.fault = Fault.NO_START;
    scenario.accepted = List.of("shop/service0:stopped");
    assertThat(run()).matches(it -> it.isPublished() && it.harmedBatches() == 4);
  }

  /** The first responses take up to 10 s, so a load balancer may eject the instance. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {3, 30})
  void waitsForASevereColdStart(int rate) {
    scenario.rate = rate;
    scenario.latencyMillis = 500;
    scenario.coldStart = 90;
    assertThat(repeat(5)).allMatch(Result::isPublished);
  }

  @Test
  @Tag("slow")
  void aSeedAlwaysGivesTheSameTrace() {
    assertThat(trace(1)).isEqualTo(trace(1)).isNotEqualTo(trace(2));
    assertThat(folder).isEmptyDirectory();
  }

  private List<String> trace(long seed) {
    Scenario disturbed = Scenario.of(seed);
    disturbed.disturbances.addAll(List.of(Disturbance.values()));
    List<String> lines = new ArrayList<>();
    lines.add(ScenarioRun.of(disturbed, folder, lines::add).toString());
    return lines;
  }

  @Tag("long")
  @Test
  void randomScenariosMeetTheGoals() {
    Long only = Long.getLong("simulation.seed");
    LongStream seeds =
        only == null
            ? LongStream.rangeClosed(1, Long.getLong("simulation.seeds", DEFAULT_SEEDS))
            : LongStream.of(only);
    Consumer<String> trace = only == null ? line -> {} : System.out::println;
    List<Result> all =
        seeds.mapToObj(seed -> ScenarioRun.of(Scenario.of(seed), folder, trace)).toList();
    all.forEach(result -> trace.accept(result.toString()));

    List<Result> correct = select(all, it -> it.scenario().fault == Fault.NONE);
    List<Result> faulty =
        select(
            all, it -> it.scenario().fault != Fault.NONE && !it.scenario().isHiddenByLongPolls());
    List<Result> hidden = select(all, it -> it.scenario().isHiddenByLongPolls() && it.hasShown());
    System.out.printf(
        "a delay beside long polls is not published: %d of %d%n",
        select(hidden, it -> !it.isPublished()).size(), hidden.size());
    List<Result> early = select(faulty, it -> !it.scenario().isLate());
    List<Result> late = select(faulty, it -> it.scenario().isLate() && it.hasShown());
    List<Result> withTraffic = select(early, it -> it.scenario().rate > 0);
    assertAll(
        () -> goal("a correct value is published", 100, correct, Result::isPublished),
        () -> goal("a correct value causes no outage", 100, correct, it -> it.outage().isEmpty()),
        () -> goal("an early fault is not published", 100, early, it -> !it.isPublished()),
        () ->
            goal(
                "an early fault stops at the canary",
                99,
                withTraffic,
                it -> !it.isPublished() && it.harmedBatches() <= 1),
        () -> goal("a late fault is not published", 100, late, it -> !it.isPublished()));
  }

  private static List<Result> select(List<Result> results, Predicate<Result> filter) {
    return results.stream().filter(filter).toList();
  }

  private static void goal(
      String name, int percent, List<Result> results, Predicate<Result> isMet) {
    List<Result> misses = select(results, isMet.negate());
    System.out.printf("%s: %d of %d%n", name, results.size() - misses.size(), results.size());
    misses.forEach(miss -> System.out.println("  " + miss));
    assertThat(
            misses.stream()
                .map(miss -> miss.scenario().seed)
                .filter(seed -> !KNOWN_MISSES.contains(seed)))
        .as("the seeds that miss the goal '%s'; trace one with -Dsimulation.seed=N", name)
        .hasSizeLessThanOrEqualTo(results.size() * (100 - percent) / 100);
  }
}
