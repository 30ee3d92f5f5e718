package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FreePort;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class ReconnectorTest {
  private final FakeAgent serf = FakeAgent.start();
  private final AtomicBoolean isOverloaded = new AtomicBoolean(true);
  private final Semaphore decisions = new Semaphore(0);
  private final AtomicLong now = new AtomicLong();

  /** With this many members, a node has no slot while gossip is overloaded. */
  private final GossipBudget budget =
      new GossipBudget(
          () -> {
            AgentStats stats = Budgets.stats(1_000_000, 0, isOverloaded.get() ? 5 : 0);
            decisions.release();
            return stats;
          },
          () -> now.addAndGet(Duration.ofSeconds(1).toNanos()),
          new Random(1));

  @AfterEach
  void stop() {
    serf.close();
  }

  @ParameterizedTest
  @CsvSource({"FAILED, join", "LEAVING, force-leave"})
  @Tag("slow")
  void broadcastsOnlyWhenTheBudgetAllowsIt(MemberStatus status, String command) throws Exception {
    InetAddress host = InetAddress.getLoopbackAddress();
    try (ServerSocket port = new ServerSocket(0, 50, host)) {
      Catalog catalog =
          Catalog.of(
              List.of(
                  new Member("self", host, FreePort.find(), Map.of(), MemberStatus.ALIVE),
                  new Member("web", host, port.getLocalPort(), Map.of(), status)));
      KnownNodes known = KnownNodes.NONE.next("self", catalog, false, 1);
      try (Reconnector reconnector =
          new Reconnector(
              Scheduler.SYSTEM,
              () -> known,
              () -> SerfClient.open(SerfClientOptions.builder().address(serf.address()).build()),
              Optional.empty(),
              budget,
              new RecordingLog())) {
        reconnector.read(new Snapshot("self", catalog, View.EMPTY, Map.of()));
        decisions.acquire(2); // The first round is complete when the second one asks.
        assertThat(serf.requests()).isEmpty();

        isOverloaded.set(false);
        assertThat(serf.awaitRequest(command, 1)).isNotNull();
      }
    }
  }
}
