package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.network.NetworkServices;
import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.doctor.SettingsCheck;
import io.github.serfhandler.app.log.StderrLoggerFinder;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.PeerException;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.exec.OwnRestart;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.problem.RecentIncidents;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.replication.SerfKey;
import io.github.serfhandler.source.ConfigSource;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A command that stays beside the Serf agent until it is stopped. Confined to the main thread.
 *
 * <p>On SIGHUP it reads the settings again and prepares the new work. If that fails, the old work
 * continues. Otherwise the old work ends when its handlers and programs have finished, and the new
 * work starts in its place. The event stream stays open, so no event is lost. It does the same when
 * the Serf agent has a new key, and the file with the key as well.
 *
 * <p>On SIGTERM and SIGINT the handlers and programs finish as well, within {@code
 * handlers.timeout}. Until then all else goes on, also DNS and API, so that the next process has
 * little to catch up with. A second signal, a second later or more, ends this wait.
 */
public final class Daemon {
  static final System.Logger LOG = System.getLogger(MembershipPoller.class.getPackageName());

  /** How often a stop looks whether all has finished. */
  private static final Duration FINISH_STEP = Duration.ofMillis(20);

  private static final long LOG_AFTER_NANOS = Duration.ofSeconds(1).toNanos();

  private final StopSignal stop;
  private final Function<Settings, Work> planner;
  private final Metrics metrics = new Metrics(Clock.systemUTC(), System::nanoTime);

  /** Keep their states when the settings are read again. */
  private final LocalServices services = new LocalServices(Clock.systemUTC());

  private final LocalConfiguration configuration = new LocalConfiguration();

  private final ProblemList problems = new ProblemList(Clock.systemUTC());

  /** Why the last change of the settings has no effect. */
  private volatile List<Problem> settingsProblems = List.of();

  private final SerfKey serfKey = new SerfKey();
  private final ClusterMonitor fleet =
      new ClusterMonitor(
          this::client, problems, Cli.version(), Clock.systemUTC(), System::nanoTime, LOG);

  private final NetworkServices network =
      new NetworkServices(metrics, services, configuration, problems, fleet);

  /** The settings in effect. */
  private volatile Settings latest;

  private AgentConnection agent;

  /** The directory stays locked when the settings are read again. */
  private @Nullable AgentLock lock;

  private Daemon(StopSignal stop, Function<Settings, Work> planner, Settings settings) {
    this.stop = stop;
    this.planner = planner;
    this.latest = settings;
    this.agent = connection(settings);
    String version = Cli.version();
    metrics.source(
        "build",
        sink ->
            sink.gauge(
                "serf_handler_build_info",
                "Always 1; the labels tell the versions.",
                1,
                "version",
                version,
                "java",
                System.getProperty("java.version")));
    metrics.source(
        "problems",
        sink -> {
          fleet.look(/* isUrgent= */ false);
          problems.collect(sink);
        });
    problems.own("reload", () -> settingsProblems);
    RecentIncidents incidents = new RecentIncidents(System::nanoTime);
    StderrLoggerFinder.onIncident(incidents::add);
    problems.own("incidents", incidents::problems);
  }

  /**
   * What a command does. Immutable.
   *
   * @param files the files of discovery that are kept
   * @param proxy handles events and queries; null if it does not receive them, nor configuration
   * @param sources the stores that the fleet follows, by a short name; closed with this
   * @param ownsCopy whether its configuration directory is the node's: it answers queries, and runs
   *     what the rules run after a change
   */
  public record Work(
      List<FileSpec> files,
      @Nullable SerfHandlerProxy proxy,
      Map<String, ConfigSource> sources,
      boolean ownsCopy) {
    /** Closes work that has not started. */
    public void close() {
      sources.values().forEach(ConfigSource::close);
    }
  }

  /** Work with its settings; {@code note} is logged when it has started. */
  private record Plan(Settings settings, Work work, AgentConnection agent, String note) {}

  /** Runs a command that reads its settings again on SIGHUP, until a signal stops it. */
  public static int run(
      Invocation invocation, Function<Settings, Work> planner, Function<Work, String> greeting)
      throws IOException, InterruptedException {
    StopSignal stop = StopSignal.install();
    stop.reloadOnHangup();
    return run(invocation, invocation.settings(), stop, planner, greeting);
  }

