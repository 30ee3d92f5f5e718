package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.util.WorkerThread;
import java.util.List;

/** Answers at one port of {@link NetworkServices}. Its methods must not wait. */
interface PortService extends SnapshotListener, Replica.Listener, AutoCloseable {
  /** Gets a user event of the cluster. */
  default void received(UserEvent event) {}

  /** Reads changed files again; returns the nanoseconds until the next time. */
  default long refresh() {
    return WorkerThread.NEVER;
  }

  /** Returns what is wrong with it. Any thread may ask. */
  default List<Problem> problems() {
    return List.of();
  }

  @Override
  void close();
}
