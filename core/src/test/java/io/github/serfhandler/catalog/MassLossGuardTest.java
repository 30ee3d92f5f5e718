package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MassLossGuardTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
  private static final ProductSubscription P = ProductSubscription.of(List.of("p"), List.of("o"));

  private final Map<String, Member> members = new TreeMap<>();
  private MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
  private Instant now = START;
  private View view = View.EMPTY;

  private void set(MemberStatus status, String... names) {
    for (String name : names) {
      members.put(
          name,
          Fixtures.member(name, addr(name), status, "svc=p/web:80,p/db:1,o/public:2,o/web:3"));
    }
  }

  /** Gives each of these nodes a single service, which is marked as down. */
  private void setDown(MemberStatus status, String... names) {
    for (String name : names) {
      members.put(name, Fixtures.member(name, addr(name), status, "svc=p/web:80", "down=p/web:80"));
    }
  }

  private static String addr(String name) {
    return "10.0.0." + (int) name.charAt(0);
  }

  private View pass() {
    view =
        guard.pass(
            Catalog.of(List.copyOf(members.values())), P, MassLossGuard.Own.UNKNOWN, false, now);
    return view;
  }

  private Optional<Instant> deadline() {
    return view.retained().stream().map(RetainedInstance::until).min(Comparator.naturalOrder());
  }

  private List<String> web() {
    return pass().instances("p", "web").stream().map(Instance::node).toList();
  }

  private void after(Duration time) {
    now = now.plus(time);
  }

  private static Duration seconds(int seconds) {
    return Duration.ofSeconds(seconds);
  }

  @Test
  void retainsTheOthersWhenAllLeaveAndTheLocalInstanceIsHealthy() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    Instance own = pass().instances("p", "web").get(0);
    set(MemberStatus.LEFT, "a", "b", "c");
    Catalog catalog = Catalog.of(List.copyOf(members.values()));
    View shown =
        guard.pass(catalog, P, new MassLossGuard.Own("a", List.of(own)), /* isOnce= */ false, now);
    assertThat(shown.instances("p", "web"))
        .extracting(Instance::node)
        .containsExactly("a", "b", "c");
  }

  @Test
  void holdsFailedInstancesWhenMostFail() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    View before = pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    after(seconds(7));
    View view = pass();
    assertThat(view.products()).isEqualTo(before.products());
    assertThat(view.retained())
        .hasSize(9)
        .contains(
            new RetainedInstance(
                "p",
                "web",
                Fixtures.instance("a", addr("a"), 80),
                now.plus(Duration.ofMinutes(10))))
        .noneMatch(one -> one.product().equals("o") && one.service().equals("web"));
  }

  @Test
  void holdsAllInstancesWhenAllFail() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void removesHalfOfTheInstancesWithoutAHold() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    assertThat(web()).containsExactly("c", "d");
    assertThat(deadline()).isEmpty();
  }

  @Test
  void removesTheOnlyInstanceWithoutAHold() {
    set(MemberStatus.ALIVE, "a");
    pass();
    set(MemberStatus.FAILED, "a");
    assertThat(web()).isEmpty();
  }

  @Test
  void restoresInstancesThatItHasJustRemoved() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    set(MemberStatus.FAILED, "a");
    assertThat(web()).containsExactly("b", "c");
    after(seconds(30));
    set(MemberStatus.FAILED, "b");
    assertThat(web()).containsExactly("a", "b", "c");
  }

  @Test
  void doesNotCombineFailuresOutsideTheWindow() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    set(MemberStatus.FAILED, "a");
    pass();
    after(seconds(20));
    pass();
    after(seconds(10).plusMillis(1));
    set(MemberStatus.FAILED, "b");
    assertThat(web()).containsExactly("c");
  }

  @Test
  void countsAnInstanceThatGoesDownAsNoLoss() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    pass();
    setDown(MemberStatus.ALIVE, "a", "b", "c");
    assertThat(web()).containsExactly("d");
    assertThat(guard.state().losses()).noneMatch(loss -> loss.service().equals("web"));
    set(MemberStatus.FAILED, "d");
    assertThat(web()).containsExactly("a", "b", "c"); // All remaining instances are down.
    assertThat(view.retained()).noneMatch(one -> one.service().equals("web"));
  }

  @Test
  void countsAnInstanceThatComesUpAgainAsNoReplacement() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    setDown(MemberStatus.ALIVE, "d");
    pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    assertThat(web()).containsExactly("a", "b", "c");
    guard = reloaded(guard);
    set(MemberStatus.ALIVE, "d");
    assertThat(web()).containsExactly("a", "b", "c", "d");
    set(MemberStatus.ALIVE, "x");
    assertThat(web()).hasSize(4).contains("d", "x");
    // A new instance replaces a held one even while it is still starting.
    setDown(MemberStatus.ALIVE, "y");
    assertThat(web()).hasSize(3).doesNotContain("y");
    set(MemberStatus.ALIVE, "y");
    assertThat(web()).hasSize(4).contains("d", "x", "y");
  }

  @Test
  void holdsAllOthersIfOneHasComeUpJustBefore() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    setDown(MemberStatus.ALIVE, "d");
    pass();
    set(MemberStatus.ALIVE, "d");
    pass();
    after(seconds(9));
    set(MemberStatus.FAILED, "a", "b", "c");
    assertThat(web()).containsExactly("a", "b", "c", "d");
  }

  @Test
  void holdsTheLastInstanceInServiceButNotTheOneThatIsDown() {
    set(MemberStatus.ALIVE, "a");
    setDown(MemberStatus.ALIVE, "b");
    assertThat(web()).containsExactly("a");
    setDown(MemberStatus.FAILED, "b");
    assertThat(web()).containsExactly("a");
    after(seconds(9));
    guard = reloaded(guard);
    set(MemberStatus.FAILED, "a");
    assertThat(web()).containsExactly("a");
    assertThat(web()).containsExactly("a");
    set(MemberStatus.ALIVE, "b");
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void holdsNoInstanceThatWasDownIfARestartedAgentForgotIt() {
    set(MemberStatus.ALIVE, "a", "b");
    setDown(MemberStatus.ALIVE, "c");
    members.put("self", Fixtures.member("self", MemberStatus.ALIVE, "role=x"));
    pass();
    guard = reloaded(guard);
    members.keySet().removeAll(List.of("a", "b", "c"));
    assertThat(web()).containsExactly("a", "b");
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void holdsInstancesThatWereShownAlthoughAllWereDown() {
    setDown(MemberStatus.ALIVE, "a", "b");
    assertThat(web()).containsExactly("a", "b");
    setDown(MemberStatus.FAILED, "a", "b");
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void checksEachServiceSeparately() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d", "e");
    members.put("x", Fixtures.member("x", MemberStatus.ALIVE, "svc=p/mail:25"));
    members.put("y", Fixtures.member("y", MemberStatus.ALIVE, "svc=p/mail:25"));
    pass();
    members.put("x", Fixtures.member("x", MemberStatus.FAILED, "svc=p/mail:25"));
    members.put("y", Fixtures.member("y", MemberStatus.FAILED, "svc=p/mail:25"));
    set(MemberStatus.FAILED, "a");
    View view = pass();
    assertThat(view.instances("p", "mail")).extracting(Instance::node).containsExactly("x", "y");
    assertThat(view.instances("p", "web"))
        .extracting(Instance::node)
        .containsExactly("b", "c", "d", "e");
  }

  @Test
  void removesLeavingInstancesAtOnce() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    pass();
    set(MemberStatus.LEFT, "a");
    set(MemberStatus.LEAVING, "b", "c");
    assertThat(web()).containsExactly("d");
    set(MemberStatus.ALIVE, "b", "c");
    pass();
    after(seconds(15));
    set(MemberStatus.FAILED, "b", "c", "d");
    assertThat(web()).containsExactly("b", "c", "d");
    set(MemberStatus.LEFT, "b");
    assertThat(web()).containsExactly("c", "d");
  }

  @Test
  void releasesReapedInstances() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    members.put("self", Fixtures.member("self", MemberStatus.ALIVE, "role=x"));
    pass();
    members.remove("a");
    assertThat(web()).containsExactly("b");
  }

  @Test
  void holdsInstancesThatARestartedAgentForgot() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    members.remove("b");
    members.remove("c");
    assertThat(web()).containsExactly("a", "b", "c");
    after(seconds(5));
    set(MemberStatus.FAILED, "b");
    set(MemberStatus.ALIVE, "c");
    View view = pass();
    assertThat(view.instances("p", "web"))
        .extracting(Instance::node)
        .containsExactly("a", "b", "c");
    assertThat(view.retained()).extracting(one -> one.instance().node()).containsOnly("b");
    set(MemberStatus.LEFT, "b");
    assertThat(web()).containsExactly("a", "c");
  }

  @Test
  void holdsTheOnlyInstanceIfARestartedAgentForgotIt() {
    set(MemberStatus.ALIVE, "a");
    members.put("self", Fixtures.member("self", MemberStatus.ALIVE, "svc=p/cache:6"));
    pass();
    members.remove("a");
    assertThat(web()).containsExactly("a");
    assertThat(web()).containsExactly("a");
    after(seconds(90));
    assertThat(web()).containsExactly("a");
    set(MemberStatus.ALIVE, "a");
    assertThat(pass().retained()).isEmpty();
  }

  @Test
  void keepsTheOnlyInstanceForAWindowIfMostMembersRemain() {
    set(MemberStatus.ALIVE, "a");
    for (String other : List.of("self", "x", "y")) {
      members.put(other, Fixtures.member(other, MemberStatus.ALIVE, "svc=p/cache:6"));
    }
    pass();
    members.remove("a");
    assertThat(web()).containsExactly("a");
    after(Duration.ofSeconds(30));
    assertThat(web()).isEmpty();
  }

  @Test
  void releasesAFewMissingInstancesAfterAWindow() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    pass();
    members.remove("c");
    members.remove("d");
    assertThat(web()).containsExactly("a", "b", "c", "d");
    after(Duration.ofSeconds(30));
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void releasesNothingWhileTheAgentKnowsOnlyItself() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    members.put("self", Fixtures.member("self", MemberStatus.ALIVE, "role=x"));
    pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    assertThat(web()).containsExactly("a", "b", "c");
    members.keySet().removeAll(List.of("a", "b", "c"));
    assertThat(web()).containsExactly("a", "b", "c");
    after(Duration.ofMinutes(10));
    assertThat(web()).isEmpty();
  }

  @Test
  void releasesInstancesRemovedFromTheTags() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    pass();
    members.put("a", Fixtures.member("a", MemberStatus.FAILED, "svc=p/web:81"));
    members.put("b", Fixtures.member("b", "10.9.9.9", MemberStatus.FAILED, "svc=p/web:80"));
    assertThat(web()).containsExactly("c");
  }

  @Test
  void releasesAfterTheHoldTimeAndDoesNotHoldAgain() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    pass();
    Instant deadline = START.plus(Duration.ofMinutes(10));
    assertThat(deadline()).contains(deadline);
    now = deadline.minusMillis(1);
    assertThat(web()).containsExactly("a", "b");
    assertThat(deadline()).contains(deadline);
    now = deadline;
    assertThat(web()).isEmpty();
    assertThat(deadline()).isEmpty();
    assertThat(web()).isEmpty();
    set(MemberStatus.ALIVE, "a", "b");
    assertThat(web()).containsExactly("a", "b");
    set(MemberStatus.FAILED, "a", "b");
    assertThat(web()).containsExactly("a", "b");
    assertThat(deadline()).contains(now.plus(Duration.ofMinutes(10)));
  }

  @Test
  void releasesOneInstanceForEachReplacement() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    set(MemberStatus.FAILED, "a");
    pass();
    after(seconds(5));
    set(MemberStatus.FAILED, "b", "c");
    assertThat(web()).containsExactly("a", "b", "c");
    after(seconds(60));
    guard = reloaded(guard);
    set(MemberStatus.ALIVE, "x");
    assertThat(web()).containsExactly("b", "c", "x");
    assertThat(web()).containsExactly("b", "c", "x");
    // An instance that joins and fails again replaces only one.
    set(MemberStatus.FAILED, "x");
    assertThat(web()).containsExactly("b", "c", "x");
    after(seconds(60));
    pass();
    set(MemberStatus.ALIVE, "x");
    assertThat(web()).containsExactly("b", "c", "x");
    set(MemberStatus.ALIVE, "y", "z");
    assertThat(web()).containsExactly("x", "y", "z");
    assertThat(guard.state().losses()).isEmpty();
  }

  @Test
  void releasesInstancesWhoseReplacementsHaveJustJoined() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    after(seconds(60));
    set(MemberStatus.ALIVE, "x");
    pass();
    after(seconds(9));
    set(MemberStatus.FAILED, "a", "b", "c");
    assertThat(web()).hasSize(3).contains("x");
    guard = reloaded(guard);
    after(seconds(9));
    set(MemberStatus.ALIVE, "y", "z");
    assertThat(web()).containsExactly("x", "y", "z");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void takesANewPortOfOneNodeForNoReplacementOfAnother(boolean wasAway) {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    if (wasAway) {
      set(MemberStatus.FAILED, "a", "b", "c");
      pass();
      set(MemberStatus.ALIVE, "c");
      pass();
      set(MemberStatus.ALIVE, "b");
    }
    members.put("a", Fixtures.member("a", addr("a"), MemberStatus.ALIVE, "svc=p/web:81"));
    pass();
    after(seconds(4));
    set(MemberStatus.FAILED, "c");
    pass();
    after(seconds(1));
    set(MemberStatus.FAILED, "b");
    members.put("a", Fixtures.member("a", addr("a"), MemberStatus.FAILED, "svc=p/web:81"));
    assertThat(web()).containsExactly("a", "b", "c");
  }

  @Test
  void givesTheOthersTimeWhenOneReturnsWithANewPort() {
    set(MemberStatus.ALIVE, "a", "b", "c", "d");
    members.put("d", Fixtures.member("d", addr("d"), MemberStatus.ALIVE, "svc=p/db:1"));
    pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    pass();
    after(seconds(9));
    set(MemberStatus.ALIVE, "b");
    members.put("a", Fixtures.member("a", addr("a"), MemberStatus.ALIVE, "svc=p/web:81"));
    assertThat(web()).containsExactly("a", "b", "c");
    after(seconds(31));
    assertThat(web()).containsExactly("a", "b");
  }

  @Test
  void holdsAServiceThatHasJustGrown() {
    set(MemberStatus.ALIVE, "a");
    pass();
    set(MemberStatus.ALIVE, "b", "c", "d", "e");
    pass();
    after(seconds(9));
    set(MemberStatus.FAILED, "b", "c", "d");
    assertThat(web()).containsExactly("a", "b", "c", "d", "e");
  }

  /** Seconds at which Serf 0.9.4 reported 19 members as failed after an agent was disconnected. */
  private static final List<Integer> MEASURED =
      List.of(34, 37, 44, 53, 61, 68, 76, 85, 93, 100, 108, 115, 131, 140, 147, 155, 164, 171, 179);

  @ParameterizedTest
  @ValueSource(ints = {1, 5, 15, 60})
  void holdsAServiceWhoseInstancesFailOneByOne(int secondsBetweenPasses) {
    members.put("self", Fixtures.member("self", MemberStatus.ALIVE));
    int smallest = 3;
    for (int second = 0; second <= 300; second += secondsBetweenPasses) {
      now = START.plusSeconds(second);
      for (int i = 0; i < MEASURED.size(); i++) {
        // Three of them run the service: the second, the tenth and the last to fail.
        String tag = i == 1 || i == 9 || i == 18 ? "svc=p/web:80" : "role=other";
        MemberStatus status = MEASURED.get(i) <= second ? MemberStatus.FAILED : MemberStatus.ALIVE;
        members.put("n" + i, Fixtures.member("n" + i, "10.0.1." + i, status, tag));
      }
      smallest = Math.min(smallest, pass().size());
    }
    // Two of the three instances fail before the majority of the nodes has failed.
    assertThat(smallest).isPositive();
    assertThat(view.size()).isEqualTo(3);
    assertThat(view.retained()).hasSize(3);
  }

  @Test
  void endsAMassLossAfterAPause() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    members.put("steady", Fixtures.member("steady", MemberStatus.ALIVE));
    members.put("other", Fixtures.member("other", MemberStatus.ALIVE));
    pass();
    set(MemberStatus.FAILED, "a");
    pass();
    after(seconds(10));
    pass();
    after(seconds(21));
    members.put("other", Fixtures.member("other", MemberStatus.FAILED));
    pass();
    set(MemberStatus.FAILED, "b");
    assertThat(web()).containsExactly("c");
  }

  @Test
  void holdsNothingIfAllWereReplacedBetweenTwoPasses() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    set(MemberStatus.FAILED, "a", "b", "c");
    set(MemberStatus.ALIVE, "x", "y", "z");
    assertThat(web()).containsExactly("x", "y", "z");
  }

  @Test
  void firstReleasesAnInstanceWhoseAddressIsInUse() {
    for (String name : List.of("a", "b", "c")) {
      members.put(name, at(name, MemberStatus.ALIVE, name));
    }
    pass();
    for (String name : List.of("a", "b", "c")) {
      members.put(name, at(name, MemberStatus.FAILED, name));
    }
    pass();
    members.put("x", at("x", MemberStatus.ALIVE, "b"));
    assertThat(web()).containsExactly("a", "c", "x");
  }

  private static Member at(String name, MemberStatus status, String host) {
    String addr = "10.0.0." + (int) host.charAt(0);
    return Fixtures.member(name, addr, status, "svc=p/web:80");
  }

  @Test
  void showsReturnedInstancesAsAlive() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    assertThat(pass().retained()).isNotEmpty();
    set(MemberStatus.ALIVE, "a", "b");
    assertThat(pass().retained()).isEmpty();
    assertThat(guard.state().losses()).isEmpty();
  }

  @Test
  void holdsNothingAtTheFirstPass() {
    set(MemberStatus.FAILED, "a", "b", "c");
    assertThat(web()).isEmpty();
    assertThat(web()).isEmpty();
  }

  @Test
  void continuesInANewProcess() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    guard = reloaded(guard);
    set(MemberStatus.FAILED, "a", "b");
    after(seconds(60));
    assertThat(web()).containsExactly("a", "b");
    guard = reloaded(guard);
    after(seconds(599));
    assertThat(web()).containsExactly("a", "b");
    guard = reloaded(guard);
    after(seconds(1));
    assertThat(web()).isEmpty();
  }

  /** The state that an older release saved has no node count. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void continuesWithTheStateOfAnOlderVersion(boolean isRestarted) {
    set(MemberStatus.ALIVE, "a", "b", "c");
    pass();
    GuardState state = guard.state();
    Wave wave = state.wave();
    Wave old =
        new Wave(
            wave.failed(), wave.start(), wave.last(), wave.growing(), /* alive= */ -1, 0, 0, 0);
    guard =
        new MassLossGuard(
            GuardSettings.DEFAULT, new GuardState(state.alive(), List.of(), List.of(), old));
    after(seconds(60));
    if (isRestarted) {
      members.keySet().removeAll(List.of("a", "b"));
    } else {
      set(MemberStatus.FAILED, "a", "b", "c");
    }
    assertThat(web()).containsExactly("a", "b", "c");
    after(seconds(300));
    assertThat(web()).containsExactly("a", "b", "c");
  }

  /**
   * The older release held two of three instances, a loss that does not trigger the current guard.
   */
  @Test
  void keepsWhatAnOlderVersionHeldForTheRestOfItsTime() {
    set(MemberStatus.ALIVE, "a");
    set(MemberStatus.FAILED, "b", "c");
    for (String other : List.of("u", "v", "w", "x", "y", "z")) {
      members.put(other, Fixtures.member(other, MemberStatus.ALIVE));
    }
    List<GuardState.Loss> held = new ArrayList<>();
    for (String name : List.of("b", "c")) {
      Instance instance = Fixtures.instance(name, addr(name), 80);
      held.add(
          new GuardState.Loss(
              "p", "web", instance, GuardState.Cause.FAILED, START, 3, true, false));
    }
    View alive = Catalog.of(List.copyOf(members.values())).view(P);
    Wave old = new Wave(2, START, START, /* growing= */ false, /* alive= */ -1, 0, 0, 0);
    guard = new MassLossGuard(GuardSettings.DEFAULT, new GuardState(alive, held, List.of(), old));
    for (int minute = 1; minute < 10; minute++) {
      now = START.plus(Duration.ofMinutes(minute));
      assertThat(web()).containsExactly("a", "b", "c");
      guard = reloaded(guard);
    }
    now = START.plus(Duration.ofMinutes(10));
    assertThat(web()).containsExactly("a");
  }

  /** The guard's state must not grow when machines are replaced repeatedly. */
  @Test
  void remembersOnlyWhatIsThere() {
    for (int i = 0; i < 20; i++) {
      members.clear();
      for (int j = 0; j < 10; j++) {
        String name = "n" + i + "-" + j;
        members.put(
            name, Fixtures.member(name, "10.1." + i + "." + j, MemberStatus.ALIVE, "svc=p/web:80"));
      }
      after(seconds(1));
      pass();
      assertThat(guard.state().joins()).hasSizeLessThanOrEqualTo(20);
      assertThat(guard.state().losses()).hasSizeLessThanOrEqualTo(10);
    }
  }

  @Test
  void showsOnlyAliveInstancesIfDisabled() {
    set(MemberStatus.ALIVE, "a", "b");
    guard = new MassLossGuard(GuardSettings.OFF, GuardState.EMPTY);
    pass();
    set(MemberStatus.FAILED, "a", "b");
    assertThat(web()).isEmpty();
    assertThat(guard.state()).isEqualTo(GuardState.EMPTY);
  }

  @Test
  void endsAHoldEvenIfTheClockIsSetBack() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    pass();
    now = START.minus(Duration.ofDays(365));
    assertThat(web()).containsExactly("a", "b");
    assertThat(deadline()).contains(now.plus(Duration.ofMinutes(10)));
    after(Duration.ofMinutes(10));
    assertThat(web()).isEmpty();
  }

  @Test
  void forgetsServicesOutsideTheSubscription() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    pass();
    Catalog catalog = Catalog.of(List.copyOf(members.values()));
    View view =
        guard.pass(catalog, ProductSubscription.NONE, MassLossGuard.Own.UNKNOWN, false, now);
    assertThat(view).isEqualTo(View.EMPTY);
    assertThat(web()).isEmpty();
  }

  @Test
  void releasesServicesOutsideTheSubscription() {
    set(MemberStatus.ALIVE, "a", "b");
    Catalog catalog = Catalog.of(List.copyOf(members.values()));
    guard.pass(
        catalog,
        ProductSubscription.of(List.of("o"), List.of()),
        MassLossGuard.Own.UNKNOWN,
        false,
        now);
    set(MemberStatus.FAILED, "a", "b");
    View view = pass(); // The node now only observes the product.
    assertThat(view.services("o").keySet()).containsExactly("public");
  }

  @Test
  void usesItsSettings() {
    guard =
        new MassLossGuard(
            new GuardSettings(true, seconds(5), 0.2, 3, Duration.ofSeconds(20)), GuardState.EMPTY);
    set(MemberStatus.ALIVE, "a", "b", "c", "d", "e", "f", "g", "h", "i", "j");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    assertThat(web()).hasSize(8);
    after(seconds(5));
    set(MemberStatus.FAILED, "c");
    assertThat(web()).hasSize(10);
    assertThat(deadline()).contains(START.plusSeconds(20));
  }

  @Test
  void keepsItsStateWhileNothingChanges() {
    set(MemberStatus.ALIVE, "a", "b", "c");
    set(MemberStatus.FAILED, "x");
    pass();
    GuardState state = guard.state();
    after(seconds(40));
    pass();
    assertThat(guard.state()).isEqualTo(state);
  }

  private static MassLossGuard reloaded(MassLossGuard guard) {
    return new MassLossGuard(GuardSettings.DEFAULT, guard.state());
  }

  @Test
  void dropsOnlyTheDynamicPortsOfRetainedNodesThatReturnWithoutTags() {
    for (MemberStatus status : List.of(MemberStatus.ALIVE, MemberStatus.FAILED)) {
      for (String name : List.of("a", "b")) {
        members.put(name, Fixtures.member(name, addr(name), status, "svc=p/web:80,p/web:32768"));
      }
      assertThat(web()).hasSize(4);
    }
    members.put("a", Fixtures.member("a", addr("a"), MemberStatus.ALIVE));
    assertThat(pass().instances("p", "web"))
        .extracting(one -> one.node() + ":" + one.port())
        .containsExactlyInAnyOrder("a:80", "b:80", "b:32768");
  }

  @Test
  void retainsTheInstancesOfAReturningNodeUntilItsRecordArrives() {
    set(MemberStatus.ALIVE, "a", "b");
    pass();
    set(MemberStatus.FAILED, "a", "b");
    pass();
    members.put("a", Fixtures.member("a", addr("a"), MemberStatus.ALIVE, "record=unknown"));
    assertThat(web()).containsExactly("a", "b");
    after(MassLossGuard.RESTART_GRACE);
    assertThat(web()).containsExactly("b");
  }
}
