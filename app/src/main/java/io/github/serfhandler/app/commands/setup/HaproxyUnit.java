package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.SystemFile;
import io.github.serfhandler.haproxy.HaproxyArguments;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The systemd unit of HAProxy, as the distribution and the user have defined it. Immutable.
 *
 * <p>HAProxy has no include directive, so a second file needs another {@code -f} argument. Each
 * distribution has its own variable for extra arguments, and setting it would discard the user's
 * value. The drop-in therefore repeats the unit's commands, with their variables unexpanded, and
 * appends the argument.
 */
final class HaproxyUnit {
  static final String NAME = "haproxy";

  /** Sorts after the user's drop-ins, such as {@code override.conf}, whose commands it repeats. */
  static final String DROP_IN = "/etc/systemd/system/haproxy.service.d/zz-serf-handler.conf";

  private static final String MASTER_SOCKET = " -S /run/haproxy-master.sock,mode,600";
  private static final List<String> COMMANDS = List.of("ExecStartPre", "ExecStart", "ExecReload");
  private static final Pattern LOADS_FILES =
      Pattern.compile("\\S*haproxy[^/\\s]*\\s(.*\\s)?-[f-]\\s.*");
  private static final Pattern ASSIGNMENT = Pattern.compile("\\s*(\\w+)\\s*=(.*)");
  private static final Pattern WORD = Pattern.compile("(?:\"[^\"]*+\"|'[^']*+'|[^\\s\"']++)++");
  private static final Pattern QUOTED = Pattern.compile("\"([^\"]*)\"|'([^']*)'");
  private static final Pattern VARIABLE = Pattern.compile("\\$\\{(\\w+)}");

  private final Map<String, List<String>> directives = new HashMap<>();
  private final Map<String, String> environment = new HashMap<>();
  private final List<String> runningArguments;

  /**
   * Reads the unit, without {@link #DROP_IN}.
   *
   * @throws FailedException if HAProxy is not installed, or its unit cannot be extended
   */
  HaproxyUnit(Machine machine) throws IOException, InterruptedException {
    String unit = machine.property(NAME, "FragmentPath");
    if (unit.isEmpty()) {
      throw new FailedException(
          "HAProxy is not installed; run: apt install haproxy (or: dnf install haproxy)");
    }
    if (machine.property(NAME, "LoadState").equals("masked")) {
      throw new FailedException("haproxy.service is masked; run: systemctl unmask haproxy");
    }
    for (String file : words(unit + " " + machine.property(NAME, "DropInPaths"))) {
      if (!file.equals(DROP_IN)) {
        assignments(machine, file).forEach(this::addDirective);
      }
    }
    if (all("ExecStart").size() != 1 || !LOADS_FILES.matcher(all("ExecStart").get(0)).matches()) {
      throw new FailedException(
          "cannot add a file to haproxy.service, because its ExecStart does not run haproxy -f; restore the package's unit, or follow \"Configure HAProxy or nginx\" in the manual");
    }
    readEnvironment(machine);
    String process = "/proc/" + machine.property(NAME, "MainPID") + "/cmdline";
    runningArguments = List.of(machine.read(process).orElse("").split("\0", -1));
  }

  /** Returns whether HAProxy is running and was started with this file. */
  boolean isRunningWith(String file) {
    return runningArguments.contains(file);
  }

  /** Returns the files and directories that HAProxy loads. */
  List<String> configuration() {
    return startCommand().configuration().stream().map(Path::toString).toList();
  }

  /** Returns the command that validates HAProxy's configuration together with another file. */
  List<String> checkCommand(String file) {
    List<String> argv = new ArrayList<>(startCommand().words());
    argv.addAll(List.of("-c", "-f", file));
    return argv;
  }

  /** Returns the drop-in that makes HAProxy load a file after its own. */
  SystemFile dropIn(String file) {
    StringBuilder text =
        new StringBuilder(
            """
            # Written by serf-handler haproxy setup: the unit's commands, with the generated file appended.
            # If you change these commands in the unit or in another drop-in, run that command again.
            [Service]
            """);
    for (String key : COMMANDS) {
      if (all(key).stream().anyMatch(LOADS_FILES.asMatchPredicate())) {
        text.append(key).append("=\n");
        for (String command : all(key)) {
          String options = key.equals("ExecStart") && lacksMasterSocket() ? MASTER_SOCKET : "";
          text.append(key).append('=').append(extend(command, options, file)).append('\n');
        }
      }
    }
    return SystemFile.of(DROP_IN, text.toString());
  }

  private String extend(String command, String options, String file) {
    if (!LOADS_FILES.matcher(command).matches()) {
      return command;
    }
    // After "--", HAProxy treats every argument as a file.
    return expand(command).contains("--")
        ? command.replaceFirst("\\s", options + " ") + " " + file
        : command + options + " -f " + file;
  }

  /** The master socket reaches the old processes after a reload. Debian's unit already has one. */
  private boolean lacksMasterSocket() {
    List<String> argv = startCommand().words();
    return !argv.contains("-S") && (argv.contains("-Ws") || argv.contains("-W"));
  }

  private HaproxyArguments startCommand() {
    return new HaproxyArguments(expand(all("ExecStart").get(0)));
  }

  /** Expands a command as described in systemd.service(5). */
  private List<String> expand(String command) {
    List<String> argv = new ArrayList<>();
    for (String word : words(command.replaceFirst("^[-+!]+", ""))) {
      if (word.matches("\\$\\w+")) {
        argv.addAll(words(variable(word.substring(1))));
      } else {
        argv.add(
            VARIABLE
                .matcher(word)
                .replaceAll(name -> Matcher.quoteReplacement(variable(name.group(1)))));
      }
    }
    return argv;
  }

  private String variable(String name) {
    return environment.getOrDefault(name, "");
  }

  private void readEnvironment(Machine machine) throws IOException {
    for (String word : words(String.join(" ", all("Environment")))) {
      Matcher parts = ASSIGNMENT.matcher(word);
      if (parts.matches()) {
        environment.put(parts.group(1), parts.group(2));
      }
    }
    for (String file : all("EnvironmentFile")) {
      for (Map.Entry<String, String> entry : assignments(machine, file.replaceFirst("^-", ""))) {
        environment.put(entry.getKey(), unquote(entry.getValue()));
      }
    }
  }

  private void addDirective(Map.Entry<String, String> directive) {
    if (directive.getValue().isEmpty()) {
      directives.remove(directive.getKey());
    } else {
      directives
          .computeIfAbsent(directive.getKey(), key -> new ArrayList<>())
          .add(directive.getValue());
    }
  }

  private List<String> all(String key) {
    return directives.getOrDefault(key, List.of());
  }

  /** Returns the {@code KEY=VALUE} lines of a unit or an environment file, if it exists. */
  private static List<Map.Entry<String, String>> assignments(Machine machine, String file)
      throws IOException {
    return machine
        .read(file)
        .orElse("")
        .replaceAll("(?m)^[ \t]*[#;].*\n", "")
        .replace("\\\n", " ")
        .lines()
        .map(ASSIGNMENT::matcher)
        .filter(Matcher::matches)
        .map(parts -> Map.entry(parts.group(1), parts.group(2).strip()))
        .toList();
  }

  private static List<String> words(String text) {
    return WORD.matcher(text).results().map(word -> unquote(word.group())).toList();
  }

  private static String unquote(String text) {
    return QUOTED.matcher(text).replaceAll("$1$2");
  }
}
