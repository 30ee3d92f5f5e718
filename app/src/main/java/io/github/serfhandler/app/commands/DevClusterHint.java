package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.dev.RunningClusters;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Mentions a running development cluster if a command will find no node. Stateless.
 *
 * <p>For example, a user runs {@code status} in a new terminal without the {@code export} line. The
 * hint precedes the command, because some commands wait for a node instead of failing. It is
 * omitted if an option names the missing node, since options take precedence over the environment.
 */
final class DevClusterHint implements BiConsumer<Command, Invocation> {
  /** The commands that start or set up a node, and those that only other programs run. */
  private static final Set<String> EXEMPT =
      Set.of(
          "agent",
          "init",
          "join",
          "invite",
          "leave",
          "rotate-keys",
          "prepare-serf",
          "haproxy setup",
          "dns setup",
          "from-consul",
          "config keygen",
          "completion",
          "event",
          "__names");

  private static final Duration TIMEOUT = Duration.ofMillis(500);

  @Override
  public void accept(Command command, Invocation invocation) {
    List<List<String>> clusters =
        EXEMPT.contains(command.name()) ? List.of() : RunningClusters.find();
    if (!clusters.isEmpty() && findsNoNode(command, invocation.settings())) {
      for (List<String> lines : clusters) {
        invocation.report("a development cluster is running; to use it in this terminal, run:");
        lines.forEach(line -> invocation.note("  " + line));
      }
    }
  }

  private static boolean findsNoNode(Command command, Settings settings) {
    Origin.Source directory = settings.origin(SettingsTable.CONF_DIR).source();
    boolean isMissing = Files.notExists(settings.confDir());
    if (isMissing && directory == Origin.Source.ENVIRONMENT) {
      return true; // The terminal may still have the variables of a cluster that has stopped.
    } else if (command.settings().contains(SettingsTable.RPC_ADDR)) {
      return !settings.isFlag(SettingsTable.RPC_ADDR)
          && !LocalPorts.isOpen(settings.value(SettingsTable.RPC_ADDR), TIMEOUT);
    } else if (command.settings().contains(SettingsTable.API_LISTEN)) {
      return settings.get(SettingsTable.API_LISTEN).isEmpty();
    }
    // A directory that the settings name may belong to a node without a daemon.
    return directory == Origin.Source.DEFAULT
        ? !new AgentClient(settings).isRunning()
        : directory != Origin.Source.FLAG && Files.notExists(settings.stateDir());
  }
}
