package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.cli.Timing;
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
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Reports the state of the Serf agent, of this machine and of the settings. */
final class StatusModule implements AgentModule, SnapshotListener {
  final ChangeLogger logger;
  private final MachineProblems machine;
  private final Context context;
  private final StateFile statusFile;
  private final StateFile problemsFile;
  private final SnapshotWarnings warnings;
  private final NameConflict conflict;
  private final RejectedJoins rejectedJoins;
  final Tracked<String> self = new Tracked<>("");
  private final Tracked<Boolean> isEvaluated = new Tracked<>(false);
  private boolean isStalled;

  /** Whether the Serf agent rejected the RPC key in the last step. */
  private volatile boolean isKeyRejected;

  private long nextKeyAttempt;

  StatusModule(Context context) {
    this.nextKeyAttempt = context.scheduler().nanoTime();
    this.context = context;
    Settings settings = context.settings();
    List<FileSpec> files = context.workload().files();
    statusFile = context.stateFile(ChangeLogger.STATUS_FILE);
    problemsFile = context.stateFile(ProblemList.STATUS_FILE);
    warnings = new SnapshotWarnings(settings, files);
    rejectedJoins =
        new RejectedJoins(
            () -> context.state().cluster().known().nodes().isEmpty(),
            context.scheduler()::nanoTime);
    conflict =
        new NameConflict(
            context.scheduler(),
            context.client(),
            NodeAddress.isManaged(settings),
            rejectedJoins::logged);
    logger =
        new ChangeLogger(
            Daemon.LOG,
            context.scheduler().clock(),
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
    registry.report("name conflicts", Duration.ZERO, conflict.problemChanges(), conflict::problems);
    registry.report(
        "rejected joins",
        Duration.ZERO,
        Input.anyOf(rejectedJoins.problemChanges(), context.state().cluster().memory().changes()),
        rejectedJoins::problems);
    registry.report("Serf agent", timing.restartGrace(), logger.problemChanges(), logger::problems);
    registry.report(
        "gossip",
        timing.overloadGrace(),
        context.state().budget().problemChanges(),
        context.state().budget()::problems);
    registry.report(
        "omissions", timing.retryGrace(), warnings.omissionChanges(), warnings::omissions);
    registry.report("ignored settings", Duration.ZERO, Input.NONE, machine::failures);
    registry.report("stalled disk", Duration.ZERO, DiskAccess.beginnings(), this::stalledDisk);
    registry.report(
        "file events", Duration.ZERO, FileEvents.failures(), MachineProblems::fileEvents);
    registry.reportFromDisk(
        "disk space", timing.retryGrace(), () -> MachineProblems.disk(context.confDir()));
    registry.reportFromDisk("missing programs", timing.restartGrace(), machine::programs);
    registry.reportFromDisk(
        "damaged files", Duration.ZERO, () -> DamagedFiles.problems(context.confDir()));
    registry.reportFromDisk("changed settings", timing.deploymentGrace(), machine::settings);
    registry.onDisk.add(ChangeLogger.STATUS_FILE, Duration.ZERO, logger::writeStatus);
    registry.onDisk.add(ProblemList.STATUS_FILE, Duration.ZERO, this::writeProblems);
    registry.metrics.add(sink ->
        sink.counter(
            "serf_handler_repairs_total",
            "Changes that only the periodic comparison found, because they caused no event.",
            Reactions.repairs().values().stream().mapToLong(Long::longValue).sum()));
    registry.metrics.add(StderrLoggerFinder::collect);
    registry.statusFiles.put(ChangeLogger.STATUS_FILE, statusFile::latest);
    registry.statusFiles.put(ProblemList.STATUS_FILE, this::problemsText);
  }

  /** Evaluates the daemon's problems. Thread-safe. */
  void evaluateProblems() {
    List<Problem> unused = context.state().problems().evaluate(self.get());
    isEvaluated.set(true);
  }

  private List<Problem> stalledDisk() {
    if (DiskAccess.isBusy()) {
      Reactions.pollIn(Duration.ofSeconds(1));
    }
    List<Problem> stall = MachineProblems.stalledDisk();
    if (!stall.isEmpty() && !isStalled) {
      Daemon.LOG.log(Level.WARNING, stall.get(0).text() + ": " + stall.get(0).reason());
    } else if (stall.isEmpty() && isStalled) {
      Daemon.LOG.log(Level.INFO, "the disk responds again");
    }
    isStalled = !stall.isEmpty();
    return stall;
  }

  /** Saves the problems for commands and for the next process. */
  private void writeProblems() {
    if (isEvaluated.get()) {
      problemsFile.writeStatus(ProblemList.json(context.state().problems().last()));
    }
  }

  /** Returns the content of the status file, which is current even if the disk is stalled. */
  private String problemsText() {
    JsonObject.Builder json = ProblemList.json(context.state().problems().last());
    return isEvaluated.get()
        ? json.put("pid", ProcessHandle.current().pid()).build().compact()
        : "";
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    isKeyRejected = reason instanceof SerfAuthException;
  }

  @Override
  public void read(Snapshot snapshot) {
    self.set(snapshot.self());
    isKeyRejected = false;
  }

  /**
   * Returns whether the Serf agent rejects the RPC key and only the secrets of the settings have
   * changed, so that a reload is safe. True at most once in {@link Timing#keyRetry}.
   */
  boolean hasNewKey() {
    long now = context.scheduler().nanoTime();
    if (!isKeyRejected || now - nextKeyAttempt < 0 || !machine.hasOnlyNewSecrets()) {
      return false;
    }
    nextKeyAttempt = now + context.timing().keyRetry().toNanos();
    return true;
  }
}
