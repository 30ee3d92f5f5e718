package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.setup.AddressWatch;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.membership.IdentityGuard;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.membership.NodeIdentity;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.membership.Reconnector;
import io.github.serfhandler.membership.Rejoiner;
import io.github.serfhandler.schedule.FileEvents;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Keeps this node in its cluster when its address or name changes, or when Serf has lost the other
 * members. It must be added after {@link ClusterModule}, which updates the known nodes.
 */
final class RejoinModule implements AgentModule, IdentityGuard.Host {
  private final Context context;
  private final System.Logger log = Context.log(Rejoiner.class);
  private final Optional<NodeSetup> setup;
  private final boolean hasLostMembers;

  RejoinModule(Context context) {
    this.context = context;
    this.setup = NodeAddress.setup(context.settings());
    this.hasLostMembers =
        setup.filter(one -> !one.isFounder()).isPresent()
            && (!setup.get().seeds().isEmpty()
                || Files.notExists(new AgentClient(context.settings()).file(KnownNodes.FILE)));
  }

  @Override
  public void register(Registry registry) {
    AddressWatch watch =
        new AddressWatch(
            context.scheduler(),
            context.settings(),
            context.stateFile(NodeAddress.FILE),
            this::withdraw,
            log);
    registry.lifecycle.add(Part.CLUSTER, watch::close);
    registry.listen(Stage.CLUSTER, watch);
    registry.report("address", Duration.ZERO, watch.problemChanges(), watch::problems);
    Optional<KeyringFile> keyring = Factories.keyringFile(context.settings());
    keyring.ifPresent(file -> rejoin(file, registry));
    Reconnector reconnector =
        new Reconnector(
            context.scheduler(),
            context.state().cluster()::known,
            context::newClient,
            keyring.map(file -> file::current),
            context.state().budget(),
            log);
    registry.lifecycle.add(Part.CLUSTER, reconnector::close);
    registry.listen(Stage.CLUSTER, reconnector);
  }

  private void rejoin(KeyringFile keyring, Registry registry) {
    IdentityGuard guard =
        new IdentityGuard(context.stateFile(NodeIdentity.FILE), this, context.scheduler().clock());
    Rejoiner rejoiner =
        new Rejoiner(
            context.scheduler(),
            context.state().cluster()::known,
            context::newClient,
            keyring::current,
            () -> current(NodeSetup::hosts),
            () -> current(NodeSetup::seeds),
            guard,
            log);
    registry.lifecycle.add(Part.CLUSTER, rejoiner::close);
    registry.listen(Stage.CLUSTER, rejoiner);
    registry.report("identity", Duration.ZERO, guard.problemChanges(), guard::problems);
    registry.report("lost members", Duration.ZERO, rejoiner.problemChanges(), rejoiner::problems);
  }

  /** Reads the setup again, because the join command can change it without a restart. */
  private List<JoinHost> current(Function<NodeSetup, List<JoinHost>> hosts) {
    if (setup.isEmpty()) {
      return List.of();
    }
    FileEvents.track(Path.of(NodeFiles.SETUP));
    return NodeAddress.setup(context.settings()).map(hosts).orElse(List.of());
  }

  @Override
  public Set<String> hardware() {
    try {
      return NetworkInterfaces.local().hardware();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read the network interfaces", e);
    }
  }

  @Override
  public boolean hasLostMembers() {
    return hasLostMembers;
  }

  /** Makes the Serf agent exit. Its service manager starts it again, without any members. */
  @Override
  public void withdraw() {
    if (setup.isPresent()) {
      try (SerfClient client = context.newClient()) {
        client.leave();
      } catch (SerfException e) {
        // The agent exits even if no member has received its message.
        log.log(Level.DEBUG, "the Serf agent has not left gracefully: " + e.getMessage());
      }
    }
  }

  @Override
  public boolean retire(String name) {
    if (context.state().budget().tryAcquire(Priority.BACKGROUND, 1) > 0) {
      return false;
    }
    try (SerfClient client = context.newClient()) {
      NodeRemovals.announce(client, name);
      log.log(
          Level.INFO,
          "asked the cluster to forget this node's former name " + SafeText.quote(name));
      return true;
    } catch (SerfException e) {
      return false;
    }
  }
}
