package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import java.util.List;

/**
 * Sends the messages of {@link AntiEntropy}, on that object's thread. Implementations must not call
 * back into it. They log and count failures, which have the same effect as messages lost in gossip.
 */
public interface GossipNetwork {
  /** Broadcasts the user event {@code config_digest} with this payload, not coalesced. */
  void digest(byte[] payload);

  /**
   * Broadcasts the local revision of a key as {@code config_updated} or {@code config_deleted}.
   * Does nothing if the key has been removed.
   */
  void repair(String product, String key);

  /** Asks for permission to broadcast one message; see {@link GossipBudget#tryAcquire}. */
  long tryAcquire(Priority priority);

  /**
   * Sends this node's digest of a product directly to a few nodes, to request theirs. Returns false
   * if there are none to ask. Responses are reported through {@link
   * AntiEntropy#directDigestReceived}.
   */
  boolean requestDigests(String product, byte[] digest);

  /** Returns whether this node can pull from another one. The name comes from the network. */
  boolean canPull(String node);

  /**
   * Starts to fetch newer keys of a product from a node, in the background. Results are reported
   * through {@link AntiEntropy#stored}.
   */
  void pull(String product, String node);

  /** Returns the name of this node if it serves pulls, else {@code ""}. */
  String self();

  /**
   * Returns whether this node has archived tombstones. {@link AntiEntropy} does not see those, but
   * an older update of such a key has no effect here and restores the tombstone.
   */
  boolean archivesDeletions();

  /**
   * Archives tombstones that another node has archived. The result is reported through {@link
   * AntiEntropy#removed}.
   */
  void archive(String product, List<String> keys);
}
