package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.exec.OutputTail;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.SocketTable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds out why the Serf agent of this machine does not start, without changing anything.
 * Immutable.
 *
 * <p>The address, the program and the keyring are examined directly. Other causes come from the
 * journal of {@code serf.service}. A user who cannot read the journal learns about an occupied
 * port, and is otherwise referred to {@code sudo}.
 */
public final class SerfStartCheck {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final int LOG_LINES = 100;
  private static final int LOG_BYTES = 64 * 1024;
  static final List<String> SHOW =
      List.of(
          "systemctl",
          "show",
          "--property=LoadState,ActiveState,ExecStart,MainPID",
          "serf.service");
  private static final List<String> JOURNAL =
      List.of(
          "journalctl",
          "--quiet",
          "--boot",
          "--output=cat",
          "--lines=" + LOG_LINES,
          "_SYSTEMD_UNIT=serf.service");

  /** Matches the program in the output of systemctl, and in the unit that init and join write. */
  static final Pattern PROGRAM = Pattern.compile("ExecStart=(?:\\{ path=|\")(/.+?)(?: ;|\")");

  private final Machine machine;
  private final boolean isManaged;
  private final UnaryOperator<List<String>> programs;

  /**
   * Creates a check.
   *
   * @param isManaged whether {@code init} or {@code join} has set up the agent
   * @param programs runs a command and returns its output, which is empty if it fails
   */
  SerfStartCheck(Machine machine, boolean isManaged, UnaryOperator<List<String>> programs) {
    this.machine = machine;
    this.isManaged = isManaged;
    this.programs = programs;
  }

  /**
   * Returns the cause and its remedy; empty if there is nothing to add to the error.
   *
   * @param error why a request to the Serf agent has failed
   */
  public static Optional<Problem> run(Settings settings, String error) {
    Machine machine = Machine.local();
    if (!usesSystemAgent(settings) || !machine.hasSystemd()) {
      return Optional.empty();
    }
    boolean wasListening = isListening(settings);
    SerfStartCheck check =
        new SerfStartCheck(machine, NodeAddress.isManaged(settings), SerfStartCheck::output);
    Optional<Problem> cause =
        NodeAddress.problem(settings)
            .or(() -> new PendingJoin(machine).problem().filter(any -> !check.isManaged))
            .or(() -> check.diagnose(wasListening, error));
    // An agent that has started in the meantime would look like another program on its port.
    return cause.filter(any -> wasListening || !isListening(settings));
  }

  private static boolean isListening(Settings settings) {
    InetSocketAddress rpc = LocalPorts.resolve(settings.value(SettingsTable.RPC_ADDR));
    return ConnectProbe.failures(Map.of("rpc", rpc), TIMEOUT).isEmpty();
  }

  /** Returns whether the RPC address is the default, or a local one from the system's settings. */
  static boolean usesSystemAgent(Settings settings) {
    Origin.Source source = settings.origin(SettingsTable.RPC_ADDR).source();
    return source == Origin.Source.DEFAULT
        || (source == Origin.Source.FILE
            && settings.get(SettingsTable.CONFIG).equals(Optional.of(SettingsLoader.DEFAULT_FILE))
            && List.of("127.0.0.1", "localhost")
                .contains(settings.value(SettingsTable.RPC_ADDR).getHostString()));
  }

  /** Returns the cause, given whether any program is listening at the RPC address. */
  Optional<Problem> diagnose(boolean isListening, String error) {
    List<String> unit = programs.apply(SHOW);
    boolean isFailing =
        unit.contains("ActiveState=activating") || unit.contains("ActiveState=failed");
    // A user's own agent may run outside serf.service.
    if ((isListening && !(isManaged && isFailing)) || unit.contains("LoadState=not-found")) {
      return Optional.empty();
    }
    Optional<Problem> missing = program(unit).or(this::keyring);
    if (missing.isPresent()) {
      return missing;
    }
    List<String> log = programs.apply(JOURNAL);
    Optional<Problem> cause = log.isEmpty() ? port() : SerfLog.failure(log, isManaged);
    if (cause.isPresent()) {
      return cause;
    }
    Problem down =
        Problem.critical(ProblemCode.SERF_UNAVAILABLE, "the Serf agent does not respond");
    if (unit.contains("ActiveState=inactive")
        || (unit.contains("ActiveState=failed") && SerfLog.wasStopped(log))) {
      return isManaged
          ? Optional.of(down.because("serf.service is stopped").fix("run: systemctl start serf"))
          : Optional.empty();
    } else if (log.isEmpty() && !machine.isRoot()) {
      return Optional.of(
          down.because(error)
              .fix("if it does not start, find the cause with: sudo serf-handler status"));
    }
    return isFailing
        ? Optional.of(
            down.because(
                    "serf.service has exited or is still starting"
                        + (log.isEmpty() ? "" : "; its log ends with: " + SerfLog.excerpt(log)))
                .fix(
                    "if this persists, correct the error that journalctl -u serf shows"
                        + SerfLog.RESTART))
        : Optional.empty();
  }

  private Optional<Problem> program(List<String> unit) {
    // Without D-Bus, only root can query systemd.
    Matcher program =
        PROGRAM.matcher(unit.isEmpty() ? read(NodeFiles.SERF_UNIT_FILE) : String.join("\n", unit));
    return program.find() && Files.notExists(machine.path(program.group(1)))
        ? Optional.of(
            SerfLog.problem(
                "its program " + program.group(1) + " is missing",
                "reinstall Serf at that path" + SerfLog.RESTART))
        : Optional.empty();
  }

  private Optional<Problem> keyring() {
    Path file = machine.path(NodeFiles.KEYRING);
    if (!isManaged) {
      return Optional.empty();
    }
    try {
      KeyringFile unused = KeyringFile.open(file);
      return Optional.empty();
    } catch (IOException e) {
      boolean isCertain =
          Files.notExists(file)
              || Files.isReadable(file)
              || (Files.exists(file) && file.toFile().length() == 0);
      return isCertain
          ? Optional.of(SerfLog.keyring(NodeFiles.KEYRING, isManaged))
          : Optional.empty();
    }
  }

  private Optional<Problem> port() {
    return Stream.of("tcp", "udp")
        .filter(protocol -> isManaged && hasListener(protocol))
        .findFirst()
        .map(protocol ->
            SerfLog.problem(
                "another program uses the port %d/%s".formatted(NodeFiles.SERF_PORT, protocol),
                SerfLog.FREE_PORT));
  }

  private boolean hasListener(String protocol) {
    try {
      return SocketTable.read(machine.path("/proc/net"), protocol, NodeFiles.SERF_PORT).stream()
          .anyMatch(SocketTable.Entry::isListening);
    } catch (IOException e) {
      return false; // This user cannot tell.
    }
  }

  private String read(String file) {
    try {
      return machine.read(file).orElse("");
    } catch (IOException e) {
      return ""; // This user cannot tell.
    }
  }

  static List<String> output(List<String> argv) {
    OutputTail output = new OutputTail(LOG_BYTES);
    try {
      return new ProgramRunner()
              .run(Program.of(argv, TIMEOUT), ProgramRunner.NO_INPUT, output)
              .succeeded()
          ? new String(output.bytes(), StandardCharsets.UTF_8).lines().toList()
          : List.of();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return List.of();
    }
  }
}
