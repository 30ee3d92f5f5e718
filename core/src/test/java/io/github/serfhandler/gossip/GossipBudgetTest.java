package io.github.serfhandler.gossip;

import static io.github.serfhandler.gossip.GossipBudget.CLUSTER_BURST;
import static io.github.serfhandler.gossip.GossipBudget.CLUSTER_RATE;
import static io.github.serfhandler.gossip.GossipBudget.Priority.BACKGROUND;
import static io.github.serfhandler.gossip.GossipBudget.Priority.PROMPT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.testing.Budgets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class GossipBudgetTest {
  private static final long SECOND = 1_000_000_000L;

  private final SplittableRandom random = new SplittableRandom(1);
  private final Map<String, String> serf = new HashMap<>(Budgets.stats(10, 0, 0).section("serf"));
  private boolean isAgentDown;
  private int reads;

  /** Overflows during the tests, as {@link System#nanoTime} may. */
  private long now = Long.MAX_VALUE - 100 * SECOND;

  @ParameterizedTest
  @CsvSource({"1, 1", "3, 1", "60, 1", "60, 3", "1000, 1"})
  void allNodesTogetherUseTheClusterRate(int nodes, int messages) {
    serf.put("members", "" + nodes);
    int sent = 0;
    for (int i = 0; i < nodes; i++) {
      sent += send(budget(), BACKGROUND, messages, 600);
    }
    assertThat(sent).isCloseTo(CLUSTER_BURST + 600 * CLUSTER_RATE, withinPercentage(5));
  }

  @Test
  void idleNodesSaveNoCredit() {
    serf.put("members", "1000");
    int sent = 0;
    for (int i = 0; i < 1000; i++) {
      GossipBudget budget = budget();
      now += 86_400 * SECOND;
      sent += send(budget, BACKGROUND, 1, 0);
    }
    assertThat(sent).isBetween(CLUSTER_BURST / 2, 2 * CLUSTER_BURST);
  }

  @Test
  void askingOftenGainsNothing() {
    serf.put("members", "100");
    GossipBudget budget = budget();
    int sent = 0;
    for (int i = 0; i < 5000; i++) {
      sent += send(budget, BACKGROUND, 1, 0);
      now += SECOND / 10;
    }
    assertThat(sent).isBetween(10, 11);
  }

  @ParameterizedTest
  @CsvSource({"failed, 200", "left, 400"})
  void onlyMembersThatLeftGiveUpTheirShare(String status, int expected) {
    serf.put(status, "5");
    assertThat(send(budget(), BACKGROUND, 1, 1000)).isCloseTo(expected, withinPercentage(2));
  }

  @Test
  void promptMessagesNeedNoSlot() {
    GossipBudget budget = budget();
    assertThat(send(budget, BACKGROUND, 1, 0)).isPositive();
    assertThat(budget.tryAcquire(PROMPT, 1)).isZero();
  }

  @ParameterizedTest
  @EnumSource(Priority.class)
  void overloadLeavesAnEighthOfTheSlots(Priority priority) {
    serf.put("health_score", "2");
    assertThat(send(budget(), priority, 1, 8000)).isCloseTo(200, withinPercentage(20));
  }

  @ParameterizedTest
  @CsvSource({"event_queue, 20", "query_queue, 20", "intent_queue, 20", "health_score, 1"})
  void reportsOverloadWhileAStatisticExceedsItsLimit(String name, int limit) {
    GossipBudget budget = budget();
    serf.put(name, "" + (limit + 1));
    budget.readStats();
    assertThat(budget.isOverloaded()).isTrue();
    assertThat(budget.problems()).hasSize(1);

    serf.put(name, "" + limit);
    budget.readStats();
    assertThat(budget.isOverloaded()).isFalse();
    assertThat(budget.problems()).isEmpty();
  }

  @Test
  void aNodeWithoutAlivePeersIsNotOverloaded() {
    serf.putAll(Map.of("failed", "4", "left", "5", "event_queue", "100"));
    GossipBudget budget = budget();
    budget.readStats();
    assertThat(budget.isOverloaded()).isFalse();
  }

  @Test
  void toleratesMissingStatistics() {
    serf.clear();
    assertThat(budget().tryAcquire(BACKGROUND, 1)).isZero();
  }

  @Test
  void reusesRecentStatistics() {
    assertThat(send(budget(), BACKGROUND, 1, 0)).isPositive();
    assertThat(reads).isOne();
  }

  @ParameterizedTest
  @EnumSource(Priority.class)
  void permitsNothingWhileTheSerfAgentIsDown(Priority priority) {
    GossipBudget budget = budget();
    isAgentDown = true;
    assertThat(budget.tryAcquire(priority, 1)).isPositive();
    isAgentDown = false;
    assertThat(budget.tryAcquire(priority, 1)).isZero();
  }

  private GossipBudget budget() {
    return new GossipBudget(this::stats, () -> now, random.split());
  }

  private AgentStats stats() {
    if (isAgentDown) {
      throw new SerfClosedException("closed", /* retrySafe= */ true, null);
    }
    reads++;
    return new AgentStats(Map.of("serf", serf));
  }

  /** Returns how many messages the budget permits in a period. */
  private int send(GossipBudget budget, Priority priority, int messages, int seconds) {
    long end = now + seconds * SECOND;
    int sent = 0;
    while (true) {
      long wait = budget.tryAcquire(priority, messages);
      if (wait > end - now) {
        return sent;
      }
      sent += wait == 0 ? messages : 0;
      now += wait;
    }
  }

  /** For example, the first node of a cluster has been alone for a day. */
  @Test
  void oldMessagesInTheQueueAreNoOverload() {
    AtomicLong time = new AtomicLong();
    Map<String, String> serf = new HashMap<>(Budgets.stats(2, 1440, 0).section("serf"));
    serf.putAll(Map.of("event_time", "1440", "query_time", "1", "member_time", "2"));
    GossipBudget tested =
        new GossipBudget(() -> new AgentStats(Map.of("serf", serf)), time::get, new Random(1));
    tested.readStats();
    assertThat(tested.isOverloaded()).isFalse();
    serf.put("event_time", "1470");
    tested.readStats();
    assertThat(tested.isOverloaded()).isTrue();
    for (int i = 0; i < 2; i++) {
      time.addAndGet(Duration.ofSeconds(31).toNanos());
      tested.readStats();
    }
    assertThat(tested.isOverloaded()).isFalse();
  }
}
