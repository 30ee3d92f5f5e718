package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Command.WrongSettings;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.cluster.CatalogCommands;
import io.github.serfhandler.app.commands.cluster.ClusterStatusCommand;
import io.github.serfhandler.app.commands.cluster.MembersCommand;
import io.github.serfhandler.app.commands.cluster.NamesCommand;
import io.github.serfhandler.app.commands.config.ConfigCommands;
import io.github.serfhandler.app.commands.consul.FromConsulCommand;
import io.github.serfhandler.app.commands.service.ChecksCommand;
import io.github.serfhandler.app.commands.service.DrainCommands;
import io.github.serfhandler.app.commands.service.HistoryCommand;
import io.github.serfhandler.app.commands.service.TagsCommands;
import io.github.serfhandler.app.commands.service.WhyCommand;
import io.github.serfhandler.app.commands.setup.HaproxySetupCommand;
import io.github.serfhandler.app.commands.setup.InitCommand;
import io.github.serfhandler.app.commands.setup.InviteCommand;
import io.github.serfhandler.app.commands.setup.JoinCommand;
import io.github.serfhandler.app.commands.setup.LeaveCommand;
import io.github.serfhandler.app.commands.setup.PrepareSerfCommand;
import io.github.serfhandler.app.commands.setup.RemoveCommand;
import io.github.serfhandler.app.commands.setup.RotateKeysCommand;
import io.github.serfhandler.app.etcd.EtcdChange;
import io.github.serfhandler.app.etcd.EtcdWatcher;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.handler.HandlerProvider;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Lists the subcommands of {@code serf-handler} and creates each on demand. Immutable. */
public final class Commands implements CommandTable {
  private static final List<String> NAMES =
      List.of(
          "init",
          "join",
          "invite",
          "leave",
          "remove",
          "rotate-keys",
          "prepare-serf",
          "agent",
          "event",
          "members",
          "render",
          "run",
          "once",
          "etcd",
          "status",
          "services",
          "nodes",
          "checks",
          "why",
          "history",
          "tags add",
          "tags remove",
          "tags list",
          "drain",
          "undrain",
          "config publish",
          "config set",
          "config edit",
          "config get",
          "config list",
          "config status",
          "config history",
          "config diff",
          "config rollback",
          "config delete",
          "config restore",
          "config export",
          "config import",
          "config keygen",
          "config resign",
          "watch etcd",
          "watch dir",
          "watch store",
          "haproxy setup",
          "dns setup",
          "from-consul",
          "ui",
          "doctor",
          "completion");

  /**
   * Commands that continue with a warning if the settings file has an error. Most are read-only and
   * help with diagnosis. The others must still be able to take a service out of rotation and put it
   * back.
   */
  private static final Set<String> TOLERATE_INVALID_SETTINGS =
      Set.of(
          "run",
          "once",
          "drain",
          "undrain",
          "services",
          "nodes",
          "checks",
          "why",
          "history",
          "tags list",
          "config get",
          "config list",
          "config status",
          "config history",
          "config diff",
          "config export",
          "ui");

  private final List<HandlerProvider> providers;
  private final boolean mentionsDevClusters;

  /** Creates commands whose output does not depend on development clusters on this machine. */
  public Commands() {
    this.providers = List.of();
    this.mentionsDevClusters = false;
  }

  /** Creates the commands of a program that has handlers of its own. */
  public Commands(List<HandlerProvider> providers) {
    this.providers = List.copyOf(providers);
    // Tests set this property, because other tests run development clusters at the same time.
    this.mentionsDevClusters = !Boolean.getBoolean("serf-handler.ignore-dev-clusters");
  }

  /** Returns the command line of this process, which reports errors to {@code err}. */
  public static Cli cli(List<HandlerProvider> providers, PrintStream err) {
    return new Cli(
        new Commands(providers),
        System.getenv(),
        StandardStreams.out(),
        err,
        SettingsLoader.DEFAULT_FILE);
  }

  @Override
  public List<String> names() {
    return NAMES;
  }

  @Override
  public Optional<String> group(String name) {
    return switch (name) {
      case "config" ->
          Optional.of("shows and changes the configuration that is published to nodes");
      case "watch" -> Optional.of("syncs configuration from etcd, a directory or a custom source");
      case "haproxy" -> Optional.of("sets up HAProxy on this machine as a load balancer");
      case "dns" -> Optional.of("helps to set up DNS forwarding on this machine");
      case "tags" -> Optional.of("shows and changes the services that this node announces");
      default -> Optional.empty();
    };
  }

  @Override
  public Optional<Command> find(String name) {
    return all(name)
        .map(command -> mentionsDevClusters ? command.precededBy(new DevClusterHint()) : command)
        .map(command ->
            TOLERATE_INVALID_SETTINGS.contains(name)
                ? command.ifSettingsAreWrong(WrongSettings.WARN)
                : command);
  }

  private Optional<Command> all(String name) {
    return Optional.ofNullable(
        switch (name) {
          case "init" -> InitCommand.command(Machine.local());
          case "join" -> JoinCommand.command(Machine.local());
          case "invite" -> InviteCommand.command();
          case "leave" -> LeaveCommand.command(this);
          case "remove" -> RemoveCommand.command();
          case "rotate-keys" -> RotateKeysCommand.command();
          case "prepare-serf" -> PrepareSerfCommand.command();
          case "agent" -> AgentCommand.command(providers);
          case "event" -> EventCommand.command(providers);
          case "members" -> MembersCommand.command();
          case "run" -> RunCommand.command();
          case "once" -> OnceCommand.command();
          case "render" -> RenderCommand.command();
          case "etcd" ->
              EtcdCommand.command(
                  EtcdChange::environment, EtcdWatcher::find, Duration.ofSeconds(30));
          case "status" -> ClusterStatusCommand.command();
          case "services" -> CatalogCommands.services();
          case "nodes" -> CatalogCommands.nodes();
          case "checks" -> ChecksCommand.command();
          case "why" -> WhyCommand.command();
          case "history" -> HistoryCommand.command();
          case "tags add" -> TagsCommands.add();
          case "tags remove" -> TagsCommands.remove();
          case "tags list" -> TagsCommands.list();
          case "drain" -> DrainCommands.drain();
          case "undrain" -> DrainCommands.undrain();
          case "watch etcd" -> WatchCommands.etcd();
          case "watch dir" -> WatchCommands.directory();
          case "watch store" -> WatchCommands.store();
          case "haproxy setup" -> HaproxySetupCommand.command();
          case "dns setup" -> DnsSetupCommand.command();
          case "from-consul" -> FromConsulCommand.command(System.getenv(), Machine.local());
          case "ui" -> DashboardCommand.command();
          case "doctor" -> DoctorCommand.command();
          case "__names" -> NamesCommand.command();
          case "completion" -> completion();
          default -> ConfigCommands.find(name);
        });
  }

  private static Command completion() {
    return new Command(
            "completion",
            "prints the completion script for bash, zsh or fish",
            Commands::printCompletion)
        .arguments("bash|zsh|fish");
  }

  /**
   * Prints a completion script. A test generates the scripts from the commands, so they are always
   * complete.
   */
  private static int printCompletion(Invocation invocation) throws IOException {
    String name = "completion." + invocation.arguments().get(0);
    try (InputStream script = Commands.class.getResourceAsStream(name)) {
      if (script == null) {
        throw new UsageException("unknown shell; use bash, zsh or fish");
      }
      invocation.out().writeBytes(script.readAllBytes());
    }
    return ExitStatus.DONE;
  }
}
