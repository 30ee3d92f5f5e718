package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.discovery.MembershipPoller.FollowSettings;
import io.github.serfhandler.discovery.NodeDistances;
import io.github.serfhandler.discovery.SnapshotPipeline;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.CpuShortage;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Polls the members of the Serf agent on one thread, and builds the snapshots for the other modules
 * on another. The main thread writes the files.
 */
final class DiscoveryModule implements AgentModule {
  private static final Duration WRITE_DELAY = Duration.ofMillis(20);
  private static final Duration MAX_LOAD_AGE = Duration.ofSeconds(2);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

  private final MembershipPoller poller;
  final SnapshotPipeline pipeline;
  private final WorkerThread polling;
  private final WorkerThread building;
  private final Context context;

  private final CatalogMetadata metadata;
  private final SelectionModule selection;

  DiscoveryModule(Context context, Registry registry, Runnable wake) {
    this.polling = context.scheduler().worker(Activity.MEMBERS);
    this.building = context.scheduler().worker(Activity.SNAPSHOTS);
    this.context = context;

    Settings settings = context.settings();
    SerfClient client = context.client();
    List<FileSpec> files = context.workload().files();
    metadata = Factories.metadata(context.state().configuration().store(settings), Context::warn);
    boolean isAgent = context.workload().mode() == Mode.AGENT;
    selection = registry.add(new SelectionModule(context, this::refresh));
    Discovery.Sources sources =
        new Discovery.Sources(
            tags -> metadata.apply(context.records().apply(tags)),
            metadata::apply,
            isAgent ? context.state().services()::missingIn : null,
            NodeDistances.forDaemon(client::coordinate, context.scheduler()::nanoTime),
            selection);
    RetentionModule retention = registry.add(new RetentionModule(context, this::refresh));
    Discovery discovery =
        Factories.discovery(
            context.scheduler(),
            settings,
            files,
            context.store(),
            sources.with(retention),
            Context::warn);
    FollowSettings intervals = intervals(settings, files);
    GossipBudget budget = context.state().budget();
    Supplier<List<Member>> members =
        () -> {
          budget.refresh(MAX_LOAD_AGE); // The poller may read only the members for a long time.
          return client.members();
        };
    pipeline =
        new SnapshotPipeline(
            discovery,
            registry.listeners(),
            context.scheduler()::nanoTime,
            WRITE_DELAY,
            building::signal,
            wake);
    poller =
        new MembershipPoller(
            budget::readStats,
            members,
            pipeline,
            intervals,
            context.scheduler()::nanoTime,
            new CpuShortage());
  }

  private static FollowSettings intervals(Settings settings, List<FileSpec> files) {
    FollowSettings defaults = FollowSettings.DEFAULTS;
    if (files.isEmpty()) {
      // Without files, the member list is needed only for the cluster size.
      return new FollowSettings(
          Duration.ofSeconds(1), Duration.ofSeconds(5), defaults.membersMax(), defaults.retryMax());
    }
    Duration longest = settings.value(SettingsTable.POLL_MEMBERS_MAX);
    Duration shortest = defaults.membersMin();
    return new FollowSettings(
        settings.value(SettingsTable.POLL_PROBE),
        shortest.compareTo(longest) < 0 ? shortest : longest,
        longest,
        defaults.retryMax());
  }

  @Override
  public void register(Registry registry) {
    context.records().onChange(this::refresh);
    context.state().network().follow(pipeline::served, poller::silence);
    context.state().metrics().follow(poller::silence);
    registry.lifecycle.add(Part.DISCOVERY, this::stop);
    registry.readiness.await(Step.SERF_AGENT, pipeline::isReachable);
    registry.readiness.await(Step.SNAPSHOT, pipeline::flushIfServed);
    selection.start();
    registry.report(
        "CPU time", context.timing().overloadGrace(), poller.problemChanges(), poller::problems);
    context.connection().onMemberEvent(this::pollSoon);
    if (context.workload().proxy().isPresent()) {
      poller.expectHints();
    }
    if (context.workload().mode() == Mode.AGENT || !context.workload().files().isEmpty()) {
      MetadataWatcher published = context.state().configuration().metadata(context.settings());
      Consumer<PublishedMetadata> listener =
          next -> {
            metadata.use(next);
            refresh();
          };
      published.addListener(listener);
      registry.lifecycle.add(Part.REGISTERED, () -> published.removeListener(listener));
    }
  }

  /** Starts the threads, each with a wrapper for its task. */
  void start(UnaryOperator<WorkerThread.Task> polls, UnaryOperator<WorkerThread.Task> builds) {
    building.start(builds.apply(pipeline::build), Daemon.LOG);
    polling.start(polls.apply(() -> poller.step().toNanos()), Daemon.LOG);
  }

  private void stop() {
    polling.close(); // Do not wait, because the Serf agent may hang.
    WorkerThread.closeAll(List.of(building), CLOSE_TIMEOUT);
    pipeline.flush();
  }

  /** {@link #pipeline} is not assigned yet when this method is first passed on. */
  private void refresh() {
    pipeline.refresh();
  }

  private void pollSoon() {
    poller.hint();
    polling.signal();
  }
}
