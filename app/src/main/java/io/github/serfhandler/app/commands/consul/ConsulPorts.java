package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.Transaction;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Keeps the daemon of a new node away from the ports of a running Consul agent. Stateless.
 *
 * <p>The packaged settings have Consul's ports, and the daemon keeps trying to open them. It would
 * therefore take them when Consul restarts, and Consul could not start again.
 */
public final class ConsulPorts {
  /** The kernel marks the program as deleted after an upgrade of Consul's package. */
  private static final Pattern AGENT = Pattern.compile("(^|/)consul( \\(deleted\\))? agent\\b");

  private ConsulPorts() {}

  /** Gives the daemon other ports if Consul has its present ones. Call before the daemon starts. */
  public static void avoid(Machine machine, Transaction transaction, Consumer<String> output)
      throws IOException, InterruptedException {
    Path file = machine.path(NodeFiles.SETTINGS);
    if (machine.isContainer() || Files.notExists(file)) {
      return;
    }
    Optional<String> content =
        settingsBeside(
            ProcessHandle.allProcesses().flatMap(one -> one.info().commandLine().stream()), file);
    if (content.isPresent()) {
      transaction.write(SettingsEditor.withContent(machine, content.get()));
      if (!transaction.isDryRun()) {
        Settings settings = SettingsEditor.load(file);
        output.accept(
            "Consul keeps its ports until you run from-consul --switch; the API listens at %s, and DNS at %s"
                .formatted(
                    settings.text(SettingsTable.API_LISTEN),
                    settings.text(SettingsTable.DNS_LISTEN)));
      }
    }
  }

  /** Returns the new text of the settings, given the running commands; empty for no change. */
  static Optional<String> settingsBeside(Stream<String> commands, Path file) throws IOException {
    return commands.anyMatch(AGENT.asPredicate())
        ? new SettingsEditor(file).leaveUsedPorts()
        : Optional.empty();
  }
}
