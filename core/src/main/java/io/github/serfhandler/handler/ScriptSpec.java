package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.exec.Program;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A script to run for events. Immutable.
 *
 * @param role the role, or comma-separated roles, of the nodes that run the script; {@code default}
 *     means every node
 * @param on the events that trigger the script
 * @param argv the program and its arguments; {@code /bin/sh -c TEXT} for a shell command
 * @param timeout the maximum duration of one call; empty to use {@code handlers.timeout}
 * @param dir the working directory; empty for that of serf-handler
 * @param name the name in logs and status output, which need not be unique; if blank, it is derived
 *     from the events and the program, omitting the arguments because they may be secret
 */
public record ScriptSpec(
    String role,
    EventFilter on,
    List<String> argv,
    Optional<Duration> timeout,
    Optional<Path> dir,
    String name) {
  private static final int MAX_NAME_LENGTH = 80;
  private static final String SHELL = "/bin/sh";

  /**
   * Matches the first program of a shell command, skipping variable assignments, which may be
   * secret.
   */
  private static final Pattern FIRST_PROGRAM =
      Pattern.compile("^\\s*(?:(?:exec|env|\\w+=(?:'[^']*'|\"[^\"]*\"|[^\\s'\"])*)\\s+)*(\\S*)");

  /**
   * Checks the values.
   *
   * @throws IllegalArgumentException if the role is empty or contains a colon, or the program
   *     cannot be run
   */
  public ScriptSpec {
    argv = List.copyOf(argv);
    if (NameRules.parts(role).isEmpty() || role.indexOf(':') >= 0) {
      throw new IllegalArgumentException(
          "the role is empty or contains a colon; write one entry for each role");
    }
    if (isShell(argv) && argv.get(2).isBlank()) {
      throw new IllegalArgumentException("the command is empty; specify the path of a script");
    }
    Program unused = new Program(argv, timeout.orElse(Duration.ofDays(1)), Map.of(), dir);
    name = SafeText.replace(name.isBlank() ? shortName(on, argv) : name, ' ');
    if (name.length() > MAX_NAME_LENGTH) {
      name = name.substring(0, MAX_NAME_LENGTH - 3) + "...";
    }
  }

  /** Creates a script that runs on every node, with default settings. */
  public static ScriptSpec of(EventFilter on, List<String> argv) {
    return new ScriptSpec(
        SerfHandlerProxy.DEFAULT, on, argv, Optional.empty(), Optional.empty(), "");
  }

  /** Returns the arguments that run a shell command as Serf does: {@code /bin/sh -c TEXT}. */
  public static List<String> shell(String text) {
    return List.of(SHELL, "-c", text);
  }

  /**
   * Parses a line of Serf's {@code event_handlers}: {@code FILTER=SCRIPT}, or a script for every
   * event. The first {@code =} ends the filter ({@code ParseEventScript} in {@code
   * event_handler.go}).
   *
   * @throws IllegalArgumentException if the filter is invalid or the script is missing
   */
  public static ScriptSpec parse(String line) {
    int equals = line.indexOf('=');
    if (equals < 0) {
      return of(EventFilter.all(), shell(line));
    }
    EventFilter on;
    try {
      on = filter(line.substring(0, equals));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          e.getMessage() + "; if the = belongs to the script, write *= before it", e);
    }
    return of(on, shell(line.substring(equals + 1)));
  }

  /**
   * Parses a Serf event filter. Unlike Serf, this ignores whitespace around the event names.
   *
   * @throws IllegalArgumentException if the filter is invalid
   */
  public static EventFilter filter(String text) {
    StringJoiner events = new StringJoiner(",");
    for (String event : text.split(",", -1)) {
      events.add(event.strip());
    }
    return EventFilter.parse(events.toString());
  }

  /**
   * Returns the script in the syntax of Serf's {@code event_handlers}, followed by its other
   * settings in parentheses.
   */
  @Override
  public String toString() {
    StringBuilder text = new StringBuilder(line(on, argv));
    if (!role.equals(SerfHandlerProxy.DEFAULT)) {
      text.append(" (role ").append(role).append(')');
    }
    if (timeout.isPresent()) {
      text.append(" (timeout ").append(timeout.get().toMillis()).append("ms)");
    }
    if (dir.isPresent()) {
      text.append(" (in ").append(dir.get()).append(')');
    }
    return text.toString();
  }

  private static boolean isShell(List<String> argv) {
    return argv.size() == 3 && argv.get(0).equals(SHELL) && argv.get(1).equals("-c");
  }

  private static String shortName(EventFilter on, List<String> argv) {
    String program = argv.get(0);
    if (isShell(argv)) {
      Matcher first = FIRST_PROGRAM.matcher(argv.get(2));
      program = first.find() ? first.group(1) : "";
    }
    String name = line(on, List.of(program));
    return name.equals(line(on, argv)) ? name : name + " …";
  }

  private static String line(EventFilter on, List<String> argv) {
    String run = isShell(argv) ? argv.get(2) : String.join(" ", argv);
    return on.toString().equals("*") ? run : on + "=" + run;
  }
}
