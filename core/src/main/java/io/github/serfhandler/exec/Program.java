package io.github.serfhandler.exec;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An external program with its arguments, timeout and environment. Immutable.
 *
 * @param argv the program and its arguments; no shell interprets them
 * @param timeout the maximum duration of a run
 * @param environment variables in addition to those of this process
 * @param directory the working directory; empty for that of this process
 */
public record Program(
    List<String> argv,
    Duration timeout,
    Map<String, String> environment,
    Optional<Path> directory) {
  /** The placeholder for the path of the file that a check command reads. */
  public static final String FILE = "{}";

  private static final Pattern IN_SCRIPT = Pattern.compile("'[^']*'|\"\\{}\"|\\{}");
  private static final Pattern FIND_OR_XARGS = Pattern.compile("\\s-exec\\s|\\s-I ?\\{}");

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if the program cannot be run; the one-line message explains
   *     how to fix it
   */
  public Program {
    argv = List.copyOf(argv);
    environment = Map.copyOf(environment);
    if (argv.isEmpty() || argv.get(0).isBlank()) {
      throw new IllegalArgumentException("the command is empty; specify the path of a program");
    }
    for (int i = 0; i < argv.size(); i++) {
      requireNoNul(argv.get(i));
    }
    for (Map.Entry<String, String> variable : environment.entrySet()) {
      if (variable.getKey().isEmpty() || variable.getKey().indexOf('=') >= 0) {
        throw new IllegalArgumentException(
            "the name of an environment variable is empty or contains =; rename it");
      }
      requireNoNul(variable.getKey());
      requireNoNul(variable.getValue());
    }
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("the timeout is not positive; use a value such as 10s");
    }
  }

  /** Creates a program with the environment and the working directory of this process. */
  public static Program of(List<String> argv, Duration timeout) {
    return new Program(argv, timeout, Map.of(), Optional.empty());
  }

  /**
   * Returns a copy with additional environment variables, which override existing ones with the
   * same names.
   */
  public Program with(Map<String, String> variables) {
    Map<String, String> all = new TreeMap<>(environment);
    all.putAll(variables);
    return new Program(argv, timeout, all, directory);
  }

  /**
   * @deprecated Use {@link #withFile(Path)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Program with(String placeholder, String text) {
    List<String> all = new ArrayList<>(argv);
    Collections.replaceAll(all.subList(1, all.size()), placeholder, text);
    return new Program(all, timeout, environment, directory);
  }

  /**
   * Returns a copy in which the path of a file replaces each argument that is exactly {@value
   * #FILE}.
   *
   * <p>If there is no such argument, the placeholder is replaced inside arguments, as {@code find}
   * does: in options such as {@code --config={}} and in a shell script. In a script, longer
   * single-quoted strings are left alone, because their {@value #FILE} may belong to jq. The whole
   * script is left alone if it uses the placeholder for {@code find} or {@code xargs}.
   */
  public Program withFile(Path file) {
    return new Program(withFile(argv, file.toString()), timeout, environment, directory);
  }

  /** Returns whether {@link #withFile} changes these arguments. */
  public static boolean takesFile(List<String> argv) {
    return !withFile(argv, "").equals(argv);
  }

  private static List<String> withFile(List<String> argv, String path) {
    List<String> all = new ArrayList<>(argv);
    boolean isArgument = argv.lastIndexOf(FILE) > 0;
    for (int i = 1; i < argv.size(); i++) {
      String argument = argv.get(i);
      if (isArgument) {
        all.set(i, argument.equals(FILE) ? path : argument);
      } else if (i == 2 && isShell(argv)) {
        all.set(i, FIND_OR_XARGS.matcher(argument).find() ? argument : inScript(argument, path));
      } else if (argument.startsWith("-") && argument.endsWith(FILE)) {
        all.set(i, argument.substring(0, argument.length() - FILE.length()) + path);
      }
    }
    return all;
  }

  private static String inScript(String script, String path) {
    // An unquoted path also works inside the script's own quotes.
    boolean isWord = path.matches("[\\w./:@%+=,-]*");
    String word = isWord ? path : "'" + path.replace("'", "'\\''") + "'";
    return IN_SCRIPT
        .matcher(script)
        .replaceAll(found ->
            Matcher.quoteReplacement(
                found.group().matches("['\"]?\\{}['\"]?") ? word : found.group()));
  }

  /** Returns whether the arguments have the form {@code sh -c SCRIPT}, with any shell. */
  public static boolean isShell(List<String> argv) {
    return argv.size() > 2 && argv.get(0).endsWith("sh") && argv.get(1).equals("-c");
  }

  /** Returns a copy with a different timeout. */
  public Program with(Duration newTimeout) {
    return new Program(argv, newTimeout, environment, directory);
  }

  private static void requireNoNul(String text) {
    if (text.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "an argument or variable contains a NUL character, which no program can receive; remove it");
    }
  }

  /**
   * Identifies the command in messages, which may reach other nodes. Arguments may contain secrets,
   * so the result is only the program's path. For a shell, it also has the program that the script
   * starts with, as in {@code sh -c 'systemctl ...'}.
   */
  public String summary() {
    if (!isShell(argv)) {
      return toString();
    }
    String script = argv.get(2).strip();
    String first = ScriptFile.firstWord(script);
    String start = first.equals(script) ? first : (first + " ...").strip();
    return this + " -c '" + start + "'";
  }

  /** Returns only the program's path, because arguments and variables may contain secrets. */
  @Override
  public String toString() {
    return argv.get(0);
  }
}
