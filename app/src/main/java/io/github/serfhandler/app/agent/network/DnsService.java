package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.network.dns.DnsServer;
import io.github.serfhandler.network.dns.DnsSettings;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Runs a DNS server for each of {@code dns.listen} and {@code dns.bridge}. An address that cannot
 * be opened does not affect the other one. Thread-safe, except that {@link #apply}, {@link
 * #refresh} and {@link #close} must not run concurrently.
 */
final class DnsService implements PortService {
  private static final List<Setting<InetSocketAddress>> ADDRESSES =
      List.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE);

  private final Scheduler scheduler;
  private final NetworkServices network;
  private final Map<Setting<InetSocketAddress>, Opener> openers = new ConcurrentHashMap<>();
  private final Map<Setting<InetSocketAddress>, DnsServer> servers = new ConcurrentHashMap<>();
  private Settings settings = Settings.defaults();

  /** Creates the service without opening its ports. */
  DnsService(Scheduler scheduler, NetworkServices network) {
    this.scheduler = scheduler;
    this.network = network;
    network.metrics.source(
        "dns",
        sink ->
            sink.counter(
                "serf_handler_dns_queries_total",
                "Number of DNS queries received, including invalid ones.",
                queries()));
  }

  private long queries() {
    return servers.values().stream().mapToLong(DnsServer::queries).sum();
  }

  @Override
  public void apply(Settings next) {
    for (Setting<InetSocketAddress> listen : ADDRESSES) {
      DnsServer server = servers.get(listen);
      if (!next.get(listen).equals(settings.get(listen))) {
        Optional.ofNullable(servers.remove(listen)).ifPresent(DnsServer::close);
        openers.remove(listen);
        next.get(listen).ifPresent(address -> openers.put(listen, new Opener(listen)));
      } else if (server != null) {
        server.configure(options(next, listen, server.address()));
      }
    }
    settings = next;
  }

  @Override
  public long refresh() {
    long next = WorkerThread.NEVER;
    for (Map.Entry<Setting<InetSocketAddress>, Opener> each : openers.entrySet()) {
      next = Math.min(next, each.getValue().open(settings, () -> start(each.getKey())));
    }
    return next;
  }

  private void start(Setting<InetSocketAddress> setting) throws IOException {
    InetSocketAddress address = LocalPorts.resolve(settings.value(setting));
    if (address.isUnresolved()) {
      throw new IOException("unknown host; check " + setting);
    }
    DnsServer server =
        DnsServer.start(
            scheduler,
            options(settings, setting, address),
            () -> network.latest,
            network.sockets,
            network.opening,
            NetworkServices.LOG);
    server.onServiceRequested(network.clusterMonitor.reach()::recordLookup);
    servers.put(setting, server);
    NetworkServices.LOG.log(Level.INFO, "DNS server listening at " + settings.text(setting));
  }

  private static DnsSettings options(
      Settings settings, Setting<InetSocketAddress> listen, InetSocketAddress address) {
    return new DnsSettings(
        address,
        settings.value(SettingsTable.DNS_DOMAIN),
        settings.value(SettingsTable.DNS_TTL),
        settings.value(SettingsTable.DNS_NODE_TTL),
        settings.value(SettingsTable.DNS_A_RECORD_LIMIT),
        /* refusesUnknownAddresses= */ listen.equals(SettingsTable.DNS_BRIDGE));
  }

  @Override
  public List<Problem> problems() {
    return openers.values().stream().flatMap(opener -> opener.problems().stream()).toList();
  }

  @Override
  public List<String> failedAddresses() {
    return openers.values().stream().flatMap(Opener::failedAddress).toList();
  }

  @Override
  public void close() {
    servers.values().forEach(DnsServer::close);
  }
}
