package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.status.SuspectChanges;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.List;

/** Reports the configuration changes that preceded the failure of a service. */
final class SuspectModule implements AgentModule {
  private final SuspectChanges suspects;
  private final LocalReplica replica;
  private final NodeQueries queries;
  private final StateFile file;
  private JsonValue saved;

  SuspectModule(Context context, LocalReplica replica, NodeQueries queries, ManagedFiles files) {
    this.suspects = context.state().cluster().suspects();
    this.replica = replica;
    this.queries = queries;
    this.file = context.stateFile(SuspectChanges.FILE);
    this.saved = file.read(JsonObject.EMPTY, suspects::restore);
    List<Rule> rules = context.settings().value(SettingsTable.CONFIG_RULES);
    context.state().services().registrar().onFailure(suspects::failed);
    suspects.configure(
        replica.store(),
        key ->
            files.dependsOn(key.toString())
                || replica.store().readers().isWatched(key)
                || rules.stream()
                    .anyMatch(one -> one.run().isPresent() && one.match().matches(key)));
  }

  @Override
  public void register(Registry registry) {
    replica.addListener(suspects);
    queries.register(Queries.SUSPECT, suspects::answer);
    registry.listen(Registry.Stage.CLUSTER, suspects);
    registry.report(
        "suspect changes", Duration.ZERO, suspects.problemChanges(), suspects::problems);
    registry.onDisk.add(SuspectChanges.FILE, Registry.SPACING, this::save);
    registry.lifecycle.add(
        Lifecycle.Part.CLUSTER,
        () -> {
          suspects.flush();
          save();
        });
  }

  private void save() {
    JsonObject next = suspects.json();
    if (!next.equals(saved) || !file.isWritten()) {
      file.write(next.compact() + "\n");
      saved = next;
    }
  }
}
