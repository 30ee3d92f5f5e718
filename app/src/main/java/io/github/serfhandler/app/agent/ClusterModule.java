package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.cluster.MemberSurvey.Introduction;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.cluster.status.ConfigFreshness;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.render.ServiceName;
import java.util.List;
import java.util.Optional;

/**
 * Monitors the status of the other nodes and the reachability of the services that this node uses.
 *
 * @param replica empty if this node receives no configuration
 */
record ClusterModule(
    Context context, ManagedFiles files, Optional<LocalReplica> replica, PeerMessages peers)
    implements AgentModule {
  @Override
  public void register(Registry registry) {
    ClusterMonitor cluster = context.state().cluster();
    cluster.reportFailOpen(context.settings().value(SettingsTable.FAIL_OPEN));
    cluster.attach(context.stateFile(KnownNodes.FILE), replica.map(this::freshness).orElse(null));
    registry.lifecycle.add(Part.CLUSTER, cluster::detach);
    Optional<List<ServiceName>> uses = context.settings().get(SettingsTable.USES);
    cluster.reach().configure(uses, context.workload().files(), files::unreached);
    MemberSurvey survey =
        new MemberSurvey(
            context.scheduler(),
            context::newClient,
            cluster.memory(),
            context.state().budget(),
            peers,
            introduction(),
            Daemon.LOG);
    registry.lifecycle.add(Part.CLUSTER, survey::close);
    registry.listen(Stage.CLUSTER, cluster, survey);
    registry.readiness.await(Step.CLUSTER, () -> !cluster.known().awaitsRejoin());
    registry.inMemory.add(
        "cluster problems", Registry.SPACING, cluster.changes(), cluster::evaluate);
    registry.onDisk.add(KnownNodes.FILE, Registry.SPACING, cluster.memory()::writeStatus);
  }

  private Introduction introduction() {
    if (context.workload().proxy().isEmpty()) {
      return Introduction.NONE;
    }
    return context.state().services().size() > 0 ? Introduction.RECORD : Introduction.PROBE;
  }

  private ConfigFreshness freshness(LocalReplica replica) {
    ConfigFreshness freshness = new ConfigFreshness(context.scheduler(), replica);
    replica.addListener(freshness);
    return freshness;
  }
}
