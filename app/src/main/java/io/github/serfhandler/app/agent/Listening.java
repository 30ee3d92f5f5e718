package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.rollout.Rollout;
import io.github.serfhandler.cluster.rollout.RolloutCoordinator;
import io.github.serfhandler.cluster.rollout.RolloutQueue;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.ConfigSync;
import io.github.serfhandler.config.sync.SyncSettings;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.handler.dispatch.AgentHandlers;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.handler.dispatch.HandlerStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.legacy.MetadataPublisher;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.watch.SourceStatus;
import io.github.serfhandler.source.watch.Sources;
import io.github.serfhandler.util.MetricSink;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What {@code agent} and {@code watch} do while they listen to events: the handlers, and the
 * configuration with all that keeps it equal and reacts to it. Confined to the thread that follows
 * the agent; its parts have threads of their own, and a {@link Lifecycle} ends them.
 */
public final class Listening {
  /** How long {@code watch} waits with an answer, so that an {@code agent} beside it is first. */
  private static final Duration SECOND_ANSWER_DELAY = Duration.ofMillis(300);

  private final Settings settings;
  private final Replica replica;
  private final @Nullable ConfigSync sync;
  private final AgentHandlers handlers;
  private final @Nullable Sources sources;
  private final @Nullable MetadataPublisher metadata;

  /**
   * Creates the parts, which wait for the first pass of discovery.
   *
   * @param lifecycle gets each part at once, and closes it, also if the next one cannot be created
   * @param agent the agent; the caller closes it after this
   * @param stores the stores that the fleet follows, by a short name; closed by their part
   * @param services the services of this node; null if another process owns the configuration
   *     directory, answers queries about services and runs what the rules run after a change
   * @param configuration the keys in the configuration directory
   * @throws io.github.serfhandler.config.sync.PeerException if the peer port cannot be opened
   * @throws InterruptedException if the thread was interrupted while it waited for a lock
   */
  public Listening(
      Lifecycle lifecycle,
      Settings settings,
      AgentConnection agent,
      SerfHandlerProxy proxy,
      FileStore store,
      Consumer<String> warnings,
      Map<String, ConfigSource> stores,
      @Nullable LocalServices services,
      LocalConfiguration configuration)
      throws InterruptedException {
    this.settings = settings;
    SerfClient client = agent.client();
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    replica = Factories.replica(settings, configuration.store(settings));
    if (!settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty()) {
      try {
        replica.store().forgetBlocked().forEach(warnings);
      } catch (RejectedException | StoreException e) {
        warnings.accept("cannot look for keys that an unsigned version blocks: " + e.getMessage());
      }
    }
    sync =
        settings.value(SettingsTable.CONFIG_SYNC) && receivesConfiguration(proxy, warnings)
            ? new ConfigSync(
                new SyncSettings(
                    settings.value(SettingsTable.CONFIG_SYNC_MAX),
                    Factories.limits(settings),
                    Factories.peerSecret(settings),
                    Factories.peerListen(settings)),
                replica,
                configuration.index(settings),
                client,
                store,
                confDir,
                System::nanoTime,
                log(ConfigSync.class))
            : null;
    if (sync != null) {
      lifecycle.add(Part.CONFIG_SYNC, sync::close);
    }
    handlers =
        new AgentHandlers(
            agent,
            proxy,
            HandlerLimits.of(
                settings.value(SettingsTable.HANDLERS_TIMEOUT),
                settings.value(SettingsTable.HANDLERS_QUEUE),
                services == null ? SECOND_ANSWER_DELAY : Duration.ZERO),
            replica,
            confDir,
            store,
            log(SerfHandlerProxy.class));
    lifecycle.add(Part.HANDLERS, handlers::finish, handlers::close);
    sources =
        stores.isEmpty() || sync == null
            ? null
            : new Sources(
                stores,
                new Sources.PublishSettings(
                    settings.value(SettingsTable.WATCH_DELETES),
                    Factories.ownSigningKey(settings),
                    settings.value(SettingsTable.WATCH_ROLLING)
                        ? Optional.of(rollouts(client, services))
                        : Optional.empty()),
                replica,
                sync,
                store,
                confDir,
                log(Sources.class));
    if (sources != null) {
      lifecycle.add(Part.STORES, sources::close);
    }
    metadata =
        services == null
            ? null
            : new MetadataPublisher(
                services,
                replica,
                this::signed,
                sync,
                Clock.systemUTC(),
                Math::random,
                log(MetadataPublisher.class));
    if (metadata != null) {
      MetadataWatcher published = configuration.metadata(settings);
      Consumer<PublishedMetadata> listener = metadata::show;
      published.addListener(listener);
      lifecycle.add(
          Part.METADATA,
          () -> {
            published.removeListener(listener);
            metadata.close();
          });
    }
  }

