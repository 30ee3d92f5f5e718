package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.util.HeapTrimmer;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;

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

  /** The interval of housekeeping and status reports while CPU time is short. */
  private static final long YIELDING_NANOS = Duration.ofSeconds(5).toNanos();

  private final Context context;
  private final Registry registry = new Registry();
  private final StatusModule status;
  private final MembershipPoller poller;
  private final HeapTrimmer heap = new HeapTrimmer();

  private volatile String lastError = "";
  private long nextHousekeeping = System.nanoTime();
  private long reportedAt = nextHousekeeping;

  /**
   * Starts the modules. If one fails, those that have started are closed.
   *
   * @param wake ends the wait before the next {@link #step}; any thread may call it
   */
  Agent(
      Settings settings,
      Workload workload,
      AgentConnection connection,
      DaemonState state,
      Timing timing,
      Runnable wake)
      throws IOException, InterruptedException {
    FileStore store = Factories.store(Context::warn);
    context = new Context(settings, workload, connection, state, timing, store, new NodeRecords());
    boolean started = false;
    try {
      status = registry.add(new StatusModule(context));
      workload.warnings(settings).forEach(Context::warn);
      if (workload.mode() == Mode.AGENT) {
        state.serfKey().migrate(store, context.confDir(), Daemon.LOG);
      }
      Modules.start(context, registry);
      poller = registry.add(new DiscoveryModule(context, registry, wake)).poller;
      registry.report(Duration.ZERO, () -> lastError.isEmpty() ? List.of() : List.of(STALLED));
      // Each of these three calls replaces the contributions of the previous agent.
      connection.onUserEvent(event -> registry.userEvents.forEach(one -> one.accept(event)));
      state.problems().own("modules", registry::problems);
      state.metrics().source("modules", sink -> registry.metrics.forEach(one -> one.accept(sink)));
      started = true;
    } finally {
      if (!started) {
        registry.lifecycle.close();
      }
    }
  }

  /**
   * Polls the Serf agent, applies any changes, and returns the delay until the next step. Neither
   * an internal error, such as one caused by a member with unusual values, nor a temporary
   * exhaustion of this user's process limit stops DNS or the API.
   */
  Duration step() {
    try {
      Duration next = update();
      lastError = "";
      return next;
    } catch (RuntimeException | OutOfMemoryError e) {
      if (e instanceof OutOfMemoryError memory && !WorkerThread.isLackOfThreads(memory)) {
        throw memory;
      }
      String error = String.valueOf(e);
      Daemon.LOG.log(
          error.equals(lastError) ? Level.DEBUG : Level.ERROR,
          "internal error; the generated files may be out of date; retrying",
          e);
      lastError = error;
      return context.timing().errorRetry();
    }
  }

  private Duration update() {
    if (poller.isYielding() && System.nanoTime() - reportedAt < YIELDING_NANOS) {
      return poller.step();
    }
    try {
      Duration next = poller.step();
      long now = System.nanoTime();
      if (poller.isFast() || now - nextHousekeeping >= 0) {
        nextHousekeeping = now + context.timing().housekeeping().toNanos();
        registry.housekeeping.forEach(Runnable::run);
        heap.trim();
      }
      context.state().metrics().heartbeat();
      status.logger.writeStatus();
      status.machine.update();
      return next;
    } finally {
      registry.afterStep.forEach(Runnable::run);
      reportedAt = System.nanoTime();
    }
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
