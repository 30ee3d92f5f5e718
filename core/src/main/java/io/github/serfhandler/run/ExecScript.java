package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Shell commands that execute a program with exactly the given arguments and environment. In all
 * strings, each character stands for one byte. Immutable.
 *
 * <p>A shell drops or changes some variables, such as {@code a.b} and {@code PWD}. Each of these
 * travels in a carrier variable, {@code _SERF_HANDLER_0='a.b=1'}, which {@code env -S
 * '${_SERF_HANDLER_0}'} expands in its own memory. Values therefore never appear in the arguments
 * of a process, which all users can read.
 *
 * <p>Java encodes the arguments and variables of a child by the locale. Bytes that it cannot encode
 * travel as octal escapes, which the shell decodes.
 */
final class ExecScript {
  private static final String CARRIER = "_SERF_HANDLER_";
  private static final Pattern SHELL_NAME = Pattern.compile("[A-Za-z_][A-Za-z0-9_]*");

  /** The variables that shells add. They hold no secrets. */
  private static final Set<String> ADDED = Set.of("PWD", "OLDPWD", "SHLVL", "_");

  /** The variables that dash, bash or busybox change, or that would affect the shell or env. */
  private static final Pattern RESERVED =
      Pattern.compile(
          "(_SERF_HANDLER_|BASH|COMP_|EPOCH|HIST|LC_|LD_|MAIL).*|PS[0-4]|OPT(ARG|ERR|IND)"
              + "|_|COLUMNS|DIRSTACK|EUID|FUNCNAME|GROUPS|HOSTNAME|IFS|LANG|LINENO|LINES|OLDPWD"
              + "|PIPESTATUS|POSIXLY_CORRECT|PPID|PWD|S?RANDOM|SECONDS|SHELLOPTS|SHLVL|UID");

  private static final String DECODE = "%1$s=$(printf %%b. \"$%1$s\"); %1$s=${%1$s%%.}\n";

  private static final boolean IS_UTF8 =
      Charset.defaultCharset().equals(UTF_8)
          && "UTF-8".equals(System.getProperty("sun.jnu.encoding"));

  private final List<String> argv;
  private final boolean hasGnuEnv;

  /** The variables that the shell exports, including the carriers. */
  private final Map<String, String> exported = new LinkedHashMap<>();

  private final Set<String> removed = new TreeSet<>(ADDED);

  /** The arguments of env that set variables, in shell syntax. */
  private final String assignments;

  /**
   * Creates the script.
   *
   * @param hasGnuEnv whether {@code env} supports {@code -S} and {@code --default-signal}
   */
  ExecScript(List<String> argv, Map<String, String> environment, boolean hasGnuEnv) {
    this.argv = List.copyOf(argv);
    this.hasGnuEnv = hasGnuEnv;
    StringBuilder words = new StringBuilder();
    int carriers = 0;
    for (Map.Entry<String, String> variable : environment.entrySet()) {
      String name = variable.getKey();
      if (!isCarried(name)) {
        exported.put(name, variable.getValue());
      } else {
        String carrier = CARRIER + carriers++;
        exported.put(carrier, name + "=" + variable.getValue());
        removed.add(carrier);
        words.append(hasGnuEnv ? " ${" + carrier + "}" : " \"$" + carrier + "\"");
      }
    }
    this.assignments = hasGnuEnv ? "-S '--" + words + "'" : "--" + words;
  }

  /** Returns whether env has {@code -S} and {@code --default-signal}, as in coreutils 8.31. */
  static boolean hasGnuEnv() throws IOException, InterruptedException {
    ProcessBuilder probe =
        new ProcessBuilder("/usr/bin/env", "--default-signal", "-S", "/bin/sh -c :")
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    probe.environment().clear();
    return probe.start().waitFor() == 0;
  }

  /** Returns whether a shell can assign a variable with this name. */
  static boolean isShellName(String name) {
    return SHELL_NAME.matcher(name).matches();
  }

