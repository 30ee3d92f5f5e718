package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.agent.network.NetworkServices;
import io.github.serfhandler.app.agent.network.NetworkServices.Backend;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.network.metrics.MetricsFile;
import io.github.serfhandler.network.ui.LocalStatus;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Serves DNS, the HTTP API, the dashboard and the metrics file. The ports belong to the {@link
 * DaemonState}, so they stay open during a reload; this module attaches the current modules to
 * them.
 *
 * @param publisher publishes the keys that API clients write; empty if this node cannot publish
 */
record NetworkModule(Context context, LocalStatus status, Optional<LocalPublisher> publisher)
    implements AgentModule {
  static NetworkModule withEvents(
      Context context,
      FilesModule files,
      ConfigModule config,
      HandlerModule handlers,
      SourceModule sources) {
    return new NetworkModule(
        context,
        new LocalStatus(
            files.files::status,
            handlers.handlers::statuses,
            sources::statuses,
            () -> context.state().cluster().rollouts(config.replica.progress())),
        config.sync.map(sync ->
            new LocalPublisher(
                config.replica,
                sync,
                config::signed,
                handlers.handlers::awaitConfigMessages,
                sync::awaitPulls)));
  }

  static NetworkModule withoutEvents(Context context, FilesModule files) {
    Supplier<List<RolloutProgress>> rollouts = () -> context.state().cluster().rollouts(List.of());
    LocalStatus status = new LocalStatus(files.files::status, List::of, List::of, rollouts);
    return new NetworkModule(context, status, Optional.empty());
  }

  @Override
  public void register(Registry registry) {
    NetworkServices network = context.state().network();
    Map<String, Supplier<String>> statusFiles = Map.copyOf(registry.statusFiles);
    network.attach(new Backend(status, statusFiles, publisher));
    registry.lifecycle.add(
        Part.API_WRITES, () -> network.attach(new Backend(status, statusFiles, Optional.empty())));
    network.apply(context.settings());
    registry.readiness.await(Step.LISTENERS, network::isApplied);
    registry.listen(Stage.NETWORK, network);
    registry.userEvents.add(event -> {
      if (!Messages.isInternal(event)) {
        network.received(event);
      }
    });
    registry.report(
        "listeners", context.timing().retryGrace(), network.problemChanges(), network::problems);
    Optional<Path> path = context.settings().get(SettingsTable.METRICS_FILE);
    if (path.isPresent()) {
      MetricsFile file =
          new MetricsFile(
              path.get(),
              context.state().metrics(),
              context.store(),
              context.scheduler()::nanoTime,
              Daemon.LOG);
      registry.report("metrics file", Duration.ZERO, file.problemChanges(), file::problems);
      registry.onDisk.add("metrics", Duration.ZERO, file::update);
    }
  }
}
