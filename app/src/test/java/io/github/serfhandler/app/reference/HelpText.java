package io.github.serfhandler.app.reference;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.settings.Setting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Generates the files that {@code --help} prints. The description, examples and details of a
 * command are maintained by hand in its file, and the rest is generated. Stateless.
 */
public final class HelpText {
  private static final Path FOLDER = Path.of("src/main/resources/io/github/serfhandler/app/help");
  private static final int MAX_WIDTH = 32;

  /** The sections of the program's help. Every command or group must be in exactly one. */
  private static final List<String> SECTIONS =
      List.of(
          "Inspect the cluster: status services nodes checks why history ui doctor",
          "Manage services: drain undrain tags run once",
          "Manage configuration: config watch",
          "Set up machines: init join invite leave remove rotate-keys haproxy dns from-consul",
          "Run the daemon or generate files: agent render members",
          "Run by other programs: event etcd prepare-serf",
          "Help: completion help --version");

  /** The settings that are the subject of a command, as patterns of keys by its first word. */
  private static final Map<String, String> OWN_SETTINGS =
      Map.of(
          "watch",
          "(watch|etcd)\\..*",
          "etcd",
          "(watch|etcd)\\..*",
          "event",
          "handlers\\..*",
          "dns",
          "dns\\..*",
          "render",
          "files\\..*",
          "members",
          "files\\..*");

  private HelpText() {}

  /** Returns the file of a command, a group or the program. */
  static Path file(String name) {
    return FOLDER.resolve(name.replace(' ', '-') + ".txt");
  }

  /** Returns the expected content of the help file for a command, a group or the program. */
  static String of(CommandTable table, String name) {
    if (name.equals("serf-handler")) {
      return ofProgram(table);
    }
    if (name.equals("settings")) {
      return """
      Settings are read from /etc/serf-handler/serf-handler.yml. A command also accepts the
      settings that it uses as options, which take precedence; agent accepts all of them.
      For their names in the file, see: man serf-handler.yml

      Settings:
      """
          + rows(rows(table.find("agent").orElseThrow().settings()));
    }
    return table.group(name).isPresent()
        ? ofGroup(table, name, table.group(name).get())
        : of(table.find(name).orElseThrow());
  }

  /** Returns the text of a command's help file that precedes the usage section. */
  private static String description(Command command) {
    return part(command, "", "\n\nUsage:\n");
  }

  /** Returns the examples in the file, indented, and the section "Details" if one follows. */
  private static String examples(Command command) {
    return part(command, "\nExamples:\n", "\n\nOptions:\n");
  }