  /** Returns the name that the program sees for a variable of {@link #forChild}. */
  static String nameOf(Map.Entry<String, String> variable) {
    int equals = variable.getValue().indexOf('=');
    return variable.getKey().startsWith(CARRIER) && equals > 0
        ? variable.getValue().substring(0, equals)
        : variable.getKey();
  }

  private boolean isCarried(String name) {
    return hasGnuEnv
        ? !isShellName(name) || RESERVED.matcher(name).matches()
        : ADDED.contains(name);
  }

  /**
   * Returns the commands for the launcher, whose last arguments are the program's.
   *
   * @param present the names of the variables that the launcher exports
   */
  String forLauncher(Set<String> present) {
    StringBuilder script = new StringBuilder("set +aeu\n");
    Set<String> unwanted = new TreeSet<>(removed);
    for (String name : present) {
      if (isShellName(name) && !exported.containsKey(name)) {
        if (RESERVED.matcher(name).matches()) {
          // The variable may be read-only, so env removes it instead of the shell.
          unwanted.add(name);
        } else {
          script.append("unset ").append(name).append('\n');
        }
      }
    }
    exported.forEach((name, value) -> {
      if (isShellName(name)) {
        script.append("command export ").append(quoted(name + "=" + value)).append('\n');
      }
    });
    return script
        + "shift $(($# - %d)); set -- %s \"$@\"\n".formatted(argv.size() - 1, quoted(argv.get(0)))
        + exec("", unwanted);
  }

  /** Returns a builder for a child process that starts with no signal blocked or ignored. */
  ProcessBuilder forChild() {
    ProcessBuilder builder = new ProcessBuilder().inheritIO();
    Map<String, String> environment = builder.environment();
    environment.clear();
    StringBuilder script = new StringBuilder();
    exported.forEach((name, value) -> {
      boolean isEscaped = !isEncodable(value) && isShellName(name);
      script.append(isEscaped ? DECODE.formatted(name) : "");
      environment.put(decoded(name), isEscaped ? escaped(value) : decoded(value));
    });
    boolean isEscaped = !argv.stream().allMatch(ExecScript::isEncodable);
    if (isEscaped) {
      String word = CARRIER + "WORD";
      script.append(
          "for %1$s do shift; %2$s set -- \"$@\" \"$%1$s\"; done\n"
              .formatted(word, DECODE.formatted(word)));
    }
    script.append(exec(hasGnuEnv ? " --default-signal" : "", removed));
    List<String> command =
        new ArrayList<>(List.of("/bin/sh", "-c", script.toString(), "serf-handler"));
    argv.forEach(word -> command.add(isEscaped ? escaped(word) : decoded(word)));
    return builder.command(command);
  }

  private String exec(String options, Set<String> unwanted) {
    return Launcher.umask().map(mask -> "umask " + mask + "\n").orElse("")
        + ("exec /usr/bin/env" + options + " -u " + String.join(" -u ", unwanted))
        + (" " + assignments)
        // env would treat a program with = in its name as a variable assignment.
        + (argv.get(0).contains("=") ? " nice -n 0 --" : "")
        + " \"$@\"\n";
  }

  /** Returns whether Java can pass these bytes to the operating system unchanged. */
  static boolean isEncodable(String bytes) {
    return bytes.chars().allMatch(c -> c < 0x80)
        || (IS_UTF8 && bytes(decoded(bytes)).equals(bytes));
  }

  /** Returns the UTF-8 encoding of a text, one character per byte. */
  static String bytes(String text) {
    return new String(text.getBytes(UTF_8), ISO_8859_1);
  }

  /** Reverses {@link #bytes}. */
  static String decoded(String bytes) {
    return new String(bytes.getBytes(ISO_8859_1), UTF_8);
  }

  private static String quoted(String bytes) {
    return "'" + bytes.replace("'", "'\\''") + "'";
  }

  private static String escaped(String bytes) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < bytes.length(); i++) {
      char one = bytes.charAt(i);
      if (one >= 0x80) {
        text.append("\\0").append(Integer.toOctalString(one));
      } else {
        text.append(one == '\\' ? "\\\\" : String.valueOf(one));
      }
    }
    return text.toString();
  }
}
