package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.util.RateLimiter;

/**
 * Limits the rate of anti-entropy messages. Not thread-safe. There are three limits:
 *
 * <ul>
 *   <li>The node's own messages are at least 1/rate apart.
 *   <li>A small token bucket, refilled at the rate, is charged for the messages of all nodes, so
 *       that the whole cluster stays within the capacity of gossip. After a long wait, a node may
 *       send one message anyway; otherwise one constant sender would block all others.
 *   <li>Changes that only this node has are not delayed by the messages of others. After an idle
 *       period, a burst of {@link #CHANGE_BURST} is allowed, and then the rate applies.
 * </ul>
 */
final class SendBudget {
  private static final long SECOND = 1_000_000_000L;

  /**
   * The capacity of the bucket, in seconds at the rate. It is small because the messages of other
   * nodes are only charged when they arrive.
   */
  private static final double BURST = 0.25;

  /** Maximum deficit in seconds: the effect of a flood ends after this time. */
  private static final double DEBT = 2;

  /**
   * Minimum wait before a message may be sent despite an empty bucket. Two response windows are
   * added to it.
   */
  private static final long MIN_WAIT = 4 * SECOND;

  /** The burst size for local changes, which gossip can carry in its next few rounds. */
  private static final int CHANGE_BURST = 16;

  private final long gap;
  private final RateLimiter shared;
  private final RateLimiter news;
  private long ownAt = Long.MIN_VALUE;
  private long waitingSince = Long.MAX_VALUE;
  private long maxWait;

  SendBudget(int rate) {
    long longAgo = Long.MIN_VALUE / 2;
    this.gap = SECOND / rate;
    this.shared = RateLimiter.every(gap, Math.max(1, rate * BURST), rate * DEBT, longAgo);
    this.news = RateLimiter.every(gap, CHANGE_BURST, /* maxDebt= */ 0, longAgo);
  }

  /** Counts a message of another node. */
  void received(long now) {
    shared.add(1, now);
  }

  /** Counts a message of this node. */
  void sent(long now) {
    shared.add(1, now);
    ownAt = now + gap;
    waitingSince = Long.MAX_VALUE;
  }

  /** Counts the broadcast of a local change, in addition to {@link #sent}. */
  void sentChange(long now) {
    news.add(1, now);
  }

  /** Returns when the next local change may be sent. */
  long nextChangeAt() {
    return news.readyAt();
  }

  /** Returns when the limit on this node's own messages allows the next one. */
  long ownAt() {
    return ownAt;
  }

  /**
   * Returns when the bucket allows a message; {@code now} if it already does.
   *
   * @param delays the cluster's response delays. In a larger cluster each node waits longer, so
   *     that all nodes that send despite an empty bucket together use half of the rate
   */
  long sharedAt(long now, ResponseDelays delays) {
    if (shared.waitAt(now) == 0) {
      waitingSince = Long.MAX_VALUE;
      return now;
    }
    if (waitingSince == Long.MAX_VALUE) {
      waitingSince = now;
      long together = 2 * gap * delays.nodes();
      long least = Math.max(together, MIN_WAIT + 2 * delays.window());
      maxWait = least / 2 + delays.uniformDelay(least);
    } else if (now - waitingSince >= maxWait) {
      return now;
    }
    return shared.readyAt() + 1;
  }
}
