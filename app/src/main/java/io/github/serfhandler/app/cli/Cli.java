package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.cli.Command.WrongSettings;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.InvalidValueException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The command-line dispatcher: finds the command, loads its settings, runs it and reports errors. A
 * user error is reported as one line on standard error, never as a stack trace. Confined to the
 * main thread.
 */
public final class Cli {
  private static final String PROGRAM = "serf-handler";
  private static final String NO_THREAD =
      "Java cannot start a thread: this user or service has too many processes; stop some, or raise the limit (ulimit -u, TasksMax=)";
  private static final List<String> HELP = List.of("--help", "-h", "help");

  /**
   * The commands for which an unreadable RPC key is an error in the settings: those that run as a
   * service's user, and the one that checks permissions.
   */
  private static final List<String> MUST_READ_KEY = List.of("agent", "event", "doctor");

  private final CommandTable table;
  private final Map<String, String> environment;
  private final PrintStream out;
  private final PrintStream err;
  private final Path defaultFile;

  /** The arguments of the current run. */
  private String[] typed = {};

  private Timing timing = Timing.DEFAULT;

  /**
   * Creates a dispatcher for a table of commands.
   *
   * @param defaultFile the settings file to read, if it exists, when no other file is specified
   */
  public Cli(
      CommandTable table,
      Map<String, String> environment,
      PrintStream out,
      PrintStream err,
      Path defaultFile) {
    this.table = table;
    this.environment = environment;
    this.out = out;
    this.err = err;
    this.defaultFile = defaultFile;
  }

  /** Replaces the default timing of the commands, so that a test waits less. */
  public Cli withTiming(Timing other) {
    timing = other;
    return this;
  }

  /** Runs the command that the arguments name, and returns its exit status. */
  public int run(String[] args) {
    typed = args.clone();
    // Other threads may keep the heap so full that even reporting the error fails.
    byte[] lastResort = (PROGRAM + ": " + outOfMemory() + "\n").getBytes(StandardCharsets.UTF_8);
    int status;
    try {
      status = dispatch(args);
    } catch (OutOfMemoryError e) {
      err.write(lastResort, 0, lastResort.length);
      status = ExitStatus.FAILED;
    }
    out.flush();
    err.flush();
    return status;
  }

  private int dispatch(String[] args) {
    String first = args.length == 0 ? "" : args[0];
    if (first.equals("--version") || first.equals("version")) {
      String java = System.getProperty("java.version");
      String commit = resource("commit.txt").orElse("unknown").strip();
      return print("%s %s (Java %s) commit %s\n".formatted(PROGRAM, version(), java, commit));
    }
    if (HELP.contains(first)) {
      return help(String.join(" ", List.of(args).subList(1, Math.min(3, args.length))));
    }
    if (first.equals("__complete")) {
      return Arguments.forCompletion(table, args).map(this::dispatch).orElse(ExitStatus.DONE);
    }
    if (first.startsWith("-")) {
      return usageError("", "the command must come before its options");
    }
    boolean isGroup = table.group(first).isPresent();
    if (first.isEmpty() || (isGroup && args.length == 1)) {
      err.print(helpText(first).orElseThrow());
      return ExitStatus.USAGE;
    }
    if (isGroup && HELP.contains(args[1])) {
      return help(first);
    }
    String name = isGroup ? first + " " + args[1] : first;
    Optional<Command> command = table.find(name);
    return command.isPresent()
        ? run(command.get(), args, isGroup ? 2 : 1)
        : usageError("", unknownCommand(name));
  }

  /** Returns the version of this program, as recorded by the build. */
  public static String version() {
    return resource("version.txt").orElse("unknown").strip();
  }

  private int help(String name) {
    Optional<String> text = helpText(name);
    return text.isPresent() ? print(text.get()) : usageError("", unknownCommand(name));
  }

  /**
   * Returns the help text of a command or group, or of the whole program if the name is empty. A
   * test ensures that the help files list all options.
   */
  private static Optional<String> helpText(String name) {
    return resource("help/" + (name.isEmpty() ? PROGRAM : name.replace(' ', '-')) + ".txt");
  }

