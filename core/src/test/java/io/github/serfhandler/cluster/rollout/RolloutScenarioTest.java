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

/** Tests rolling updates from the registration of applications to the requests of their clients. */
class RolloutScenarioTest {
  private static final int DEFAULT_SEEDS = 300;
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

  @ParameterizedTest
  @CsvSource({"3, 0", "3, 10", "3, 100", "20, 0", "20, 10", "20, 100"})
  void publishesACorrectValueOfAQuickApplication(int nodes, double totalRate) {
    scenario.nodes = nodes;
    scenario.rate = totalRate / nodes;

    assertThat(run()).matches(it -> it.isPublished() && it.outage().isEmpty());
  }

  @Test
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
    List<Result> faulty = select(all, it -> it.scenario().fault != Fault.NONE);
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
    assertThat(misses.stream().map(miss -> miss.scenario().seed))
        .as("the seeds that miss the goal '%s'; trace one with -Dsimulation.seed=N", name)
        .hasSizeLessThanOrEqualTo(results.size() * (100 - percent) / 100);
  }
}