  private RolloutQueue rollouts(SerfClient client, @Nullable LocalServices services) {
    return new RolloutQueue(
        RolloutCoordinator.Host.of(
            client,
            members -> services == null ? members : services.complete(members),
            members ->
                SerfOnlyNodes.of(
                    members, ClusterReport.knownNodes(settings), System.currentTimeMillis()),
            update -> replica.store().offer(update)),
        new RolloutCoordinator.Options(
            Rollout.SOAK, Rollout.TIMEOUT, Factories.limits(settings), Factories.ownSigningKey(settings)),
        replica);
  }

  private static System.Logger log(Class<?> owner) {
    return System.getLogger(owner.getPackageName());
  }

  /**
   * Returns whether a handler passes configuration messages to this node's copy. Without one this
   * node would send digests and ignore those of the others.
   */
  static boolean receivesConfiguration(SerfHandlerProxy proxy, Consumer<String> warnings) {
    if (proxy.handlers().stream().anyMatch(handler -> handler instanceof ConfigHandler)) {
      return true;
    }
    warnings.accept(
        "this node does not synchronise its configuration, because no handler processes the"
            + " messages: register a ConfigHandler beside your own for the role default, or set"
            + " config.sync to off");
    return false;
  }

  /** Signs what this node publishes by itself or for a client, if it has a key for that. */
  private Update signed(Update update) {
    try {
      Optional<SigningKey> key = Factories.ownSigningKey(settings);
      if (key.isEmpty() && Factories.trust(settings).requiresSignature()) {
        throw new RejectedException(
            "config.trusted demands a signature; set config.signing_key_file on this node, or publish the key from another one");
      }
      return key.isPresent() ? key.get().sign(update) : update;
    } catch (SettingsException e) {
      throw new RejectedException(String.valueOf(e.getMessage()));
    }
  }

  /** Returns those that need the passes of discovery, in order. */
  public List<SnapshotListener> listeners() {
    return Stream.<SnapshotListener>of(sync, handlers, sources, metadata)
        .filter(Objects::nonNull)
        .toList();
  }

  /** Adds the metrics of handlers and configuration. Thread-safe. */
  public void collect(MetricSink sink) {
    handlers.collect(sink);
    if (sync != null) {
      sync.collect(sink);
    }
    if (sources != null) {
      sources.collect(sink);
    }
  }

  /** See {@link AgentHandlers#answerQueries}. */
  public void answerQueries(
      Function<DrainAckQuery, String> pendingFiles,
      Supplier<byte[]> downReasons,
      Function<String, byte[]> status,
      Function<QueryEvent, byte[]> reach) {
    handlers.answerQueries(pendingFiles, downReasons, status, reach);
  }

  /** Returns who publishes what clients of the API write; null if nobody can. */
  public @Nullable LocalPublisher publisher() {
    return sync == null ? null : new LocalPublisher(replica, sync, this::signed);
  }

  /** Returns this node's copy of the configuration. */
  public Replica replica() {
    return replica;
  }

  /** Returns the state of each handler. Thread-safe. */
  public List<HandlerStatus> handlers() {
    return handlers.statuses();
  }

  /** Returns the state of each followed store. Thread-safe. */
  public List<SourceStatus> sources() {
    return sources == null ? List.of() : sources.statuses();
  }

  /** Returns what is wrong with handlers, configuration and followed stores. Thread-safe. */
  public List<Problem> problems() {
    List<Problem> found = new ArrayList<>(handlers.problems());
    found.addAll(sync == null ? List.of() : sync.problems());
    found.addAll(sources == null ? List.of() : sources.problems());
    found.addAll(metadata == null ? List.of() : metadata.problems());
    return found;
  }

  /** Writes the status files where they changed; to be called now and then. */
  public void writeStatus() {
    handlers.writeStatus();
  }

  /** See {@link AgentHandlers#stopAt}. */
  public void stopAt(long nanoTime) {
    handlers.stopAt(nanoTime);
  }
}
