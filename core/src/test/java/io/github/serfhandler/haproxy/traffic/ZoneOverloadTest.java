package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.discovery.ZoneProblems;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity.Excess;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.Sites;
import io.github.serfhandler.testing.VirtualTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Two zones have one load balancer and one instance each. The first zone has a fault. */
class ZoneOverloadTest {
  private static final int SECONDS = 900;
  private static final int FAILBACK_SECONDS = 20;
  private static final ZonePreference PREFERENCE = new ZonePreference(Set.of("shop/web"), 1);

  enum Fault {
    /** The instance fails its check and all requests. */
    DOWN,
    /** The instance fails all requests. */
    BROKEN,
    /** The instance fails 60 % of its requests. */
    ERRORS,
    /** The zone gets five times its usual requests. */
    PEAK
  }

  /** A load balancer, which sees its own instance as a1 and the other as b1. */
  private static final class Zone {
    final SimulatedBalancer balancer;
    final Map<String, Snapshot> snapshots = new HashMap<>();
    final long[] failingUntil = new long[2];
    final int own;
    boolean isFailover;
    int switches;

    Zone(VirtualTime time, int own, List<SimulatedCapacity> capacities) {
      this.own = own;
      balancer = new SimulatedBalancer(time, "shop/web", 2, 0);
      balancer.capacities = capacities;
      balancer.outOfRotation.add(1 - own);
    }

    void select(boolean isDown) {
      Snapshot snapshot =
          snapshots.computeIfAbsent(
              "a1:" + state(own, isDown) + " b1:" + state(1 - own, isDown),
              sites -> Sites.prefer(PREFERENCE, Sites.of(sites)));
      balancer.outOfRotation.clear();
      for (int i = 0; i < 2; i++) {
        if (!Sites.used(snapshot).contains(i == own ? "a1" : "b1")) {
          balancer.outOfRotation.add(i);
        }
      }
      boolean wasFailover = isFailover;
      ZoneProblems problems = new ZoneProblems();
      problems.read(snapshot);
      isFailover = !problems.targets().isEmpty();
      switches += isFailover == wasFailover ? 0 : 1;
    }

    private String state(int instance, boolean isDown) {
      if (balancer.impaired().contains(balancer.instance(instance))) {
        failingUntil[instance] = balancer.now + FAILBACK_SECONDS * SECOND;
      }
      return isDown && instance == 0
          ? "down"
          : balancer.now < failingUntil[instance] ? "failing" : "";
    }

    boolean reportsOverload() {
      return balancer
              .traffic
              .failoverProblem(
                  one -> isFailover && !one.equals(balancer.instance(own)), balancer.now)
              .isPresent()
          || balancer.problems().stream().anyMatch(code -> code != ProblemCode.INSTANCE_OUTLIER);
    }
  }

  private record Outcome(double percentFailed, int switches, int reportedSeconds) {}

  /** Each zone gets 20 requests a second, and the first instance can serve 30. */
  private static Outcome run(Fault fault, Excess excess, int otherCapacity, boolean mayFailOver) {
    List<SimulatedCapacity> capacities = SimulatedCapacity.of(excess, 30, otherCapacity);
    VirtualTime time = new VirtualTime();
    List<Zone> zones = List.of(new Zone(time, 0, capacities), new Zone(time, 1, capacities));
    SplittableRandom random = new SplittableRandom(1);
    int sent = 0;
    int failed = 0;
    int reported = 0;
    for (int second = -60; second < SECONDS; second++) {
      boolean hasFault = second >= 0;
      double errors = !hasFault || fault == Fault.PEAK ? 0 : fault == Fault.ERRORS ? 0.6 : 1;
      for (Zone zone : zones) {
        zone.balancer.errors = instance -> instance == 0 ? errors : 0;
        if (mayFailOver) {
          zone.select(hasFault && fault == Fault.DOWN);
        }
      }
      int rate = hasFault && fault == Fault.PEAK ? 120 : 40;
      for (int i = 0; i < rate; i++) {
        time.runTo((second + 60) * SECOND + i * SECOND / rate);
        Zone zone = zones.get(random.nextInt(rate) < 20 ? 1 : 0);
        failed += zone.balancer.send(time.now, i) ? 0 : 1;
      }
      sent += hasFault ? rate : 0;
      reported += zones.stream().anyMatch(Zone::reportsOverload) ? 1 : 0;
    }
    return new Outcome(
        100.0 * failed / sent, Math.max(zones.get(0).switches, zones.get(1).switches), reported);
  }

  @ParameterizedTest
  @EnumSource(Fault.class)
  @Tag("slow")
  void reportsTheOverloadAndNeitherOscillatesNorDoesHarm(Fault fault) {
    for (Excess excess : List.of(Excess.SHED, Excess.SHORT_QUEUE, Excess.QUEUE)) {
      for (int capacity : List.of(24, 34)) {
        Outcome with = run(fault, excess, capacity, true);
        Outcome without = run(fault, excess, capacity, false);
        String name = excess + " " + capacity;
        assertThat(with.percentFailed).as(name).isLessThan(without.percentFailed + 1);
        assertThat(with.switches).as(name).isEqualTo(1);
        assertThat(with.reportedSeconds).as(name).isGreaterThan(SECONDS * 9 / 10);
      }
    }
  }

  /** The failover can do harm here, because the other zone then fails its own clients too. */
  @ParameterizedTest
  @EnumSource(Fault.class)
  @Tag("slow")
  void reportsAnApplicationThatCollapses(Fault fault) {
    Outcome outcome = run(fault, Excess.COLLAPSE, 24, true);
    assertThat(outcome.switches).isLessThan(5);
    assertThat(outcome.reportedSeconds).isGreaterThan(SECONDS * 9 / 10);
  }

  @ParameterizedTest
  @EnumSource(Excess.class)
  @Tag("slow")
  void doesNotWarnIfTheOtherZoneHasTheCapacity(Excess excess) {
    assertThat(run(Fault.DOWN, excess, 50, true)).isEqualTo(new Outcome(0, 1, 0));
  }

  @Test
  void failsBackOnlyAfterTheErrorsHaveEnded() {
    SimulatedBalancer balancer = new SimulatedBalancer(2, 600);
    balancer.errors = instance -> 0.7;
    balancer.run(30);
    balancer.errors = instance -> 0.4;
    balancer.run(300);
    assertThat(balancer.impaired()).hasSize(2);
    balancer.errors = instance -> 0;
    balancer.run(70);
    assertThat(balancer.impaired()).isEmpty();
  }
}
