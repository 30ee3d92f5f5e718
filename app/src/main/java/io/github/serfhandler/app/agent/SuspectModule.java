package io.github.serfhandler.app.agent;

import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.status.SuspectChanges;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;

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