  /**
   * Runs a command until a signal stops it.
   *
   * @param planner loads what the settings name, now and after SIGHUP
   * @param greeting returns the text that is printed at the start
   * @return an exit status
   */
  public static int run(
      Invocation invocation,
      Settings settings,
      StopSignal stop,
      Function<Settings, Work> planner,
      Function<Work, String> greeting)
      throws IOException, InterruptedException {
    StderrLoggerFinder.setLevel(settings.value(SettingsTable.LOG_LEVEL));
    Work work = prepared(planner, settings);
    invocation.err().print(greeting.apply(work));
    invocation.err().flush();
    warn(settings);
    try {
      return new Daemon(stop, planner, settings).run(settings, work);
    } catch (InterruptedException e) {
      if (stop.requested()) {
        return ExitStatus.DONE;
      }
      throw e;
    } catch (PeerException e) {
      throw new FailedException(String.valueOf(e.getMessage()));
    }
  }

  private static void warn(Settings settings) {
    settings.misspeltVariables().forEach(line -> LOG.log(Level.WARNING, line));
    if (!settings.formerNames().isEmpty()) {
      LOG.log(
          Level.WARNING,
          "former names of settings still work, but should be changed: "
              + String.join(
                  ", ", settings.formerNames().stream().map(FormerName::toString).toList()));
    }
    if (settings.get(SettingsTable.SIGNING_KEY_FILE).isPresent()
        && Factories.fleet(settings).known().isEmpty()) {
      LOG.log(
          Level.WARNING,
          "config.fleet is not set, so other fleets that trust the same key also accept what this"
              + " node signs; set it to the same name on all nodes and where people publish, then"
              + " publish each value once more");
    }
  }

  /** Does the work until a signal stops it. */
  private int run(Settings settings, Work work) throws IOException, InterruptedException {
    try (Lifecycle lifecycle = new Lifecycle()) {
      lifecycle.add(Part.AGENT, () -> agent.close());
      lifecycle.add(
          Part.PORTS,
          () -> {
            network.close();
            fleet.close();
          });
      lifecycle.add(Part.DIRECTORY, this::unlock);
      checkKey(agent);
      Plan plan = new Plan(settings, work, agent, "");
      Settings before = null;
      while (true) {
        Agent running;
        try {
          running = start(plan);
        } catch (RuntimeException e) {
          if (before == null) {
            throw e;
          }
          settingsRejected(e);
          LOG.log(Level.ERROR, "cannot start with the new settings: " + oneLine(e));
          plan.work().close();
          plan = plan(before, plan, Daemon::prepared, "the old settings are in effect again");
          before = null;
          continue;
        }
        Plan next;
        try (running) {
          next = follow(plan, running);
        }
        if (next == null) {
          running.reportStop();
          return ExitStatus.DONE;
        }
        before = plan.settings();
        plan = next;
      }
    }
  }

  private SerfClient client() {
    return Factories.client(latest);
  }

  private Agent start(Plan plan) throws IOException, InterruptedException {
    Settings settings = plan.settings();
    latest = settings;
    StderrLoggerFinder.setLevel(settings.value(SettingsTable.LOG_LEVEL));
    ProgramRunner.export(settings.variables());
    stop.allowToFinish(settings.value(SettingsTable.HANDLERS_TIMEOUT));
    if (plan.agent() != agent) {
      agent.close();
      agent = plan.agent();
    }
    // Only if the agent hangs: otherwise the current step ends by itself.
    stop.whenOverdue(agent::close);
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    AgentLock old = lock;
    if (old == null || !old.isOf(confDir)) {
      lock = AgentLock.acquire(confDir, LOG::log, stop::requested);
    }
    Agent running;
    try {
      running =
          new Agent(
              settings,
              plan.work(),
              agent,
              new Agent.Shared(
                  metrics, services, network, configuration, problems, fleet, serfKey),
              stop::wake);
    } catch (RuntimeException e) {
      if (old != null && old != lock) {
        unlock();
        lock = old; // The old settings come back.
      }
      throw e;
    }
    if (old != null && old != lock) {
      old.close();
    }
    if (!plan.note().isEmpty()) {
      LOG.log(Level.INFO, plan.note());
    }
    return running;
  }

