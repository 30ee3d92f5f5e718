package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;

/**
 * Receives cluster snapshots from a {@link SnapshotPipeline}. {@link #passed} runs on the thread
 * that writes the files. All other methods run on the thread that builds the snapshots, and must
 * not block or touch a file. No method may throw.
 */
public interface SnapshotListener {

  /** Called when the Serf agent responds for the first time or after an outage. */
  default void reached() {}

  /**
   * Called when the Serf agent does not respond.
   *
   * @param wasReachable true for the first failure after a success, false for each failed retry
   */
  default void lost(SerfException reason, boolean wasReachable) {}

  /** Receives each snapshot while the Serf agent responds, before the files are written. */
  default void read(Snapshot snapshot) {}

  /**
   * Receives each snapshot while the Serf agent does not respond. It has the last known members,
   * and the current states of this node's own services.
   */
  default void readDuringOutage(Snapshot snapshot) {}

  /**
   * Called when the files have been checked and updated: after a change, and otherwise every few
   * seconds. While the disk is slow, snapshots are skipped.
   */
  default void passed(PassResult result) {}
}
