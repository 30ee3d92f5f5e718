package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.NodeRecords;
import java.lang.System.Logger.Level;
import java.nio.file.Path;

/**
 * The dependencies that all modules of one {@link Agent} share.
 *
 * @param connection the connection to the Serf agent, which stays open when the modules close
 * @param records the service records of the other nodes
 */
record Context(
    Settings settings,
    Workload workload,
    AgentConnection connection,
    DaemonState state,
    Timing timing,
    FileStore store,
    NodeRecords records) {
  /** Returns the logger whose topic is the package of a class. */
  static System.Logger log(Class<?> owner) {
    return System.getLogger(owner.getPackageName());
  }

  static void warn(String text) {
    Daemon.LOG.log(Level.WARNING, text);
  }

  Scheduler scheduler() {
    return state.scheduler();
  }

  SerfClient client() {
    return connection.client();
  }

  /** Opens another client, which the caller must close. */
  SerfClient newClient() {
    return Factories.client(settings);
  }

  Path confDir() {
    return settings.confDir();
  }

  StateFile stateFile(String name) {
    return new StateFile(store, confDir(), name, Daemon.LOG);
  }
}
