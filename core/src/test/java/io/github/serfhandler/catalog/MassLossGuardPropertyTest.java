package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.Tuple;
import net.jqwik.api.constraints.IntRange;

/** Properties of the guard for any history of a small cluster. */
class MassLossGuardPropertyTest {
  private static final ProductSubscription SUBSCRIPTION =
      ProductSubscription.of(List.of("p"), List.of("o"));
  private static final Duration HOLD = GuardSettings.DEFAULT.hold();
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  /** One pass: the seconds since the previous one, and the members. */
  record Step(int seconds, List<Member> members) {}

  /** A product, a service and an instance. */
  record Endpoint(String product, String service, Instance instance) {}

  private static Set<Endpoint> endpoints(View view) {
    Set<Endpoint> endpoints = new HashSet<>();
    view.products()
        .forEach((product, services) ->
            services.forEach((service, instances) ->
                instances.forEach(
                    instance -> endpoints.add(new Endpoint(product, service, instance)))));
    return endpoints;
  }

  private static Set<Endpoint> held(View view) {
    Set<Endpoint> endpoints = new HashSet<>();
    view.retained()
        .forEach(
            held -> endpoints.add(new Endpoint(held.product(), held.service(), held.instance())));
    return endpoints;
  }

  /** Returns the view with only the members of one status. */
  private static Set<Endpoint> ofStatus(List<Member> members, MemberStatus status) {
    List<Member> chosen = new ArrayList<>();
    for (Member member : members) {
      if (member.status() == status) {
        chosen.add(
            new Member(
                member.name(), member.addr(), member.port(), member.tags(), MemberStatus.ALIVE));
      }
    }
    return endpoints(Catalog.of(chosen).view(SUBSCRIPTION));
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void showsAliveInstancesAndForALimitedTimeOthers(@ForAll("histories") List<Step> history) {
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    Map<Endpoint, Instant> missingSince = new HashMap<>();
    Set<Endpoint> before = new HashSet<>();
    Instant now = START;
    for (Step step : history) {
      now = now.plusSeconds(step.seconds());
      final Instant time = now;
      View view =
          guard.pass(
              Catalog.of(step.members()), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
      Set<Endpoint> alive = ofStatus(step.members(), MemberStatus.ALIVE);
      before.forEach(endpoint -> missingSince.put(endpoint, time));
      missingSince.keySet().removeAll(alive);
      before = alive;

      Set<Endpoint> shown = endpoints(view);
      Set<Endpoint> held = held(view);
      assertThat(shown).containsAll(alive).containsAll(held);
      assertThat(shown).hasSize(alive.size() + held.size());
      // A node that returns without its tags is held a few seconds longer.
      Instant oldest = now.minus(HOLD).minus(MassLossGuard.RESTART_GRACE);
      assertThat(held)
          .allSatisfy(endpoint -> {
            assertThat(missingSince).containsKey(endpoint);
            assertThat(missingSince.getOrDefault(endpoint, Instant.MIN)).isAfter(oldest);
          });
      assertThat(view.retained()).allMatch(one -> one.until().isAfter(time));
    }
  }

  /**
   * A dead host, a restart or a removed tag alone must not make the guard show instances that are
   * not alive.
   */
  @Property(edgeCases = EdgeCasesMode.NONE)
  void showsWhatIsAliveWhileMostNodesAndAnInstanceOfEachServiceAre(
      @ForAll("histories") List<Step> history) {
    List<Member> steady = new ArrayList<>();
    for (int i = 0; i < 7; i++) {
      String services = "svc=p/web:80,p/web:81,p/web:99,p/db:3,o/public:1,o/web:2";
      steady.add(Fixtures.member("steady" + i, "10.0.1." + i, MemberStatus.ALIVE, services));
    }
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    Instant now = START;
    Catalog last = Catalog.EMPTY;
    Set<String> forgotten = new HashSet<>();
    for (Step step : history) {
      now = now.plusSeconds(step.seconds()).plusMillis(1); // No two passes have the same time.
      List<Member> members = new ArrayList<>(steady);
      members.addAll(step.members());
      Catalog catalog = Catalog.of(members);
      last.nodes().stream()
          .filter(node -> node.status() == MemberStatus.ALIVE)
          .map(Node::name)
          .filter(node -> catalog.node(node).isEmpty())
          // Nodes vanish from the member list when the Serf agent restarts.
          .forEach(forgotten::add);
      last = catalog;
      View shown = guard.pass(catalog, SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
      assertThat(shown.retained()).allMatch(one -> forgotten.contains(one.instance().node()));
      if (shown.retained().isEmpty()) {
        assertThat(shown).isEqualTo(catalog.view(SUBSCRIPTION));
      }
    }
  }

  /** After any history, all other nodes fail or are forgotten, in any order. */
  @Property(edgeCases = EdgeCasesMode.NONE)
  void showsAllInstancesWhileThisNodeIsPartitioned(
      @ForAll("histories") List<Step> history,
      @ForAll List<@IntRange(min = 0, max = 5) Integer> order,
      @ForAll boolean isRestarted) {
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    Member self = Fixtures.member("self", "10.0.1.1", MemberStatus.ALIVE);
    Instant now = START;
    List<Member> members = new ArrayList<>();
    for (Step step : history) {
      now = now.plusSeconds(step.seconds());
      members = new ArrayList<>(step.members());
      members.add(self);
      guard.pass(Catalog.of(members), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
    }
    now = now.plus(HOLD).plus(HOLD);
    guard.pass(Catalog.of(members), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
    View before =
        guard.pass(Catalog.of(members), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
    long alive =
        members.stream().filter(member -> member.status() == MemberStatus.ALIVE).count() - 1;
    if (alive < 2 && !isRestarted) {
      return; // The failure of the only other node is no evidence of a network partition.
    }
    List<Member> lost = new ArrayList<>(members);
    for (int next : order) {
      if (next < lost.size() - 1 && lost.get(next).status() == MemberStatus.ALIVE) {
        lost.set(next, failed(lost.get(next)));
        now = now.plusSeconds(8);
        guard.pass(Catalog.of(lost), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
      }
    }
    lost.replaceAll(member -> member.status() == MemberStatus.ALIVE ? failed(member) : member);
    now = now.plusSeconds(8);
    View after =
        guard.pass(
            Catalog.of(isRestarted ? List.of(self) : lost),
            SUBSCRIPTION,
            MassLossGuard.Own.UNKNOWN,
            false,
            now);
    assertThat(endpoints(after)).isEqualTo(endpoints(before));
  }

  private static Member failed(Member member) {
    return member.name().equals("self")
        ? member
        : new Member(
            member.name(), member.addr(), member.port(), member.tags(), MemberStatus.FAILED);
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void restoresItsStateInAnotherProcess(@ForAll("historiesWithDown") List<Step> history) {
    MassLossGuard resident = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    MassLossGuard restarted = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    Instant now = START.plusNanos(123_456_789);
    Random random = new Random(history.size());
    for (Step step : history) {
      now = now.plusSeconds(step.seconds());
      View expected =
          resident.pass(
              Catalog.of(step.members()), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
      List<Member> shuffled = new ArrayList<>(step.members());
      Collections.shuffle(shuffled, random);
      restarted = new MassLossGuard(GuardSettings.DEFAULT, restarted.state());
      assertThat(
              restarted.pass(
                  Catalog.of(shuffled), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now))
          .isEqualTo(expected);
      assertThat(restarted.state()).isEqualTo(resident.state());
    }
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void holdsNothingIfDisabled(@ForAll("historiesWithDown") List<Step> history) {
    MassLossGuard guard = new MassLossGuard(GuardSettings.OFF, GuardState.EMPTY);
    for (Step step : history) {
      Catalog catalog = Catalog.of(step.members());
      assertThat(guard.pass(catalog, SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, START))
          .isEqualTo(catalog.view(SUBSCRIPTION));
    }
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void endsEachHoldWhateverTheClockDoes(
      @ForAll("historiesWithDown") List<Step> history, @ForAll long jump) {
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    Instant now = START;
    List<Member> last = List.of();
    for (Step step : history) {
      // About 30,000 years in each direction: the range of an Instant in milliseconds.
      now = START.plusSeconds(jump % 1_000_000_000_000L * (step.seconds() % 2 == 0 ? 1 : -1));
      last = step.members();
      guard.pass(Catalog.of(last), SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now);
    }
    Catalog catalog = Catalog.of(last);
    View view = guard.pass(catalog, SUBSCRIPTION, MassLossGuard.Own.UNKNOWN, false, now.plus(HOLD));
    assertThat(view.products()).isEqualTo(catalog.view(SUBSCRIPTION).products());
    assertThat(view.retained()).isEmpty();
  }

  @Provide
  Arbitrary<List<Step>> histories() {
    return histories(clusters());
  }

  /** Histories in which services also go down and come up. */
  @Provide
  Arbitrary<List<Step>> historiesWithDown() {
    return histories(clusters(Arbitraries.of("", "", "p/web", "p/web:80,o/public:1")));
  }

  private static Arbitrary<List<Step>> histories(Arbitrary<List<Member>> clusters) {
    Arbitrary<Integer> seconds =
        Arbitraries.frequencyOf(
            Tuple.of(6, Arbitraries.integers().between(0, 20)),
            Tuple.of(1, Arbitraries.of(30, 31, 299, 569, 570, 600, 601)));
    return Combinators.combine(seconds, clusters).as(Step::new).list().ofMinSize(1).ofMaxSize(12);
  }

  @Provide
  Arbitrary<List<Member>> clusters() {
    return clusters(Arbitraries.just(""));
  }

  private static Arbitrary<List<Member>> clusters(Arbitrary<String> down) {
    Arbitrary<MemberStatus> status =
        Arbitraries.frequency(
            Tuple.of(6, MemberStatus.ALIVE),
            Tuple.of(6, MemberStatus.FAILED),
            Tuple.of(1, MemberStatus.LEFT),
            Tuple.of(1, MemberStatus.LEAVING),
            Tuple.of(1, MemberStatus.NONE));
    Arbitrary<String> tags =
        Arbitraries.frequency(
            Tuple.of(8, "p/web:80,o/public:1,o/web:2"),
            Tuple.of(1, "p/web:80,p/web:81,p/db:3"),
            Tuple.of(1, "p/web:99"));
    Arbitrary<String> names = Arbitraries.of("a", "b", "c", "d", "e\t\\", "f ü");
    Arbitrary<Member> members =
        Combinators.combine(names, status, tags, down)
            .as((name, state, svc, out) ->
                Fixtures.member(
                    name, "10.0.0." + (int) name.charAt(0), state, "svc=" + svc, "down=" + out));
    return members.list().uniqueElements(Member::name).ofMaxSize(6);
  }
}