  private void unlock() {
    if (lock != null) {
      lock.close();
      lock = null;
    }
  }

  /** Does the work until a signal stops it (null), or SIGHUP has brought a new plan. */
  private @Nullable Plan follow(Plan plan, Agent running) throws InterruptedException {
    Plan next = null;
    while (!stop.await(running.step())) {
      boolean finishing = next != null;
      if (lock != null && lock.isLost()) { // Commands find this process by it.
        unlock();
        lock =
            AgentLock.acquire(
                plan.settings().value(SettingsTable.CONF_DIR), LOG::log, stop::requested);
        if (!finishing) { // What has not changed is written by a new start alone.
          next =
              plan(
                  plan.settings(),
                  plan,
                  Daemon::prepared,
                  "somebody has removed the configuration directory; its files are written again");
        }
      } else if (!finishing && stop.takeReload()) {
        next = reload(plan, "SIGHUP");
      } else if (!finishing && running.hasNewKey()) {
        next = reload(plan, "the Serf agent has a new key");
      }
      if (next != null) {
        boolean keepsStream = next.agent() == agent && next.work().proxy() != null;
        if (running.finish(/* last= */ false) && (keepsStream || agent.finish())) {
          return next;
        }
        if (!finishing) {
          LOG.log(Level.INFO, "the new settings wait for running handlers and reloads");
        }
      }
    }
    finish(plan, running);
    return null;
  }

  /** Lets handlers and programs finish before the end of the process, while all else goes on. */
  private void finish(Plan plan, Agent running) throws InterruptedException {
    if (lock != null) {
      lock.noteStop();
    }
    Duration limit = plan.settings().value(SettingsTable.HANDLERS_TIMEOUT);
    long begin = System.nanoTime();
    boolean logged = false;
    while (!running.finish(/* last= */ true)) {
      if (stop.isUrgent()
          || System.nanoTime() - begin > limit.toNanos()
          || OwnRestart.isAwaited()) {
        running.stopNow();
        return;
      }
      if (!logged) {
        logged = true;
        LOG.log(
            Level.INFO,
            "waiting up to %d s for running handlers and reloads (handlers.timeout); files, DNS and API go on. To end them now, send the signal again"
                .formatted(limit.toSeconds()));
      }
      boolean unused = stop.await(shorter(running.step(), FINISH_STEP));
    }
    long ended = System.nanoTime();
    logged = false;
    while (!agent.finish()) {
      if (!logged && System.nanoTime() - ended > LOG_AFTER_NANOS) {
        logged = true;
        LOG.log(
            Level.INFO,
            "waiting up to 10 s for a script in the Serf agent's event_handlers: the agent could crash if the event stream ended now. Move the script to handlers.scripts");
      }
      boolean unused = stop.await(shorter(running.step(), FINISH_STEP));
    }
  }

  private static Duration shorter(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }

  private void settingsRejected(RuntimeException e) {
    settingsProblems =
        List.of(
            Problem.critical(Kind.MACHINE, "the new settings are not in effect")
                .because(oneLine(e))
                .fix("correct them, then run: systemctl reload serf-handler"));
  }

  /** Prepares the work of the settings as they are now; null if they cannot be used. */
  private @Nullable Plan reload(Plan plan, String cause) {
    try {
      Settings settings = plan.settings().reload();
      if (!settings
          .value(SettingsTable.CONF_DIR)
          .toAbsolutePath()
          .equals(plan.settings().value(SettingsTable.CONF_DIR).toAbsolutePath())) {
        requireWritable(settings);
      }
      if (plan.work().ownsCopy()) {
        SettingsCheck.requireServicesFit(settings, services);
      }
      List<String> changes = settings.changesSince(plan.settings());
      String changed =
          changes.isEmpty() ? "none changed" : "changed: " + String.join(", ", changes);
      String note = "settings reloaded (%s); %s".formatted(cause, changed);
      Plan next = plan(settings, plan, Daemon::checked, note);
      settingsProblems = List.of();
      return next;
    } catch (RuntimeException e) {
      settingsRejected(e);
      LOG.log(Level.ERROR, "settings not reloaded, the old ones stay in effect: " + oneLine(e));
      return null;
    }
  }

