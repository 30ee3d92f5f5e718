package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.dns.DnsClient;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Waits until the daemon works with the current content of its settings file. */
record DaemonReadiness(Path file) {
  private static final Duration RELOAD_TIMEOUT = Duration.ofMinutes(1);

  /** Shorter, because during a switch nothing serves the clients meanwhile. */
  private static final Duration PORT_TIMEOUT = Duration.ofSeconds(20);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  void awaitSettings() throws InterruptedException {
    AgentClient daemon = new AgentClient(SettingsEditor.load(file));
    await(
        RELOAD_TIMEOUT,
        () -> {
          if (!daemon.hasLoaded(file)) {
            throw new IOException("it has not applied the new settings");
          }
        });
  }

  /**
   * Waits until serf-handler, and no other program, responds at the API's and these DNS addresses.
   */
  void awaitPorts(List<InetSocketAddress> dns) throws InterruptedException {
    Settings settings = SettingsEditor.load(file);
    String ownName = "ns." + settings.value(SettingsTable.DNS_DOMAIN);
    await(
        PORT_TIMEOUT,
        () -> {
          ApiClient unusedPort = RegistrationCopier.connect(settings);
          JsonObject unused = ApiClient.ofDaemon(settings).object("/v1/agent/self");
          for (InetSocketAddress address : dns) {
            if (new DnsClient(Listeners.reachable(address)).addresses(ownName).isEmpty()) {
              throw new IOException("another program serves DNS at " + Addresses.text(address));
            }
          }
        });
  }

  private static void await(Duration timeout, Findings.Inspection attempt)
      throws InterruptedException {
    Poller poller = new Poller(timeout, POLL_INTERVAL);
    while (true) {
      try {
        attempt.run();
        return;
      } catch (IOException e) {
        if (!poller.awaitRetry()) {
          throw new FailedException(
              "serf-handler is not ready: %s; see: journalctl -u serf-handler"
                  .formatted(FailedException.describe(e)),
              e);
        }
      }
    }
  }
}
