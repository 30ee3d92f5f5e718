package io.github.serfhandler.catalog;

import io.github.serfhandler.problem.Reason;

/** The Serf tag that says why serf-handler does not run on a node. */
public final class StateTag {
  public static final String NAME = "serf_handler";

  /** The value from the beginning of a shutdown until the next boot. */
  public static final String SHUTDOWN = "shutdown";

  private static final String REMOVED = "removed";

  private StateTag() {}

  /**
   * Returns whether a node has announced its shutdown. The reason of a service arrives sooner than
   * the tag, and needs no space in the tags, but a node need not have services.
   */
  public static boolean isShuttingDown(Node node) {
    return SHUTDOWN.equals(node.tags().get(NAME))
        || node.services().stream()
            .anyMatch(one -> one.down() && one.decodedReason().code() == Reason.Code.SHUTDOWN);
  }

  /** Returns whether serf-handler was uninstalled on a node. */
  public static boolean isRemoved(Node node) {
    return REMOVED.equals(node.tags().get(NAME));
  }
}
