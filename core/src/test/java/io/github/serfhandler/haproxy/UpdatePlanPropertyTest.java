package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.render.ServiceName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class UpdatePlanPropertyTest {
  private static final int[] ADMINS = {0, 4, 1, 5, 8, 12};

  /** Tests any state of HAProxy, any target state, and an interruption after any step. */
  @Property
  void reachesTheWantedStateFromAnyState(
      @ForAll long seed, @ForAll boolean cut, @ForAll boolean isSticky) {
    Random random = new Random(seed);
    FakeHaproxy haproxy = haproxy(random);
    Backend wanted = wanted(random);
    Predicate<RunningServer> mayFinish = mayFinish(random.nextInt(4), random.nextInt(4));
    Set<String> operators = operators(haproxy, wanted);

    Set<String> endpoints = endpoints(wanted);
    Set<String> before = new HashSet<>();
    haproxy.inUse().forEach(server -> before.add(endpoint(server)));
    UpdatePlan plan;
    boolean complete;
    do {
      plan = new UpdatePlan(List.of(wanted), haproxy.servers(), mayFinish, name -> isSticky);
      List<String> steps = plan.commands;
      int end = cut && random.nextBoolean() ? random.nextInt(steps.size() + 1) : steps.size();
      for (String step : steps.subList(0, end)) {
        haproxy.take(step);
        for (RunningServer server : haproxy.inUse()) {
          assertThat(endpoints.contains(endpoint(server)) || before.contains(endpoint(server)))
              .isTrue();
        }
      }
      complete = end == steps.size() && plan.addresses.isEmpty();
    } while (!complete);

    Set<String> used = new HashSet<>();
    haproxy.inUse().forEach(server -> used.add(endpoint(server)));
    assertThat(endpoints).containsAll(used);
    int missing = 0;
    for (Backend.Server server : wanted.servers()) {
      String endpoint = server.endpoint();
      boolean there =
          used.contains(endpoint) || server.weight() == 0 || operators.contains(endpoint);
      missing += there ? 0 : 1;
    }
    assertThat(missing == 0 || plan.needsReload()).isTrue();
    for (RunningServer server : haproxy.inUse()) {
      for (Backend.Server one : wanted.servers()) {
        if (endpoint(server).equals(one.endpoint())) {
          assertThat(server.weight()).isEqualTo(one.weight());
          assertThat(server.stopped() && !one.checked()).isFalse();
        }
      }
    }
    // A drained server may have finished by now, so that its slot is free for a missing server.
    for (int i = 0; i < 3; i++) {
      plan = new UpdatePlan(List.of(wanted), haproxy.servers(), mayFinish, name -> isSticky);
      plan.commands.forEach(haproxy::take);
    }
    assertThat(
            new UpdatePlan(List.of(wanted), haproxy.servers(), mayFinish, name -> isSticky)
                .commands)
        .isEmpty();
  }

  /** After a reload, the rest of a plan reaches a process with other states. */
  @Property
  void neverImitatesAnOperatorInAnotherProcess(@ForAll long seed, @ForAll boolean isSticky) {
    Random random = new Random(seed);
    List<RunningServer> servers =
        haproxy(random).servers().stream().filter(one -> !isOperators(one)).toList();
    UpdatePlan plan =
        new UpdatePlan(List.of(wanted(random)), servers, mayFinish(2, 2), name -> isSticky);

    for (String line : plan.commands.stream().filter(one -> !one.contains(" addr ")).toList()) {
      FakeHaproxy other = new FakeHaproxy();
      for (RunningServer one : servers) {
        boolean isDown = random.nextBoolean();
        other.put(
            new RunningServer(
                one.backend(),
                one.name(),
                one.addr(),
                one.port(),
                isDown ? 5 : 0,
                isDown ? 0 : 100,
                6,
                isDown));
      }
      other.take(line);
      assertThat(other.servers()).as(line).noneMatch(UpdatePlanPropertyTest::isOperators);
    }
  }

  private static boolean isOperators(RunningServer server) {
    return server.isOutOfRotation() && server.weight() > 0;
  }

  /** Switches between the servers of three zones, of which only the first has a slot at first. */
  @Property
  void neverEmptiesTheBackendWhenTheZoneChanges(@ForAll long seed) {
    Random random = new Random(seed);
    FakeHaproxy haproxy = new FakeHaproxy();
    haproxy.put(new RunningServer("shop_web", "s0", "10.0.0.0", 80, 0, 100, 6, false));
    haproxy.put(new RunningServer("shop_web", "s1", "127.0.0.1", 1, 5, 0, 6, true));
    haproxy.put(new RunningServer("shop_web", "s2", "127.0.0.1", 1, 5, 0, 6, true));
    for (int change = 0; change < 4; change++) {
      int used = random.nextInt(3);
      List<Backend.Server> servers = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        Instance instance = Fixtures.instance("n" + i, "10.0.0." + i, 80);
        servers.add(new Backend.Server(instance, "name", i == used ? 100 : 0, true, i != used));
      }
      Backend wanted = new Backend(new ServiceName("shop", "web"), Optional.empty(), true, servers);
      UpdatePlan plan;
      do {
        plan = new UpdatePlan(List.of(wanted), haproxy.servers(), server -> true, name -> false);
        for (String command : plan.commands) {
          haproxy.take(command);
          assertThat(haproxy.inUse()).as("after " + command).isNotEmpty();
        }
      } while (!plan.addresses.isEmpty());

      assertThat(haproxy.inUse()).extracting(RunningServer::addr).containsExactly("10.0.0." + used);
      assertThat(haproxy.servers())
          .map(RunningServer::endpoint)
          .hasSameElementsAs(endpoints(wanted));
    }
  }

  /** Returns the addresses of wanted servers that an operator has disabled. */
  private static Set<String> operators(FakeHaproxy haproxy, Backend wanted) {
    Set<String> out = new HashSet<>();
    for (RunningServer server : haproxy.servers()) {
      if (isOperators(server)) {
        out.add(endpoint(server));
      }
    }
    out.retainAll(endpoints(wanted));
    return out;
  }

  private static Set<String> endpoints(Backend backend) {
    Set<String> endpoints = new HashSet<>();
    backend.servers().forEach(server -> endpoints.add(server.endpoint()));
    return endpoints;
  }

  private static String endpoint(RunningServer server) {
    return server.endpoint();
  }

  private static FakeHaproxy haproxy(Random random) {
    FakeHaproxy haproxy = new FakeHaproxy();
    int count = random.nextInt(8);
    for (int i = 0; i < count; i++) {
      int admin = ADMINS[random.nextInt(ADMINS.length)];
      haproxy.put(
          new RunningServer(
              "shop_web",
              "s" + i,
              "10.0.0." + random.nextInt(6),
              80 + random.nextInt(2),
              admin,
              random.nextInt(3) * 50,
              new int[] {0, 2, 6}[random.nextInt(3)],
              (admin & 1) != 0 || random.nextBoolean()));
    }
    return haproxy;
  }

  private static Backend wanted(Random random) {
    List<Backend.Server> servers = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      if (random.nextBoolean()) {
        Instance instance = Fixtures.instance("n" + i, "10.0.0." + i, 80 + random.nextInt(2));
        boolean down = random.nextInt(4) == 0;
        int weight = down ? 0 : random.nextInt(3) * 50;
        servers.add(new Backend.Server(instance, "name", weight, random.nextBoolean(), down));
      }
    }
    return new Backend(new ServiceName("shop", "web"), Optional.empty(), true, servers);
  }

  private static Predicate<RunningServer> mayFinish(int graceful, int over) {
    return server ->
        server.addr().hashCode() % 4 < graceful
            && !(server.isDrain() && server.name().hashCode() % 4 < over);
  }
}
