package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.diagnostics.DaemonlessNode;
import io.github.serfhandler.app.diagnostics.SetupAdvice;
import io.github.serfhandler.app.handlers.ConfigSources;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.discovery.ChangeLogger;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongPredicate;

/** Runs all {@code doctor} checks in sequence, which takes a few seconds. Not thread-safe. */
public final class Doctor {
  private final Settings settings;
  private final LocalStore configuration;
  private final Map<String, String> environment;
  private final Clock clock;
  private final LongPredicate isDaemonAlive;
  private final AgentClient daemon;
  private final Findings found = new Findings();

  /**
   * Creates a doctor.
   *
   * @param isDaemonAlive returns whether the daemon with the given process ID is still running
   */
  public Doctor(
      Settings settings,
      LocalStore configuration,
      Map<String, String> environment,
      Clock clock,
      LongPredicate isDaemonAlive) {
    this.settings = settings;
    this.configuration = configuration;
    this.environment = environment;
    this.clock = clock;
    this.isDaemonAlive = isDaemonAlive;
    this.daemon = new AgentClient(settings);
  }

  /** Runs the checks, prerequisites first. */
  public List<Findings.Check> examine() {
    Path confDir = settings.confDir();
    found.ok("java", "version " + Runtime.version());
    run("serf program", () -> MachineChecks.serf(environment, found));
    run("settings", () -> SettingsChecks.run(settings, environment, found));
    if (FilePermissions.isRoot()
        && settings.files().stream()
            .anyMatch(file -> FilePermissions.otherWriter(file).isPresent())) {
      found.fail(
          "settings",
          "the remaining checks were skipped, because they would run programs from these settings as root",
          "correct the owner and permissions of the settings file, and run doctor again");
      return found.list();
    }
    run(
        "programs",
        () ->
            MissingPrograms.of(settings, environment)
                .forEach(problem -> found.warn("programs", problem, "")));
    StatusChecks status = new StatusChecks(daemon, isDaemonAlive, found);
    awaitStart();
    boolean isDaemonless = !daemon.isRunning() && DaemonlessNode.isRecognised(settings);
    if (isDaemonless) {
      found.ok(
          "setup",
          "this node runs without the daemon; "
              + String.join("; ", new DaemonlessNode(settings, clock.millis()).lastRuns()));
    } else if (!daemon.isRunning()) {
      SetupAdvice.of(settings).ifPresent(advice -> found.warn("setup", advice, ""));
    }
    Optional<AgentChecks.Report> report = AgentChecks.run(settings, found);
    run("resident agent", status::daemon);
    run("permissions", () -> WritableCodeCheck.run(settings, environment, found));

    Catalog catalog =
        Factories.catalog(settings, report.map(AgentChecks.Report::members).orElse(List.of()));
    run(
        "problems",
        () ->
            status.problems(
                settings, configuration, report.map(agent -> agent.stats().agentName())));
    report.ifPresent(agent -> {
      AgentChecks.cluster(agent, found);
      run("handlers", () -> status.handlers(settings, agent.stats()));
      run("tags", () -> AgentChecks.tags(agent.stats(), catalog, found));
    });
    run(
        "watch",
        () ->
            ConfigSources.of(settings, Timing.DEFAULT)
                .values()
                .forEach(source -> SourceCheck.run(source, catalog.products(), found)));
    run("directory", () -> FileChecks.directory(confDir, found));
    report.ifPresent(
        agent -> run("files", () -> FileChecks.files(settings, configuration, agent, found)));
    // The daemon may have started together with this command and not opened its ports yet.
    awaitStart();
    if (!isDaemonless) { // The settings of the package name ports that only the daemon opens.
      run("api", () -> MachineChecks.api(settings, found));
    }
    run("network", () -> MachineChecks.network(settings, found));
    run(InboundPortCheck.SUBJECT, () -> InboundPortCheck.run(settings, report, found));
    run("firewalld", () -> RestrictionChecks.run(Machine.local(), settings, report, found));
    if (!isDaemonless) {
      run("api socket", () -> SocketChecks.run(settings, found));
      run("dns", () -> MachineChecks.dns(settings, found));
    }
    run(
        SerfVersionCheck.SUBJECT,
        () -> SerfVersionCheck.run(Machine.local(), SerfStartCheck::output, found));
    Optional<Path> docker = settings.get(SettingsTable.DOCKER_SOCKET);
    run("versions", () -> TestedVersions.run(SerfStartCheck::output, docker, found));
    run("boot", () -> MachineChecks.boot(Path.of("/"), found));
    long pid = StartingAgent.pid(daemon, ChangeLogger.STATUS_FILE);
    run("background", () -> MachineChecks.background(Path.of("/"), pid, found));
    run("clock", () -> MachineChecks.clock(clock.instant(), confDir, found));
    return found.list();
  }

  private void awaitStart() {
    run(
        "resident agent",
        () ->
            StartingAgent.await(
                settings, daemon, isDaemonAlive, () -> MachineChecks.hasPorts(settings)));
  }

  /** Runs one check. An exception becomes a finding, so that the other checks still run. */
  private void run(String subject, Runnable check) {
    try {
      check.run();
    } catch (SettingsException e) {
      found.fail(subject, String.join("; ", e.problems()), "");
    } catch (RuntimeException e) {
      found.fail(subject, "could not be checked: " + e, "this is a bug in serf-handler; report it");
    }
  }
}
