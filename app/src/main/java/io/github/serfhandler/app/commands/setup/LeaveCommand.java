package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.drain.Shutdown;
import io.github.serfhandler.app.publish.LastCopies;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.app.setup.ShutdownUnit;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.membership.NodeRemovals;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * {@code leave}: takes this machine out of its cluster. It also completes an interrupted run, and
 * cleans up after an interrupted {@code init} or {@code join}. Confined to one thread.
 */
public final class LeaveCommand {
  private static final Setting<Boolean> YES =
      Setting.ofSwitch("--yes", "confirm that this machine is to leave the cluster");

  private static final Setting<Boolean> AT_SHUTDOWN =
      Setting.ofSwitch("--at-shutdown", "used by a systemd unit; drains until the next boot");

  private final Invocation invocation;
  private final CommandTable commands;
  private final Machine machine;
  private final NodeInstaller node;

  private LeaveCommand(Invocation invocation, CommandTable commands, Machine machine)
      throws IOException {
    this.invocation = invocation;
    this.commands = commands;
    this.machine = machine;
    this.node = new NodeInstaller(machine);
  }

  /** Creates the command, which runs {@code drain} and {@code undrain} from this table. */
  public static Command command(CommandTable commands) {
    return new Command(
            "leave",
            "drains this machine and takes it out of the cluster",
            invocation -> run(invocation, commands, Machine.local()))
        .options(YES, AT_SHUTDOWN)
        // An unfinished edit of the settings must not keep a shutdown from being announced.
        .ifSettingsAreWrong(Command.WrongSettings.REPORT);
  }

  private static int run(Invocation invocation, CommandTable commands, Machine machine)
      throws IOException, InterruptedException {
    if (invocation.value(AT_SHUTDOWN)) {
      machine.requireNodeControl("leave");
      new LeaveCommand(invocation, commands, machine).announceShutdown();
      return ExitStatus.DONE;
    }
    if (!invocation.value(YES)) {
      throw new UsageException(
          "this command drains all services of this machine, leaves the cluster, and disables Serf and serf-handler; to confirm, add --yes");
    }
    machine.requireNodeControl("leave");
    LeaveCommand command = new LeaveCommand(invocation, commands, machine);
    boolean hasChanges =
        Transaction.run(
            machine,
            NodeInstaller.TRANSACTION,
            /* isDryRun= */ false,
            invocation::progress,
            command::leave);
    invocation.print(
        hasChanges
            ? "This machine has left the cluster. Its settings, its generated files and the data in %s were kept, so a load balancer here still uses the last known instances."
                .formatted(command.node.settings().confDir())
            : "nothing to change");
    return ExitStatus.DONE;
  }

  private void announceShutdown() throws InterruptedException {
    if (!machine.mayBeShuttingDown()) {
      invocation.print("nothing to do, because the machine is not shutting down");
      return;
    }
    boolean isEphemeral = node.setup().filter(NodeSetup::isEphemeral).isPresent();
    new Shutdown(invocation.with(node.validSettings()), isEphemeral, machine.isContainer()).run();
  }

  private void leave(Transaction transaction) throws IOException, InterruptedException {
    new PendingJoin(machine).delete(transaction, /* isOwn= */ false);
    Optional<Member> self = node.inspector().self();
    if (self.isPresent()) {
      try (SerfClient client = node.inspector().client()) {
        LastCopies.warnBeforeLeave(invocation.with(node.settings()), client, Duration.ZERO);
      }
      transaction.change("drain all services", this::drain);
    }
    String name = node.nodeName(node.setup().map(NodeSetup::name).orElse(""));
    boolean isClone =
        node.inspector().identity().flatMap(saved -> saved.original(name)).isPresent();
    boolean isCutOff =
        self.isEmpty()
            || (!node.inspector().hasPeers()
                && !node.inspector().knownNodes().addressesOfMembers().isEmpty());
    if (node.isMember() && isCutOff && !isClone) {
      invocation.warn(
          "this node is not connected, so the other nodes cannot be told; if they report it as failed, run on one of them: serf-handler remove "
              + name);
    }
    ShutdownUnit.remove(machine, transaction);
    transaction.stop(NodeFiles.DAEMON_UNIT);
    transaction.disable(NodeFiles.DAEMON_UNIT);
    transaction.disable(NodeFiles.SERF_UNIT);
    if (self.isPresent()) {
      transaction.change("leave the cluster", () -> leaveSerf(self.get().name()));
    }
    transaction.stop(NodeFiles.SERF_UNIT);
    if (self.isPresent() || node.isMember()) {
      // Otherwise the machine would still be drained, and miss these nodes, in its next cluster.
      PrintStream none =
          new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
      int unused = command(none, "undrain");
      node.forgetNodes();
    }
    if (node.isMember()) {
      for (String file : NodeFiles.DELETED_ON_LEAVE) {
        transaction.delete(file);
      }
    }
  }

  private void drain() {
    if (command(invocation.err(), "drain", "--wait") != ExitStatus.DONE) {
      invocation.warn("the drain is incomplete; leaving the cluster anyway");
    }
  }

  private int command(PrintStream output, String... arguments) {
    Map<String, String> environment =
        Map.of(SettingsTable.CONF_DIR.variable(), node.settings().confDir().toString());
    return new Cli(commands, environment, output, output, machine.path(NodeFiles.SETTINGS))
        .run(arguments);
  }

  private void leaveSerf(String name) {
    try (SerfClient client = node.inspector().client()) {
      NodeRemovals.announce(client, name);
      client.leave();
    }
  }
}
