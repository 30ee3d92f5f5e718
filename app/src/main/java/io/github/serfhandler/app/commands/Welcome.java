package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.dev.ChildAgent;
import io.github.serfhandler.app.dev.DevCluster;
import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.FileSpec;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The text that {@code agent} prints at startup: the generated files and, with --dev, commands to
 * try.
 */
final class Welcome {
  private Welcome() {}

  /**
   * Returns the text, ending with a newline.
   *
   * @param cluster the private cluster; null without --dev
   * @param once whether the command exits after one pass, so that there is nothing to try
   */
  static String text(Settings settings, @Nullable DevCluster cluster, boolean once) {
    List<String> lines = new ArrayList<>();
    if (!once) {
      lines.add("serf-handler is using the Serf agent at " + settings.text(SettingsTable.RPC_ADDR));
    }
    String before = "Files: ";
    if (settings.value(SettingsTable.FILES_RENDER).isEmpty()
        && settings.value(SettingsTable.FILES_DEFAULTS)) {
      lines.add(before + SafeText.escape(absolute(settings.confDir())) + "/");
    } else {
      for (FileSpec file : FileSetting.specs(settings)) {
        lines.add(before + SafeText.escape(absolute(file.path())));
        before = "       ";
      }
    }
    if (cluster != null) {
      lines.add(
          "Private Serf agents, each with its own serf-handler (all stop when this command exits):");
      for (ChildAgent node : cluster.nodes()) {
        Optional<String> api =
            node.name().equals(DevCluster.FIRST) && !once
                ? Optional.of(settings.text(SettingsTable.API_LISTEN))
                : cluster.api(node);
        lines.add(
            "  %s  RPC %s%s  log %s"
                .formatted(
                    node.name(), node.address(), api.map("  API "::concat).orElse(""), node.log()));
      }
      if (!once && cluster.nodes().size() > 1) {
        lines.add(
            "serf-handler logs here for dev1, and otherwise to " + cluster.handlerLog("NODE"));
      }
      if (!once) {
        lines.add("Dashboard: " + DashboardCommand.url(settings));
        lines.add("\nTo try it, open a second terminal in this directory and run:");
        commands(settings, cluster).forEach(command -> lines.add("  " + SafeText.escape(command)));
        lines.add("");
      }
    }
    if (!once) {
      lines.add("Stop with ctrl-c.");
    }
    return String.join("\n", lines) + "\n";
  }

  /**
   * Returns example commands that reach the private Serf agents regardless of the user's
   * environment.
   */
  private static List<String> commands(Settings settings, DevCluster cluster) {
    // Set by the launcher.
    String program = ShellWord.of(System.getProperty("serf-handler.command", "serf-handler"));
    List<String> commands = new ArrayList<>(environment(settings, /* forAnyDirectory= */ false));
    commands.add("serf members");
    if (settings.value(SettingsTable.FILES_DEFAULTS)) {
      commands.add("cat " + ShellWord.of(settings.confDir() + "/services.json"));
    }
    commands.add(program + " services");
    String api =
        settings.text(SettingsTable.API_LISTEN).replaceFirst("^0\\.0\\.0\\.0:", "127.0.0.1:");
    if (!cluster.hasExamples()) {
      commands.add("curl -X PUT -d hello http://" + api + "/v1/kv/greeting");
      return commands;
    }
    InetSocketAddress dns = settings.value(SettingsTable.DNS_LISTEN);
    if (exists("dig")) {
      commands.add(
          "dig @%s -p %d +short web.service.%s"
              .formatted(
                  dns.getHostString(), dns.getPort(), settings.value(SettingsTable.DNS_DOMAIN)));
    }
    commands.add(
        (exists("curl") ? "curl" : "wget -qO-") + " http://" + api + "/v1/catalog/services");
    commands.add(program + " tags add shop/cache:6379");
    commands.add("echo '{\"rate\": 5}' | " + program + " config publish shop limits --wait");
    List<ChildAgent> nodes = cluster.nodes();
    if (nodes.size() > 1) {
      commands.add("serf leave -rpc-addr=" + nodes.get(nodes.size() - 1).address());
    }
    return commands;
  }

  /** Returns whether a program is installed. A minimal system has neither dig nor curl. */
  private static boolean exists(String program) {
    return Executables.find(program, System.getenv()).isPresent();
  }

  /**
   * Saves the shell commands that point other commands to the development node. In the container
   * image, the entrypoint names a second file for them, which the launcher reads.
   */
  static void saveEnvironment(Settings settings, DevCluster cluster) throws IOException {
    cluster.announce(environment(settings, /* forAnyDirectory= */ true));
    String file = System.getenv("_SERF_HANDLER_DEV_ENVIRONMENT");
    if (file != null) {
      Files.write(Path.of(file), environment(settings, /* forAnyDirectory= */ false));
    }
  }

  private static List<String> environment(Settings settings, boolean forAnyDirectory) {
    Map<String, String> values = new LinkedHashMap<>();
    values.put(SettingsTable.RPC_ADDR.variable(), settings.text(SettingsTable.RPC_ADDR));
    if (settings.get(SettingsTable.CONFIG).isPresent()) {
      values.put(
          SettingsTable.CONFIG.variable(), absolute(settings.get(SettingsTable.CONFIG).get()));
    } else if (!Files.notExists(SettingsLoader.DEFAULT_FILE)) {
      values.put(SettingsTable.CONFIG.variable(), "/dev/null");
    }
    if (settings.isFlag(SettingsTable.CONF_DIR)) {
      values.put(SettingsTable.CONF_DIR.variable(), absolute(settings.confDir()));
    }
    values.put(SettingsTable.API_LISTEN.variable(), settings.text(SettingsTable.API_LISTEN));
    if (forAnyDirectory) {
      values.put(SettingsTable.CONF_DIR.variable(), absolute(settings.confDir()));
    }
    // Unset the installed service's variables, which would select its key and its directory.
    StringBuilder unset = new StringBuilder();
    for (Setting<?> setting : SettingsTable.ALL) {
      String variable = setting.variable();
      if (System.getenv(variable) != null && !values.containsKey(variable)) {
        unset.append(' ').append(variable);
      }
    }
    StringBuilder export = new StringBuilder("export");
    values.forEach(
        (name, value) -> export.append(' ').append(name).append('=').append(ShellWord.of(value)));
    return unset.length() == 0
        ? List.of(export.toString())
        : List.of("unset" + unset, export.toString());
  }

  private static String absolute(Path path) {
    return path.toAbsolutePath().normalize().toString();
  }
}
