package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.consul.ConsulPorts;
import io.github.serfhandler.app.membership.MemberChecks;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.DockerSocket;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.StoredSignatures;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Applies the choices of {@code init} or {@code join} to this machine, between the {@link
 * MemberChecks}. Immutable.
 *
 * <p>If no other member sees the node afterwards, the changes are undone. The exception is a member
 * that was already cut off: it keeps them, because its earlier state did not work either.
 */
record NodeChange(
    Machine machine, NodeInstaller node, SetupOptions options, Optional<DockerSocket> docker) {
  /**
   * Sets up the machine, and returns whether that was more than a dry run.
   *
   * @param connect joins another member; empty if the daemon reconnects to the nodes that it knows
   */
  boolean apply(NodeSetup setup, Keyring keyring, Optional<Transaction.Work> connect)
      throws IOException, InterruptedException {
    Optional<String> conflict = setup.signingConflict(node.settings());
    if (conflict.isPresent()) {
      throw new FailedException(conflict.get());
    }
    if (setup.signing().isPresent()) {
      warnOfDistrust(setup.signing().get().keys());
    }
    MemberChecks checks = new MemberChecks(node, keyring);
    String name = node.nodeName(setup.name());
    Optional<Member> connected =
        node.isMember() && node.inspector().hasPeers() ? node.inspector().self() : Optional.empty();
    KnownNodes known = node.isMember() ? node.inspector().knownNodes() : KnownNodes.NONE;
    if (connect.isEmpty()) {
      requireUnusedName(name, setup, known);
    }
    if (invocation().given(SetupOptions.ADVERTISE).isPresent()
        && connected
            .filter(self -> !setup.advertise().address().ip().equals(self.addr()))
            .isPresent()) {
      new MemberChecks(node, node.keyring().orElse(keyring))
          .requireReachable(connected.get(), setup);
    }
    boolean needsPeers = connected.isPresent() || connect.isPresent();
    // A container must start even while all other nodes are switched off.
    boolean isCutOff =
        !needsPeers && !known.addressesOfMembers().isEmpty() && !node.isRestartingContainer(name);
    boolean hasChanges =
        Transaction.run(
            machine,
            NodeInstaller.TRANSACTION,
            options.isDryRun(),
            invocation()::progress,
            transaction -> {
              if (!node.isMember()) {
                ConsulPorts.avoid(machine, transaction, invocation()::progress);
              }
              node.install(transaction, setup, keyring, docker);
              if (connect.isPresent()) {
                connect.get().run(transaction);
              }
              if (needsPeers && !transaction.isDryRun()) {
                checks.awaitSeen();
                connected.map(Member::name).ifPresent(this::retire);
              }
              node.enable(transaction);
              new PendingJoin(machine).delete(transaction, options.isPendingJoin());
            });
    if (isCutOff && !options.isDryRun()) {
      invocation().progress("the machine is set up; waiting for the other members");
      checks.awaitSeen();
    }
    return options.summarize(hasChanges);
  }

  /** Names what depends on a dropped key. It only warns, because that key may have been stolen. */
  private void warnOfDistrust(List<PublicKey> next) throws InterruptedException {
    Invocation service = invocation().with(node.settings());
    if (next.containsAll(service.settings().value(SettingsTable.CONFIG_TRUSTED))) {
      return;
    }
    try {
      LocalReplica replica = Factories.replica(service.settings(), service.configStore());
      replica.share(replica.store().products());
      List<Key> keys = new StoredSignatures(replica).losingTrust(Trust.of(next));
      if (!keys.isEmpty()) {
        service.warn(
            "--trust omits the key that has signed %s, so new machines will reject these versions; to sign them again, run: serf-handler config resign --signing-key=FILE --trusted=OLD --trusted=NEW"
                .formatted(Names.of(keys, ", ", 20)));
      }
    } catch (RejectedException | StoreException e) {
      service.warn("cannot check what depends on the key that --trust omits: " + e.getMessage());
    }
  }

  private static void requireUnusedName(String name, NodeSetup setup, KnownNodes known) {
    KnownNodes.Known other = known.nodes().get(name);
    if (other != null
        && other.status() != MemberStatus.LEFT
        && !other.address().equals(NodeFiles.bind(setup.advertise()))) {
      throw MemberChecks.nameTaken(name, other.address(), "");
    }
  }

  private Invocation invocation() {
    return options.invocation();
  }

  private void retire(String formerName) {
    try (SerfClient client = node.inspector().client()) {
      if (!formerName.equals(client.stats().agentName())) {
        NodeRemovals.announce(client, formerName);
      }
    }
  }

  /** Prints the result of {@code join}. */
  void printMembership(NodeSetup setup) throws IOException {
    invocation().print("");
    invocation()
        .print(
            "This node is a member of the cluster as %s at %s, in %s."
                .formatted(
                    node.nodeName(setup.name()),
                    Addresses.text(setup.advertise().address().ip()),
                    SetupOptions.describe(setup)));
    printSigning(setup);
  }

  /** Prints the signing policy, if there is one, and what remains to be done after a change. */
  void printSigning(NodeSetup setup) {
    if (setup.signing().isEmpty()) {
      return;
    }
    SigningPolicy policy = setup.signing().get();
    invocation()
        .progress(
            "It accepts only configuration signed by %s for the cluster name (config.fleet) %s."
                .formatted(
                    Names.of(policy.keys().stream().map(PublicKey::name).toList()),
                    policy.clusterName()));
    if (node.setup().filter(earlier -> !earlier.signing().equals(setup.signing())).isPresent()) {
      invocation()
          .progress(
              "Other members and earlier tokens are unchanged. Run serf-handler join with the same --trust on each member, replace the tokens, and "
                  + (node.setup().flatMap(NodeSetup::signing).isPresent()
                      ? "check the signatures with: serf-handler config resign --dry-run"
                      : "publish each value again."));
    }
  }
}
