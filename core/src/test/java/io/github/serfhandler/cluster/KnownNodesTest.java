package io.github.serfhandler.cluster;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.client.MemberStatus.LEFT;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.MembershipReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class KnownNodesTest {
  private static final Member SELF = member("web1", "10.0.0.1", ALIVE);

  private long now = 1_000_000;
  private KnownNodes known = KnownNodes.NONE;

  private void look(Member... others) {
    look(false, others);
  }

  /** Updates the known nodes as if the Serf agent had restarted. */
  private void lookAgain(Member... others) {
    look(true, others);
  }

  private void look(boolean isOtherAgent, Member... others) {
    List<Member> members = new ArrayList<>(List.of(others));
    members.add(SELF);
    known = known.next("web1", Catalog.of(members), isOtherAgent, now);
  }

  private void pass(Duration time) {
    now += time.toMillis();
  }

  private static Member node(int number, MemberStatus status) {
    return member("web" + number, "10.0.0." + number, status);
  }

  @Test
  void missesNodesThatARestartedAgentDoesNotFind() {
    look(node(2, ALIVE), node(3, ALIVE));
    known = known.withHandler(List.of("web3"));
    KnownNodes before = known;
    look(node(2, ALIVE), node(3, ALIVE));
    assertThat(known).isSameAs(before);
    lookAgain(node(2, ALIVE));
    // web3 may still rejoin.
    assertThat(known.with(Map.of("web3", Port.OPEN)).splitOff(now)).isEmpty();
    pass(Duration.ofSeconds(5));
    assertThat(known.lost()).isEqualTo(Map.of("web3", "10.0.0.3:7946"));
    assertThat(known.addressesToProbe(now)).containsOnlyKeys("web3");
    assertThat(known.splitOff(now)).isEmpty();
    known = known.with(Map.of("web3", Port.OPEN));
    assertThat(known.splitOff(now)).isEqualTo(known.lost());
    look(node(2, ALIVE), node(3, ALIVE));
    assertThat(known).isEqualTo(before);
  }

  @Test
  void expectsNoResponseWhereSerfHandlerWasRemoved() {
    look(node(2, ALIVE), node(3, ALIVE));
    known = known.withHandler(List.of("web2", "web3"));
    look(member("web2", "10.0.0.2", ALIVE, "serf_handler=removed"), node(3, ALIVE));
    look(node(2, ALIVE), node(3, ALIVE)); // The Serf agent of web2 has restarted and lost the tag.
    assertThat(known.hasHandler("web2")).isFalse();
    assertThat(known.hasHandler("web3")).isTrue();
    known = known.withHandler(List.of("web2"));
    assertThat(known.hasHandler("web2")).isTrue();
  }

  @Test
  void findsNodesThatLeftAndStayApart() {
    look(node(2, ALIVE), node(3, ALIVE));
    look(node(2, ALIVE), node(3, LEFT));
    pass(Duration.ofSeconds(5));
    look(node(2, ALIVE), node(3, LEFT));
    assertThat(known.lost()).isEmpty();
    known = known.with(Map.of("web3", Port.OPEN));
    assertThat(known.splitOff(now)).containsOnlyKeys("web3");
    lookAgain(node(2, ALIVE)); // The restarted Serf agent does not know that web3 has left.
    assertThat(known.splitOff(now)).containsOnlyKeys("web3");
    assertThat(known.lost()).isEmpty();
    pass(Duration.ofDays(7));
    look(node(2, ALIVE));
    assertThat(known.nodes()).containsOnlyKeys("web2");
  }

  @Test
  void keepsTheAddressesToRejoinForAsLongAsItIsAlone() {
    look(node(2, ALIVE), node(3, ALIVE), node(4, ALIVE));
    look(node(2, ALIVE), node(3, ALIVE), node(4, LEFT));
    lookAgain();
    pass(Duration.ofDays(30));
    look();
    assertThat(known.addressesToRejoin()).containsOnlyKeys("web2", "web3");
    assertThat(known.without("web2").addressesToRejoin()).containsOnlyKeys("web3");
  }

  @Test
  void findsNodesThatSerfForgotAfterADayOfNetworkPartition() {
    look(node(2, ALIVE), node(3, ALIVE));
    known = known.withHandler(List.of("web3"));
    look(node(2, ALIVE), node(3, FAILED));
    look(node(2, ALIVE));
    pass(Duration.ofSeconds(5));
    assertThat(known.lost()).isEmpty(); // An operator may have removed the node.
    assertThat(known.addressesToProbe(now)).containsOnlyKeys("web3");
  }

  @Test
  void forgetsNodesThatLeftWhenSerfDoes() {
    look(node(2, ALIVE), node(3, ALIVE), node(4, LEFT));
    look(node(2, LEFT), node(3, ALIVE));
    assertThat(known.nodes()).containsOnlyKeys("web2", "web3");
    look(node(3, ALIVE));
    assertThat(known.nodes()).containsOnlyKeys("web3");
  }

  @Test
  void doesNotMissANodeWithAnotherNameOrAddress() {
    look(node(2, ALIVE), node(3, ALIVE));
    lookAgain(member("db1", "10.0.0.2", ALIVE), member("web3", "10.0.0.4", ALIVE));
    assertThat(known.addressesOfMembers()).containsOnlyKeys("db1", "web3");
    assertThat(known.lost()).isEmpty();
    assertThat(known.nodes().get("web3").address()).isEqualTo("10.0.0.4:7946");
    look(member("db1", "10.0.0.2", LEFT), member("web2", "10.0.0.2", ALIVE));
    assertThat(known.nodes()).containsOnlyKeys("web2", "web3");
  }

  @Test
  void belongsToOneClusterWhateverTheNameAndAddress() {
    look(node(2, ALIVE));
    KnownNodes copy = known.next("web9", Catalog.of(List.of(node(9, ALIVE))), true, now);
    assertThat(copy.addressesToRejoin()).containsOnlyKeys("web2");
    Catalog otherCluster = Catalog.of(List.of(node(9, ALIVE), node(8, ALIVE)));
    assertThat(copy.next("web9", otherCluster, false, now).nodes()).containsOnlyKeys("web8");
    Catalog swapped = Catalog.of(List.of(member("web1", "10.0.0.2", ALIVE)));
    assertThat(known.next("web1", swapped, true, now).lost()).containsOnlyKeys("web2");
    Member renamed = member("shop1", "10.0.0.1", ALIVE);
    assertThat(known.next("shop1", Catalog.of(List.of(renamed)), true, now).nodes())
        .containsOnlyKeys("web2");
  }

  @Test
  void keepsAMissingNodeForKeyRotationsIfAnotherHasItsAddress() {
    look(node(2, ALIVE));
    lookAgain(member("new", "10.0.0.2", ALIVE));

    assertThat(known.lost()).isEmpty();
    assertThat(MembershipReport.absent(known)).containsOnlyKeys("web2");
  }

  @Test
  void noticesAQuickRestartByTheMembersThatVanish() {
    look(node(2, ALIVE), node(3, FAILED));
    look();

    assertThat(known.addressesToRejoin()).containsOnlyKeys("web2", "web3");
  }

  @Test
  void countsTrialsOnThisMachineOnlyAmongThemselves() {
    look(member("trial", "127.0.0.1", ALIVE));
    assertThat(known.nodes()).isEmpty();
    List<Member> trials = List.of(member("a", "127.0.0.1", ALIVE), member("b", "127.0.0.2", ALIVE));
    known = known.next("a", Catalog.of(trials), true, now);
    known = known.next("a", Catalog.of(trials.subList(0, 1)), true, now);
    pass(Duration.ofSeconds(5));
    assertThat(known.addressesToProbe(now)).isEmpty(); // serf-handler has never responded on b.
    assertThat(known.withHandler(List.of("b")).addressesToProbe(now)).containsOnlyKeys("b");
    assertThat(known.lost()).isEmpty(); // If b existed, a probe of its port would find it.
    assertThat(known.with(Map.of("b", Port.OPEN)).lost()).containsOnlyKeys("b");
  }

  @Test
  void isKeptOnDisk() {
    look(node(2, ALIVE), node(3, LEFT), member("web4", "fd00::4", FAILED));
    lookAgain(node(2, ALIVE));
    known = known.withHandler(List.of("web2", "web7"));
    assertThat(known.hasHandler("web2")).isTrue();
    assertThat(known.hasHandler("web7")).isFalse();
    assertThat(known.nodes().get("web4").address()).isEqualTo("[fd00::4]:7946");
    assertThat(KnownNodes.parse(JsonValue.parse(known.json().compact()))).isEqualTo(known);
  }

  @Test
  void isLimited() {
    List<Member> many = new ArrayList<>(List.of(SELF));
    for (int i = 0; i < 2000; i++) {
      many.add(member("node" + i, "10.1." + i / 250 + "." + i % 250, ALIVE));
    }
    known = known.next("web1", Catalog.of(many), true, now);
    assertThat(known.nodes()).hasSizeBetween(999, 1000);
    assertThat(known.json().compact().length()).isLessThan(128 * 1024);
    assertThat(known.next("web1", Catalog.of(many), false, now)).isSameAs(known);
  }
}
