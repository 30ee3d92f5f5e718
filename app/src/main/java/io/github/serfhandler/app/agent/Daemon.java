package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.doctor.SettingsCheck;
import io.github.serfhandler.app.log.BackgroundLog;
import io.github.serfhandler.app.log.StderrLoggerFinder;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.sync.PeerException;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.exec.SelfRestart;
import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.history.Change;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.problem.RecentIncidents;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The main loop of a long-running command, which runs beside the Serf agent until it is stopped.
 * Confined to the main thread.
 *
 * <p>On SIGHUP it reloads the settings and prepares the new work. If that fails, the old work
 * continues. Otherwise the old work stops once its handlers and programs have finished, and the new
 * work replaces it. The event stream stays open, so no event is lost. The same reload happens when
 * the Serf agent rejects the RPC key and the key file contains a new one. systemd learns of a start
 * or a reload when its {@link Readiness} is reached.
 *
 * <p>On SIGTERM and SIGINT, handlers and programs get up to {@code handlers.timeout} to finish.
 * Everything else, including DNS and the API, keeps running meanwhile, so that the next process has
 * little to catch up on. A second signal, at least one second later, ends this wait.
 */
public final class Daemon {
  static final System.Logger LOG = System.getLogger(MembershipPoller.class.getPackageName());

  /** Polling interval while a shutdown waits for work to finish. */
  private static final Duration SHUTDOWN_POLL_INTERVAL = Duration.ofMillis(20);

  /** Polling interval while a reload waits for work to finish, or new work for its readiness. */
  private static final Duration RELOAD_POLL_INTERVAL = Duration.ofMillis(50);

  /** How long a reload waits for a {@code systemctl} that may be queued behind that reload. */
  private static final long SYSTEMCTL_PATIENCE_NANOS = Duration.ofSeconds(10).toNanos();

  private static final long LOG_AFTER_NANOS = Duration.ofSeconds(1).toNanos();

  private final Scheduler scheduler;
  private final StopSignal stop;
  private final Function<Settings, Workload> planner;
  private final Timing timing;
  private final DaemonState state;
  private final ReloadReply reply = new ReloadReply(System.getenv());

  /** Registers the problems of the process with each agent. */
  private final AgentModule reports;

  /** Why the last reload was rejected; empty if it succeeded. */
  private final Tracked<List<Problem>> settingsProblems = new Tracked<>(List.of());

  /** The settings in effect. */
  private volatile Settings latest;

  private volatile AgentConnection connection;

  /** The lock on the configuration directory, which is held across reloads. */
  private @Nullable AgentLock lock;