  /**
   * At the start a directory may be missing for a while; a change must not leave one that works.
   */
  public static void requireWritable(Settings next) {
    Path folder = next.value(SettingsTable.CONF_DIR).toAbsolutePath();
    Path existing = folder;
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    if (!Files.isDirectory(existing) || !Files.isWritable(existing)) {
      throw new SettingsException(
          List.of(
              "%s: conf_dir: cannot write to %s; allow this user to write there (with systemd, also by ReadWritePaths=), or use another directory"
                  .formatted(next.origin(SettingsTable.CONF_DIR), existing)));
    }
  }

  /** Keeps the connection to the agent, and with it the event stream, if its settings are equal. */
  private Plan plan(
      Settings settings,
      Plan current,
      BiFunction<Function<Settings, Work>, Settings, Work> loader,
      String note) {
    boolean sameAgent =
        settings.changesSince(current.settings()).stream().noneMatch(key -> key.startsWith("rpc."));
    if (sameAgent) {
      return new Plan(settings, loader.apply(planner, settings), current.agent(), note);
    }
    AgentConnection agent = connection(settings);
    try {
      checkKey(agent);
      return new Plan(settings, loader.apply(planner, settings), agent, note);
    } catch (RuntimeException e) {
      agent.close();
      throw e;
    }
  }

  /** As {@link #prepared}; also rejects settings with which a part of the agent cannot work. */
  public static Work checked(Function<Settings, Work> planner, Settings settings) {
    Work work = prepared(planner, settings);
    try {
      if (work.ownsCopy()) {
        work.files().forEach(file -> file.renderer().prepare());
        SettingsReview.of(settings, work.files()).requireWorking();
      }
      return work;
    } catch (RuntimeException e) {
      work.close();
      throw asSettingsProblem(e);
    }
  }

  /**
   * Returns the work of the settings. A template or schema that is missing or wrong is not an error
   * for {@code agent}: perhaps its application is not installed yet, and discovery must go on.
   */
  static Work prepared(Function<Settings, Work> planner, Settings settings) {
    Work work = planner.apply(settings);
    try {
      SettingsReview.requireHarmless(
          settings,
          work.files(),
          settings.get(SettingsTable.WATCH_DIR).filter(path -> work.sources().containsKey("dir")));
      if (!work.ownsCopy()) {
        work.files().forEach(file -> file.renderer().prepare());
      }
      if (work.proxy() != null) {
        Optional<InetSocketAddress> unusedPort = Factories.peerListen(settings);
        Optional<PeerSecret> unused = Factories.peerSecret(settings);
      }
      if (!work.sources().isEmpty()) {
        Setting<Boolean> needed =
            work.proxy() == null ? SettingsTable.EVENTS : SettingsTable.CONFIG_SYNC;
        if (!settings.value(needed)) {
          throw new FailedException(
              "a store is to be followed, but %s is off (%s); turn it on"
                  .formatted(needed, settings.origin(needed)));
        }
        Optional<SigningKey> unused = Factories.signingKey(settings);
      }
      return work;
    } catch (RuntimeException e) {
      work.close();
      throw asSettingsProblem(e);
    }
  }

  private static RuntimeException asSettingsProblem(RuntimeException e) {
    return e instanceof RenderException
        ? new SettingsException(String.valueOf(e.getMessage()), e)
        : e;
  }

  private static AgentConnection connection(Settings settings) {
    return new AgentConnection(
        Factories.client(settings), System.getLogger(SerfHandlerProxy.class.getPackageName()));
  }

  private static String oneLine(RuntimeException e) {
    return String.valueOf(e.getMessage()).replace("\n", "; ");
  }

  /** A wrong key at the start is a mistake to fix; later on, the agent may be restarting. */
  private static void checkKey(AgentConnection agent) {
    try {
      AgentStats ignored = agent.client().stats();
    } catch (SerfAuthException e) {
      throw e;
    } catch (SerfException e) {
      // The follower gets the same error, reports it and waits for the agent.
      return;
    }
  }
}
