package io.github.serfhandler.membership;

import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testkit.FakeAgent;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reads the tag of ephemeral nodes, and replays the event of {@code remove --failed}. */
@Timeout(60)
class FrozenEphemeralNodesTest {
  private final Message removal = SEVENTH.find("traffic/node_remove", "event", "m5\nm6");

  private static SerfClient client(FakeAgent serf) {
    return SerfClient.open(SerfClientOptions.builder().address(serf.address()).build());
  }

  @Test
  void readsTheTag() {
    assertThat(SEVENTH.members("traffic/members.json"))
        .filteredOn(member -> Node.isEphemeral(member))
        .extracting(Member::name)
        .containsExactlyInAnyOrder("m5", "m6");
  }

  @Test
  void removesSeveralNodesWithTheSameEvent() {
    try (FakeAgent serf = FakeAgent.start();
        SerfClient client = client(serf)) {
      NodeRemovals.announce(client, List.of("m5", "m6"));
      assertThat(serf.requests("event"))
          .singleElement()
          .extracting(event -> event.field("Name"), event -> event.field("Payload"))
          .containsExactly("node_remove", removal.bytes());
    }
  }

  @Test
  void forgetsAllNodesOfTheEvent() throws InterruptedException {
    BlockingQueue<String> forgotten = new LinkedBlockingQueue<>();
    try (FakeAgent serf = FakeAgent.start();
        NodeRemovals removals =
            new NodeRemovals(
                Scheduler.SYSTEM,
                () -> client(serf),
                Budgets.unlimited(),
                forgotten::add,
                System.getLogger("test"))) {
      removals.received(new UserEvent(1, "node_remove", removal.payload(), false));
      assertThat(List.of(forgotten.take(), forgotten.take())).containsExactlyInAnyOrder("m5", "m6");
    }
  }
}
