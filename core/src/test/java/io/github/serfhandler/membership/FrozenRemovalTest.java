package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testkit.FakeAgent;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Sends and receives the user event with which released nodes remove a node. */
@Timeout(60)
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "FIFTH")
class FrozenRemovalTest {
  private final Message frozen;

  FrozenRemovalTest(FrozenMessages release) {
    frozen = release.find("node_remove", "event", "m5");
  }

  private static SerfClient client(FakeAgent serf) {
    return SerfClient.open(SerfClientOptions.builder().address(serf.address()).build());
  }

  @Test
  void sendsTheSameEvent() {
    try (FakeAgent serf = FakeAgent.start();
        SerfClient client = client(serf)) {
      NodeRemovals.announce(client, "m5");
      assertThat(serf.requests("event"))
          .singleElement()
          .extracting(event -> event.field("Name"), event -> event.field("Payload"))
          .containsExactly("node_remove", frozen.bytes());
    }
  }

  @Test
  void forgetsTheNode() throws Exception {
    CompletableFuture<String> forgotten = new CompletableFuture<>();
    try (FakeAgent serf = FakeAgent.start();
        NodeRemovals removals =
            new NodeRemovals(
                Scheduler.SYSTEM,
                () -> client(serf),
                Budgets.unlimited(),
                forgotten::complete,
                System.getLogger("test"))) {
      removals.received(new UserEvent(1, "node_remove", frozen.payload(), false));
      assertThat(forgotten.get()).isEqualTo("m5");
    }
  }
}
