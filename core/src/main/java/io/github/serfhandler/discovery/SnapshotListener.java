package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;

/** Receives cluster snapshots from a {@link MembershipPoller}, on its thread. Must not throw. */
public interface SnapshotListener {

  /** Called when the Serf agent responds for the first time or after an outage. */
  default void reached() {}

  /**
   * Called when the Serf agent does not respond.
   *
   * @param wasReachable true for the first failure after a success, false for each failed retry
   */
  default void lost(SerfException reason, boolean wasReachable) {}

  /**
   * Receives the snapshot of a pass. Called before each {@link #passed} and before the files are
   * written, so that listeners that serve requests do not wait for disk I/O.
   */
  default void read(Snapshot snapshot) {}

  /**
   * Called when the files have been checked and updated: after each membership change, and
   * otherwise every few seconds.
   */
  default void passed(PassResult result) {}
}
