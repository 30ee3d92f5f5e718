package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class NamesakeFinderTest {
  private static final Member FAILED =
      new Member("gone", Addresses.parse("fd00::2"), 7946, Map.of(), MemberStatus.FAILED);

  private final List<Member> members = new ArrayList<>();
  private final Map<String, PeerMessages> channels = new HashMap<>();
  private KnownNodes remembered = KnownNodes.NONE.next("n1", Catalog.of(List.of(FAILED)), false, 1);
  private long now;
  private int sent;

  /**
   * Returns the finder of n0, which remembers nothing. Only n1 responds, and it does so at once.
   */
  private NamesakeFinder start(int size) {
    for (int i = 0; i < size; i++) {
      members.add(
          new Member("n" + i, Addresses.parse("10.0.0.1"), 1 + i, Map.of(), MemberStatus.ALIVE));
    }
    NamesakeFinder unused = finder("n1", () -> remembered);
    return finder("n0", () -> KnownNodes.NONE);
  }

  private NamesakeFinder finder(String name, Supplier<KnownNodes> known) {
    PeerMessages messages =
        new PeerMessages(
            Scheduler.SYSTEM,
            (to, message) -> {
              sent += name.equals("n0") ? 1 : 0;
              PeerMessages other = channels.get(to.get(0).name());
              assertThat(other == null || other.received(message)).isTrue();
            },
            node -> true);
    messages.update(new Snapshot(name, Catalog.of(members), View.EMPTY, Map.of()));
    channels.put(name, messages);
    return new NamesakeFinder(known, messages, Runnable::run, Duration.ZERO, () -> now);
  }

  @Test
  void remembersAFailedNodeAfterAnUnnoticedRestartOfSerf() {
    remembered = remembered.next("n1", Catalog.of(List.of()), /* mayHaveRestarted= */ false, 2);
    assertThat(start(2).find("gone", members)).contains(FAILED);
  }

  @Test
  void usesItsOwnMemoryFirst() {
    assertThat(finder("n0", () -> remembered).find("gone", List.of())).contains(FAILED);
  }

  @Test
  void findsANodeThatOnlyAPeerRemembersUntilItIsRemoved() {
    NamesakeFinder finder = start(5);
    assertThat(finder.find("other", members)).isEmpty();
    assertThat(finder.find("gone", members)).contains(FAILED);
    remembered = remembered.without("gone");
    assertThat(finder.find("gone", members)).isEmpty();
  }

  @Test
  void manyJoinsShareOneRoundOfRequestsEvenIfPeersAreSilent() {
    NamesakeFinder finder = start(300);
    for (int i = 0; i < 1000; i++) {
      assertThat(finder.find("new" + i, members)).isEmpty();
    }
    assertThat(sent).isEqualTo(100);
    now += Duration.ofSeconds(5).toNanos();
    assertThat(finder.find("late", members)).isEmpty();
    assertThat(sent).isEqualTo(200);
  }
}
