package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.DockerSocket;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;

/** {@code init}: creates a cluster with this machine as its first node. Stateless. */
public final class InitCommand {
  private InitCommand() {}

  public static Command command(Machine machine) {
    return new Command(
            "init",
            "creates a cluster with this machine as its first node",
            invocation -> run(invocation, machine))
        .options(
            SetupOptions.PRODUCT,
            SetupOptions.ADVERTISE,
            SetupOptions.NAME,
            SetupOptions.ZONE,
            SetupOptions.ROLE,
            SetupOptions.TRUST,
            SetupOptions.DOCKER,
            SetupOptions.DRY_RUN);
  }

  private static int run(Invocation invocation, Machine machine)
      throws IOException, InterruptedException {
    machine.requireNodeControl("init");
    NodeInstaller node = new NodeInstaller(machine);
    SetupOptions options = new SetupOptions(invocation, node.setup());
    if (node.isMember() && node.setup().filter(NodeSetup::isFounder).isEmpty()) {
      throw new FailedException(
          "this machine already belongs to a cluster; to change its options, run serf-handler join again, to add another machine, run serf-handler invite, or to create a new cluster, first run: serf-handler leave --yes");
    }
    List<String> products = options.requiredProducts();
    String name = node.nameToSave(options.name());
    String zone = options.zone();
    String role = options.role();
    long clusterId =
        node.setup().map(NodeSetup::clusterId).orElseGet(() -> new SecureRandom().nextLong());
    Optional<SigningPolicy> signing = options.signing(clusterId, Optional.empty(), node.settings());
    node.requireUsable();
    Optional<DockerSocket> docker = options.docker(node);
    Keyring keyring = keyring(node, machine);
    NetworkInterfaces interfaces = NetworkInterfaces.local();
    AddressChoice advertise =
        node.setup().isPresent()
            ? options.memberAddress(interfaces, node.settings())
            : options
                .advertise(interfaces, node.settings())
                .orElseGet(() -> AddressChoice.only(interfaces));
    NodeSetup setup =
        new NodeSetup(
            clusterId,
            /* isFounder= */ true,
            advertise,
            name,
            products,
            zone,
            role,
            options.isEphemeral(),
            signing,
            node.setup().map(NodeSetup::hosts).orElse(List.of()),
            options.seeds());
    NodeChange change = new NodeChange(machine, node, options, docker);
    if (change.apply(setup, keyring, Optional.empty())) {
      invocation.print("");
      invocation.print(
          "The cluster is running. This node is %s at %s, in %s."
              .formatted(
                  node.nodeName(name),
                  Addresses.text(advertise.address().ip()),
                  SetupOptions.describe(setup)));
      change.printSigning(setup);
      if (signing.isEmpty() && node.settings().value(SettingsTable.CONFIG_TRUSTED).isEmpty()) {
        invocation.print(
            "Any member can publish configuration; to require signatures, run init again with --trust KEY.");
      }
      if (!node.isMember() && node.lastSetup().isPresent()) {
        invocation.print("Any configuration that it stored in its previous cluster was kept.");
      }
      if (machine.isContainer()) {
        // This output is the container's log, which must not contain a token.
        invocation.print("To get a token, run: docker exec CONTAINER serf-handler invite");
      } else {
        printInvitation(invocation, node, setup, keyring);
      }
      options.printNextSteps(machine);
    }
    return ExitStatus.DONE;
  }

  /** Returns the existing keys, because new ones would cut this node off from its cluster. */
  static Keyring keyring(NodeInstaller node, Machine machine) throws IOException {
    Optional<Keyring> existing = node.keyring();
    if (existing.isEmpty() && node.isMember()) {
      throw new FailedException(
          "%s is %s; restore it by running serf-handler join with a token from another node, or start again with: serf-handler leave --yes"
              .formatted(
                  NodeFiles.KEYRING,
                  Files.exists(machine.path(NodeFiles.KEYRING)) ? "damaged" : "missing"));
    }
    return existing.orElseGet(Keyring::generate);
  }

  private static void printInvitation(
      Invocation invocation, NodeInstaller node, NodeSetup setup, Keyring keyring) {
    try (SerfClient client = node.inspector().client()) {
      JoinToken token =
          InviteCommand.issue(client, keyring, setup, invocation.value(InviteCommand.TTL));
      invocation.print("To add a machine, install the package there and run this command as root:");
      invocation.print("");
      invocation.print("  " + InviteCommand.joinCommand(token));
      invocation.print("");
      invocation.print(InviteCommand.validity(token) + " For a new one, run: serf-handler invite");
    } catch (FailedException e) {
      invocation.warn(String.valueOf(e.getMessage()));
    }
  }
}
