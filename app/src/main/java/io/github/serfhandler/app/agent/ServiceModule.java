package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceMonitor;
import java.io.IOException;

/** Checks and announces the services of this node, from the first snapshot on. */
final class ServiceModule implements AgentModule {
  private final Context context;
  private final LocalServices services;
  private final ServiceMonitor monitor;

  ServiceModule(Context context) throws IOException {
    this.context = context;
    services = context.state().services();
    boolean isFirst = !services.isOpen();
    services.open(context.store(), context.confDir());
    services.configure(context.settings().value(SettingsTable.SERVICES));
    monitor =
        new ServiceMonitor(
            context.scheduler(),
            services,
            context.client(),
            context.state().budget(),
            context.store(),
            context.confDir());
    services.saveInBackground();
    if (isFirst) {
      services.drainer().endShutdown();
    }
    if (context.settings().value(SettingsTable.WATCH_PORTS)) {
      monitor.watchPorts();
    }
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Part.CHECKS, monitor::close);
    registry.listen(Stage.SERVICES, monitor);
    registry.readiness.await(Step.SERVICES, monitor::isAnnounced);
    registry.report(
        "services", context.timing().retryGrace(), monitor.problemChanges(), monitor::problems);
    registry.reportFromDisk(
        "copy of the key", context.timing().retryGrace(), context.state().serfKey()::problems);
    registry.metrics.add(monitor::collect);
    registry.statusFiles.put(
        ServiceMonitor.STATUS_FILE, () -> services.status(/* hasValues= */ true));
    registry.onDisk.add("saved services", Registry.SPACING, services::refresh);
  }
}
