package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.diagnostics.MachineProblems;
import io.github.serfhandler.app.diagnostics.RejectedJoins;
import io.github.serfhandler.app.diagnostics.SnapshotWarnings;
import io.github.serfhandler.app.doctor.MissingPrograms;
import io.github.serfhandler.app.log.StderrLoggerFinder;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.discovery.NameConflict;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Reports the state of the Serf agent, of this machine and of the settings. */
final class StatusModule implements AgentModule, SnapshotListener {
  final ChangeLogger logger;
  final MachineProblems machine;
  private final Context context;
  private final StateFile statusFile;
  private final StateFile problemsFile;
  private final SnapshotWarnings warnings;
  private final NameConflict conflict;
  private final RejectedJoins rejectedJoins;
  private volatile String self = "";
  private volatile boolean isEvaluated;
  private boolean isStalled;

  /** Whether the Serf agent rejected the RPC key in the last step. */
  private volatile boolean isKeyRejected;

  private long nextKeyAttempt = System.nanoTime();

  StatusModule(Context context) {
    this.context = context;
    Settings settings = context.settings();
    List<FileSpec> files = context.workload().files();
    statusFile = context.stateFile(ChangeLogger.STATUS_FILE);
    problemsFile = context.stateFile(ProblemList.STATUS_FILE);
    warnings = new SnapshotWarnings(settings, files);
    rejectedJoins =
        new RejectedJoins(
            () -> context.state().cluster().known().nodes().isEmpty(), System::nanoTime);
    conflict =
        new NameConflict(
            context.client(),
            System::nanoTime,
            NodeAddress.isManaged(settings),
            rejectedJoins::logged);
    logger =
        new ChangeLogger(
            Daemon.LOG,
            Clock.systemUTC(),
            settings.text(SettingsTable.RPC_ADDR),
            settings.fileVersion(),
            statusFile,
            files.isEmpty() ? Optional.empty() : Optional.of(warnings),
            conflict::reason);
    machine =
        new MachineProblems(
            settings, () -> MissingPrograms.excludingServiceChecks(settings, System.getenv()));
    context.state().problems().restore(problemsFile.read(List.of(), ProblemList::parse));
  }

  @Override
  public void register(Registry registry) {
    Timing timing = context.timing();
    registry.lifecycle.add(Part.AGENT, conflict::close);
    registry.listen(Stage.SERF_AGENT_STATE, conflict, logger, context.state().metrics());
    registry.listen(Stage.DIAGNOSTICS, this);
    registry.report(Duration.ZERO, conflict::problems);
    registry.report(Duration.ZERO, rejectedJoins::problems);
    registry.report(timing.restartGrace(), logger::problems);
    registry.report(timing.overloadGrace(), context.state().budget()::problems);
    registry.report(timing.retryGrace(), warnings::omissions);
    registry.report(timing.retryGrace(), machine::disk);
    registry.report(timing.restartGrace(), machine::programs);
    registry.report(Duration.ZERO, machine::failures);
    registry.reportFromDisk(Duration.ZERO, () -> DamagedFiles.problems(context.confDir()));
    registry.report(timing.deploymentGrace(), machine::settings);
    registry.metrics.add(StderrLoggerFinder::collect);
    registry.statusFiles.put(ChangeLogger.STATUS_FILE, statusFile::latest);
    registry.statusFiles.put(ProblemList.STATUS_FILE, this::problemsText);
  }

  /** Evaluates the daemon's problems, and returns whether they have changed. Thread-safe. */
  boolean evaluateProblems() {
    ProblemList problems = context.state().problems();
    List<Problem> before = problems.last();
    boolean isChanged = !problems.evaluate(self).equals(before) || !isEvaluated;
    isEvaluated = true;
    logStall();
    return isChanged;
  }

  private void logStall() {
    List<Problem> stall = MachineProblems.stalledDisk();
    if (!stall.isEmpty() && !isStalled) {
      Daemon.LOG.log(Level.WARNING, stall.get(0).text() + ": " + stall.get(0).reason());
    } else if (stall.isEmpty() && isStalled) {
      Daemon.LOG.log(Level.INFO, "the disk responds again");
    }
    isStalled = !stall.isEmpty();
  }

  /** Saves the problems for commands and for the next process. */
  void writeProblems() {
    if (isEvaluated) {
      problemsFile.writeStatus(ProblemList.json(context.state().problems().last()));
    }
  }

  /** Returns the content of the status file, which is current even if the disk is stalled. */
  private String problemsText() {
    JsonObject.Builder json = ProblemList.json(context.state().problems().last());
    return isEvaluated ? json.put("pid", ProcessHandle.current().pid()).build().compact() : "";
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    isKeyRejected = reason instanceof SerfAuthException;
  }

  @Override
  public void read(Snapshot snapshot) {
    self = snapshot.self();
    isKeyRejected = false;
  }

  /**
   * Returns whether the Serf agent rejects the RPC key and only the secrets of the settings have
   * changed, so that a reload is safe. True at most once in {@link Timing#keyRetry}.
   */
  boolean hasNewKey() {
    long now = System.nanoTime();
    if (!isKeyRejected || now - nextKeyAttempt < 0 || !machine.hasOnlyNewSecrets()) {
      return false;
    }
    nextKeyAttempt = now + context.timing().keyRetry().toNanos();
    return true;
  }
}
