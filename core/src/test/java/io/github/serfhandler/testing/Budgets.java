package io.github.serfhandler.testing;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.gossip.GossipBudget;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/** Creates gossip budgets for tests. */
public final class Budgets {
  private Budgets() {}

  /** Returns a budget whose clock runs so fast that it never delays a message. */
  public static GossipBudget unlimited() {
    AtomicLong now = new AtomicLong();
    return new GossipBudget(
        () -> stats(1, 0, 0), () -> now.addAndGet(Duration.ofMinutes(1).toNanos()), new Random(1));
  }

  /** Returns the statistics of a Serf agent whose members are all alive. */
  public static AgentStats stats(int members, long queued, int healthScore) {
    return new AgentStats(
        Map.of(
            "serf",
            Map.of(
                "members",
                "" + members,
                "failed",
                "0",
                "left",
                "0",
                "event_queue",
                "" + queued,
                "query_queue",
                "0",
                "intent_queue",
                "0",
                "health_score",
                "" + healthScore)));
  }
}
