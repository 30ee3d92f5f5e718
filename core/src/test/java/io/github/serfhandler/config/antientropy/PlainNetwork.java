package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.gossip.GossipBudget.Priority;
import java.util.List;

/** A network without a gossip budget, direct messages or archived tombstones. */
interface PlainNetwork extends GossipNetwork {
  @Override
  default long tryAcquire(Priority priority) {
    return 0;
  }

  @Override
  default boolean requestDigests(String product, byte[] digest) {
    return false;
  }

  @Override
  default boolean archivesDeletions() {
    return false;
  }

  @Override
  default void archive(String product, List<String> keys) {}
}
