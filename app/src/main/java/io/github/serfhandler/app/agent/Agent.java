package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.util.HeapTrimmer;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The running {@link Modules} of a {@link Workload}, for one version of the settings. Confined to
 * the main thread, which calls {@link #step} in a loop. A reload replaces the whole agent; only the
 * {@link DaemonState} and the connection to the Serf agent survive it.
 */
final class Agent implements AutoCloseable {
  private static final Problem STALLED =
      Problem.critical(ProblemCode.DISCOVERY_FAILING, "discovery fails with an internal error")
          .because("files, DNS and the API may be out of date")
          .fix("find the cause in the log of serf-handler on that node");

  private final Context context;
  private final Registry registry;
  private final StatusModule status;
  private final DiscoveryModule discovery;
  private final Runnable wake;
  private final WorkerThread evaluation;
  private final HeapTrimmer heap = new HeapTrimmer();

  /** The last internal error of each stage of discovery that is failing. */
  private final Map<String, String> errors = new ConcurrentHashMap<>();

  private final Trigger newErrors = new Trigger();

  /** The error with which a stage has exhausted the heap; null if none has. */
  private volatile @Nullable OutOfMemoryError exhaustion;

  /**
   * Starts the modules. If one fails, those that have started are closed.
   *
   * @param daemon the tasks of the daemon itself
   * @param wake ends the wait before the next {@link #step}; any thread may call it
   */
  Agent(
      Settings settings,
      Workload workload,
      AgentConnection connection,
      DaemonState state,
      Timing timing,
      AgentModule daemon,
      Runnable wake)
      throws IOException, InterruptedException {
    this.evaluation = state.scheduler().worker(Activity.PROBLEMS);
    FileStore store = Factories.store(Context::warn);
    context =
        new Context(
            settings,
            workload,
            connection,
            state,
            timing,
            store,
            new NodeRecords(state.scheduler()::nanoTime));
    this.wake = wake;
    registry = new Registry(context.scheduler(), wake, evaluation::signal);
    boolean started = false;
    try {
      status = registry.add(new StatusModule(context));
      daemon.register(registry);
      workload.warnings(settings).forEach(Context::warn);
      if (workload.mode() == Mode.AGENT) {
        state.serfKey().migrate(store, context.confDir(), Daemon.LOG);
      }
      Modules.start(context, registry);
      discovery = registry.add(new DiscoveryModule(context, registry, wake));
      registry.report("internal errors", Duration.ZERO, newErrors, this::problems);
      // This task is the last, so that its first run has the results of all sources.
      registry.inMemory.add(
          "problems",
          Duration.ZERO,
          Input.anyOf(registry.problemChanges(), status.self, state.cluster().problemChanges()),
          status::evaluateProblems);
      // Each of these three calls replaces the contributions of the previous agent.
      connection.onUserEvent(event -> registry.userEvents.forEach(one -> one.accept(event)));
      state.problems().own("modules", registry::problems);
      state.metrics().source("modules", sink -> registry.metrics.forEach(one -> one.accept(sink)));
      discovery.start(
          // The requests to the Serf agent have timeouts, so that task is not watched.
          task -> guarded("members", task),
          task -> guarded("snapshots", watched("snapshots", task)));
      // The next agent's worker takes over the problem list.
      registry.lifecycle.add(
          Part.DISCOVERY, () -> WorkerThread.closeAll(List.of(evaluation), Duration.ofSeconds(5)));
      evaluation.start(watched("problems", registry.inMemory::run), Daemon.LOG);
      started = true;
    } finally {
      if (!started) {
        registry.lifecycle.close();
      }
    }
  }

  /**
   * Writes the files of the latest snapshot, saves the state that has changed, and returns the
   * delay until the next step. This may wait for the disk, which delays nothing that is served from
   * memory.
   */
  Duration step() throws InterruptedException {
    OutOfMemoryError fatal = exhaustion;
    if (fatal != null) {
      throw fatal;
    }
    return Duration.ofNanos(guarded("files", watched("files", this::update)).run());
  }

  /**
   * Wraps a stage of discovery. Neither an internal error, such as one caused by a member with
   * unusual values, nor a temporary exhaustion of this user's process limit stops DNS or the API.
   */
  private WorkerThread.Task guarded(String stage, WorkerThread.Task task) {
    return () -> {
      try {
        long next = task.run();
        errors.remove(stage);
        return next;
      } catch (RuntimeException | AssertionError | OutOfMemoryError e) {
        if (e instanceof OutOfMemoryError memory && !WorkerThread.isLackOfThreads(memory)) {
          exhaustion = memory;
          wake.run();
          return context.timing().errorRetry().toNanos();
        }
        String error = String.valueOf(e);
        Daemon.LOG.log(
            error.equals(errors.put(stage, error)) ? Level.DEBUG : Level.ERROR,
            "internal error; the generated files may be out of date; retrying",
            e);
        newErrors.fire();
        return context.timing().errorRetry().toNanos();
      }
    };
  }

  private WorkerThread.Task watched(String name, WorkerThread.Task task) {
    return context.state().watchdog().watch(name, task);
  }

  private List<Problem> problems() {
    return errors.isEmpty() ? List.of() : List.of(STALLED);
  }

  private long update() {
    long nextWrite;
    long nextTask;
    try {
      nextWrite = discovery.pipeline.write();
    } finally {
      nextTask = registry.onDisk.run();
    }
    heap.trim();
    return Math.min(nextWrite, nextTask);
  }

  Readiness readiness() {
    return registry.readiness;
  }

  /** See {@link StatusModule#hasNewKey}. */
  boolean hasNewKey() {
    return status.hasNewKey();
  }

  /** See {@link Lifecycle#finish}. */
  boolean finish(boolean last) throws InterruptedException {
    return registry.lifecycle.finish(last);
  }

  /** Lets {@link #close} interrupt the handlers that are still running. */
  void stopNow() {
    registry.onForcedStop.forEach(Runnable::run);
  }

  /** Records in the status file that the process ends. Call this after {@link #close}. */
  void reportStop() {
    status.logger.stopped();
  }

  @Override
  public void close() {
    registry.lifecycle.close();
  }
}
