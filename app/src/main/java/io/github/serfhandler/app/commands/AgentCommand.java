package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.agent.Daemon;
import io.github.serfhandler.app.agent.Workload;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.cluster.MembersCommand;
import io.github.serfhandler.app.commands.service.UnitCommand;
import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.dev.DevCluster;
import io.github.serfhandler.app.doctor.SettingsCheck;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.handler.HandlerProvider;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** {@code agent}: follows the local Serf agent and keeps the files current until it is stopped. */
final class AgentCommand {
  private static final int DNS_PORT = 8600;

  /** Where Consul's clients look for the API. */
  private static final int API_PORT = 8500;

  private static final Duration DEV_START_LIMIT = Duration.ofSeconds(20);

  private static final Setting<Boolean> DEV =
      Setting.ofSwitch("--dev", "start private Serf agents, to try things out");
  private static final Setting<Integer> NODES =
      Setting.option(
          "--nodes", ValueTypes.integer(1, 9), "1", "number of agents that --dev starts");
  private static final Setting<Boolean> ONCE =
      Setting.ofSwitch("--once", "make one full pass and end");
  private static final Setting<Boolean> CHECK =
      Setting.ofSwitch("--check", "check the settings and end");

  private AgentCommand() {}

  /** Creates the command, which runs the handlers of these providers too. */
  static Command command(List<HandlerProvider> providers) {
    return new Command(
            "agent",
            "runs beside the Serf agent: files, handlers and configuration",
            invocation -> run(invocation, providers))
        .options(DEV, NODES, ONCE, CHECK)
        .settings("*")
        // They name the agent, the directory and the peers of the service on this machine.
        .isolatedBy(DEV);
  }

  private static int run(Invocation invocation, List<HandlerProvider> providers)
      throws IOException, InterruptedException {
    boolean isDev = invocation.value(DEV);
    if (!isDev && invocation.given(NODES).isPresent()) {
      throw new UsageException("--nodes is for --dev alone; add --dev or leave it out");
    }
    if (isDev && isFlag(invocation.settings(), SettingsTable.RPC_AUTH)) {
      throw new UsageException("the private agents of --dev need no key; leave --rpc-auth out");
    }
    if (invocation.value(CHECK)) {
      Workload work =
          Workload.checked(now -> Workload.agent(now, providers), invocation.settings());
      work.close();
      SettingsCheck.requireServicesFit(invocation.settings());
      if (UnitCommand.isInUnit(System.getenv())) { // In ExecReload, as the user of the service.
        SettingsCheck.requireWritable(invocation.settings());
      }
      SettingsCheck.warnings(invocation.settings(), work.files(), invocation.configStore())
          .forEach(invocation::warn);
      invocation.print("the settings are valid");
      return ExitStatus.DONE;
    }
    StopSignal stop = StopSignal.install();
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
        cluster == null ? invocation.settings() : withPrivatePorts(invocation.settings(), cluster);
    if (invocation.value(ONCE)) {
      invocation.err().print(cluster == null ? "" : Welcome.text(settings, cluster, true));
      return MembersCommand.run(invocation, settings);
    }
    if (cluster == null) {
      stop.reloadOnHangup();
    } else {
      CompletableFuture<Void> unused = cluster.first().onExit().thenRun(stop::request);
      startHandlers(cluster);
    }
    int status =
        Daemon.run(
            invocation,
            settings,
            stop,
            now -> Workload.agent(now, providers),
            work -> Welcome.text(settings, cluster, false));
    if (cluster != null && !cluster.first().isAlive()) {
      throw new FailedException("stopped, because the Serf agent dev1 ended; start it again");
    }
    return status;
  }

  /** Returns the settings for the first private agent, with the DNS server on. */
  private static Settings withPrivatePorts(Settings settings, DevCluster cluster)
      throws IOException {
    InetSocketAddress agent = cluster.nodes().get(0).rpcAddr();
    // Clusters that start at the same time have different agents, and so look for different ports.
    InetSocketAddress usual =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), DevCluster.FIRST_RPC_PORT);
    int offset = Math.floorMod(agent.hashCode() - usual.hashCode(), DNS_PORT - API_PORT);
    Settings own = settings.withAgent(agent, "--dev");
    if (own.get(SettingsTable.USES).isEmpty()) { // Nothing listens for the services of the example.
      own = own.with(SettingsTable.USES, List.of(), "--dev");
    }
    own = withPort(own, SettingsTable.DNS_LISTEN, DNS_PORT + offset);
    return withPort(own, SettingsTable.API_LISTEN, API_PORT + offset);
  }

  /** Sets a free port on the loopback interface, unless there is one. */
  private static Settings withPort(Settings own, Setting<InetSocketAddress> listen, int port)
      throws IOException {
    return own.get(listen).isPresent()
        ? own
        : own.with(listen, DevCluster.freeAddress(port), "--dev");
  }

  private static DevCluster start(Invocation invocation, StopSignal stop)
      throws IOException, InterruptedException {
    Settings settings = invocation.settings();
    if (!invocation.value(ONCE)) { // Fails at once if another agent uses the directory.
      Path confDir = settings.value(SettingsTable.CONF_DIR);
      AgentLock.acquire(confDir, (level, text) -> {}, stop::requested).close();
    }
    // The file of --config names the agent of this machine.
    Optional<InetSocketAddress> rpcAddr =
        settings
            .get(SettingsTable.RPC_ADDR)
            .filter(address -> isFlag(settings, SettingsTable.RPC_ADDR));
    return DevCluster.start(
        rpcAddr, invocation.value(NODES), DEV_START_LIMIT, System.getenv(), stop::requested);
  }

  /** Starts serf-handler on the other nodes, without the settings of the service. */
  private static void startHandlers(DevCluster cluster) throws IOException {
    String launcher = System.getProperty("serf-handler.command");
    if (launcher != null) {
      Map<String, String> environment = new HashMap<>(System.getenv());
      SettingsTable.ALL.forEach(setting -> environment.remove(setting.variable()));
      cluster.startHandlers(launcher, environment);
    }
  }

  private static boolean isFlag(Settings settings, Setting<?> setting) {
    return settings.origin(setting).source() == Origin.Source.FLAG;
  }
}
