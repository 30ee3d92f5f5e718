package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.haproxy.HaproxyUpdater;
import io.github.serfhandler.schedule.Poller;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** Polls HAProxy's runtime socket and the status file of the daemon. Immutable. */
record HaproxyReadiness(AgentClient daemon) implements HaproxySetup.Readiness {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** HAProxy starts a worker with a file only after it has bound all addresses in the file. */
  @Override
  public boolean isLoaded(HaproxySettings haproxy, Path file) throws InterruptedException {
    try {
      return new HaproxyUpdater(haproxy).at(file).runsCurrentFile();
    } catch (LiveUpdateException e) {
      return false;
    }
  }

  @Override
  public boolean hasCurrentSettings() {
    return daemon.hasLoaded(SettingsLoader.DEFAULT_FILE);
  }

  @Override
  public boolean await(Poller.Condition<IOException> condition)
      throws IOException, InterruptedException {
    return new Poller(TIMEOUT, POLL_INTERVAL).await(condition);
  }
}
