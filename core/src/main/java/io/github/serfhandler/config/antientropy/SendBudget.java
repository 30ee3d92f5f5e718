package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.util.RateLimiter;

/**
 * Limits the rate of messages. Not thread-safe. There are three limits:
 *
 * <ul>
 *   <li>The node's own messages are at least 1/rate apart.
 *   <li>A small token bucket, filled with the rate, counts own messages and those of all other
 *       nodes, so that the whole fleet stays within the capacity of gossip. After a long wait a
 *       node may send one message nevertheless; otherwise one permanent sender would block all
 *       others.
 *   <li>Changes that only this node knows are not held up by the messages of others. After a pause,
 *       {@link #NEWS_AT_ONCE} may be sent at once, then the rate.
 * </ul>
 */
final class SendBudget {
  private static final long SECOND = 1_000_000_000L;

  /**
   * Capacity of the bucket in seconds. Small, because the messages of others count only after their
   * delay.
   */
  private static final double BURST = 0.25;

  /** Maximum deficit in seconds: the effect of a flood ends after this time. */
  private static final double DEBT = 2;

  /** Minimum wait, plus two delays, before a message may be sent despite an empty bucket. */
  private static final long MIN_WAIT = 4 * SECOND;

  /** Gossip carries so many in its next rounds. */
  private static final int NEWS_AT_ONCE = 16;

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
    this.news = RateLimiter.every(gap, NEWS_AT_ONCE, /* maxDebt= */ 0, longAgo);
  }

  /** Counts a message of another node. */
  void received(long now) {
    shared.add(1, now);
  }

  /** Counts an own message. */
  void sent(long now) {
    shared.add(1, now);
    ownAt = now + gap;
    waitingSince = Long.MAX_VALUE;
  }

  /** Counts a change, besides {@link #sent}. */
  void sentNews(long now) {
    news.add(1, now);
  }

  /** Returns when the next change may be sent. */
  long newsAt() {
    return news.readyAt();
  }

  /** Returns when the limit for own messages allows the next one. */
  long ownAt() {
    return ownAt;
  }

  /**
   * Returns when the bucket allows a message; {@code now} if it does.
   *
   * @param delays those of the fleet; in larger ones each node waits longer, so that all nodes that
   *     send despite an empty bucket use half of the rate together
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
      maxWait = least / 2 + delays.alone(least);
    } else if (now - waitingSince >= maxWait) {
      return now;
    }
    return shared.readyAt() + 1;
  }
}
