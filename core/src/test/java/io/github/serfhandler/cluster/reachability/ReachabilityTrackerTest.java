package io.github.serfhandler.cluster.reachability;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.reachability.ReachabilityTracker.Target;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Dependency;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.testing.Sites;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

public class ReachabilityTrackerTest {
  private static final long SECOND = 1_000_000_000L;
  private static final Dependency NGINX = new Dependency("nginx", false, false);
  private static final Dependency HAPROXY = new Dependency("HAProxy", /* isChecked= */ true, false);
  private static final Dependency ASKED = new Dependency("", false, /* isGuess= */ true);

  private final ReachabilityTracker reach = new ReachabilityTracker(new Random(1));
  private final Set<String> closed = new HashSet<>();
  private final List<String> connections = new ArrayList<>();
  private long now;

  public static Snapshot snapshot(Member... members) {
    Catalog catalog = Catalog.of(List.of(members));
    return new Snapshot(
        "lb1", catalog, catalog.view(ProductSubscription.of(List.of("shop"), List.of())), Map.of());
  }

  private static Member web(int number, String... tags) {
    return member(
        "web" + number,
        "10.0.0." + number,
        ALIVE,
        tags.length == 0 ? new String[] {"svc=shop/web:80"} : tags);
  }

  private void follow(Dependency use, Member... members) {
    reach.updateTargets(snapshot(members), Map.of("shop/web", use), now);
  }

  /** Lets time pass, and returns the connections that were made. */
  private List<String> run(int seconds) {
    connections.clear();
    for (long end = now + seconds * SECOND; now < end; ) {
      now += SECOND / 10;
      for (Target target : reach.due(10, now)) {
        String node = target.instance().node();
        connections.add(node + ":" + target.instance().port());
        reach.recordResult(
            target, closed.contains(node) ? Reason.of(Code.REFUSED) : Reason.NONE, now);
      }
    }
    return List.copyOf(connections);
  }

  private ConsumerReport use() {
    return reach.uses(now).get(0);
  }

  private List<UnconfirmedTarget> doubts(String node, int maxSeconds) {
    return reach.doubts(instance -> instance.node().equals(node), maxSeconds * SECOND, now);
  }

  @Test
  void connectsOnceToWhatIsNewHasMovedOrHasComeBack() {
    follow(NGINX, web(1), web(2), web(3, "svc=shop/db:5432"));
    assertThat(run(3600)).containsExactlyInAnyOrder("web1:80", "web2:80");
    follow(NGINX, web(1), web(2, "svc=shop/web:81"));
    assertThat(run(60)).containsExactly("web2:81");
    follow(NGINX, web(1, "svc=shop/web:80", "down=shop/web"), web(2, "svc=shop/web:81"));
    assertThat(run(60)).isEmpty();
    follow(NGINX, web(1), web(2, "svc=shop/web:81"));
    assertThat(run(60)).containsExactly("web1:80");
    assertThat(use()).isEqualTo(reached("nginx", 2));
  }

  @Test
  void leavesAloneWhatTakesNoConnections() {
    follow(
        NGINX,
        web(1, "svc=shop/web"),
        web(2, "svc=shop/web:53/udp"),
        web(3, "svc=shop/web:80", "shop.web.check=off"),
        member("web4", "10.0.0.4", FAILED, "svc=shop/web:80"));
    assertThat(run(60)).isEmpty();
    assertThat(reach.uses(now)).isEmpty();
  }

  @Test
  void namesAnInstanceThatFailsForLongerThanARestartUntilItIsMended() {
    closed.add("web2");
    follow(NGINX, web(1), web(2));
    assertThat(run(9)).hasSize(5);
    assertThat(use().reachesAll()).isTrue();
    assertThat(use().isInDoubt()).isTrue();
    assertThat(run(2)).containsExactly("web2:80");
    assertThat(use().unreached()).isEqualTo(Map.of("web2", Reason.of(Code.REFUSED)));
    assertThat(use().reached()).isOne();
    assertThat(run(600)).hasSize(60);

    closed.clear();
    assertThat(run(600)).containsExactly("web2:80");
    assertThat(use().reachesAll()).isTrue();
    assertThat(use().isInDoubt()).isFalse();
  }

  @Test
  void namesTheAddressOfAContainerThatOnlyItsOwnMachineReaches() {
    closed.add("web1");
    follow(NGINX, web(1, "svc=shop/web:172.17.0.3:80"));
    List<String> unused = run(20);
    assertThat(use().problem(List.of()))
        .hasToString(
            "lb1: nginx reaches 0 of 1 instance of shop/web: web1: connection refused at"
                + " 172.17.0.3; announce an address that other machines can reach, or make"
                + " this address routable");
  }

