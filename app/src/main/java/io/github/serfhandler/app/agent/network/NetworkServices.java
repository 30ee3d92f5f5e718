package io.github.serfhandler.app.agent.network;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.LocalConfiguration;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.history.History;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.network.ui.LocalStatus;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.registry.LocalServices;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's listeners for the API and DNS, which serve the latest snapshot even while the Serf
 * agent is unavailable. Thread-safe, except that {@link #start}, {@link #apply} and {@link #close}
 * are confined to the main thread.
 *
 * <p>A listener stays open across a reload unless its own address has changed. A worker owns the
 * listeners until {@link #close}: it opens them, and retries while a port is in use. If none is
 * configured, the worker is not started and no library is loaded.
 */
public final class NetworkServices implements SnapshotListener, Replica.Listener, AutoCloseable {
  static final System.Logger LOG = System.getLogger("io.github.serfhandler.network");

  /** How long requests wait for the first response of a Serf agent that hangs. */
  private static final long OPENING_SECONDS = 10;

  /** How long {@link #close} waits for the worker, which may hang in a name lookup or on a disk. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

  private final List<Port> ports;

  /** The listening sockets of this process. */
  public final SocketStore sockets = new SocketStore();

  // The services read the fields that are not private.
  final Metrics metrics;
  final LocalServices services;
  final LocalConfiguration configuration;
  final ProblemList problems;
  final ClusterMonitor clusterMonitor;
  final History history;
  private final WorkerThread worker;
  private final Trigger updates = new Trigger();

  private volatile Settings settings = Settings.defaults();
  private volatile Settings applied = settings;
  private volatile List<String> earlierFailures = List.of();

  /** Completes when there is a first snapshot, or no hope of one. Requests wait until then. */
  volatile CompletableFuture<@Nullable Void> opening = CompletableFuture.completedFuture(null);

  /** DNS reads this field, so it is current before a blocking query of the API returns. */
  volatile @Nullable Snapshot latest;

  volatile Supplier<CompletionStage<?>> served = () -> CompletableFuture.completedFuture(null);
  volatile Supplier<Duration> silence = () -> Duration.ZERO;
  volatile Backend backend = new Backend(LocalStatus.NONE, Map.of(), Optional.empty());

  /**
   * The objects behind the API that a reload replaces.
   *
   * @param status what the dashboard shows of this process
   * @param statusFiles the current content of each status file, by its name
   * @param publisher publishes the keys that clients write; empty while that is not possible
   */
  public record Backend(
      LocalStatus status,
      Map<String, Supplier<String>> statusFiles,
      Optional<LocalPublisher> publisher) {}

  /**
   * Creates the services without opening any port.
   *
   * @param services this node's services, which applications register through the API
   * @param configuration the configuration that the API serves; closed with this object
   * @param problems the problems that the dashboard shows
   * @param clusterMonitor queries other nodes for the API and the dashboard
   */
  public NetworkServices(
      Scheduler scheduler,
      Metrics metrics,
      LocalServices services,
      LocalConfiguration configuration,
      ProblemList problems,
      ClusterMonitor clusterMonitor,
      History history) {
    this.worker = scheduler.worker(Activity.NETWORK_SERVICES);
    this.history = history;
    this.metrics = metrics;
    this.services = services;
    this.configuration = configuration;
    this.problems = problems;
    this.clusterMonitor = clusterMonitor;
    this.ports =
        List.of(
            new Port(
                first -> new DnsService(scheduler, this),
                List.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE)),
            new Port(
                first -> new ApiService(scheduler, first, this),
                List.of(SettingsTable.API_LISTEN, SettingsTable.API_SOCKET)));
  }

  /** Takes over from the previous process. Call it before {@link #apply}. */
  public void start(Map<String, String> environment) throws InterruptedException {
    opening = new CompletableFuture<>();
    opening.completeOnTimeout(null, OPENING_SECONDS, TimeUnit.SECONDS);
    try {
      sockets.inherit(environment);
    } catch (IOException e) {
      logSocketFailure(e);
    }
  }

  private static void logSocketFailure(IOException e) {
    String summary = "DNS and the API refuse requests while serf-handler restarts";
    String message =
        "%s, because systemd cannot keep their sockets: %s; check that perl is installed";
    LOG.log(
        Level.WARNING,
        Incident.fallback(
            ProblemCode.PROGRAM_MISSING, summary, message.formatted(summary, e.getMessage())));
  }

  /** Returns whether each listener has the latest settings, or has failed to open with them. */
  @SuppressWarnings("ReferenceEquality") // Each reload has its own object.
  public boolean isApplied() {
    return applied == settings;
  }

  /** Returns whether an address cannot be opened that had not failed before the latest settings. */
  public boolean hasNewFailure() {
    return !earlierFailures.containsAll(failures());
  }

  private List<String> failures() {
    return ports.stream().flatMap(port -> port.service.failedAddresses().stream()).toList();
  }

  /** Serves requests from this backend instead of the previous one. */
  public void attach(Backend next) {
    backend = next;
  }

  /**
   * Sets where the state of discovery comes from.
   *
   * @param snapshots returns a stage that completes when {@link #read} has received all changes so
   *     far
   * @param age returns for how long the Serf agent has not responded
   */
  public void follow(Supplier<CompletionStage<?>> snapshots, Supplier<Duration> age) {
    served = snapshots;
    silence = age;
  }

  /** Connects to the Serf agent with the current settings. The caller closes the client. */
  SerfClient openClient() {
    return Factories.client(settings);
  }

  /** Returns the current content of a status file; empty if there is no such file. */
  String statusFile(String name) {
    return backend.statusFiles().getOrDefault(name, () -> "").get();
  }

  /** Asynchronously opens and closes ports to match the settings. */
  public void apply(Settings next) {
    earlierFailures = failures();
    settings = next;
    if (worker.isStarted()) {
      worker.signal();
    } else if (ports.stream().anyMatch(port -> port.isEnabled(next))) {
      worker.start(this::update, LOG);
    } else {
      finishUpdate(next);
    }
  }

  private void finishUpdate(Settings done) {
    try {
      sockets.closeUnused();
    } catch (IOException e) {
      logSocketFailure(e);
    }
    applied = done;
  }

  /**
   * Opens and closes ports to match the settings, and returns the nanoseconds until the next
   * attempt.
   */
  private long update() {
    Settings now = settings;
    long next = WorkerThread.NEVER;
    try {
      for (Port port : ports) {
        next = Math.min(next, port.update(now));
      }
    } finally {
      finishUpdate(now);
    }
    updates.fire();
    return next;
  }

  /** Passes the latest snapshot to a new service. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  void showLatest(PortService service) {
    // Repeat until stable, because the poller may deliver a newer snapshot meanwhile.
    for (Snapshot shown = null; shown != latest; ) {
      shown = latest;
      if (shown != null) {
        service.read(shown);
      }
    }
  }

  @Override
  public void read(Snapshot snapshot) {
    latest = snapshot;
    ports.forEach(port -> port.service.listener().read(snapshot));
    opening.complete(null);
  }

  @Override
  public void readDuringOutage(Snapshot snapshot) {
    read(snapshot);
  }

  /** Forwards a Serf user event to the services. */
  public void received(UserEvent event) {
    ports.forEach(port -> port.service.listener().received(event));
  }

  @Override
  public void reached() {
    ports.forEach(port -> port.service.listener().reached());
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    ports.forEach(port -> port.service.listener().lost(reason, wasReachable));
    opening.complete(null);
  }

  @Override
  public void changed(Key key, Version version) {
    ports.forEach(port -> port.service.listener().changed(key, version));
  }

  @Override
  public void rejected(Key key, Version version, String reason) {
    ports.forEach(port -> port.service.listener().rejected(key, version, reason));
  }

  /** Returns which ports cannot be opened, and why. */
  public List<Problem> problems() {
    return ports.stream().flatMap(port -> port.service.problems().stream()).toList();
  }

  public Input problemChanges() {
    return updates;
  }

  /** Closes all ports, after passing them on to the next process if that is possible. */
  @Override
  public void close() {
    worker.close();
    try {
      worker.join(CLOSE_TIMEOUT);
      sockets.handOver();
    } catch (IOException e) {
      logSocketFailure(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    opening.complete(null);
    if (!worker.isAlive()) { // Otherwise the exit of the process closes the ports.
      ports.forEach(port -> port.service.close());
    }
    configuration.close();
  }

  /** One network service, which is enabled by any of its listen settings. */
  private final class Port {
    private final Function<Settings, PortService> factory;
    private final List<Setting<?>> listenSettings;
    private @Nullable Settings current;
    private volatile PortService service = PortService.CLOSED;

    Port(Function<Settings, PortService> factory, List<Setting<?>> listenSettings) {
      this.factory = factory;
      this.listenSettings = listenSettings;
    }

    boolean isEnabled(Settings next) {
      return listenSettings.stream().anyMatch(setting -> next.get(setting).isPresent());
    }

    @SuppressWarnings("ReferenceEquality") // Each reload has its own settings.
    long update(Settings next) {
      if (!isEnabled(next)) {
        PortService old = service;
        service = PortService.CLOSED;
        old.close();
        return WorkerThread.NEVER;
      }
      if (service == PortService.CLOSED) {
        service = factory.apply(next);
        showLatest(service.listener());
      }
      if (next != current) {
        service.apply(next);
        current = next;
      }
      return service.refresh();
    }
  }
}
