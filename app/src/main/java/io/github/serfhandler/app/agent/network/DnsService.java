package io.github.serfhandler.app.agent.network;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.network.dns.DnsServer;
import io.github.serfhandler.network.dns.DnsSettings;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs a DNS server for each of {@code dns.listen} and {@code dns.bridge}, and passes each snapshot
 * to them. An address that cannot be opened does not affect the other one. Thread-safe, except that
 * {@link #refresh} and {@link #close} must not run concurrently.
 */
final class DnsService implements PortService {
  private final Scheduler scheduler;
  private final Settings settings;
  private final Consumer<String> asked;
  private final Map<Setting<InetSocketAddress>, Opener> openers = new LinkedHashMap<>();

  @GuardedBy("this")
  private final List<DnsServer> servers = new ArrayList<>();

  @GuardedBy("this")
  private @Nullable Snapshot latest;

  /**
   * Creates the service without opening its ports.
   *
   * @param asked receives the name of each service that is queried
   */
  DnsService(Scheduler scheduler, Settings settings, Metrics metrics, Consumer<String> asked) {
    this.scheduler = scheduler;
    this.settings = settings;
    this.asked = asked;
    for (Setting<InetSocketAddress> listen :
        List.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE)) {
      if (settings.get(listen).isPresent()) {
        openers.put(listen, new Opener(listen));
      }
    }
    metrics.source(
        "dns",
        sink ->
            sink.counter(
                "serf_handler_dns_queries_total",
                "Number of DNS queries received, including invalid ones.",
                queries()));
  }

  private synchronized long queries() {
    return servers.stream().mapToLong(DnsServer::queries).sum();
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
            new DnsSettings(
                address,
                settings.value(SettingsTable.DNS_DOMAIN),
                settings.value(SettingsTable.DNS_TTL),
                settings.value(SettingsTable.DNS_NODE_TTL),
                settings.value(SettingsTable.DNS_A_RECORD_LIMIT),
                /* refusesUnknownAddresses= */ setting.equals(SettingsTable.DNS_BRIDGE)),
            NetworkServices.LOG);
    server.onServiceRequested(asked);
    add(server);
    NetworkServices.LOG.log(Level.INFO, "DNS server listening at " + settings.text(setting));
  }

  private synchronized void add(DnsServer server) {
    servers.add(server);
    if (latest != null) {
      server.updateSnapshot(latest);
    }
  }

  @Override
  public synchronized void read(Snapshot next) {
    latest = next;
    servers.forEach(server -> server.updateSnapshot(next));
  }

  @Override
  public List<Problem> problems() {
    return openers.values().stream().flatMap(opener -> opener.problems().stream()).toList();
  }

  @Override
  public synchronized void close() {
    servers.forEach(DnsServer::close);
  }
}
