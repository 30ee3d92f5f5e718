package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.WorkerThread;
import java.util.List;

/** The HTTP API or DNS server, as {@link NetworkServices} runs it. Methods must not block. */
interface PortService extends SnapshotListener, Replica.Listener, AutoCloseable {
  /** A service that does nothing. */
  PortService CLOSED = () -> {};

  /** Receives a Serf user event. */
  default void received(UserEvent event) {}

  /** Applies the settings, and closes only the listeners whose address has changed. */
  default void apply(Settings settings) {}

  /** Returns the part of this service that receives snapshots and events. */
  default PortService listener() {
    return this;
  }

  /**
   * Opens missing listeners, rereads changed files, and returns the nanoseconds until the next
   * refresh.
   */
  default long refresh() {
    return WorkerThread.NEVER;
  }

  /** Returns this service's problems. Thread-safe. */
  default List<Problem> problems() {
    return List.of();
  }

  /** Returns a stable name for each address that cannot be opened. Thread-safe. */
  default List<String> failedAddresses() {
    return List.of();
  }

  @Override
  void close();
}
