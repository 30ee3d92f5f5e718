package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to pull a product from another node instead of finding the differences by gossip.
 * Not thread-safe.
 *
 * <p>A gossip message repairs one key on all nodes, and a pull repairs all keys on one node. Gossip
 * is therefore used if few keys differ, and a pull if many do. A node with fewer keys than the
 * digest's sender pulls soon. Any other node waits, so that the sender can pull from a node that
 * has this state. After a pull that had no effect, gossip is used for a while.
 */
final class PullScheduler {
  /** Number of different prefixes in a message that indicates many keys. */
  private static final int MANY = 4;

  private static final long NEVER = Long.MAX_VALUE;
  private static final long SECOND = 1_000_000_000L;

  /** How long a pull may run before anything else is tried. */
  private static final long PULL_TIME = 10 * SECOND;

  /** How long only gossip is used after a pull that had no effect. */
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
   * Returns whether a difference is left to a pull, and schedules one if necessary.
   *
   * @param other the node with different data
   * @param all that node's sum of all keys; null if it was not sent
   * @param mine the local sum of all keys
   * @param more how many more keys the other node has, as far as known; negative if it has fewer
   * @param different the number of prefixes that differ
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
    // All nodes with fewer keys need a pull, so spread them out. Among the other nodes, one pull is
    // enough.
    at =
        behind
            ? now + delays.uniformDelay(2 * delays.window())
            : now + 4 * delays.window() + delays.biasedDelay();
    return true;
  }

  /** Handles a digest that is equal to the local data. */
  void onEqualDigest(KeySum mine, long now) {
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
