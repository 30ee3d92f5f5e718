package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.agent.Daemon;
import io.github.serfhandler.app.agent.Workload;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.UnitCommand;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.cluster.MembersCommand;
import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.dev.DevCluster;
import io.github.serfhandler.app.doctor.SettingsCheck;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.handler.HandlerProvider;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * {@code agent}: the daemon, which watches the local Serf agent and keeps the generated files up to
 * date until it is stopped.
 */
final class AgentCommand {
  private static final Duration DEV_START_LIMIT = Duration.ofSeconds(20);

  private static final Setting<Boolean> DEV =
      Setting.ofSwitch("--dev", "start a private development cluster on this machine");
  private static final Setting<Integer> NODES =
      Setting.option(
          "--nodes", ValueTypes.integer(1, 9), "1", "number of Serf agents that --dev starts");
  private static final Setting<Boolean> EMPTY =
      Setting.ofSwitch("--empty", "with --dev: no example services, and a temporary directory");
  private static final Setting<List<String>> ROLE =
      Setting.option(
          "--role",
          ValueTypes.texts("NAME", ":,"),
          null,
          "with --dev: a role of dev1; may be repeated");
  private static final Setting<Boolean> ONCE =
      Setting.ofSwitch("--once", "update the generated files once and exit");
  private static final Setting<Boolean> CHECK =
      Setting.ofSwitch("--check", "validate the settings and exit");

  private AgentCommand() {}

  /**
   * Creates the command. The handlers of these providers run in addition to the configured ones.
   */
  static Command command(List<HandlerProvider> providers) {
    return new Command(
            "agent",
            "runs the daemon: service discovery, configuration and event handlers",
            invocation -> run(invocation, providers))
        .options(DEV, NODES, EMPTY, ROLE, ONCE, CHECK)
        .settings("*")
        // --dev must ignore the installed settings, which name the real Serf agent, directory and
        // peers.
        .isolatedBy(DEV);
  }

  private static int run(Invocation invocation, List<HandlerProvider> providers)
      throws IOException, InterruptedException {
    boolean isDev = invocation.value(DEV);
    for (Setting<?> option : List.of(NODES, EMPTY, ROLE)) {
      if (!isDev && invocation.given(option).isPresent()) {
        throw new UsageException(
            "%1$s requires --dev; add --dev or remove %1$s".formatted(option.flag()));
      }
    }
    if (isDev && invocation.settings().isFlag(SettingsTable.RPC_AUTH)) {
      throw new UsageException(
          "the Serf agents started by --dev use no RPC key; remove --rpc-auth");
    }
    if (invocation.value(CHECK)) {
      Workload work =
          Workload.checked(
              now -> Workload.agent(now, providers, invocation.timing()), invocation.settings());
      work.close();
      SettingsCheck.requireServicesFit(invocation.settings());
      // Called from ExecReload, so this process runs as the service's user.
      if (UnitCommand.isInUnit(System.getenv())) {
        SettingsCheck.requireWritable(invocation.settings());
      }
      SettingsCheck.warnings(invocation.settings(), work.files(), invocation.configStore())
          .forEach(invocation::warn);
      invocation.print("the settings are valid");
      return ExitStatus.DONE;
    }
    StopSignal stop = invocation.stopSignal();
    try (DevCluster cluster = isDev ? start(invocation, stop) : null) {
      return run(invocation, providers, cluster, stop);
    } catch (InterruptedException e) {
      if (stop.requested()) {
        return ExitStatus.DONE;
      }
      throw e;
    }
  }

  private static int run(
      Invocation invocation,
      List<HandlerProvider> providers,
      @Nullable DevCluster cluster,
      StopSignal stop)
      throws IOException, InterruptedException {
    Settings settings =
        cluster == null ? invocation.settings() : DevSettings.of(invocation.settings(), cluster);
    if (cluster != null) {
      DevSettings.warnings(settings, cluster, System.getenv()).forEach(invocation::warn);
      invocation.given(ROLE).ifPresent(roles -> setRoles(settings, String.join(",", roles)));
    }
    if (invocation.value(ONCE)) {
      invocation.err().print(cluster == null ? "" : Welcome.text(settings, cluster, true));
      return MembersCommand.run(invocation, settings);
    }
    if (cluster == null) {
      stop.reloadOnHangup();
    } else {
      CompletableFuture<Void> unused = cluster.first().onExit().thenRun(stop::request);
      startHandlers(cluster, invocation.settings(), settings);
      Welcome.saveEnvironment(settings, cluster);
    }
    int status =
        Daemon.run(
            invocation,
            settings,
            stop,
            now -> Workload.agent(now, providers, invocation.timing()),
            work -> Welcome.text(settings, cluster, false));
    if (cluster != null && !cluster.first().isAlive()) {
      throw new FailedException(
          "stopped because the Serf agent dev1 exited; run the command again");
    }
    return status;
  }

  private static void setRoles(Settings settings, String roles) {
    String tag = UsageException.parse("--role: ", () -> NodeSetup.roleTag(roles));
    try (SerfClient client = Factories.client(settings)) {
      client.setTags(TagChange.none().set("role", tag));
    }
  }

  private static DevCluster start(Invocation invocation, StopSignal stop)
      throws IOException, InterruptedException {
    Settings settings = invocation.settings();
    if (!DevSettings.isThrowaway(settings, invocation.value(EMPTY))) {
      DevSettings.requireOwnDirectory(settings);
      if (!invocation.value(ONCE)) { // Fail early if another daemon uses the directory.
        Path confDir = settings.confDir();
        AgentLock.acquire(confDir, (level, text) -> {}, stop::requested).close();
      }
    }
    List<String> products = invocation.value(EMPTY) ? DevSettings.products(settings) : List.of();
    // Accept only the flag: an address in the --config file refers to this machine's real Serf
    // agent.
    Optional<InetSocketAddress> rpcAddr =
        settings
            .get(SettingsTable.RPC_ADDR)
            .filter(address -> settings.isFlag(SettingsTable.RPC_ADDR));
    return DevCluster.start(
        rpcAddr,
        invocation.value(NODES),
        products,
        DEV_START_LIMIT,
        System.getenv(),
        stop::requested);
  }

  /**
   * Starts serf-handler on the other development nodes, with the settings variables removed from
   * its environment.
   */
  private static void startHandlers(DevCluster cluster, Settings given, Settings derived)
      throws IOException {
    String launcher = System.getProperty("serf-handler.command");
    if (launcher != null && cluster.nodes().size() > 1) {
      Map<String, String> environment = new HashMap<>(System.getenv());
      SettingsTable.ALL.forEach(setting -> environment.remove(setting.variable()));
      cluster.startHandlers(
          launcher,
          environment,
          DevSettings.otherApiPort(given, derived),
          derived.value(SettingsTable.PEER_LISTEN).getPort(),
          derived.value(SettingsTable.PEER_SECRET).reveal());
    }
  }
}
