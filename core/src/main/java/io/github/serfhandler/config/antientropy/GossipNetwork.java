package io.github.serfhandler.config.antientropy;

import java.util.List;

/**
 * Sends the messages of {@link AntiEntropy}, on its thread. Implementations must not call it back.
 * They log and count failures, which have the same effect as messages lost by gossip.
 */
public interface GossipNetwork {
  /** Broadcasts the user event {@code config_digest} with this payload, not coalesced. */
  void digest(byte[] payload);

  /**
   * Broadcasts the local revision of a key as {@code config_updated} or {@code config_deleted};
   * does nothing if there is none any more.
   */
  void repair(String product, String key);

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
   * Returns whether this node has archived deletions: {@link AntiEntropy} does not know them any
   * more, but an older update of such a key has no effect here, and brings the deletion back.
   */
  default boolean archivesDeletions() {
    return false;
  }

  /**
   * Archives deletions, as another node has done. The result is reported through {@link
   * AntiEntropy#removed}.
   */
  default void archive(String product, List<String> keys) {}
}