  private static String part(Command command, String from, String to) {
    try {
      String text = Files.readString(file(command.name()));
      return text.substring(text.indexOf(from) + from.length(), text.indexOf(to));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String ofProgram(CommandTable table) {
    Map<String, String> commands = new LinkedHashMap<>();
    for (String name : table.names()) {
      String group = name.split(" ", 2)[0];
      commands.put(
          group, table.group(group).orElseGet(() -> table.find(name).orElseThrow().summary()));
    }
    commands.put("help COMMAND", "shows the options of a command, with examples");
    commands.put("help settings", "lists the settings that commands accept as options");
    commands.put("--version", "shows the version");
    return """
    serf-handler is a daemon that runs beside the Serf agent on each node. It provides
    service discovery with health checks, distributes configuration with rolling updates,
    and runs handlers for Serf events.

    Usage:
      serf-handler COMMAND [OPTIONS]
    """
        + sections(commands)
        + """

        A product is a namespace for services and configuration. A node's "products" tag lists
        the products that the node belongs to and subscribes to.

        To create a cluster, run as root:
          serf-handler init --product NAME

        To try it in a private development cluster:
          serf-handler agent --dev
        """;
  }

  private static String sections(Map<String, String> commands) {
    List<String> rest = new ArrayList<>(rows(commands).lines().toList());
    StringBuilder out = new StringBuilder();
    for (String section : SECTIONS) {
      String[] parts = section.split(": ", 2);
      out.append('\n').append(parts[0]).append(":\n");
      for (String name : parts[1].split(" ", -1)) {
        List<String> lines =
            rest.stream().filter(row -> row.startsWith("  " + name + " ")).toList();
        lines.forEach(line -> out.append(line).append('\n'));
        rest.removeAll(lines);
      }
    }
    if (!rest.isEmpty()) {
      throw new IllegalStateException("add these commands to HelpText.SECTIONS: " + rest);
    }
    return out.toString();
  }

  /** Returns the settings that are a command's subject, or that its description or examples use. */
  private static List<Setting<?>> ownSettings(Command command) {
    List<String> words = List.of((description(command) + examples(command)).split("[^a-z-]+"));
    String keys = OWN_SETTINGS.getOrDefault(command.name().split(" ", 2)[0], "");
    return command.settings().stream()
        .filter(one -> one.key().matches(keys) || words.contains(one.flag()))
        .toList();
  }

  private static String ofGroup(CommandTable table, String group, String summary) {
    Map<String, String> commands = new LinkedHashMap<>();
    for (String name : table.names()) {
      if (name.startsWith(group + " ")) {
        commands.put(name, table.find(name).orElseThrow().summary());
      }
    }
    commands.put("help " + group + " COMMAND", "shows the options of a command, with examples");
    return """
    serf-handler %1$s %2$s.

    Usage:
      serf-handler %1$s COMMAND [OPTIONS]

    Commands:
    %3$s\
    """
        .formatted(group, summary, rows(commands));
  }

  private static String of(Command command) {
    Map<String, String> options = rows(command.options());
    rows(ownSettings(command)).forEach(options::putIfAbsent);
    options.put("-h, --help", "shows this help");
    String settings =
        command.settings().isEmpty()
            ? ""
            : "\nFor common settings such as --config, see: serf-handler help settings";
    return """
    %s

    Usage:
      serf-handler %s [OPTIONS]%s

    Examples:
    %s

    Options:
    %s%s
    Exit status: %s1 failure, 2 invalid arguments or settings.
    """
        .formatted(
            description(command),
            command.name(),
            command.arguments().isEmpty() ? "" : " " + command.arguments(),
            examples(command),
            rows(options),
            settings,
            command.takesProgram()
                ? "that of the program, 128+N if signal N killed it, 127 if it is not found,\n126 if it cannot be started; otherwise "
                : "0 success, ");
  }

  private static Map<String, String> rows(List<Setting<?>> flags) {
    Map<String, String> rows = new LinkedHashMap<>();
    flags.forEach(flag -> rows.put(flag.usage(), help(flag)));
    return rows;
  }

  /** Returns rows of two aligned columns. */
  private static String rows(Map<String, String> rows) {
    int longest = rows.keySet().stream().mapToInt(String::length).max().orElse(0);
    int width = Math.min(MAX_WIDTH, longest);
    StringBuilder out = new StringBuilder();
    rows.forEach((name, text) -> {
      String gap =
          name.length() > width
              ? "\n" + " ".repeat(width + 4)
              : " ".repeat(width - name.length() + 2);
      out.append("  ").append(name).append(gap).append(text).append('\n');
    });
    return out.toString();
  }

  /**
   * Returns the help line of a flag: the summary, the default, and the environment variable if it
   * is one that Serf also reads.
   */
  public static String help(Setting<?> flag) {
    String usual = flag.defaultText();
    boolean hasDefault = flag.takesValue() && usual != null && !usual.isEmpty();
    String text = hasDefault ? flag.summary() + " (default " + usual + ")" : flag.summary();
    return flag.variable().isEmpty() || flag.variable().startsWith("SERF_HANDLER_")
        ? text
        : text + " [" + flag.variable() + "]";
  }
}
