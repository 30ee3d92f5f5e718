package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.handlers.Handlers;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentHandlers;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/** Delivers events and queries to the handlers. */
final class HandlerModule implements AgentModule, SnapshotListener {
  final AgentHandlers handlers;
  private final Context context;
  private final AtomicBoolean isNewAgent = new AtomicBoolean();
  private final Trigger reconnections = new Trigger();
  private final Tracked<List<Problem>> duplicateHandling = new Tracked<>(List.of());

  HandlerModule(
      Context context, SerfHandlerProxy proxy, ConfigModule config, Duration responseDelay) {
    this.context = context;
    handlers =
        new AgentHandlers(
            context.scheduler(),
            context.connection(),
            proxy,
            HandlerLimits.of(
                context.settings().value(SettingsTable.HANDLERS_TIMEOUT),
                context.settings().value(SettingsTable.HANDLERS_QUEUE),
                responseDelay),
            config.replica,
            context.confDir(),
            context.store(),
            Context.log(SerfHandlerProxy.class));
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Part.HANDLERS, handlers::finish, handlers::close);
    registry.listen(Stage.DIAGNOSTICS, this);
    registry.listen(Stage.HANDLERS, handlers);
    registry.report(
        "handlers", context.timing().retryGrace(), handlers.problemChanges(), handlers::problems);
    if (context.settings().value(SettingsTable.CONFIG_SYNC)) {
      registry.report(
          "configuration handler",
          Duration.ZERO,
          handlers.problemChanges(),
          handlers::configurationProblems);
    }
    registry.report("duplicate handling", Duration.ZERO, duplicateHandling, duplicateHandling::get);
    registry.metrics.add(handlers::collect);
    registry.onDisk.add("handler retries", Duration.ZERO, handlers::retryCallbacks);
    registry.onDisk.add("handler status", Registry.SPACING, handlers::writeStatus);
    registry.onForcedStop.add(() -> handlers.stopAt(System.nanoTime()));
    // The Serf agent can restart between two polls.
    context
        .connection()
        .onReconnect(() -> {
          reached();
          reconnections.fire();
        });
  }

  @Override
  public void read(Snapshot snapshot) {
    reconnections.track();
  }

  @Override
  public void reached() {
    isNewAgent.set(true);
  }

  /** Warns if the Serf agent also starts serf-handler for each event. */
  @Override
  public void passed(PassResult result) {
    if (!isNewAgent.getAndSet(false)) {
      return;
    }
    try {
      Optional<String> warning =
          Handlers.duplicateHandlingWarning(context.settings(), context.client().stats());
      warning.ifPresent(Context::warn);
      if (context.workload().mode() != Workload.Mode.WATCH) {
        Problem twice =
            Problem.warning(
                ProblemCode.EVENTS_HANDLED_TWICE, "both the daemon and serf-handler event run");
        duplicateHandling.set(warning.map(twice::because).stream().toList());
      }
    } catch (SerfException e) {
      Daemon.LOG.log(Level.DEBUG, "cannot read the event handlers of Serf: " + e.getMessage());
    }
  }
}
