package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.sync.ConfigSync;
import io.github.serfhandler.rollout.AcceptedEffects;
import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.rollout.RolloutCoordinator;
import io.github.serfhandler.rollout.RolloutQueue;
import io.github.serfhandler.source.watch.SourceStatus;
import io.github.serfhandler.source.watch.Sources;
import java.util.List;
import java.util.Optional;

/** Watches the configuration sources, such as etcd or a directory, and publishes their changes. */
final class SourceModule implements AgentModule {
  private final Context context;

  /** Empty if there is no source, or if the configuration is not synchronized. */
  private final Optional<Sources> sources;

  SourceModule(Context context, ConfigModule config) {
    this.context = context;
    boolean hasSources = !context.workload().sources().isEmpty();
    sources = config.sync.filter(sync -> hasSources).map(sync -> open(config.replica, sync));
  }

  private Sources open(LocalReplica replica, ConfigSync sync) {
    Settings settings = context.settings();
    return new Sources(
        context.scheduler(),
        context.workload().sources(),
        new Sources.PublishSettings(
            settings.value(SettingsTable.WATCH_DELETES),
            Factories.ownSigningKey(settings),
            settings.value(SettingsTable.WATCH_ROLLING)
                ? Optional.of(rollouts(settings, replica))
                : Optional.empty()),
        replica,
        sync,
        context.store(),
        context.confDir(),
        Context.log(Sources.class));
  }

  private RolloutQueue rollouts(Settings settings, LocalReplica replica) {
    return new RolloutQueue(
        context.scheduler(),
        RolloutCoordinator.Host.of(
            context.scheduler(),
            context.client(),
            context.state().services()::complete,
            members ->
                SerfOnlyNodes.of(
                    members,
                    new AgentClient(settings).knownNodes(),
                    context.scheduler().clock().millis()),
            update -> replica.store().offer(update)),
        new RolloutCoordinator.Options(
            context.timing().sourceSoak(),
            Rollout.TIMEOUT,
            context.timing().rolloutRound(),
            Factories.limits(settings),
            Factories.ownSigningKey(settings),
            settings.get(SettingsTable.WATCH_VERIFY).orElse(List.of()),
            AcceptedEffects.NONE),
        context.timing().sourceDebounce(),
        replica);
  }

  @Override
  public void register(Registry registry) {
    sources.ifPresent(running -> {
      registry.lifecycle.add(Part.STORES, running::close);
      registry.listen(Stage.SOURCES, running);
      registry.report(
          "configuration sources",
          context.timing().retryGrace(),
          running.problemChanges(),
          running::problems);
      registry.metrics.add(running::collect);
    });
  }

  /** Returns the state of each source. Thread-safe. */
  List<SourceStatus> statuses() {
    return sources.map(Sources::statuses).orElse(List.of());
  }
}
