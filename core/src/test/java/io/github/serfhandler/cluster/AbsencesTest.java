package io.github.serfhandler.cluster;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.client.MemberStatus.LEFT;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AbsencesTest {
  private final Map<String, Member> members = new HashMap<>();
  private long now = 1_000_000;
  private KnownNodes known = KnownNodes.NONE;

  /** Sets the status of nodes. Those whose names start with "e" are ephemeral. */
  private void set(MemberStatus status, String... names) {
    for (String name : names) {
      Member old = members.get(name);
      String address =
          old == null
              ? "10.0.%d.%d".formatted(members.size() / 200, members.size() % 200 + 1)
              : Addresses.text(old.addr());
      members.put(
          name, member(name, address, status, "record=1", "ephemeral=" + name.startsWith("e")));
    }
    known = known.next("self", Catalog.of(List.copyOf(members.values())), false, now);
  }

  private static String[] names(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> prefix + i).toArray(String[]::new);
  }

  private void pass(Duration time) {
    now += time.toMillis();
  }

  private List<String> expired(boolean isSelfEphemeral) {
    return new Absences(known).expired(now - Duration.ofMinutes(5).toMillis(), isSelfEphemeral);
  }

  private List<String> expiredLater() {
    pass(Duration.ofMinutes(5));
    return expired(/* isSelfEphemeral= */ false);
  }

  @Test
  void forgetsOnlyEphemeralNodesAndOnlyAfterTheDelay() {
    set(ALIVE, "self", "web", "db", "e1", "e2", "e3");
    set(FAILED, "db");
    pass(Duration.ofMinutes(1));
    set(FAILED, "e1");
    set(LEFT, "e2");
    assertThat(expired(false)).isEmpty();
    assertThat(expiredLater()).containsExactly("e1", "e2");
    assertThat(KnownNodes.parse(known.json())).isEqualTo(known);
  }

  @Test
  void keepsHalfOfTheClusterUntilItIsReplaced() {
    set(ALIVE, "self", "web", "e1", "e2");
    set(FAILED, "e1");
    pass(Duration.ofSeconds(20));
    set(FAILED, "e2");
    assertThat(expiredLater()).isEmpty();
    set(ALIVE, "e3");
    assertThat(expired(false)).containsExactly("e1", "e2");
  }

  @Test
  void keepsEverythingWhileThisNodeIsAlone() {
    set(ALIVE, "self", "e1");
    set(FAILED, "e1");
    assertThat(expiredLater()).isEmpty();
  }

  @Test
  void keepsANodeThatFailedTogetherWithAPermanentOne() {
    set(ALIVE, "self", "web1", "web2", "db", "e1");
    set(FAILED, "db", "e1");
    assertThat(expiredLater()).isEmpty();
  }

  @Test
  void aSideWithoutPermanentNodesKeepsGroupsHoweverMuchItGrows() {
    set(ALIVE, "self", "e1", "e2", "e3");
    set(FAILED, "e1");
    pass(Duration.ofMinutes(1));
    set(FAILED, "e2", "e3");
    set(ALIVE, names("extra", 10));
    pass(Duration.ofMinutes(5));
    assertThat(expired(/* isSelfEphemeral= */ true)).containsExactly("e1");
  }

  @Test
  void nodesThatFailedOverDaysAreNoGroup() {
    set(ALIVE, "self");
    set(ALIVE, names("spot", 30));
    for (String name : names("spot", 30)) {
      set(FAILED, name);
      pass(Duration.ofHours(2));
    }
    assertThat(new Absences(known).largestGroup(List.of(names("spot", 30)))).isOne();
  }

  @Test
  void alwaysTriesTheLatestFailureAndThePermanentNodes() {
    set(ALIVE, "self", "db", "elast");
    set(ALIVE, names("e", 500));
    set(FAILED, "db");
    pass(Duration.ofMinutes(1));
    set(FAILED, names("e", 500));
    pass(Duration.ofMinutes(1));
    set(FAILED, "elast");
    assertThat(known.addressesToReconnect()).hasSize(20).containsKeys("db", "elast");
    assertThat(known.addressesToReconnect()).isNotEqualTo(known.addressesToReconnect());
  }

  @Test
  void doesNotTryAnAddressThatAnAliveMemberHas() {
    set(ALIVE, "self", "e1");
    set(FAILED, "e1");
    members.put("e2", member("e2", Addresses.text(members.get("e1").addr()), ALIVE));
    set(ALIVE);
    assertThat(known.addressesToReconnect()).isEmpty();
  }

  @Test
  void deadNodesDoNotDisplaceANewOne() {
    set(ALIVE, "self");
    set(FAILED, names("spot", KnownNodes.MAX_NODES));
    set(ALIVE, "web");
    assertThat(known.nodes()).hasSize(KnownNodes.MAX_NODES).containsKey("web");
    KnownNodes before = known;
    pass(Duration.ofSeconds(1));
    set(ALIVE);
    assertThat(known).isSameAs(before);
  }
}
