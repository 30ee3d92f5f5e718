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
import io.github.serfhandler.history.History;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.network.ui.LocalStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.registry.LocalServices;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's listeners for the API and DNS, which serve the latest snapshot even while the Serf
 * agent is unavailable. Thread-safe.
 *
 * <p>A listener stays open across a reload unless its own settings have changed. A background
 * thread opens the listeners and retries while a port is in use. If none is configured, no thread
 * is started and no library is loaded.
 */
public final class NetworkServices implements SnapshotListener, Replica.Listener, AutoCloseable {
  static final System.Logger LOG = System.getLogger("io.github.serfhandler.network");

  private final Scheduler scheduler;
  private final List<Port> ports =
      List.of(
          new Port("api", List.of(SettingsTable.API_LISTEN, SettingsTable.API_SOCKET)),
          new Port("dns", List.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE)));

  // ApiService reads the fields that are not private.
  final Metrics metrics;
  final LocalServices services;
  final LocalConfiguration configuration;
  final ProblemList problems;
  final ClusterMonitor clusterMonitor;
  final History history;
  private final WorkerThread worker;
  private final Trigger updates = new Trigger();

  private volatile Settings settings = Settings.defaults();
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
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.NETWORK_SERVICES);
    this.history = history;
    this.metrics = metrics;
    this.services = services;
    this.configuration = configuration;
    this.problems = problems;
    this.clusterMonitor = clusterMonitor;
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
  public synchronized void apply(Settings next) {
    settings = next;
    if (worker.isStarted()) {
      worker.signal();
    } else if (ports.stream().anyMatch(port -> port.listenSetting(next) != null)) {
      worker.start(this::update, LOG);
    }
  }

  /**
   * Opens and closes ports to match the settings, and returns the nanoseconds until the next
   * attempt.
   */
  private long update() {
    Settings now = settings;
    long next = WorkerThread.NEVER;
    for (Port port : ports) {
      next = Math.min(next, port.update(now));
    }
    updates.fire();
    return next;
  }

  @Override
  public void read(Snapshot snapshot) {
    latest = snapshot;
    // DNS goes first, so that it is current when a blocking query returns.
    for (int i = ports.size() - 1; i >= 0; i--) {
      ports.get(i).service.read(snapshot);
    }
  }

  @Override
  public void readDuringOutage(Snapshot snapshot) {
    read(snapshot);
  }

  /** Forwards a Serf user event to the services. */
  public void received(UserEvent event) {
    ports.forEach(port -> port.service.received(event));
  }

  @Override
  public void reached() {
    ports.forEach(port -> port.service.reached());
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    ports.forEach(port -> port.service.lost(reason, wasReachable));
  }

  @Override
  public void changed(Key key, Version version) {
    ports.forEach(port -> port.service.changed(key, version));
  }

  @Override
  public void rejected(Key key, Version version, String reason) {
    ports.forEach(port -> port.service.rejected(key, version, reason));
  }

  /** Returns which ports cannot be opened, and why. */
  public List<Problem> problems() {
    updates.track();
    return ports.stream().flatMap(port -> port.problems().stream()).toList();
  }

  /** Closes all ports; idempotent. */
  @Override
  public void close() {
    worker.close();
    ports.forEach(Port::close);
    configuration.close();
  }

  /**
   * One network service, which is enabled by any of its listen settings and configured by its
   * settings group.
   */
  private final class Port {
    private static final PortService CLOSED = () -> {};

    private final String group;
    private final List<Setting<?>> listenSettings;
    private volatile @Nullable Opener opener;
    private Settings applied = Settings.defaults();
    private volatile PortService service = CLOSED;
    private boolean closed;

    Port(String group, List<Setting<?>> listenSettings) {
      this.group = group;
      this.listenSettings = listenSettings;
    }

    /** Returns the first listen setting that is set; null if the service is disabled. */
    @Nullable Setting<?> listenSetting(Settings next) {
      return listenSettings.stream()
          .filter(setting -> next.get(setting).isPresent())
          .findFirst()
          .orElse(null);
    }

    /** Returns whether the port must be opened again after a change of this setting. */
    private boolean uses(String key) {
      // The API shows the configuration, the files and the name of the cluster.
      return key.startsWith(group + ".")
          || (group.equals("api")
              && (List.of("conf_dir", "config.fleet").contains(key) || key.startsWith("files.")));
    }

    synchronized long update(Settings next) {
      if (closed) {
        return WorkerThread.NEVER;
      }
      if (next.changesSince(applied).stream().anyMatch(this::uses)) {
        PortService old = service;
        service = CLOSED;
        old.close();
        opener = null;
      }
      applied = next;
      Setting<?> setting = listenSetting(next);
      if (setting == null) {
        opener = null;
        return WorkerThread.NEVER;
      }
      Opener open = opener == null ? new Opener(setting) : opener;
      opener = open;
      long retry = open.open(next, () -> start(next));
      return Math.min(retry, service.refresh());
    }

    @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
    private void start(Settings next) throws IOException {
      PortService opened =
          group.equals("api")
              ? new ApiService(scheduler, next, NetworkServices.this)
              : new DnsService(scheduler, next, metrics, clusterMonitor.reach()::recordLookup);
      service = opened;
      // Repeat until stable, because the poller may deliver a newer snapshot meanwhile.
      for (Snapshot shown = null; shown != latest; ) {
        shown = latest;
        if (shown != null) {
          opened.read(shown);
        }
      }
    }

    List<Problem> problems() {
      Opener current = opener;
      List<Problem> found = new ArrayList<>(service.problems());
      found.addAll(current == null ? List.of() : current.problems());
      return found;
    }

    synchronized void close() {
      closed = true;
      service.close();
    }
  }
}
