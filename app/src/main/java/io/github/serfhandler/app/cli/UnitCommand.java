package io.github.serfhandler.app.cli;

import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.StoreException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Support for commands that run in an application's systemd unit, for example in {@code
 * ExecStartPost} and {@code ExecStop}. Discovery errors are only warnings there, because systemd
 * would otherwise stop the application, or treat its exit as a failure and restart it. Stateless.
 */
public final class UnitCommand {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Pattern UNIT =
      Pattern.compile("/([^/]+\\.service)(?:/|$)", Pattern.MULTILINE);

  private UnitCommand() {}

  /** The action of a command, which returns its exit status. */
  public interface Work {
    int run() throws IOException, InterruptedException;
  }

  /**
   * Runs the action and returns its exit status. In a unit, an error becomes a warning and status
   * 0.
   */
  public static int run(Invocation invocation, Work work) throws IOException, InterruptedException {
    if (!isInUnit(System.getenv())) {
      return work.run();
    }
    try {
      return work.run();
    } catch (FailedException | SerfException | StoreException | UncheckedIOException e) {
      invocation.warn(String.valueOf(e.getMessage()));
    } catch (IOException e) {
      invocation.warn(FailedException.describe(e));
    }
    return ExitStatus.DONE;
  }

  /**
   * Returns whether systemd runs this process as a control command of a service, such as {@code
   * ExecStartPost}.
   */
  public static boolean isInUnit(Map<String, String> environment) {
    return environment.containsKey("INVOCATION_ID")
        && (environment.containsKey("MAINPID") || environment.containsKey("SERVICE_RESULT"));
  }

  /**
   * Returns whether systemd started the service automatically, at boot or after a crash, so that
   * nobody is waiting for the result.
   */
  public static boolean isStartedBySystemd() throws InterruptedException {
    return isBooting() || (isInUnit(System.getenv()) && property("NRestarts").matches("[1-9].*"));
  }

  /** Returns whether this process runs in a unit while the system is booting. */
  public static boolean isBooting() throws InterruptedException {
    if (!isInUnit(System.getenv())) {
      return false;
    }
    String state = systemctl("is-system-running");
    return state.equals("initializing") || state.equals("starting");
  }

  /**
   * Returns whether the application has exited. Its main process may have been replaced, so this
   * also asks systemd.
   */
  public static boolean hasEnded(Map<String, String> environment) throws InterruptedException {
    String pid = environment.getOrDefault("MAINPID", "");
    return isInUnit(environment)
        && pid.matches("[0-9]{1,18}")
        && ProcessHandle.of(Long.parseLong(pid)).isEmpty()
        && !property("MainPID").matches("[1-9].*");
  }

  /** Returns a property of the unit; empty if it is not known. */
  private static String property(String name) throws InterruptedException {
    try {
      Matcher unit = UNIT.matcher(Files.readString(Path.of("/proc/self/cgroup")));
      String line = unit.find() ? systemctl("show", "--property=" + name, unit.group(1)) : "";
      return line.startsWith(name + "=") ? line.substring(name.length() + 1) : "";
    } catch (IOException e) {
      return "";
    }
  }

  private static String systemctl(String... arguments) throws InterruptedException {
    List<String> argv = new ArrayList<>(List.of("systemctl"));
    argv.addAll(List.of(arguments));
    ProgramResult result =
        new ProgramRunner().run(Program.of(argv, TIMEOUT), ProgramRunner.NO_INPUT);
    return result.output().isEmpty() ? "" : result.output().get(0).strip();
  }
}
