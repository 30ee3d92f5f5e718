package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;

/** Receives the events of a {@link MembershipPoller}, on its thread. Must not throw. */
public interface SnapshotListener {

  /** The agent answers, for the first time or again. */
  default void reached() {}

  /**
   * The agent does not answer.
   *
   * @param wasReachable true for the first failure after a success, false for each further try
   */
  default void lost(SerfException reason, boolean wasReachable) {}

  /**
   * The members were read. Called before each {@link #passed}, and before the files are written, so
   * that those who answer requests do not wait for the disk.
   */
  default void read(Snapshot snapshot) {}

  /**
   * The files were checked and updated. Called after each change of the members, and every few
   * seconds without one.
   */
  default void passed(PassResult result) {}
}