  private static Optional<String> resource(String name) {
    try (InputStream in = Cli.class.getResourceAsStream("/io/github/serfhandler/app/" + name)) {
      return in == null
          ? Optional.empty()
          : Optional.of(new String(in.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private int print(String text) {
    out.print(text);
    return flushed(ExitStatus.DONE);
  }

  private String unknownCommand(String name) {
    List<String> names = new ArrayList<>(table.names());
    // The first words include group names such as config.
    table.names().forEach(each -> names.add(each.split(" ", 2)[0]));
    names.add("help");
    return "unknown command "
        + SafeText.quote(name)
        + OtherCommands.advice(name).orElseGet(() -> NameSuggestions.hint(name, names));
  }

  private int run(Command command, String[] args, int from) {
    boolean traces = false;
    @Nullable Settings loaded = null;
    String key = "put the key in a file and use --rpc-auth-file, or rpc.auth_file in the settings";
    try {
      Arguments arguments = new Arguments(command, args, from);
      if (arguments.help) {
        return help(command.name());
      }
      boolean isolated = command.isIsolated(arguments.options);
      if (isolated) {
        arguments.settings.put(SettingsLoader.DEVELOPMENT, "");
      }
      Settings settings = settings(command, command.settings(), arguments.settings, isolated);
      loaded = settings;
      if (settings.get(SettingsTable.RPC_AUTH).isPresent()) {
        key = "the current key comes from " + settings.origin(SettingsTable.RPC_AUTH);
      }
      traces = settings.value(SettingsTable.LOG_LEVEL) == System.Logger.Level.DEBUG;
      Invocation call = new Invocation(settings, arguments, timing, out, err);
      if (command.wrongSettings() == WrongSettings.WARN) {
        settings.problems().forEach(call::warn);
      }
      if (!arguments.replacedFile.isEmpty() && command.name().equals("agent")) {
        call.warn(
            "%s is ignored: only the last --config option applies; put all settings in one file"
                .formatted(arguments.replacedFile));
      }
      try {
        return flushed(command.run(call));
      } finally {
        call.end();
      }
    } catch (UsageException | InvalidValueException e) {
      int status = usageError(command.name(), String.valueOf(e.getMessage()));
      return command.isOptional(environment) ? ExitStatus.DONE : status;
    } catch (SettingsException e) {
      for (String problem : e.problems()) {
        err.println(redact(problem));
      }
      return command.isOptional(environment) ? ExitStatus.DONE : ExitStatus.USAGE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return failed("interrupted", e, traces);
    } catch (SerfAuthException e) {
      if (loaded != null && Factories.isRpcKeyDenied(loaded)) {
        return failed(needsRoot(command, loaded), e, traces);
      }
      return failed(e.getMessage() + "; " + key, e, traces);
    } catch (SerfConnectionException e) {
      boolean isSetUp = loaded != null && loaded.get(SettingsTable.KEYRING_FILE).isPresent();
      String hint = isSetUp ? "; if it does not start, serf-handler status names the cause" : "";
      return failed(redact(e.getMessage() + hint), e, traces);
    } catch (FailedException
        | SerfException
        | StoreException
        | RejectedException
        | TooLongException
        | UncheckedIOException e) {
      return failed(redact(String.valueOf(e.getMessage())), e, traces);
    } catch (IOException e) {
      return failed(redact(FailedException.describe(e)), e, traces);
    } catch (RuntimeException | Error e) {
      boolean isThread =
          WorkerThread.isLackOfThreads(e) || WorkerThread.isLackOfThreads(e.getCause());
      if (isThread || OutOfMemory.isCauseOf(e)) {
        return failed(isThread ? NO_THREAD : outOfMemory(), e, traces);
      }
      String hint = traces ? "" : "; run it again with --log-level=debug for a stack trace";
      return failed("unexpected error: " + FailedException.describe(e) + hint, e, traces);
    }
  }

  /**
   * Loads the settings. If this user cannot read the RPC key, a read-only command continues without
   * the key, because it may be able to read the cluster's state through the daemon.
   */
  private Settings settings(
      Command command, List<Setting<?>> used, Map<String, String> flags, boolean isolated) {
    try {
      return SettingsLoader.load(
          isolated ? Map.of() : environment,
          flags,
          isolated ? null : defaultFile,
          used,
          command.acceptsInsecureSettings());
    } catch (SettingsException e) {
      if (used.contains(SettingsTable.RPC_AUTH)
          && !MUST_READ_KEY.contains(command.name())
          && e.validSettings().filter(Factories::isRpcKeyDenied).isPresent()) {
        if (command.wrongSettings() == WrongSettings.FAIL) {
          String reason = needsRoot(command, e.validSettings().orElseThrow());
          throw new SettingsException(PROGRAM + ": " + SafeText.escape(reason), e);
        }
        List<Setting<?>> others = new ArrayList<>(used);
        others.remove(SettingsTable.RPC_AUTH);
        return settings(command, others, flags, isolated);
      }
      return e.validSettings()
          .filter(rest ->
              command.wrongSettings() == WrongSettings.REPORT
                  || (command.wrongSettings() == WrongSettings.WARN && rest.hasFile()))
          .orElseThrow(() -> e);
    }
  }

  private static String needsRoot(Command command, Settings settings) {
    return "%s needs root, because this user cannot read the RPC key in %s; run it with sudo"
        .formatted(command.name(), settings.text(SettingsTable.RPC_AUTH_FILE));
  }

  /**
   * Flushes standard output and returns the given status, or a failure status if the output could
   * not be written.
   */
  private int flushed(int status) {
    // A reader that closes the pipe early, such as head -1, is not a failure.
    if (!out.checkError() || StandardStreams.outIsPipe()) {
      return status;
    }
    err.println(PROGRAM + ": cannot write to standard output: is the disk full?");
    return ExitStatus.FAILED;
  }

  /**
   * Returns the out-of-memory message. Avoids {@code formatted}, whose classes may have failed to
   * load.
   */
  private static String outOfMemory() {
    long mebibytes = Runtime.getRuntime().maxMemory() >> 20;
    return "out of memory: the Java heap is limited to "
        + mebibytes
        + " MiB, which is too small for this cluster; set SERF_HANDLER_HEAP="
        + 4 * mebibytes
        + "m in the environment";
  }

  private int usageError(String command, String message) {
    String help = command.isEmpty() ? PROGRAM + " --help" : PROGRAM + " " + command + " --help";
    err.println(
        PROGRAM + ": " + redact(message) + (message.endsWith("?") ? " see " : "; see ") + help);
    return ExitStatus.USAGE;
  }

  private String redact(String message) {
    return new TokenRedactor(typed).redact(message);
  }

  private int failed(String message, Throwable e, boolean traces) {
    out.flush();
    err.println(PROGRAM + ": " + SafeText.escape(message));
    if (traces) {
      e.printStackTrace(err);
    }
    return ExitStatus.FAILED;
  }
}
