package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the failed requests with and without ejection, in random scenarios. */
class LoadScenarioTest {
  private static final int DEFAULT_SEEDS = 200;

  /** The seeds that miss the goal for a reason in docs/reliability.md. They are still printed. */
  private static final Set<Integer> KNOWN_MISSES = Set.of(301, 511, 529, 781, 887);

  @Tag("long")
  @Test
  void ejectionAddsAtMostTwoPointsOfFailedRequests() {
    int seeds = Integer.getInteger("simulation.seeds", DEFAULT_SEEDS);
    List<Integer> misses = new ArrayList<>();
    double meanWithout = 0;
    double meanWith = 0;
    for (int seed = 0; seed < seeds; seed++) {
      LoadScenario scenario = LoadScenario.of(seed);
      double without = scenario.run(balancer -> balancer.isSampled = false);
      double with = scenario.run(balancer -> balancer.onStep = LoadScenarioTest::checkStep);
      meanWithout += without / seeds;
      meanWith += with / seeds;
      if (with > without + 2) {
        misses.add(seed);
        System.out.printf("%.1f %% instead of %.1f %%: %s%n", with, without, scenario);
      }
    }
    System.out.printf("%.1f %% fail with ejection, and %.1f %% without%n", meanWith, meanWithout);
    assertThat(misses).isSubsetOf(KNOWN_MISSES);
    assertThat(meanWith).isLessThan(0.9 * meanWithout);
  }

  @Tag("long")
  @Test
  void undoesNoEjectionWithSpareCapacity() {
    Set<Long> undone = new TreeSet<>();
    for (int seed = 0; seed < Integer.getInteger("simulation.seeds", DEFAULT_SEEDS); seed++) {
      LoadScenario scenario = LoadScenario.of(seed).withSpareCapacity();
      if (!scenario.faults().isEmpty()) {
        scenario.run(
            balancer ->
                balancer.onStep =
                    (traffic, instances) -> {
                      if (balancer.problems().contains(ProblemCode.SERVICE_OVERLOADED)) {
                        undone.add(scenario.seed());
                      }
                    });
      }
    }
    assertThat(undone).isEmpty();
  }

  private static void checkStep(ServiceTraffic traffic, List<Instance> instances) {
    assertTrue(traffic.ejected().size() <= instances.size() / 2, "at most half are ejected");
  }
}
