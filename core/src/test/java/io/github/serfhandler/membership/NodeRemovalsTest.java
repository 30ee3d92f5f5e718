package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class NodeRemovalsTest {
  private static final FakeMember WEB = FakeMember.named("web").withAddr("10.0.0.1");
  private static final FakeMember SUCCESSOR = FakeMember.named("new").withAddr("10.0.0.1");

  private final BlockingQueue<String> forgotten = new LinkedBlockingQueue<>();
  private final FakeAgent serf = FakeAgent.start();
  private final NodeRemovals removals =
      new NodeRemovals(
          Scheduler.SYSTEM,
          () -> SerfClient.open(SerfClientOptions.builder().address(serf.address()).build()),
          Budgets.unlimited(),
          forgotten::add,
          System.getLogger("test"));
  private int passes;

  @AfterEach
  void stop() {
    removals.close();
    serf.close();
  }

  private void receive(String names) {
    removals.received(
        new UserEvent(1, NodeRemovals.EVENT, Payload.of(names.getBytes(UTF_8)), false));
  }

  /** Sets the members, and waits for a pass, which forgets a name that is not among them. */
  private void show(FakeMember... members) throws InterruptedException {
    serf.members(members);
    String marker = "unknown" + passes++;
    receive(marker);
    assertThat(forgotten.take()).isEqualTo(marker);
  }

  @Test
  @Tag("slow")
  void keepsANodeThatFailsAfterAnOldEventUntilItIsRemovedAgain() throws Exception {
    serf.members(WEB);
    receive("web");
    show(WEB);
    show(WEB.withStatus("failed"));
    show(WEB.withStatus("failed"));
    assertThat(serf.requests("force-leave")).isEmpty();
    receive("web");
    assertThat(serf.awaitRequest("force-leave", 1).field("Node")).isEqualTo("web");
  }

  @Test
  @Tag("slow")
  void removesAFormerNameThatFailsAfterTheEvent() throws Exception {
    serf.members(WEB);
    receive("web");
    show(WEB);
    serf.members(WEB.withStatus("failed"), SUCCESSOR);
    assertThat(serf.awaitRequest("force-leave", 1).field("Node")).isEqualTo("web");
  }

  @Test
  @Tag("slow")
  void forgetsANodeThatLeavesAfterTheEvent() throws Exception {
    serf.members(WEB);
    receive("web");
    show(WEB);
    serf.members(WEB.withStatus("left"));
    assertThat(forgotten.take()).isEqualTo("web");
  }
}
