package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.exec.ScriptFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A program with its arguments and the caller's environment. Checks everything that is known to
 * prevent a start, so that a running program is not stopped in vain. Immutable.
 */
public final class CommandLine {
  private static final String REMEDY = "install GNU coreutils 8.31 or newer";

  private final String name;

  // In argv and environment, each character represents one byte.
  private final List<String> argv;
  private final Map<String, String> environment;

  private final ExecLimits limits = ExecLimits.current();
  private final boolean hasGnuEnv = ExecScript.hasGnuEnv();

  /**
   * Creates the command line.
   *
   * @param argv the program and its arguments, which are the trailing arguments of this process
   * @throws StartException if the program does not exist or is not executable
   */
  public CommandLine(List<String> argv) throws IOException, InterruptedException {
    this.name = argv.get(0);
    this.argv = rawArguments(argv);
    this.environment = Launcher.environment();
    ProgramRunner.removeSecrets(environment);
    Optional<Path> unused = find();
  }

  /** Resolves the program's file; empty if Java cannot encode a path that it would have to try. */
  private Optional<Path> find() {
    if (!ExecScript.isEncodable(argv.get(0))) {
      return Optional.empty();
    }
    String pathBytes = environment.getOrDefault("PATH", "/bin:/usr/bin");
    String path = ExecScript.decoded(pathBytes);
    List<Path> files =
        (name.contains("/")
                ? Stream.of(Path.of(name))
                : Stream.of(pathBytes.split(":", -1))
                    .filter(ExecScript::isEncodable)
                    .map(folder -> Path.of(ExecScript.decoded(folder), name)))
            .filter(file ->
                !name.isEmpty()
                    && !Files.notExists(file)
                    && (name.contains("/") || Files.isRegularFile(file)))
            .toList();
    if (files.isEmpty() && (name.contains("/") || ExecScript.isEncodable(pathBytes))) {
      String where =
          name.contains("/") ? "there is no such file" : "it was not found in the PATH " + path;
      throw new StartException(
          name,
          where
              + (name.contains(" ")
                  ? "; pass each argument separately, or use sh -c"
                  : "; install it, or specify its full path"),
          true);
    }
    for (Path file : files) {
      if (Files.isRegularFile(file) && Files.isExecutable(file)) {
        return Optional.of(file);
      }
    }
    if (!files.isEmpty()) {
      throw failure(
          "this user has no permission to execute "
              + files.get(0)
              + "; check that it is an executable regular file");
    }
    return Optional.empty();
  }

  /**
   * Returns a builder for a child process with this process's standard streams, the caller's
   * environment, and the given variables, which take precedence.
   *
   * @throws StartException if the program cannot currently be started
   */
  ProcessBuilder builder(Map<String, String> variables) {
    Map<String, String> base = new LinkedHashMap<>(environment);
    String launcher = Long.toString(Launcher.pid());
    if (base.containsKey("LISTEN_FDS") && launcher.equals(base.get("LISTEN_PID"))) {
      throw failure(
          "socket activation does not work under supervision, because the program inherits only standard input, output and error; use run --once, without --kill-timeout");
    }
    // With another process ID in this variable, the program would not notify systemd's watchdog.
    base.remove("WATCHDOG_PID", launcher);
    return checked(script(base, variables).forChild());
  }

  /**
   * Tells the launcher to exec the program once this JVM has exited with status 0.
   *
   * @throws StartException if the program cannot currently be started
   */
  void exec(Map<String, String> variables) throws IOException {
    ExecScript script = script(environment, variables);
    ProcessBuilder unused = checked(script.forChild());
    Launcher.exec(script.forLauncher(System.getenv().keySet()));
  }

  /**
   * Checks that the program can be started with just the caller's environment.
   *
   * @throws StartException if the program cannot currently be started
   */
  public void check() {
    ExecScript unused = script(environment, Map.of());
  }

  /** Logs the limitations that apply if this machine's {@code env} lacks the GNU options. */
  void warnOfLimits(Map<String, String> variables, Consumer<String> log) {
    if (hasGnuEnv) {
      return;
    }
    if (!Launcher.canExec()) {
      log.accept(
          "%s may start with SIGINT ignored and SIGQUIT blocked, because /usr/bin/env has no --default-signal; %s"
              .formatted(name, REMEDY));
    }
    // Java sees a variable only if the shell passes it on.
    Stream.concat(environment.keySet().stream(), variables.keySet().stream())
        .filter(one -> !ExecScript.isShellName(one) && !System.getenv().containsKey(one))
        .findFirst()
        .ifPresent(one ->
            log.accept(
                "%s may not receive variables with names such as %s, because /usr/bin/env has no -S; %s"
                    .formatted(name, SafeText.quote(one), REMEDY)));
  }

  private ExecScript script(Map<String, String> base, Map<String, String> variables) {
    Map<String, String> all = new LinkedHashMap<>(base);
    variables.forEach((variable, value) -> {
      if (variable.isEmpty() || variable.contains("=") || variable.contains("\0")) {
        throw failure(
            "%s is not a valid environment variable name; rename it"
                .formatted(SafeText.quote(variable)));
      }
      if (value.indexOf('\0') >= 0) {
        throw failure(
            "the value of %s contains a NUL character, which is not allowed in environment variables; remove it"
                .formatted(variable));
      }
      all.put(ExecScript.bytes(variable), ExecScript.bytes(value));
    });
    List<String> words = new ArrayList<>(argv);
    Optional<Path> file = find();
    if (file.isPresent()) {
      // The caller's PATH finds the program; the program's own PATH finds its interpreter.
      String path = all.getOrDefault("PATH", "/bin:/usr/bin");
      Optional<String> problem =
          ExecScript.isEncodable(path)
              ? ScriptFile.problem(file.get(), ExecScript.decoded(path))
              : Optional.empty();
      if (problem.isPresent()) {
        throw failure("it " + problem.get());
      }
      if (variables.containsKey("PATH")) {
        words.set(0, ExecScript.bytes(file.get().toAbsolutePath().toString()));
      }
    }
    return new ExecScript(words, all, hasGnuEnv);
  }

  private ProcessBuilder checked(ProcessBuilder builder) {
    Optional<String> problem = limits.problem(builder);
    if (problem.isPresent()) {
      throw failure(problem.get());
    }
    return builder;
  }

  /** Returns the raw bytes of the arguments, since Java's decoding may be lossy. */
  private static List<String> rawArguments(List<String> argv) throws IOException {
    List<String> all =
        List.of(Files.readString(Path.of("/proc/self/cmdline"), ISO_8859_1).split("\0", -1));
    int first = all.size() - 1 - argv.size();
    return first > 0 && all.get(first - 1).equals("--")
        ? all.subList(first, all.size() - 1)
        : argv.stream().map(ExecScript::bytes).toList();
  }

  StartException failure(String reason) {
    return new StartException(name, reason, false);
  }

  /** Returns only the program's name, because its arguments may be secret. */
  @Override
  public String toString() {
    return name;
  }
}
