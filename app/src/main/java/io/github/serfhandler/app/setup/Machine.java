package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The machine that a setup command configures: its file system and its programs. Immutable. {@link
 * Transaction} makes the changes.
 *
 * <p>A machine is either a host with systemd or a container of the image. In the latter, the script
 * {@value #CONTAINER_SERVICES} stands in for {@code systemctl} and accepts the same verbs.
 *
 * @param root the root directory, which tests replace
 * @param isRoot whether this process runs as root
 */
public record Machine(Path root, boolean isRoot, Programs programs) {
  /** Longer than the time that the service serf-handler may take to stop. */
  private static final Duration PROGRAM_TIMEOUT = Duration.ofMinutes(3);

  private static final int LOG_LINES = 3;

  private static final String CONTAINER_SERVICES = "/usr/libexec/serf-handler/services";

  /** Exists while the image's entrypoint runs a node. It is writable in a read-only container. */
  private static final String CONTAINER_STATE = "/dev/shm/serf-handler";

  /** Runs programs on a machine. */
  @FunctionalInterface
  public interface Programs {
    ProgramResult run(List<String> argv) throws InterruptedException;
  }

  /** Returns the machine on which this process runs. */
  public static Machine local() {
    return new Machine(
        Path.of("/"),
        FilePermissions.isRoot(),
        argv -> new ProgramRunner().run(Program.of(argv, PROGRAM_TIMEOUT), ProgramRunner.NO_INPUT));
  }

  /** Resolves an absolute path, such as {@code /etc/serf}, against the root directory. */
  public Path path(String absolute) {
    return root.resolve(absolute.substring(1));
  }

  /** Returns the content of a text file; empty if it does not exist. */
  public Optional<String> read(String file) throws IOException {
    try {
      return Optional.of(new String(Files.readAllBytes(path(file)), StandardCharsets.UTF_8));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** Returns whether this is a container of the image that runs a node. */
  public boolean isContainer() {
    return isImage() && Files.isDirectory(path(CONTAINER_STATE));
  }

  private boolean isImage() {
    return Files.exists(path(CONTAINER_SERVICES));
  }

  /** Returns the directory for the state of a setup command, which a restart deletes. */
  Path stateDirectory() {
    return path(isContainer() ? CONTAINER_STATE : "/run/serf-handler-setup");
  }

  /** Returns the name of a unit for messages. */
  String unitName(String unit) {
    return isContainer() ? unit : unit + ".service";
  }

  private String serviceManager() {
    return isContainer() ? CONTAINER_SERVICES : "systemctl";
  }

  /** Fails unless this process may set up or remove a node, and has the means to do so. */
  public void requireNodeControl(String command) {
    if (isContainer()) {
      return;
    }
    if (isImage()) {
      throw new FailedException(
          "%s cannot run in this container, which has no Serf agent of its own; to run a node, start a container with SERF_HANDLER_INIT or SERF_HANDLER_JOIN_TOKEN, as described in \"Run in containers\" in the manual"
              .formatted(command));
    }
    requireRoot(command);
    requireSystemd(command);
  }

  /** Fails unless this process runs as root. */
  public void requireRoot(String command) {
    if (!isRoot) {
      throw new FailedException(
          "%s needs root permissions; run it again with sudo".formatted(command));
    }
  }

  public boolean hasSystemd() {
    return Files.isDirectory(path("/run/systemd/system"));
  }

  /** Fails unless systemd manages this machine. */
  public void requireSystemd(String command) {
    if (!hasSystemd()) {
      throw new FailedException(
          "%s needs systemd, which is not running on this machine; set it up manually, as described in \"Use an existing Serf cluster\" in the manual"
              .formatted(command));
    }
  }

  /** Fails unless a command has read the settings file of the service. */
  public void requireServiceSettings(String command, Settings settings) throws IOException {
    Path used = settings.get(SettingsTable.CONFIG).orElse(Path.of("/dev/null"));
    if (!Files.isSameFile(used, path(NodeFiles.SETTINGS))) {
      throw new FailedException(
          "%s configures the service, which reads %s and not %s; run it without --config and SERF_HANDLER_CONFIG"
              .formatted(command, NodeFiles.SETTINGS, used));
    }
  }

  /** Returns whether a unit is running or about to be restarted. */
  public boolean isActive(String unit) throws InterruptedException {
    List<String> state = programs.run(List.of(serviceManager(), "is-active", unit)).output();
    return state.stream().anyMatch(List.of("active", "activating", "reloading")::contains);
  }

  /**
   * Returns whether a unit has a job that may start it, or has only just started. The starts of a
   * unit that keeps crashing do not count.
   */
  public boolean isRestarting(String unit, Duration time) throws InterruptedException {
    // The job is read first: if it ends between the two queries, the second one shows the start.
    boolean hasJob = !property(unit, "Job").isEmpty();
    String micros = property(unit, "ActiveEnterTimestampMonotonic");
    return hasJob
        || (micros.matches("[1-9][0-9]{0,14}")
            && System.nanoTime() - Long.parseLong(micros) * 1000 < time.toNanos()
            && restarts(unit) < 2);
  }

  /** Returns whether systemd is shutting down. In a container, only the entrypoint knows that. */
  public boolean mayBeShuttingDown() throws InterruptedException {
    return isContainer()
        || programs.run(List.of("systemctl", "is-system-running")).output().contains("stopping");
  }

  /** Returns whether a unit starts at boot. */
  public boolean isEnabled(String unit) throws InterruptedException {
    return programs.run(List.of(serviceManager(), "is-enabled", unit)).output().contains("enabled");
  }

  /** Clears the state "failed", which Serf has after it was stopped without leaving. */
  public void resetFailed(String unit) throws InterruptedException {
    if (!isContainer()) {
      // The command fails if the unit has stopped cleanly and is no longer loaded.
      ProgramResult unused = programs.run(List.of("systemctl", "reset-failed", unit));
    }
  }

  /** Returns how often systemd has restarted a unit because its process had exited. */
  int restarts(String unit) throws InterruptedException {
    return Math.max(0, Addresses.number(property(unit, "NRestarts")));
  }

  /** Returns the value of a property of a unit; empty if it has none. */
  public String property(String unit, String name) throws InterruptedException {
    List<String> argv = List.of(serviceManager(), "show", "--property=" + name, "--value", unit);
    return String.join("", programs.run(argv).output()).strip();
  }

  /** Returns the last lines that the processes of a unit have logged, joined into one line. */
  public String lastLog(String unit) throws InterruptedException {
    List<String> lines =
        programs
            .run(
                List.of(
                    "journalctl",
                    "--quiet",
                    "--output=cat",
                    "--lines=" + LOG_LINES,
                    "_SYSTEMD_UNIT=" + unit + ".service"))
            .output();
    return String.join("; ", lines.stream().map(String::strip).toList());
  }

  /** Runs {@code systemctl}, and throws a {@link FailedException} with its output if it fails. */
  public void systemctl(String... arguments) throws InterruptedException {
    List<String> argv = new ArrayList<>(List.of(serviceManager()));
    argv.addAll(List.of(arguments));
    run(argv);
  }

  /**
   * Syncs the file systems that a node needs at boot. Syncing single files would miss what other
   * programs have written, such as systemd's links, the user account and an unpacked release. A
   * container has none of these, and syncs only its directories, because it must not wait for the
   * host's data at every start.
   */
  void sync() throws InterruptedException {
    List<String> argv = new ArrayList<>(isContainer() ? List.of("sync") : List.of("sync", "-f"));
    Stream<String> own =
        Stream.of(
            "/etc/serf-handler",
            NodeFiles.SERF_DIRECTORY,
            NodeFiles.SETTINGS + ".d",
            NodeFiles.CONF_DIR);
    Stream<String> system = Stream.of("/etc", "/usr", IncludedSerf.HOME.toString());
    (isContainer() ? own : Stream.concat(system, own))
        .map(this::path)
        .filter(Files::isReadable)
        .forEach(directory -> argv.add(directory.toString()));
    run(argv);
  }

  private void run(List<String> argv) throws InterruptedException {
    ProgramResult result = programs.run(argv);
    if (!result.succeeded()) {
      String output =
          result.output().isEmpty() ? result.reason() : String.join(" ", result.output());
      throw new FailedException(String.join(" ", argv) + " failed: " + output);
    }
  }
}
