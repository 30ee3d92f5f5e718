package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Secret;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.network.api.RejectedClients;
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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Serves the {@link ApiRoutes} on a TCP port, a Unix socket or both. Thread-safe, except that
 * {@link #apply}, {@link #refresh} and {@link #close} must not run concurrently. The two listeners
 * are opened independently, so one is available even while another program occupies the other.
 */
final class ApiService implements PortService {
  private static final System.Logger LOG = NetworkServices.LOG;
  private static final int MAX_BODY_BYTES = 64 * 1024;

  /** How long before a certificate expires a warning is reported. */
  private static final Duration EXPIRY_WARNING = Duration.ofDays(7);

  private static final long CERTIFICATE_NANOS = Duration.ofMinutes(1).toNanos();

  private final Scheduler scheduler;
  private final NetworkServices network;
  private final HttpServer server;
  private final RejectedClients rejections;
  private Settings settings;
  private ApiRoutes routes;
  private volatile PortService listener;
  private volatile Opener port = new Opener(SettingsTable.API_LISTEN);
  private volatile Opener socket = new Opener(SettingsTable.API_SOCKET);
  private List<FileFingerprint> certificateFiles = List.of();

  private boolean isRenewed = true;

  private volatile List<Problem> certificateProblems = List.of();

  /** Creates the API without opening its listeners. */
  ApiService(Scheduler scheduler, Settings settings, NetworkServices network) {
    this.scheduler = scheduler;
    this.network = network;
    this.settings = settings;
    this.rejections = new RejectedClients(scheduler, LOG);
    this.routes = new ApiRoutes(scheduler, settings, network);
    this.listener = routes;
    this.server =
        new HttpServer(
            new HttpServer.Options(
                null,
                Optional.empty(),
                MAX_BODY_BYTES,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            LOG);
    server.use(network.sockets);
    if (settings.isDevelopment()) {
      server.openForDevelopment();
    }
    network.metrics.source(
        "api",
        sink ->
            sink.gauge(
                "serf_handler_http_waiting_requests",
                "Number of blocking HTTP API queries that are waiting for a change.",
                server.waiting()));
  }

  /** Requests wait meanwhile, so that none sees a mixture of old and new settings. */
  @Override
  public void apply(Settings next) {
    List<String> changes = next.changesSince(settings);
    settings = next;
    CompletableFuture<Void> applied = new CompletableFuture<>();
    server.holdRequests(CompletableFuture.allOf(network.opening, applied));
    try {
      if (changes.stream().anyMatch(ApiRoutes.KEYS::contains)) {
        listener = CLOSED;
        routes.close();
        routes = new ApiRoutes(scheduler, next, network);
        listener = routes;
        network.showLatest(routes);
        routes.registration.opened();
      }
      routes.apply(next);
      configureServer();
      if (changes.stream().anyMatch(key -> key.startsWith("api."))) {
        port = new Opener(SettingsTable.API_LISTEN);
        socket = new Opener(SettingsTable.API_SOCKET);
      }
      routes.addTo(server);
    } finally {
      applied.complete(null);
    }
  }

  private void configureServer() {
    server.token(
        settings.get(SettingsTable.API_TOKEN).map(Secret::reveal),
        settings.value(SettingsTable.API_LOCAL_WITHOUT_TOKEN));
    server.clientNetworks(settings.value(SettingsTable.API_CLIENT_NETWORKS), rejections::report);
    settings
        .get(SettingsTable.API_SOCKET)
        .ifPresentOrElse(
            path -> server.socket(path, settings.value(SettingsTable.API_ALLOW)),
            server::closeSocket);
    if (settings.get(SettingsTable.API_LISTEN).isEmpty()) {
      server.closePort();
    }
  }

  @Override
  public long refresh() {
    long next = WorkerThread.NEVER;
    if (settings.get(SettingsTable.API_LISTEN).isPresent()) {
      next = port.open(settings, () -> listen(SettingsTable.API_LISTEN));
    }
    if (settings.get(SettingsTable.API_SOCKET).isPresent()) {
      next = Math.min(next, socket.open(settings, () -> listen(SettingsTable.API_SOCKET)));
    }
    return Math.min(next, renewCertificate());
  }

  private void listen(Setting<?> listenSetting) throws IOException {
    if (listenSetting.equals(SettingsTable.API_SOCKET)) {
      server.openSocket();
    } else {
      certificateFiles = certificateFiles(settings);
      server.listen(settings.value(SettingsTable.API_LISTEN), Factories.apiCertificate(settings));
      isRenewed = true;
    }
    routes.registration.opened();
    LOG.log(Level.INFO, "HTTP API listening at " + settings.text(listenSetting));
  }

  private long renewCertificate() {
    List<FileFingerprint> found = certificateFiles(settings);
    if (port.isOpen() && !found.equals(certificateFiles)) {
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

  @Override
  public List<String> failedAddresses() {
    return Stream.of(port, socket).flatMap(Opener::failedAddress).toList();
  }

  private static List<FileFingerprint> certificateFiles(Settings settings) {
    return Stream.of(SettingsTable.API_CERT_FILE, SettingsTable.API_KEY_FILE)
        .flatMap(setting -> settings.get(setting).stream())
        .map(FileFingerprint::of)
        .toList();
  }

  @Override
  public PortService listener() {
    return listener;
  }

  @Override
  public void close() {
    server.finish(routes::close);
    server.close();
  }
}
