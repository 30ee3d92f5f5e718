package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.reachability.RequiredServices;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.service.replication.MissingRecords;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Reports missing service records of other nodes, and required services without an instance.
 *
 * @param cause returns the most likely reason why a record is missing
 */
record CompletenessModule(Context context, Supplier<Cause> cause) implements AgentModule {
  @Override
  public void register(Registry registry) {
    Settings settings = context.settings();
    MissingRecords missing =
        new MissingRecords(
            context.records(),
            cause,
            context.timing().recordGrace(),
            context.scheduler()::nanoTime,
            Daemon.LOG);
    List<ServiceName> names = new ArrayList<>(settings.get(SettingsTable.USES).orElse(List.of()));
    settings.value(SettingsTable.FILES_RENDER).forEach(file -> names.addAll(file.services()));
    RequiredServices required = new RequiredServices(names);
    registry.listen(Stage.COMPLETENESS, missing, required);
    registry.readiness.await(
        Step.CLUSTER, () -> missing.isComplete() || cause.get() == Cause.NOT_REQUESTED);
    registry.report("missing records", Duration.ZERO, missing.problemChanges(), missing::problems);
    registry.report(
        "required services",
        context.timing().restartGrace(),
        required.problemChanges(),
        required::problems);
  }
}
