package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.network.dns.DnsServer;
import io.github.serfhandler.network.dns.DnsSettings;
import io.github.serfhandler.network.metrics.Metrics;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.util.function.Consumer;

/** Runs the daemon's DNS server and passes each snapshot to it. Thread-safe. */
final class DnsService implements PortService {
  private final DnsServer server;

  private DnsService(DnsServer server) {
    this.server = server;
  }

  /**
   * Opens the port and starts serving.
   *
   * @param asked receives the name of each service that is queried
   */
  static DnsService start(Settings settings, Metrics metrics, Consumer<String> asked)
      throws IOException {
    InetSocketAddress listen = settings.value(SettingsTable.DNS_LISTEN);
    InetSocketAddress address = new InetSocketAddress(listen.getHostString(), listen.getPort());
    if (address.isUnresolved()) {
      throw new IOException("unknown host; check dns.listen");
    }
    DnsServer server =
        DnsServer.start(
            new DnsSettings(
                address,
                settings.value(SettingsTable.DNS_DOMAIN),
                settings.value(SettingsTable.DNS_TTL),
                settings.value(SettingsTable.DNS_NODE_TTL)),
            NetworkServices.LOG);
    server.onServiceRequested(asked);
    NetworkServices.LOG.log(
        Level.INFO, "DNS server listening at " + settings.text(SettingsTable.DNS_LISTEN));
    metrics.source(
        "dns",
        sink ->
            sink.counter(
                "serf_handler_dns_queries_total",
                "Number of DNS queries received, including invalid ones.",
                server.queries()));
    return new DnsService(server);
  }

  @Override
  public void read(Snapshot next) {
    server.updateSnapshot(next);
  }

  @Override
  public void close() {
    server.close();
  }
}