  @Test
  void forgetsAMachineThatWasRemoved() {
    closed.add("web2");
    follow(NGINX, web(1), web(2));
    List<String> unused = run(20);
    follow(NGINX, web(1));
    assertThat(use()).isEqualTo(reached("nginx", 1));
    assertThat(run(60)).isEmpty();
  }

  @Test
  void believesALoadBalancerThatChecksItself() {
    closed.add("web2"); // The connection fails only for this process, not for HAProxy.
    follow(HAPROXY, web(1), web(2));
    List<String> unused = run(20);
    assertThat(use().isInDoubt()).isTrue();
    assertThat(doubts("web2", 60)).singleElement().returns(false, UnconfirmedTarget::isFailure);
    unused = run(10);
    assertThat(use()).isEqualTo(reached("HAProxy", 2));
    assertThat(doubts("web2", 60)).isEmpty();

    closed.add("web1"); // This happens long after the last connection.
    reach.balancerFailures(
        List.of(
            new Unreached(
                "shop/web", new TreeMap<>(Map.of("web1", Reason.other("no answer"))), false)),
        now);
    assertThat(use().unreached()).isEqualTo(Map.of("web1", Reason.other("no answer")));
    unused = run(30);
    assertThat(doubts("web1", 60))
        .containsExactly(
            new UnconfirmedTarget(
                "web1",
                LegacyReasons.readDoubt("shop/web at 10.0.0.1:80: connection refused"),
                29,
                true));
  }

  @Test
  void provesOnlyWithAConnectionThatIsNewEnough() {
    follow(NGINX, web(1), web(2));
    List<String> unused = run(60);
    assertThat(doubts("web1", 120)).isEmpty();
    assertThat(doubts("web1", 5))
        .containsExactly(
            new UnconfirmedTarget(
                "web1", LegacyReasons.readDoubt("shop/web at 10.0.0.1:80: connecting"), 0, false));
    assertThat(run(2)).containsExactly("web1:80");
    assertThat(doubts("web1", 5)).isEmpty();
  }

  @Test
  void remembersOverARestartSinceWhenAnInstanceFails() {
    closed.add("web2");
    follow(NGINX, web(1), web(2));
    List<String> unused = run(100);
    follow(NGINX, web(1));
    unused = run(20);
    follow(NGINX, web(1), web(2));
    assertThat(use().reachesAll()).as("it may work now").isTrue();
    unused = run(1);
    assertThat(doubts("web2", 5)).singleElement().returns(120L, UnconfirmedTarget::seconds);
  }

  @Test
  void doubtsThatItIsMeantToReachWhatItHasNeverReached() {
    closed.addAll(List.of("web1", "web2"));
    follow(ASKED, web(1), web(2));
    List<String> unused = run(20);
    assertThat(use().isInferred()).isTrue();
    assertThat(doubts("web1", 5)).isEmpty();
    closed.remove("web2");
    unused = run(20);
    assertThat(use().isInferred()).isFalse();
    assertThat(doubts("web1", 60)).singleElement().returns(true, UnconfirmedTarget::isFailure);
  }

  @Test
  void servesAWaitingCallerBeforeTheManyProbesAtStartup() {
    Member[] all = new Member[200];
    for (int i = 0; i < all.length; i++) {
      all[i] = web(i + 1);
    }
    follow(NGINX, all);
    now += SECOND;
    assertThat(doubts("web150", 5)).hasSize(1);
    assertThat(reach.due(10, now)).hasSize(10).first().returns("web150", t -> t.instance().node());
  }

  @Test
  void findsAPortThatWasClosedLaterWhenARecheckIsRequested() {
    follow(NGINX, web(1), web(2));
    List<String> unused = run(60);
    closed.add("web2");
    assertThat(run(60)).isEmpty();
    assertThat(reach.scheduleRechecks("admin1", SECOND, now)).isTrue();
    assertThat(run(1)).containsExactlyInAnyOrder("web1:80", "web2:80");
    assertThat(reach.scheduleRechecks("admin1", 2 * SECOND, now)).isFalse();
    assertThat(use().isInDoubt()).isTrue();
  }