  private Daemon(
      Scheduler scheduler,
      StopSignal stop,
      Function<Settings, Workload> planner,
      Settings settings,
      Timing timing,
      BackgroundLog log) {
    this.scheduler = scheduler;
    this.state = DaemonState.create(scheduler, this::client, this::stats);
    this.stop = stop;
    this.timing = timing;
    this.planner = planner;
    this.latest = settings;
    this.connection = connect(settings);
    String version = Cli.version();
    Metrics metrics = state.metrics();
    ProblemList problems = state.problems();
    metrics.source(
        "build",
        sink ->
            sink.gauge(
                "serf_handler_build_info",
                "Always 1. The labels contain the versions of serf-handler and Java.",
                1,
                "version",
                version,
                "java",
                System.getProperty("java.version")));
    metrics.source(
        "problems",
        sink -> {
          state.cluster().requestStatus(/* isUrgent= */ false);
          problems.collect(sink);
        });
    metrics.source("log", log::collect);
    RecentIncidents incidents = new RecentIncidents(scheduler::nanoTime);
    StderrLoggerFinder.onIncident(incidents::add);

    long exitedAt = memoryFile(settings).read(0L, JsonValue::asLong);
    List<Problem> memory = List.of(OutOfMemory.problem("serf-handler"));
    reports =
        registry -> {
          registry.report("log", Duration.ZERO, log.problemChanges(), log::problems);
          registry.report(
              "watchdog",
              Duration.ZERO,
              state.watchdog().problemChanges(),
              state.watchdog()::problems);
          registry.report("reload", Duration.ZERO, settingsProblems, settingsProblems::get);
          registry.report(
              "incidents", Duration.ZERO, incidents.problemChanges(), incidents::problems);
          registry.report(
              "memory",
              Duration.ZERO,
              OutOfMemory.errors(),
              () -> OutOfMemory.isRecent(exitedAt) ? memory : List.of());
          // The main loop examines the lock after each step.
          Path lockFile = AgentClient.lockFile(latest.confDir());
          registry.onDisk.add("lock", Registry.SPACING, () -> FileEvents.track(lockFile));
        };
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      OutOfMemory.record(error); // There may be no memory for the message.
      LOG.log(Level.ERROR, "Exception in thread " + thread.getName(), error);
    });
  }

  /** Returns the file that tells the next process when this one exited for lack of memory. */
  private static StateFile memoryFile(Settings settings) {
    Path confDir = settings.confDir();
    return new StateFile(Factories.store(warning -> {}), confDir, "out-of-memory.json", LOG);
  }

  /**
   * Work together with its settings and Serf connection. {@code note} is logged once the work has
   * started.
   */
  private record Plan(Settings settings, Workload work, AgentConnection connection, String note) {}

  /** Runs a command until a signal stops it, reloading its settings on SIGHUP. */
  public static int run(
      Invocation invocation,
      Function<Settings, Workload> planner,
      Function<Workload, String> greeting)
      throws IOException, InterruptedException {
    StopSignal stop = invocation.stopSignal();
    stop.reloadOnHangup();
    return run(invocation, invocation.settings(), stop, planner, greeting);
  }

  /**
   * Runs a command until a signal stops it.
   *
   * @param planner creates the work from the settings, at startup and on each reload
   * @param greeting returns the text to print at startup
   * @return an exit status
   */
  public static int run(
      Invocation invocation,
      Settings settings,
      StopSignal stop,
      Function<Settings, Workload> planner,
      Function<Workload, String> greeting)
      throws IOException, InterruptedException {
    StderrLoggerFinder.setLevel(settings.value(SettingsTable.LOG_LEVEL));
    Workload work = Workload.prepared(planner, settings);
    invocation.err().print(greeting.apply(work));
    invocation.err().flush();
    warn(settings);
    Scheduler scheduler = Scheduler.SYSTEM;
    try (BackgroundLog log = BackgroundLog.install(scheduler)) {
      stop.beforeHalt(() -> logAbandonedWrite(log));
      new Daemon(scheduler, stop, planner, settings, invocation.timing(), log).run(settings, work);
      log.endWith(() -> LOG.log(Level.INFO, "stopped; files are kept"));
      return ExitStatus.DONE;
    } catch (InterruptedException e) {
      if (stop.requested()) {
        return ExitStatus.DONE;
      }
      throw e;
    } catch (PeerException e) {
      throw new FailedException(String.valueOf(e.getMessage()));
    } catch (RuntimeException | Error e) {
      if (OutOfMemory.isCauseOf(e)) {
        memoryFile(settings).writeUnsynced(Long.toString(scheduler.clock().millis()));
      }
      throw e;
    }
  }

  private static void warn(Settings settings) {
    settings.misspeltVariables().forEach(line -> LOG.log(Level.WARNING, line));
    if (!settings.formerNames().isEmpty()) {
      LOG.log(
          Level.WARNING,
          "deprecated setting names are still accepted, but should be replaced: "
              + String.join(
                  ", ", settings.formerNames().stream().map(FormerName::toString).toList()));
    }
    if (settings.get(SettingsTable.SIGNING_KEY_FILE).isPresent()
        && Factories.cluster(settings).known().isEmpty()) {
      LOG.log(
          Level.WARNING,
          "config.fleet is not set, so other clusters that trust the same key also accept updates signed by this node; set the same cluster name on all nodes and publishing machines, then publish each value again");
    }
  }

  private static void logAbandonedWrite(BackgroundLog log) {
    BackgroundWriter.logAbandoned();
    DiskAccess.stalled()
        .ifPresent(file -> LOG.log(Level.WARNING, BackgroundWriter.abandoned(file.toString())));
    log.close();
  }

  private void run(Settings settings, Workload work) throws IOException, InterruptedException {
    try (Lifecycle lifecycle = new Lifecycle()) {
      lifecycle.add(Part.AGENT, () -> connection.close());
      lifecycle.add(
          Part.PORTS,
          () -> {
            state.network().close();
            state.peerPort().resume();
            state.services().close();
            state.cluster().close();
            state.history().close();
          });
      lifecycle.add(Part.DIRECTORY, this::unlock);
      lifecycle.add(Part.DIRECTORY, state.watchdog()::close);
      state.watchdog().start(System.getenv(), state.metrics()::heartbeat);
      state.network().start(System.getenv());
      state.peerPort().suspend();
      reply.begin();
      checkKey(connection);
      Plan plan = new Plan(settings, work, connection, "");
      Settings before = null;
      while (true) {
        Agent running;
        try {
          running = start(plan);
        } catch (RuntimeException e) {
          if (before == null) {
            throw e;
          }
          LOG.log(Level.ERROR, "cannot start with the new settings: " + oneLine(e));
          settingsRejected(e);
          plan.work().close();
          plan =
              plan(before, plan, Workload::prepared, "the previous settings are in effect again");
          before = null;
          continue;
        }
        Plan next;
        try (running) {
          next = runUntilReload(plan, running);
          state.peerPort().suspend();
        }
        if (next == null) {
          running.reportStop();
          return;
        }
        before = plan.settings();
        plan = next;
      }
    }
  }

  private SerfClient client() {
    return Factories.client(latest);
  }

  private AgentStats stats() {
    return connection.client().stats();
  }

  private Agent start(Plan plan) throws IOException, InterruptedException {
    Settings settings = plan.settings();
    latest = settings;
    StderrLoggerFinder.setLevel(settings.value(SettingsTable.LOG_LEVEL));
    ProgramRunner.export(settings.variables());
    stop.allowToFinish(settings.value(SettingsTable.HANDLERS_TIMEOUT));
    if (plan.connection() != connection) {
      connection.close();
      connection = plan.connection();
    }
    // Needed only if the Serf agent hangs; otherwise the current step ends by itself.
    stop.whenOverdue(connection::close);
    Path confDir = settings.confDir();
    AgentLock old = lock;
    if (old == null || !old.isOf(confDir)) {
      lock = AgentLock.acquire(confDir, LOG::log, stop::requested);
    }
    Agent running;
    try {
      running = new Agent(settings, plan.work(), connection, state, timing, reports, stop::wake);
    } catch (RuntimeException e) {
      if (old != null && old != lock) {
        unlock();
        lock = old; // Keep the old lock, because the old settings will be restored.
      }
      throw e;
    }
    if (old != null && old != lock) {
      old.close();
    }
    state.peerPort().resume();
    running.readiness().begin(/* isReload= */ !plan.note().isEmpty());
    if (!plan.note().isEmpty()) {
      LOG.log(Level.INFO, plan.note());
      state.history().add(Change.Kind.AGENT, "settings", plan.note());
    }
    return running;
  }

  private void unlock() {
    if (lock != null) {
      lock.close();
      lock = null;
    }
  }

  /**
   * Runs the work until a reload produces a new plan, which is returned, or until a signal stops
   * it, which returns null.
   */
  private @Nullable Plan runUntilReload(Plan plan, Agent running) throws InterruptedException {
    Plan next = null;
    boolean isReady = false;
    long requestedAt = 0;
    while (true) {
      Duration pause = running.step();
      if (!isReady && next == null && running.readiness().isReached()) {
        isReady = true;
        state.watchdog().reportReady();
        reply.send(state.network().hasNewFailure() ? ReloadReply.INCOMPLETE : "applied");
      }
      if (stop.await(isReady && next == null ? pause : shorter(pause, RELOAD_POLL_INTERVAL))) {
        break;
      }
      boolean finishing = next != null;
      // Recreate the lock file, because other commands use it to find this process.
      if (lock != null && lock.isLost()) {
        unlock();
        lock = AgentLock.acquire(plan.settings().confDir(), LOG::log, stop::requested);
        // Restart the work, because unchanged files are rewritten only at startup.
        if (!finishing) {
          next =
              plan(
                  plan.settings(),
                  plan,
                  Workload::prepared,
                  "the configuration directory was removed; writing its files again");
        }
      } else if (!finishing && stop.takeReload()) {
        reply.begin();
        next = reload(plan, "SIGHUP");
      } else if (!finishing && running.hasNewKey()) {
        next = reload(plan, "the RPC key has changed");
      }
      if (next != null) {
        boolean keepsStream = next.connection() == connection && next.work().proxy().isPresent();
        if (running.finish(/* last= */ false) && (keepsStream || connection.finish())) {
          return next;
        }
        if (!finishing) {
          LOG.log(
              Level.INFO,
              "waiting for running handlers and reloads before applying the new settings");
          requestedAt = scheduler.nanoTime();
        }
        if (reply.isAwaited()
            && SelfRestart.mayAwaitReload(
                scheduler.nanoTime() - requestedAt > SYSTEMCTL_PATIENCE_NANOS)) {
          LOG.log(Level.INFO, "the new settings apply when the running systemctl has exited");
          reply.begin();
          reply.send("postponed");
        }
      }
    }
    finish(plan, running);
    return null;
  }

  /**
   * Waits for handlers and programs to finish before the process exits, while everything else keeps
   * running.
   */
  private void finish(Plan plan, Agent running) throws InterruptedException {
    if (lock != null) {
      lock.markStopping();
    }
    Duration limit = plan.settings().value(SettingsTable.HANDLERS_TIMEOUT);
    long begin = scheduler.nanoTime();
    boolean logged = false;
    while (!running.finish(/* last= */ true)) {
      if (stop.isUrgent()
          || scheduler.nanoTime() - begin > limit.toNanos()
          || SelfRestart.hasOnlyRestartChildren()) {
        running.stopNow();
        return;
      }
      if (!logged) {
        logged = true;
        LOG.log(
            Level.INFO,
            "waiting up to %d s for running handlers and reloads (handlers.timeout); files, DNS and the API remain available. To stop immediately, send the signal again"
                .formatted(limit.toSeconds()));
      }
      boolean unused = stop.await(shorter(running.step(), SHUTDOWN_POLL_INTERVAL));
    }
    long ended = scheduler.nanoTime();
    logged = false;
    while (!connection.finish()) {
      if (!logged && scheduler.nanoTime() - ended > LOG_AFTER_NANOS) {
        logged = true;
        LOG.log(
            Level.INFO,
            "waiting up to 10 s for a script in the Serf agent's event_handlers: the Serf agent could crash if the event stream were closed now. Move the script to handlers.scripts");
      }
      boolean unused = stop.await(shorter(running.step(), SHUTDOWN_POLL_INTERVAL));
    }
  }

  private static Duration shorter(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }

  private void settingsRejected(RuntimeException e) {
    reply.send(ReloadReply.REJECTED);
    settingsProblems.set(
        List.of(
            Problem.critical(ProblemCode.SETTINGS_REJECTED, "the new settings are not in effect")
                .because(oneLine(e))
                .fix("correct the settings, then run: systemctl reload serf-handler")));
  }

  /** Reloads the settings and prepares their work. Returns null if they are rejected. */
  private @Nullable Plan reload(Plan plan, String cause) {
    try {
      // Nothing follows the cluster while the modules are replaced, so wait for the disk first.
      if (lock != null) {
        lock.sync();
      }
      Settings settings = plan.settings().reload();
      if (!settings.confDir().toAbsolutePath().equals(plan.settings().confDir().toAbsolutePath())) {
        SettingsCheck.requireWritable(settings);
      }
      if (plan.work().mode() == Mode.AGENT) {
        SettingsCheck.requireServicesFit(settings, state.services());
      }
      List<String> changes = settings.changesSince(plan.settings());
      String changed =
          changes.isEmpty() ? "none changed" : "changed: " + String.join(", ", changes);
      String note = "settings reloaded (%s); %s".formatted(cause, changed);
      Plan next = plan(settings, plan, Workload::checked, note);
      settingsProblems.set(List.of());
      return next;
    } catch (RuntimeException e) {
      settingsRejected(e);
      LOG.log(
          Level.ERROR,
          "settings not reloaded, the previous settings stay in effect: " + oneLine(e));
      return null;
    }
  }

  /**
   * Creates a plan. It reuses the connection to the Serf agent, and with it the event stream, if
   * the RPC settings are unchanged.
   */
  private Plan plan(
      Settings settings,
      Plan current,
      BiFunction<Function<Settings, Workload>, Settings, Workload> loader,
      String note) {
    boolean sameAgent =
        settings.changesSince(current.settings()).stream().noneMatch(key -> key.startsWith("rpc."));
    if (sameAgent) {
      return new Plan(settings, loader.apply(planner, settings), current.connection(), note);
    }
    AgentConnection connection = connect(settings);
    try {
      checkKey(connection);
      return new Plan(settings, loader.apply(planner, settings), connection, note);
    } catch (RuntimeException e) {
      connection.close();
      throw e;
    }
  }

  private AgentConnection connect(Settings settings) {
    return new AgentConnection(
        scheduler,
        Factories.client(settings),
        System.getLogger(SerfHandlerProxy.class.getPackageName()));
  }

  private static String oneLine(RuntimeException e) {
    return String.valueOf(e.getMessage()).replace("\n", "; ");
  }

  /**
   * Fails if the Serf agent rejects the RPC key. At startup that is a configuration error, whereas
   * later the Serf agent may just be restarting.
   */
  private static void checkKey(AgentConnection connection) {
    try {
      AgentStats ignored = connection.client().stats();
    } catch (SerfAuthException e) {
      throw e;
    } catch (SerfException e) {
      // The membership poller gets the same error, reports it and waits for the Serf agent.
      return;
    }
  }
}
