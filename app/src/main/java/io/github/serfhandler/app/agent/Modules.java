package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The modules of each command, in the order in which they start. {@link Agent} starts a {@link
 * StatusModule} before them and a {@link DiscoveryModule} after them.
 *
 * <p>{@link Registry.Stage} defines the order of snapshot listeners, and {@link Lifecycle.Part} the
 * order in which the modules finish and close.
 */
final class Modules {
  private Modules() {}

  static void start(Context context, Registry modules) throws IOException, InterruptedException {
    Optional<SerfHandlerProxy> proxy = context.workload().proxy();
    if (context.workload().mode() == Mode.RENDER) {
      render(context, modules);
    } else if (context.workload().mode() == Mode.WATCH) {
      watch(context, modules, proxy.orElseThrow());
    } else if (proxy.isPresent()) {
      agent(context, modules, proxy.get());
    } else {
      agentWithoutEvents(context, modules);
    }
  }

  private static void agent(Context context, Registry modules, SerfHandlerProxy proxy)
      throws IOException, InterruptedException {
    List<Rule> rules = context.settings().value(SettingsTable.CONFIG_RULES);
    ReplicationModule replication = modules.add(new ReplicationModule(context));
    context.state().history().open(context.confDir());
    modules.add(new ServiceModule(context));
    modules.add(new DockerModule(context));
    FilesModule files = modules.add(new FilesModule(context, rules));
    ConfigModule config = modules.add(new ConfigModule(context, proxy, replication.peers));
    HandlerModule handlers = modules.add(new HandlerModule(context, proxy, config, Duration.ZERO));
    SourceModule sources = modules.add(new SourceModule(context, config));
    modules.add(new MetadataModule(context, config, replication.exchange.local()));
    modules.add(new RequestModule(context));
    modules.add(
        new SuspectModule(context, config.replica, handlers.handlers.queries(), files.files));
    modules.add(new QueryModule(context, handlers.handlers, files.files));
    config.replica.addListener(context.state().network());
    files.subscribeTo(config.replica);
    modules.add(new RolloutModule(context, config.replica, files, rules));
    modules.add(new PurgeModule(context.scheduler(), config.replica));
    NetworkModule network =
        modules.add(NetworkModule.withEvents(context, files, config, handlers, sources));
    modules.add(new HistoryModule(network, Optional.of(config.replica)));
    modules.add(
        new ClusterModule(context, files.files, Optional.of(config.replica), replication.peers));
    modules.add(new MembershipModule(context, config.sync, replication.peers));
    modules.add(new RejoinModule(context));
    modules.add(new CompletenessModule(context, replication::causeOfMissingRecords));
    config.replica.addListener(context.state().configuration().metadata(context.settings()));
  }

  private static void agentWithoutEvents(Context context, Registry modules) throws IOException {
    context.state().history().open(context.confDir());
    modules.add(new ServiceModule(context));
    modules.add(new DockerModule(context));
    FilesModule files = modules.add(new FilesModule(context, List.of()));
    modules.add(new RequestModule(context));
    NetworkModule network = modules.add(NetworkModule.withoutEvents(context, files));
    modules.add(new HistoryModule(network, Optional.empty()));
    modules.add(new ClusterModule(context, files.files, Optional.empty(), PeerMessages.none()));
    modules.add(new MembershipModule(context, Optional.empty(), PeerMessages.none()));
    modules.add(new RejoinModule(context));
    modules.add(new CompletenessModule(context, () -> Cause.NOT_REQUESTED));
  }

  private static void render(Context context, Registry modules) {
    modules.add(new FilesModule(context, List.of()));
    modules.add(new CompletenessModule(context, () -> Cause.NOT_REQUESTED));
  }

  private static void watch(Context context, Registry modules, SerfHandlerProxy proxy)
      throws InterruptedException {
    FilesModule files = modules.add(new FilesModule(context, List.of()));
    ConfigModule config = modules.add(new ConfigModule(context, proxy, PeerMessages.none()));
    modules.add(new HandlerModule(context, proxy, config, context.timing().watchResponseDelay()));
    modules.add(new SourceModule(context, config));
    files.subscribeTo(config.replica);
    modules.add(new PurgeModule(context.scheduler(), config.replica));
    modules.add(new CompletenessModule(context, () -> Cause.NOT_REQUESTED));
  }
}
