package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.membership.MemberChecks;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.membership.ClusterSecret;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.MemberSearch;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Sets up this machine with a {@link ClusterSecret}, whether or not other machines are running.
 * Immutable. The daemon then connects it to its seeds.
 *
 * <p>A rejected secret undoes nothing, because the machine that rejects it may be the one with the
 * wrong secret. The command fails if no seed accepts the secret and most of them reject it.
 */
record SecretJoin(
    Invocation invocation, Machine machine, NodeInstaller node, ClusterSecret secret) {
  void run() throws IOException, InterruptedException {
    SetupOptions options = new SetupOptions(invocation, node.setup());
    List<JoinHost> seeds = options.seeds();
    if (seeds.isEmpty()) {
      throw new UsageException(
          "--seed is missing; give the addresses of some machines, or a DNS name that leads to them");
    }
    options.requireNoOtherCluster(node, secret.clusterId(), "secret");
    node.requireUsable();
    boolean isMember =
        node.setup().filter(one -> one.clusterId() == secret.clusterId()).isPresent();
    // A member keeps its keys, which may have been rotated.
    Keyring keyring = node.keyring().filter(any -> isMember).orElse(secret.keyring());
    JoinClient client = MemberChecks.client(keyring);
    MemberChecks checks = new MemberChecks(node, keyring);
    List<InetSocketAddress> peers = client.resolve(seeds);
    NetworkInterfaces interfaces = NetworkInterfaces.local();
    AddressChoice advertise =
        options.advertise(interfaces, node.settings()).orElseGet(() -> address(peers, interfaces));
    InetAddress own = advertise.address().ip();
    NodeSetup setup = options.setup(node, secret.clusterId(), advertise);
    NodeChange change = new NodeChange(machine, node, options, options.docker(node));
    String name = node.nodeName(setup.name());
    if (!node.inspector().self().map(Member::name).equals(Optional.of(name))) {
      client.findNamesake(name, peers).ifPresent(other -> checks.requireSameMachine(other, own));
    }
    if (!change.apply(setup, keyring, Optional.empty())) {
      return;
    }
    MemberSearch search = client.findMembers(seeds, Set.of(own), NodeFiles.SERF_PORT);
    if (node.inspector().hasPeers()
        || search.members().stream().anyMatch(member -> !member.getAddress().equals(own))) {
      invocation.progress("the machine is set up; waiting for the other members");
      checks.awaitSeen();
      change.printMembership(setup);
    } else {
      reportWaiting(search, name, own);
      change.printSigning(setup);
    }
    options.printNextSteps(machine);
  }

  /** Prefers an address of this machine that is a seed, and then the route to another seed. */
  private static AddressChoice address(
      List<InetSocketAddress> peers, NetworkInterfaces interfaces) {
    return peers.stream()
        .filter(peer -> !peer.getAddress().isLoopbackAddress())
        .sorted(Comparator.comparing(peer -> interfaces.find(peer.getAddress()).isEmpty()))
        .flatMap(peer -> NetworkInterfaces.routeTo(peer).stream())
        .findFirst()
        .map(source -> AddressChoice.ofRoute(source, interfaces))
        .orElseGet(() -> AddressChoice.only(interfaces));
  }

  private void reportWaiting(MemberSearch search, String name, InetAddress own) {
    Problem problem = search.problem();
    String message = "%s: %s; %s".formatted(problem.text(), problem.reason(), problem.remedy());
    if (search.rejecting().size() > search.failures().size()) {
      throw new FailedException(message + ". This machine stays set up, and keeps trying");
    }
    invocation.warn(message);
    invocation.print("");
    invocation.print(
        "This node runs as %s at %s, and joins the other machines as soon as it reaches them."
            .formatted(name, Addresses.text(own)));
  }
}
