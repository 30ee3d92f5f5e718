package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.status.SuspectChanges;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.LocalService;
import java.time.Duration;
import java.util.stream.Collectors;

/** Reports the configuration changes that preceded the failure of a service. */
final class SuspectModule implements AgentModule {
  private final SuspectChanges suspects;
  private final Replica replica;
  private final NodeQueries queries;
  private final StateFile file;
  private JsonValue saved;

  SuspectModule(Context context, Replica replica, NodeQueries queries) {
    this.suspects = context.state().cluster().suspects();
    this.replica = replica;
    this.queries = queries;
    this.file = context.stateFile(SuspectChanges.FILE);
    this.saved = file.read(JsonObject.EMPTY, suspects::restore);
    suspects.configure(
        context.settings().value(SettingsTable.SERVICES).stream()
            .map(LocalService::name)
            .collect(Collectors.toSet()));
  }

  @Override
  public void register(Registry registry) {
    replica.addListener(suspects);
    queries.register(Queries.SUSPECT, suspects::answer);
    registry.listen(Registry.Stage.CLUSTER, suspects);
    registry.report("suspect changes", Duration.ZERO, suspects::problems);
    registry.onDisk.add(SuspectChanges.FILE, Registry.SPACING, this::update);
    registry.lifecycle.add(Lifecycle.Part.CLUSTER, this::update);
  }

  private void update() {
    suspects.update(replica.store());
    JsonObject next = suspects.json();
    if (!next.equals(saved) || !file.isWritten()) {
      file.write(next.compact() + "\n");
      saved = next;
    }
  }
}
