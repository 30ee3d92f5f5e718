package io.github.serfhandler.service.replication;

import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Schedules a query that is gossiped to the whole cluster, and that all nodes may need at the same
 * moment. The first query waits for a random delay, and repetitions back off up to an hour and
 * count as background work. Confined to one thread. All times are those of {@link System#nanoTime}.
 */
final class ClusterQueryTimer {
  private final Backoff backoff = new Backoff(Duration.ofSeconds(1), Duration.ofHours(1));

  /** When the next query is due; null while no query is needed. */
  private @Nullable Long due;

  private final GossipBudget budget;

  ClusterQueryTimer(GossipBudget budget) {
    this.budget = budget;
  }

  /**
   * Returns whether to send the query now, and if so, schedules its repetition.
   *
   * @param maxDelay the upper bound of the random delay
   */
  boolean tryStart(long now, Duration maxDelay) {
    long delay = ThreadLocalRandom.current().nextLong(maxDelay.toNanos() + 1);
    if (due == null) {
      due = now + delay;
    }
    if (due - now > 0) {
      return false;
    }
    long wait = budget.tryAcquire(backoff.isReset() ? Priority.PROMPT : Priority.BACKGROUND, 1);
    if (wait > 0) {
      due = now + wait + delay;
      return false;
    }
    due = now + backoff.next().toNanos() + delay;
    return true;
  }

  /** Returns whether the first query is still waiting for its random delay. */
  boolean isDelayingFirst() {
    return due != null && backoff.isReset();
  }

  /** Returns the nanoseconds until the next query; {@link Long#MAX_VALUE} if none is needed. */
  long dueIn(long now) {
    return due == null ? Long.MAX_VALUE : due - now;
  }

  /** Notes that the query is no longer needed. */
  void reset() {
    due = null;
    backoff.reset();
  }
}
