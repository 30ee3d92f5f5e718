package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ServiceTrafficTest {
  private static SimulatedBalancer steady(int instances, int rate) {
    SimulatedBalancer balancer = new SimulatedBalancer(instances, rate);
    balancer.run(60);
    return balancer;
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 30, 3000})
  void keepsRequestsAwayFromAnOutlierUntilItIsRepaired(int rate) {
    SimulatedBalancer balancer = steady(3, rate);
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(10);
    balancer.sent = 0;
    balancer.failed = 0;
    for (int i = 0; i < 600; i++) {
      assertThat(balancer.problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
      balancer.run(1);
    }
    assertThat(balancer.failed).isPositive().isLessThan(balancer.sent / 100);
    assertThat(balancer.everEjected).containsExactly("node0");
    assertThat(balancer.suspects).containsExactly("node0");

    balancer.errors = instance -> 0;
    balancer.run(75);
    assertThat(balancer.ejected()).isEmpty();
    assertThat(balancer.problems()).isEmpty();
  }

  @Test
  void namesTheInstanceAndTheCounts() {
    SimulatedBalancer balancer = steady(3, 30);
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(5);
    assertThat(balancer.traffic.problems())
        .singleElement()
        .hasToString(
            "requests to shop/web fail on node0: HAProxy saw 30 of 30 requests fail at node0:80, and"
                + " 0 of 60 requests at its peers (ejected until a retry"
                + " succeeds); see the application's log on node0");
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 300})
  void ejectsAnInstanceThatHangs(int rate) {
    SimulatedBalancer balancer = steady(3, rate);
    balancer.delays = instance -> instance == 1 ? 1 : 0;
    balancer.run(2);
    assertThat(balancer.suspects).containsExactly("node1");
    balancer.run(8);
    assertThat(balancer.ejected()).containsExactly("node1");
    balancer.run(15);
    assertThat(balancer.ejected()).as("after a failed trial").containsExactly("node1");
  }

  @ParameterizedTest
  @CsvSource({"1, 1, 0", "2, 1, 1", "2, 2, 0", "3, 2, 1", "4, 2, 2", "5, 4, 2", "5, 5, 0"})
  void ejectsAtMostHalf(int instances, int broken, int ejected) {
    SimulatedBalancer balancer = steady(instances, 300);
    balancer.errors = instance -> instance < broken ? 1 : 0;
    balancer.run(120);
    assertThat(balancer.everEjected).hasSize(ejected);
    assertThat(balancer.problems()).isNotEmpty();
  }

  @Test
  void returnsAnOutlierAtOnceIfItIsTheLastInstance() {
    SimulatedBalancer balancer = steady(2, 30);
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(5);
    assertThat(balancer.ejected()).containsExactly("node0");
    balancer.traffic.retain(balancer.traffic.ejected());
    assertThat(balancer.ejected()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    // errors, delays, ejection, severity during the warm-up
    "0, 1, true, NOTE",
    "0, 1, false, WARNING",
    "1, 0, true, WARNING"
  })
  void toleratesOnlyLateResponsesDuringAWarmUp(
      int errors, int delays, boolean isEjecting, Problem.Severity severity) {
    SimulatedBalancer balancer = steady(3, 30);
    balancer.isEjecting = isEjecting;
    balancer.outOfRotation.add(0);
    balancer.run(5);
    balancer.outOfRotation.clear();
    balancer.shares = instance -> instance == 0 ? 0.5 : 1;
    balancer.errors = instance -> instance == 0 ? errors : 0;
    balancer.delays = instance -> instance == 0 ? delays : 0;
    balancer.run(10);
    assertThat(balancer.traffic.problems())
        .extracting(Problem::code, Problem::severity)
        .containsExactly(tuple(ProblemCode.INSTANCE_OUTLIER, severity));
    balancer.shares = instance -> 1;
    balancer.run(1);
    assertThat(balancer.traffic.problems()).isNotEmpty().noneMatch(Problem::isNote);
  }

  @ParameterizedTest
  @CsvSource({"1, 3, 1, 1", "3, 1, 3, 1", "3, 30, 3, 0.3", "3, 3, 1, 1", "3, 300, 1, 0.3"})
  void isGreenSoonAfterTheRepairOfInstancesInUse(int size, int rate, int broken, double errors) {
    SimulatedBalancer balancer = steady(size, rate);
    balancer.isEjecting = false;
    balancer.errors = instance -> instance < broken ? errors : 0;
    balancer.run(90);
    assertThat(balancer.traffic.problems()).anyMatch(one -> !one.isNote());
    balancer.errors = instance -> 0;
    balancer.run(18);
    assertThat(balancer.traffic.problems()).allMatch(Problem::isNote);
  }

  @ParameterizedTest
  @EnumSource(SimulatedCapacity.Excess.class)
  void isGreenSoonAfterAnOverload(SimulatedCapacity.Excess excess) {
    for (int seconds = 60; seconds < 70; seconds++) {
      SimulatedBalancer balancer = steady(2, 20);
      balancer.capacities = SimulatedCapacity.of(excess, 22, 36);
      balancer.run(60);
      balancer.rate = 60;
      balancer.run(seconds);
      assertThat(balancer.traffic.problems()).anyMatch(one -> !one.isNote());
      balancer.capacities = SimulatedCapacity.of(excess, 100, 100);
      int quiet = 0;
      while (quiet < 18) {
        long failed = balancer.failed;
        balancer.run(1);
        quiet = balancer.failed == failed && balancer.ejected().isEmpty() ? quiet + 1 : 0;
      }
      assertThat(balancer.traffic.problems()).as("after %d s", seconds).allMatch(Problem::isNote);
    }
  }

  @Test
  void reportsAnOutlierWithoutInterruptionIfEjectionIsOff() {
    SimulatedBalancer balancer = steady(3, 30);
    balancer.isEjecting = false;
    balancer.errors = instance -> instance == 0 ? 0.3 : 0;
    balancer.run(15);
    for (int i = 0; i < 300; i++) {
      balancer.run(1);
      assertThat(balancer.problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
    }
    assertThat(balancer.everEjected).isEmpty();
    balancer.errors = instance -> 0;
    balancer.run(15);
    assertThat(balancer.problems()).containsExactly(ProblemCode.ERROR_RATE_HIGH);
  }

  @ParameterizedTest
  @CsvSource({"1, 3", "3, 3", "3, 3000"})
  void reportsASharedOutageWhileItLasts(int instances, int rate) {
    SimulatedBalancer balancer = steady(instances, rate);
    balancer.errors = instance -> 1;
    balancer.run(10);
    assertThat(balancer.problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    assertThat(balancer.traffic.impaired(balancer.now)).hasSize(instances);
    balancer.errors = instance -> 0;
    balancer.run(10);
    assertThat(balancer.problems()).containsExactly(ProblemCode.ERROR_RATE_HIGH);
    assertThat(balancer.everEjected).isEmpty();
    balancer.run(60);
    assertThat(balancer.problems()).isEmpty();
    assertThat(balancer.traffic.impaired(balancer.now)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"1, 3", "3, 3", "3, 300"})
  void reportsAServiceThatStopsResponding(int instances, int rate) {
    SimulatedBalancer balancer = steady(instances, rate);
    balancer.delaySeconds = 500;
    balancer.delays = instance -> 1;
    balancer.run(11);
    for (int i = 0; i < 200; i++) {
      assertThat(balancer.problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
      balancer.run(1);
    }
    assertThat(balancer.traffic.impaired(balancer.now)).hasSize(instances);
    balancer.delays = instance -> 0;
    balancer.run(2);
    assertThat(balancer.problems()).isEmpty();
    balancer.run(30);
    balancer.delays = instance -> 1;
    balancer.run(11);
    assertThat(balancer.problems())
        .as("a second hang")
        .containsExactly(ProblemCode.REQUESTS_FAILING);
    assertThat(balancer.everEjected).isEmpty();
  }

  @Test
  void endsItsVerdictsWhenTheRequestsStop() {
    SimulatedBalancer balancer = steady(5, 30);
    balancer.errors = instance -> instance < 4 ? 1 : 0;
    balancer.run(60);
    assertThat(balancer.problems()).hasSize(2);
    balancer.rate = 0;
    balancer.run(130);
    assertThat(balancer.traffic.hasVerdict()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"3, 0.1", "3, 0.5", "3, 1", "30, 0.9", "30, 1"})
  @Tag("slow")
  void acceptsLongPollsAlsoAtANewInstance(int rate, double share) {
    SimulatedBalancer balancer = new SimulatedBalancer(3, rate);
    balancer.delays = instance -> share;
    balancer.outOfRotation.add(2);
    for (int second = 0; second < 7200; second++) {
      if (second == 120) {
        balancer.outOfRotation.clear();
      }
      balancer.run(1);
      assertThat(balancer.problems()).isEmpty();
    }
  }

  @Test
  void keepsExactSumsWhileItThinsOutTheHistory() {
    RequestHistory history = new RequestHistory();
    long second = RequestHistory.SECOND;
    for (int i = 1; i <= 1000; i++) {
      history.add(new RequestCounts(1, 0, 0, 0), i * second);
    }
    assertThat(history.between(940 * second, 1000 * second).succeeded()).isEqualTo(60);
    assertThat(history.between(750 * second, 810 * second).succeeded()).isBetween(45L, 75L);
    assertThat(history.between(0, 600 * second)).isEqualTo(RequestCounts.NONE);
  }

  @Test
  void doesNotCompareAnInstanceWithPeersThatWereOutOfRotation() {
    SimulatedBalancer alone = new SimulatedBalancer(3, 60);
    alone.outOfRotation.addAll(List.of(1, 2));
    alone.errors = i -> 0.4;
    alone.run(60);

    alone.outOfRotation.clear();
    alone.errors = i -> 0;
    alone.run(60);

    assertThat(alone.everEjected).isEmpty();
  }

  @Test
  void disprovesASavedProblemOnlyWithSuccessfulRequests() {
    SimulatedBalancer broken = new SimulatedBalancer(3, 30);
    broken.errors = instance -> instance == 0 ? 1 : 0;
    broken.run(8);
    Problem saved = broken.traffic.problems().get(0);
    assertThat(saved.instances()).containsExactly("node0:80");
    assertThat(broken.traffic.disproves(saved, broken.now)).isFalse();

    SimulatedBalancer repaired = steady(3, 0);
    assertThat(repaired.traffic.disproves(saved, repaired.now)).isFalse();
    repaired.rate = 30;
    repaired.run(5);
    assertThat(repaired.traffic.disproves(saved, repaired.now)).isTrue();
    assertThat(repaired.traffic.disproves(saved.naming("shop/db"), repaired.now)).isFalse();
  }

  @Test
  void keepsReportingAFailureWhileItSubsides() {
    SimulatedBalancer balancer = steady(1, 300);
    balancer.errors = instance -> 1;
    balancer.run(10);
    balancer.errors = instance -> 0.45;
    balancer.run(10);
    assertThat(balancer.traffic.problems())
        .extracting(Problem::text)
        .containsExactly("most requests to shop/web fail");
  }
}
