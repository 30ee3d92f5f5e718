package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity.Excess;
import io.github.serfhandler.problem.ProblemCode;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class EjectionGuardTest {
  private SimulatedBalancer balancer;

  private void start(Balance balance, int rate, Excess excess, int... capacities) {
    balancer = new SimulatedBalancer(capacities.length, rate);
    balancer.balance = balance;
    balancer.capacities = SimulatedCapacity.of(excess, capacities);
    balancer.forget();
    balancer.run(60);
  }

  private double percentFailedIn(int seconds) {
    balancer.resetTotals();
    balancer.run(seconds);
    return 100.0 * balancer.failed / balancer.sent;
  }

  private void forbidOverload() {
    balancer.onStep =
        (traffic, instances) ->
            assertThat(balancer.problems()).doesNotContain(ProblemCode.SERVICE_OVERLOADED);
  }

  @ParameterizedTest
  @CsvSource({"false, 14", "true, 16"})
  void keepsTheWeakerInstanceAtAPeak(boolean isEjecting, double most) {
    start(Balance.ROUNDROBIN, 20, Excess.SHED, 22, 36);
    balancer.isEjecting = isEjecting;
    balancer.rate = 60;
    assertThat(percentFailedIn(55)).isBetween(12.0, most);
  }

  @Test
  void doesNotClaimToUseAnInstanceThatHasLeftRotation() {
    start(Balance.ROUNDROBIN, 20, Excess.SHED, 22, 36);
    balancer.rate = 60;
    balancer.run(20);
    assertThat(balancer.problems()).contains(ProblemCode.SERVICE_OVERLOADED);
    balancer.rate = 20;
    balancer.outOfRotation.add(0);
    balancer.run(2);
    assertThat(balancer.problems()).isEmpty();
  }

  @Test
  void reportsTheOverloadInPlaceOfTheEjectionWhileItLasts() {
    start(Balance.ROUNDROBIN, 20, Excess.SHED, 22, 36);
    balancer.rate = 60;
    balancer.run(20);
    assertThat(balancer.everEjected).containsExactly("node0");
    assertThat(balancer.ejected()).isEmpty();
    assertThat(balancer.traffic.problems())
        .singleElement()
        .asString()
        .matches(
            "shop/web is overloaded: .* failed before an ejection, and .* failed or piled up during"
                + " it, so HAProxy keeps using node0; add instances, .*");
    assertThat(balancer.traffic.problems().get(0).instances()).containsExactly("node0:80");
    balancer.run(60);
    for (int i = 0; i < 600; i++) {
      balancer.run(1);
      assertThat(balancer.problems()).contains(ProblemCode.SERVICE_OVERLOADED);
    }
    balancer.rate = 0;
    balancer.run(90);
    assertThat(balancer.traffic.hasVerdict()).isFalse();
  }

  @ParameterizedTest
  @EnumSource(Excess.class)
  void keepsAnEjectionThatThePeersCanAbsorb(Excess excess) {
    start(Balance.ROUNDROBIN, 60, excess, 50, 50, 50);
    forbidOverload();
    balancer.errors = instance -> instance == 0 ? 0.5 : 0;
    assertThat(percentFailedIn(600)).isLessThan(1);
  }

  @Test
  void keepsABrokenInstanceEjectedDuringAPeak() {
    start(Balance.ROUNDROBIN, 30, Excess.SHED, 30, 30, 30);
    forbidOverload();
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(30);
    balancer.rate = 120;
    balancer.run(120);
    balancer.rate = 30;
    assertThat(percentFailedIn(60)).isLessThan(2);
  }

  @ParameterizedTest
  @CsvSource({"3, 0.5", "30, 0.1", "30, 0.5", "300, 0.5"})
  void doesNotMistakeLongPollsForQueues(int rate, double share) {
    balancer = new SimulatedBalancer(3, rate);
    balancer.delays = instance -> share;
    balancer.run(120);
    forbidOverload();
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(300);
    assertThat(balancer.everEjected).containsExactly("node0");
  }

  @Test
  void ejectsAnInstanceThatBreaksDuringTheBackOff() {
    start(Balance.ROUNDROBIN, 20, Excess.SHED, 22, 36);
    balancer.rate = 60;
    balancer.run(20);
    balancer.everEjected.clear();
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(20);
    assertThat(balancer.everEjected).containsExactly("node0");
  }

  @Test
  void endsTheBackOffWhenTheLoadFalls() {
    start(Balance.ROUNDROBIN, 60, Excess.SHED, 36, 36);
    balancer.errors = instance -> instance == 0 ? 0.5 : 0;
    balancer.run(220);
    assertThat(balancer.problems()).containsExactly(ProblemCode.SERVICE_OVERLOADED);
    balancer.rate = 15;
    balancer.run(20);
    assertThat(percentFailedIn(60)).isLessThan(5);
  }

  @Test
  void undoesAnEjectionBeforeQueuedRequestsTimeOut() {
    start(Balance.ROUNDROBIN, 60, Excess.COLLAPSE, 40, 40);
    balancer.errors = instance -> instance == 0 ? 0.3 : 0;
    assertThat(percentFailedIn(600)).isLessThan(16);
  }

  @Test
  void ejectsNothingWhileAllInstancesHaveQueues() {
    start(Balance.ROUNDROBIN, 21, Excess.SHORT_QUEUE, 8, 11, 11);
    balancer.rate = 39;
    balancer.run(50);
    balancer.rate = 21;
    assertThat(percentFailedIn(60)).isLessThan(0.5);
    assertThat(balancer.everEjected).isEmpty();
  }

  @Test
  void requestsNoEarlyChecksOfInstancesThatShedAlike() {
    start(Balance.ROUNDROBIN, 200, Excess.SHED, 30, 30);
    assertThat(balancer.suspects).isEmpty();
    balancer.errors = instance -> instance == 0 ? 1 : 0;
    balancer.run(1);
    assertThat(balancer.suspects).containsExactly("node0");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void movesRequestsToIdlePeers(boolean hangs) {
    start(Balance.FIRST, 10, Excess.SHED, 100, 100, 100);
    forbidOverload();
    balancer.errors = instance -> instance == 0 && !hangs ? 1 : 0;
    balancer.hangs = instance -> instance == 0 && hangs ? 1 : 0;
    balancer.run(hangs ? 12 : 7);
    assertThat(balancer.ejected()).containsExactly("node0");
    balancer.run(60);
    assertThat(percentFailedIn(300)).isLessThan(3);
    assertThat(balancer.problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void undoesTheMoveIfIdlePeersFailAlike(boolean hangs) {
    start(Balance.FIRST, 10, Excess.SHED, 100, 100, 100);
    balancer.errors = instance -> hangs ? 0 : 1;
    balancer.hangs = instance -> hangs ? 1 : 0;
    balancer.run(15);
    assertThat(balancer.everEjected).containsExactly("node0");
    for (int i = 0; i < 45; i++) {
      balancer.run(1);
      assertThat(balancer.problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    }
  }

  @Test
  void doesNotMoveTheOnlyStickyClient() {
    start(Balance.FIRST, 10, Excess.SHED, 100, 100, 100);
    balancer.traffic = new ServiceTraffic("shop/web", Affinity.SOURCE);
    balancer.errors = instance -> 1;
    balancer.run(60);
    assertThat(balancer.everEjected).isEmpty();
  }

  @Test
  void returnsToAnOverloadedZoneLessAndLessOften() {
    start(Balance.ROUNDROBIN, 60, Excess.SHED, 25, 50, 50);
    int returns = 0;
    for (int i = 0; i < 900; i++) {
      if (balancer.impaired().contains(balancer.instance(0))) {
        balancer.outOfRotation.clear();
      } else if (balancer.outOfRotation.addAll(List.of(1, 2))) {
        returns++;
      }
      balancer.run(1);
    }
    assertThat(returns).isBetween(2, 5);
  }

  @ParameterizedTest
  @CsvSource({"ROUNDROBIN, 0.6, false", "ROUNDROBIN, 1, true", "FIRST, 1, true"})
  void movesClientsWithCookiesOnlyFromABrokenInstance(
      Balance balance, double share, boolean isEjected) {
    SimulatedBalancer sticky = new SimulatedBalancer(3, 15);
    sticky.capacities = SimulatedCapacity.of(SimulatedCapacity.Excess.SHED, 300, 300, 300);
    sticky.balance = balance;
    sticky.hasCookies = true;
    sticky.forget();
    sticky.run(30);
    sticky.errors = i -> i == 0 ? share : 0;

    sticky.run(isEjected ? 15 : 600);

    assertThat(sticky.everEjected).hasSize(isEjected ? 1 : 0);
    assertThat(sticky.problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
  }

  @Test
  void reportsALongQueueBeforeAnyRequestTimesOut() {
    SimulatedBalancer slow = new SimulatedBalancer(3, 3);
    slow.capacities = SimulatedCapacity.of(SimulatedCapacity.Excess.QUEUE, 3, 100, 100);
    slow.run(90);
    assertThat(slow.problems()).isEmpty();

    slow.rate = 18;
    slow.run(20);
    assertThat(slow.failed).isZero();
    assertThat(slow.traffic.problems()).singleElement().asString().contains("queue on node0");

    slow.rate = 3;
    slow.run(60);
    assertThat(slow.problems()).isEmpty();
  }

  @Test
  void doesNotCallAnInstanceEjectedDuringItsRetry() {
    SimulatedBalancer quiet = new SimulatedBalancer(3, 60);
    quiet.errors = i -> i == 0 ? 1 : 0;
    quiet.run(6);
    assertThat(quiet.traffic.problems()).singleElement().asString().contains("ejected");

    quiet.rate = 0;
    quiet.run(15);

    assertThat(quiet.traffic.problems()).singleElement().asString().doesNotContain("ejected");
  }
}
