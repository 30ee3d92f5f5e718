package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to fetch a product from another node instead of searching differences by gossip. Not
 * thread-safe.
 *
 * <p>A gossip message repairs a key on all nodes, a pull repairs one node, so few keys use gossip
 * and many a pull. A node with fewer keys than the sender pulls soon. Otherwise it waits, so that
 * the sender can pull from nodes with this state. After a pull without effect gossip is used for a
 * while.
 */
final class PullScheduler {
  /** Number of different prefixes in a message that indicates many keys. */
  private static final int MANY = 4;

  private static final long NEVER = Long.MAX_VALUE;
  private static final long SECOND = 1_000_000_000L;

  /** Time for a pull before anything else is tried. */
  private static final long PULL_TIME = 10 * SECOND;

  /** Time without another pull after one without effect. */
  private static final long GOSSIP_TIME = 120 * SECOND;

  private final String product;
  private final GossipSender sender;
  private long at = NEVER;
  private String node = "";
  private @Nullable KeySum theirs;
  private boolean behind;
  private long triedAt = NEVER;
  private KeySum triedWith = KeySum.NONE;

  PullScheduler(String product, GossipSender sender) {
    this.product = product;
    this.sender = sender;
  }

  /** Returns the time of the next {@link #run}. */
  long next() {
    return at;
  }

  /**
   * Returns whether a pull resolves a difference; schedules one if necessary.
   *
   * @param other the node with different data
   * @param all its sum of all keys; null if not sent
   * @param mine the local sum of all keys
   * @param more number of keys that the other node has more, as far as known; negative for fewer
   * @param different number of different prefixes
   */
  boolean resolves(
      String other, @Nullable KeySum all, KeySum mine, long more, int different, long now) {
    GossipNetwork network = sender.network;
    if (other.isEmpty() || other.equals(network.self()) || !network.canPull(other)) {
      return false;
    }
    long tried = triedAt == NEVER ? NEVER : now - triedAt;
    if (at != NEVER || tried < PULL_TIME) {
      return true;
    }
    boolean few = Math.abs(more) <= AntiEntropySettings.LEAF && different < MANY;
    if (few || (tried < GOSSIP_TIME && triedWith.equals(mine))) {
      return false;
    }
    ResponseDelays delays = sender.delays();
    node = other;
    theirs = all;
    behind = more > 0;
    // Nodes with fewer keys all need a pull: spread them. Of the others, one is enough.
    at =
        behind
            ? now + delays.alone(2 * delays.window())
            : now + 4 * delays.window() + delays.among();
    return true;
  }

  /** Handles a digest that is equal to the local data. */
  void equal(KeySum mine, long now) {
    if (at != NEVER && !behind) {
      finish(mine, now);
    }
  }

  /** Starts a pull if it is time. */
  void run(KeySum mine, long now) {
    if (now < at) {
      return;
    }
    if (mine.equals(theirs)) {
      at = NEVER;
      return;
    }
    finish(mine, now);
    sender.network.pull(product, node);
  }

  private void finish(KeySum mine, long now) {
    at = NEVER;
    triedAt = now;
    triedWith = mine;
  }
}