  @Test
  void provesFiftyOfManyInstancesAndFirstThoseOfTheAsker() {
    follow(NGINX, IntStream.rangeClosed(1, 200).mapToObj(i -> web(i)).toArray(Member[]::new));
    List<String> unused = run(60);
    assertThat(reach.scheduleRechecks("web150", SECOND, now)).isTrue();
    assertThat(run(10)).hasSize(50).contains("web150:80");
    assertThat(reach.scheduleRechecks("web150", 11 * SECOND, now))
        .as("its next question")
        .isFalse();
    assertThat(reach.scheduleRechecks("admin1", 11 * SECOND, now)).as("another asker").isTrue();
  }

  private static ConsumerReport reached(String program, int instances) {
    return new ConsumerReport(
        "lb1",
        program,
        "shop/web",
        instances,
        instances,
        new TreeMap<>(),
        false,
        false,
        /* omitsNodes= */ false);
  }

  private void preferZone(Dependency use, int minimum, String instances) {
    Snapshot snapshot = Sites.of(instances);
    reach.updateTargets(snapshot, Map.of("shop/web", use), now);
    reach.updatePreferred(snapshot, new ZonePreference(Set.of("*"), minimum), now);
    List<String> unused = run(1);
  }

  private Set<InetSocketAddress> failingAfter(int seconds) {
    Set<InetSocketAddress> failing = Set.of();
    for (int i = 0; i < seconds; i++) {
      List<String> unused = run(1);
      failing = reach.failing(Set.of(), now);
    }
    return failing;
  }

  private static Unreached lostByBalancer(String node) {
    return new Unreached("shop/web", new TreeMap<>(Map.of(node, Reason.of(Code.REFUSED))), false);
  }

  @ParameterizedTest
  @CsvSource({
    "a1 a2 a3 b1,   1, a1:80 a2:80 a3:80",
    "a1 a2 a3 a4 b1, 2, a1:80 a1:80 a2:80 a2:80 a3:80 a4:80",
    "a1 a2:idle b1, 1, a1:80 a1:80 a1:80",
    "a1 a2,         1, ''",
    "a1:active b1,  1, ''",
    "a1:unchecked b1, 1, ''",
  })
  void keepsProbingOnlyWhatAZonePreferenceNeeds(String instances, int minimum, String expected) {
    preferZone(NGINX, minimum, instances);
    assertThat(String.join(" ", run(30).stream().sorted().toList())).isEqualTo(expected);
  }

  @Test
  void noticesThatThePreferredZoneIsBlockedAndRepaired() {
    preferZone(ASKED, 1, "a1 a2 a3 b1");
    closed.addAll(List.of("a1", "a2", "a3"));
    assertThat(failingAfter(21)).hasSize(3);
    assertThat(failingAfter(600)).hasSize(3);
    closed.clear();
    assertThat(failingAfter(31)).isEmpty();
    assertThat(run(30)).hasSize(3);
  }

  @Test
  void aShortInterruptionCausesNoFailover() {
    preferZone(NGINX, 1, "a1 b1");
    closed.add("a1");
    assertThat(failingAfter(15)).isEmpty();
    closed.clear();
    assertThat(failingAfter(15)).isEmpty();
  }

  @Test
  void aFailoverOutlastsARestartOfTheLoadBalancer() {
    preferZone(HAPROXY, 1, "a1 b1");
    assertThat(run(600)).isEmpty();
    reach.balancerFailures(List.of(lostByBalancer("a1")), now);
    assertThat(failingAfter(1)).containsExactly(Sites.endpoint("a1"));
    reach.balancerFailures(List.of(), now);
    assertThat(failingAfter(19)).hasSize(1);
    assertThat(failingAfter(1)).isEmpty();
  }

  @Test
  void combinesTheFailuresOfTwoLoadBalancers() {
    follow(HAPROXY, web(1), web(2), web(3));
    reach.balancerFailures(List.of(lostByBalancer("web1"), lostByBalancer("web2")), now);
    assertThat(use().unreached()).containsOnlyKeys("web1", "web2");
  }

  @Test
  void remainsAConsumerOfAServiceThatFailsOpen() {
    Catalog catalog = Catalog.of(List.of(web(1, "svc=shop/web:80", "down=shop/web")));
    View open = catalog.view(ProductSubscription.of(List.of("shop"), List.of())).withDown();
    reach.updateTargets(
        new Snapshot("lb1", catalog, open, Map.of()), Map.of("shop/web", NGINX), now);
    assertThat(run(60)).isEmpty();
    assertThat(use()).isEqualTo(reached("nginx", 0));
  }
}
