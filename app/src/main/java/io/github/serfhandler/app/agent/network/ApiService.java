package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.control.CommandRoutes;
import io.github.serfhandler.app.control.RelayRoutes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Secret;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.network.api.ClusterEndpoints;
import io.github.serfhandler.network.api.ConsulApi;
import io.github.serfhandler.network.api.RegistrationApi;
import io.github.serfhandler.network.api.RejectedClients;
import io.github.serfhandler.network.metrics.MonitoringRoutes;
import io.github.serfhandler.network.ui.Dashboard;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's HTTP API, including the dashboard and metrics, on a TCP port, a Unix socket or both.
 * Thread-safe. {@link #refresh} opens the two independently, so one is available even while another
 * program occupies the other.
 */
final class ApiService implements PortService {
  private static final System.Logger LOG = NetworkServices.LOG;
  private static final int MAX_BODY_BYTES = 64 * 1024;

  /** How long before a certificate expires a warning is reported. */
  private static final Duration EXPIRY_WARNING = Duration.ofDays(7);

  private static final long CERTIFICATE_NANOS = Duration.ofMinutes(1).toNanos();

  private final Scheduler scheduler;
  private final Settings settings;
  private final HttpServer server;
  private final ReasonQueries reasons;
  private final ConsulApi api;
  private final ClusterEndpoints clusterEndpoints;
  private final RelayRoutes relay;
  private final RegistrationApi registration;
  private final Dashboard dashboard;
  private final Opener port = new Opener(SettingsTable.API_LISTEN);
  private final Opener socket = new Opener(SettingsTable.API_SOCKET);
  private List<FileFingerprint> certificateFiles;

  private boolean isRenewed = true;

  private volatile List<Problem> certificateProblems = List.of();

  /** The latest wait for the other nodes' configuration; false if none has succeeded. */
  private volatile CompletableFuture<Boolean> catchUp = CompletableFuture.completedFuture(false);

  /**
   * Creates the API without opening its listeners.
   *
   * @param network supplies the parts of the daemon that the API serves
   * @throws IOException if the certificate cannot be used
   */
  ApiService(Scheduler scheduler, Settings settings, NetworkServices network) throws IOException {
    this.scheduler = scheduler;
    ConfigIndex configuration = network.configuration.index(settings); // Closed with the API.
    Supplier<SerfClient> agent = network::openClient;
    Supplier<@Nullable LocalPublisher> publisher = () -> network.backend.publisher().orElse(null);
    this.settings = settings;
    this.certificateFiles = certificateFiles(settings);
    this.server =
        new HttpServer(
            new HttpServer.Options(
                settings.get(SettingsTable.API_LISTEN).orElse(null),
                settings.get(SettingsTable.API_TOKEN).map(Secret::reveal),
                MAX_BODY_BYTES,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Factories.apiCertificate(settings)),
            LOG);
    if (settings.isDevelopment()) {
      server.openForDevelopment();
    }
    if (settings.value(SettingsTable.API_LOCAL_WITHOUT_TOKEN)) {
      server.admitLocalClients();
    }
    server.clientNetworks(
        settings.value(SettingsTable.API_CLIENT_NETWORKS),
        new RejectedClients(scheduler, LOG)::report);
    this.reasons = network.clusterMonitor.reasons();
    this.api =
        new ConsulApi(
            scheduler,
            settings.value(SettingsTable.API_NAMES),
            configuration,
            settings.value(SettingsTable.API_KV),
            reasons,
            LOG);
    this.clusterEndpoints = new ClusterEndpoints(scheduler, agent, () -> network.latest);
    this.relay = new RelayRoutes(scheduler, agent);
    api.publisher(publisher);
    api.onServiceRequested(network.clusterMonitor.reach()::recordLookup);
    this.registration = new RegistrationApi(scheduler, network.services, () -> network.latest);
    registration.awaitServing(() -> network.served.get());
    server.refreshHeader(
        ConsulApi.LAST_CONTACT, () -> Long.toString(network.silence.get().toMillis()));
    this.dashboard =
        new Dashboard(
            scheduler,
            new Dashboard.Options(
                Cli.version(),
                settings.get(SettingsTable.CONFIG_FLEET).orElse(""),
                !settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty(),
                settings.value(SettingsTable.API_KV),
                FileSetting.specs(settings).stream()
                    .filter(FileSpec::isPlain)
                    .map(FileSpec::path)
                    .toList()),
            configuration.store(),
            api,
            network.problems,
            () -> network.backend.status(),
            network.services,
            agent,
            network.clusterMonitor,
            network.history,
            LOG);
    settings
        .get(SettingsTable.API_SOCKET)
        .ifPresent(path -> server.socket(path, settings.value(SettingsTable.API_ALLOW)));
    if (server.hasSocket()) {
      CommandRoutes.add(server, network.services, network::statusFile, publisher);
      relay.addTo(server);
    }
    MonitoringRoutes.add(server, network.metrics, () -> hasCaughtUp(publisher.get()));
    api.addTo(server);
    clusterEndpoints.addTo(server);
    registration.addTo(server);
    dashboard.addTo(server);
    network.metrics.source(
        "api",
        sink ->
            sink.gauge(
                "serf_handler_http_waiting_requests",
                "Number of blocking HTTP API queries that are waiting for a change.",
                server.waiting()));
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
  public long refresh() {
    long next = renewCertificate();
    if (settings.get(SettingsTable.API_LISTEN).isPresent()) {
      next = Math.min(next, port.open(settings, () -> listen(SettingsTable.API_LISTEN)));
    }
    if (settings.get(SettingsTable.API_SOCKET).isPresent()) {
      next = Math.min(next, socket.open(settings, () -> listen(SettingsTable.API_SOCKET)));
    }
    return next;
  }

  private void listen(Setting<?> listenSetting) throws IOException {
    if (listenSetting.equals(SettingsTable.API_SOCKET)) {
      server.openSocket();
    } else {
      server.start();
    }
    registration.opened();
    LOG.log(Level.INFO, "HTTP API listening at " + settings.text(listenSetting));
  }

  private long renewCertificate() {
    List<FileFingerprint> found = certificateFiles(settings);
    if (!found.equals(certificateFiles)) {
      certificateFiles = found;
      try {
        server.renewCertificate(Factories.apiCertificate(settings).orElseThrow());
        isRenewed = true;
        LOG.log(Level.INFO, "HTTP API loaded the renewed certificate");
      } catch (IOException e) {
        isRenewed = false;
        LOG.log(
            Level.WARNING,
            "cannot reload the HTTP API certificate, the previous one stays in effect: "
                + e.getMessage());
        certificateProblems =
            List.of(
                Problem.warning(
                        ProblemCode.CERT_RELOAD_FAILED, "the API certificate cannot be reloaded")
                    .because(String.valueOf(e.getMessage())));
      }
    }
    if (isRenewed) {
      certificateProblems = expiry();
    }
    return found.isEmpty() ? WorkerThread.NEVER : CERTIFICATE_NANOS;
  }

  /** Reports a certificate that has expired or will expire soon. */
  private List<Problem> expiry() {
    Instant end =
        settings.get(SettingsTable.API_CERT_FILE).flatMap(TlsFiles::expiry).orElse(Instant.MAX);
    Instant now = scheduler.clock().instant();
    if (end.isAfter(now.plus(EXPIRY_WARNING))) {
      return List.of();
    }
    Problem problem =
        end.isAfter(now)
            ? Problem.warning(ProblemCode.CERT_EXPIRING, "the API certificate expires soon")
            : Problem.critical(ProblemCode.CERT_EXPIRED, "the API certificate has expired");
    return List.of(
        problem
            .because("it is valid until " + end)
            .fix("renew " + settings.text(SettingsTable.API_CERT_FILE)));
  }

  @Override
  public List<Problem> problems() {
    return Stream.of(port.problems(), socket.problems(), certificateProblems)
        .flatMap(List::stream)
        .toList();
  }

  private static List<FileFingerprint> certificateFiles(Settings settings) {
    return Stream.of(SettingsTable.API_CERT_FILE, SettingsTable.API_KEY_FILE)
        .flatMap(setting -> settings.get(setting).stream())
        .map(FileFingerprint::of)
        .toList();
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
    api.close(); // Close the API first, so that blocking queries get a response.
    clusterEndpoints.close();
    relay.close();
    registration.close();
    dashboard.close();
    reasons.forgetListeners();
    server.close();
  }
}
