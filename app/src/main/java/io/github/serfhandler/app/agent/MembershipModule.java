package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.sync.ConfigSync;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.history.MembershipRecorder;
import io.github.serfhandler.membership.EphemeralReaper;
import io.github.serfhandler.membership.JoinEndpoint;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.membership.KeyringState;
import io.github.serfhandler.membership.LeftoverTags;
import io.github.serfhandler.membership.NamesakeFinder;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.membership.Rejoiner;
import io.github.serfhandler.schedule.Activity;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadPoolExecutor;

/**
 * Forgets removed nodes, and deletes outdated tags. If {@code keyring_file} is set, it also admits
 * new machines and removes ephemeral ones. It must be added after {@link ClusterModule}, which
 * updates the known nodes.
 *
 * @param sync the owner of the peer port; empty if this node receives no configuration
 */
record MembershipModule(Context context, Optional<ConfigSync> sync, PeerMessages peers)
    implements AgentModule {
  @Override
  public void register(Registry registry) {
    ClusterMonitor cluster = context.state().cluster();
    NodeRemovals removals =
        new NodeRemovals(
            context.scheduler(),
            context::newClient,
            context.state().budget(),
            cluster.memory()::forget,
            log());
    registry.lifecycle.add(Part.CLUSTER, removals::close);
    registry.userEvents.add(removals::received);
    MembershipRecorder recorder =
        new MembershipRecorder(context.state().history(), cluster.known());
    Runnable recordNodes = () -> recorder.nodes(cluster.known());
    registry.inMemory.add(
        "history of members", Registry.SPACING, cluster.memory().changes(), recordNodes);
    registry.lifecycle.add(Part.CLUSTER, recordNodes);
    NamesakeFinder namesakes = namesakeFinder(registry);
    boolean hasPeerPort = sync.filter(running -> !running.tags().isEmpty()).isPresent();
    registry.listen(Stage.CLUSTER, new LeftoverTags(context.client(), hasPeerPort, log()));
    Factories.keyringFile(context.settings())
        .ifPresent(keyring -> {
          registry.onDisk.add(
              "history of keys",
              Duration.ZERO,
              () -> recorder.key(KeyringState.fingerprint(keyring.current().keys().get(0))));
          reapEphemeralNodes(keyring, registry);
          registry.reportFromDisk("keyring", context.timing().retryGrace(), keyring::readProblems);
          registry.reportFromDisk("key rotation", Duration.ZERO, keyring::rotationProblems);
          sync.ifPresent(peerPort -> admit(keyring, namesakes, recorder, peerPort, registry));
        });
  }

  private void reapEphemeralNodes(KeyringFile keyring, Registry registry) {
    EphemeralReaper reaper =
        new EphemeralReaper(
            context.scheduler(),
            context.state().cluster().memory(),
            context::newClient,
            keyring::current,
            context.state().budget(),
            EphemeralReaper.DELAY,
            log());
    registry.lifecycle.add(Part.CLUSTER, reaper::close);
    registry.listen(Stage.CLUSTER, reaper);
    registry.report(
        "removals", context.timing().retryGrace(), reaper.problemChanges(), reaper::problems);
  }

  private NamesakeFinder namesakeFinder(Registry registry) {
    ThreadPoolExecutor responder =
        context.scheduler().executor(Activity.NAMESAKES, /* maxTasks= */ 16);
    // The requester treats a dropped response like a lost message.
    responder.setRejectedExecutionHandler(new ThreadPoolExecutor.DiscardPolicy());
    registry.lifecycle.add(Part.CLUSTER, responder::shutdown);
    return new NamesakeFinder(
        context.state().cluster()::known,
        peers,
        responder,
        NamesakeFinder.TIMEOUT,
        context.scheduler()::nanoTime);
  }

  private void admit(
      KeyringFile keyring,
      NamesakeFinder namesakes,
      MembershipRecorder recorder,
      ConfigSync peerPort,
      Registry registry) {
    JoinEndpoint endpoint =
        new JoinEndpoint(
            context.scheduler(), keyring::current, namesakes::find, recorder::admitted, log());
    peerPort.route(JoinEndpoint.PATH, JoinEndpoint.MAX_BYTES, endpoint::respond);
    registry.listen(
        Stage.CLUSTER,
        new SnapshotListener() {
          @Override
          public void lost(SerfException reason, boolean wasReachable) {
            endpoint.members("", List.of());
          }

          @Override
          public void read(Snapshot snapshot) {
            endpoint.members(snapshot.self(), snapshot.catalog().members());
            endpoint.catalog(snapshot.catalog());
          }
        });
  }

  private static System.Logger log() {
    return Context.log(Rejoiner.class);
  }
}
