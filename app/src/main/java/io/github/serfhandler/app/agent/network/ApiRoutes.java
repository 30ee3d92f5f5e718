package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.control.CommandRoutes;
import io.github.serfhandler.app.control.RelayRoutes;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.network.api.ClusterEndpoints;
import io.github.serfhandler.network.api.ConsulApi;
import io.github.serfhandler.network.api.RegistrationApi;
import io.github.serfhandler.network.metrics.MonitoringRoutes;
import io.github.serfhandler.network.ui.Dashboard;
import io.github.serfhandler.schedule.Scheduler;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The endpoints of the daemon's HTTP API, including the dashboard and metrics. Thread-safe. They
 * outlast a reload, together with their blocking queries, unless {@link #KEYS} change.
 */
final class ApiRoutes implements PortService {
  /** The settings that change what the catalog and the key-value API contain. */
  static final Set<String> KEYS = Set.of("conf_dir", "api.names", "api.kv");

  private final NetworkServices network;
  private final ReasonQueries reasons;
  private final ConsulApi api;
  private final ClusterEndpoints clusterEndpoints;
  private final RelayRoutes relay;
  final RegistrationApi registration;
  private final Dashboard dashboard;

  /** The latest wait for the other nodes' configuration; false if none has succeeded. */
  private volatile CompletableFuture<Boolean> catchUp = CompletableFuture.completedFuture(false);

  /**
   * Creates the endpoints.
   *
   * @param network supplies the parts of the daemon that the API serves
   */
  ApiRoutes(Scheduler scheduler, Settings settings, NetworkServices network) {
    this.network = network;
    ConfigIndex configuration = network.configuration.index(settings); // Closed with the API.
    Supplier<SerfClient> agent = network::openClient;
    this.reasons = network.clusterMonitor.reasons();
    this.api =
        new ConsulApi(
            scheduler,
            settings.value(SettingsTable.API_NAMES),
            configuration,
            settings.value(SettingsTable.API_KV),
            reasons,
            NetworkServices.LOG);
    this.clusterEndpoints = new ClusterEndpoints(scheduler, agent, () -> network.latest);
    this.relay = new RelayRoutes(scheduler, agent);
    api.publisher(this::publisher);
    api.onServiceRequested(network.clusterMonitor.reach()::recordLookup);
    this.registration = new RegistrationApi(scheduler, network.services, () -> network.latest);
    registration.awaitServing(() -> network.served.get());
    this.dashboard =
        new Dashboard(
            scheduler,
            options(settings),
            LocalStore.of(configuration.store()),
            api,
            network.problems,
            () -> network.backend.status(),
            network.services,
            agent,
            network.clusterMonitor,
            network.history,
            NetworkServices.LOG);
  }

  private static Dashboard.Options options(Settings settings) {
    return new Dashboard.Options(
        Cli.version(),
        settings.get(SettingsTable.CONFIG_FLEET).orElse(""),
        !settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty(),
        settings.value(SettingsTable.API_KV),
        FileSetting.specs(settings).stream()
            .filter(FileSpec::isPlain)
            .map(FileSpec::path)
            .toList());
  }

  private @Nullable LocalPublisher publisher() {
    return network.backend.publisher().orElse(null);
  }

  /** Adds the endpoints to a server, whose socket and token must be set. */
  void addTo(HttpServer server) {
    server.refreshHeader(
        ConsulApi.LAST_CONTACT, () -> Long.toString(network.silence.get().toMillis()));
    if (server.hasSocket()) {
      CommandRoutes.add(server, network.services, network::statusFile, this::publisher);
      relay.addTo(server);
    }
    MonitoringRoutes.add(server, network.metrics, () -> hasCaughtUp(publisher()));
    api.addTo(server);
    clusterEndpoints.addTo(server);
    registration.addTo(server);
    dashboard.addTo(server);
  }

  /**
   * Returns whether this node has once had the other nodes' configuration. It stays ready when it
   * catches up again, so that a join does not restart the applications that depend on it.
   */
  private boolean hasCaughtUp(@Nullable LocalPublisher publisher) {
    if (publisher == null) {
      return true; // This node does not fetch configuration.
    }
    if (!catchUp.getNow(true)) {
      catchUp = publisher.caughtUp(product -> true);
    }
    return catchUp.getNow(false);
  }

  @Override
  public void apply(Settings settings) {
    dashboard.configure(options(settings));
  }

  @Override
  public void read(Snapshot snapshot) {
    api.updateSnapshot(snapshot);
    dashboard.show(snapshot);
  }

  @Override
  public void received(UserEvent event) {
    clusterEndpoints.received(event);
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    dashboard.agentLost();
  }

  @Override
  public void changed(Key key, Version version) {
    api.configurationChanged();
  }

  @Override
  public void close() {
    api.close();
    clusterEndpoints.close();
    relay.close();
    registration.close();
    dashboard.close();
    reasons.forgetListeners();
  }
}
