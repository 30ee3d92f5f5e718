package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Command.WrongSettings;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.RelayException;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.diagnostics.DaemonlessNode;
import io.github.serfhandler.app.diagnostics.PairLabels;
import io.github.serfhandler.app.diagnostics.SetupAdvice;
import io.github.serfhandler.app.doctor.SerfStartCheck;
import io.github.serfhandler.app.doctor.StartingAgent;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemGracePeriod;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * {@code status}: prints whether the cluster is healthy, and otherwise its problems. Confined to
 * one thread.
 */
public final class ClusterStatusCommand {
  private static final Setting<Boolean> WATCH =
      Setting.ofSwitch("--watch", "keep running, and print the status whenever it changes");

  private static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait until the cluster has had no problems for 5 s");

  private static final Duration WATCH_INTERVAL = Duration.ofSeconds(5);

  private static final Duration WAIT_POLL_INTERVAL = Duration.ofSeconds(1);

  /** How long after a start of the local Serf agent or daemon its symptoms are tolerated. */
  private static final Duration RESTART_TIME = Duration.ofSeconds(10);

  /** Limits the wait for restarts, of which automation often runs several in a row. */
  private static final Duration MAX_RESTART_WAIT = Duration.ofSeconds(30);

  private static final Set<ProblemCode> RESTART_SYMPTOMS =
      EnumSet.of(
          ProblemCode.SERF_UNAVAILABLE, ProblemCode.DAEMON_UNAVAILABLE, ProblemCode.NODE_ISOLATED);

  private static final int WIDTH = 80;

  /** Indentation of the text beside the severity column. */
  private static final String INDENT = " ".repeat(10);

  /**
   * Reported if no node runs serf-handler, because Serf alone cannot tell whether the cluster is
   * healthy.
   */
  private static final Problem NO_HANDLER =
      Problem.warning(ProblemCode.NO_DAEMONS, "serf-handler is not running on any node")
          .because("health checks, file updates and configuration changes have stopped")
          .fix("unless a node uses cron, run: systemctl enable --now serf-handler");

  private static final Problem NO_AGENT =
      Problem.critical(ProblemCode.SERF_UNAVAILABLE, "the Serf agent does not respond");

  private Invocation invocation;
  private AgentClient agent;
  private final boolean isJson;
  private final ProgressWait progress;
  private final boolean isColoured = StandardStreams.outWantsColour(System.getenv());

  private ClusterStatusCommand(Invocation invocation) {
    this.invocation = invocation;
    this.agent = new AgentClient(invocation.settings());
    this.isJson = invocation.value(Rows.FORMAT);
    this.progress =
        invocation.value(WATCH)
            ? new ProgressWait(Optional.empty(), line -> {})
            : ProgressThrottle.start(invocation, invocation.given(ProgressThrottle.TIMEOUT));
  }

  public static Command command() {
    return new Command(
            "status",
            "shows the problems in the cluster, with causes and remedies",
            invocation -> new ClusterStatusCommand(invocation).run())
        .options(WATCH, WAIT, ProgressThrottle.TIMEOUT, Rows.FORMAT)
        .settings("rpc conf_dir")
        .ifSettingsAreWrong(WrongSettings.REPORT);
  }

  private int run() throws InterruptedException {
    StartingAgent.await(invocation.settings(), agent);
    boolean isWaiting = invocation.value(WAIT) && !invocation.value(WATCH);
    @Nullable ClusterReport awaited = isWaiting ? awaitHealthy() : null;
    // Check after the wait, because during an upgrade the daemon starts only in the meantime.
    // Without the key, the error of the relay says the same.
    if (!agent.isRunning()
        && !Factories.isRpcKeyDenied(invocation.settings())
        && !DaemonlessNode.isRecognised(invocation.settings())) {
      invocation.note(SetupAdvice.of(invocation.settings()).orElseGet(agent::notRunningWarning));
    }
    if (!invocation.value(WATCH)) {
      ClusterReport report = awaited == null ? readAfterRestart() : awaited;
      print(report);
      return report.isHealthy() ? ExitStatus.DONE : ExitStatus.FAILED;
    }
    StopSignal stop = invocation.stopSignal();
    @Nullable List<Object> printed = null;
    // After the first poll, two polls must find a problem, so that a restart is not reported.
    ProblemGracePeriod grace = new ProblemGracePeriod(Duration.ofNanos(1), System::nanoTime);
    do {
      ClusterReport report = read(Optional.empty());
      List<Problem> lasting = grace.lasting(report.problems());
      List<Problem> problems = printed == null ? report.problems() : lasting;
      List<Object> shown = new ArrayList<>(problems.stream().map(one -> one.found(0)).toList());
      shown.addAll(isJson ? List.of() : report.rollouts());
      if (!shown.equals(printed)) {
        printed = shown;
        print(report.with(problems));
        invocation.out().flush();
      }
    } while (!stop.await(progress.nextPause(WATCH_INTERVAL)));
    return ExitStatus.DONE;
  }

  /**
   * Polls until the cluster has been healthy long enough or the timeout expires, and returns the
   * last report.
   */
  private ClusterReport awaitHealthy() throws InterruptedException {
    StopSignal stop = invocation.stopSignal();
    progress.restart();
    HealthyWait wait = new HealthyWait(System.nanoTime());
    while (true) {
      ClusterReport report = HealthyWait.withRestarts(read(wait.maxCheckAge(System.nanoTime())));
      int open = HealthyWait.openProblems(report);
      if (report.nodes() > 0) { // Otherwise the Serf agent is unavailable.
        progress.done(report.nodes() - open);
      } else {
        rereadSettings();
      }
      if (wait.isOver(report, System.nanoTime())
          || progress.isOver(ProgressThrottle.DEFAULT_TIMEOUT)) {
        return HealthyWait.result(report);
      }
      if (open > 0) {
        progress.show(
            count((int) report.problems().stream().filter(one -> !one.isNote()).count(), "problem")
                + " left; "
                + report.problems().get(0).text());
      }
      if (stop.await(progress.nextPause(WAIT_POLL_INTERVAL))) {
        return HealthyWait.result(report);
      }
      wait.resumed(System.nanoTime());
    }
  }

  /** A pending join writes the RPC key and the settings only when it succeeds. */
  private void rereadSettings() {
    try {
      invocation = invocation.with(invocation.settings().reload());
      agent = new AgentClient(invocation.settings());
    } catch (SettingsException e) {
      // The next poll tries again, and the daemon reports settings that stay invalid.
    }
  }

  /**
   * Reads the state, and reads it again while its problems may be those of a local restart. A
   * silent node makes a read outlast the restart, so only the time at which it began counts.
   */
  private ClusterReport readAfterRestart() throws InterruptedException {
    Poller poller = new Poller(MAX_RESTART_WAIT, WAIT_POLL_INTERVAL);
    while (true) {
      long began = System.nanoTime();
      try {
        ClusterReport report = read(Optional.empty());
        if (report.problems().stream().noneMatch(one -> RESTART_SYMPTOMS.contains(one.code()))
            || !wasRestarting(began)
            || !poller.awaitRetry()) {
          return report;
        }
      } catch (FailedException | SerfException e) {
        if (!wasRestarting(began) || !poller.awaitRetry()) {
          throw e;
        }
      }
    }
  }

  /** Returns whether a restart may have affected a read that began at a {@link System#nanoTime}. */
  private static boolean wasRestarting(long began) throws InterruptedException {
    Machine machine = Machine.local();
    Duration time = RESTART_TIME.plusNanos(System.nanoTime() - began);
    return machine.hasSystemd()
        && (machine.isRestarting(NodeFiles.SERF_UNIT, time)
            || machine.isRestarting(NodeFiles.DAEMON_UNIT, time));
  }

  private ClusterReport read(Optional<Duration> proof) {
    try {
      ClusterReport report =
          ClusterReport.read(
              invocation.settings(),
              invocation::configStore,
              agent,
              agent.isRunning(),
              proof,
              progress::reader);
      if (report.problems().stream().anyMatch(one -> one.code() == ProblemCode.GOSSIP_OVERLOADED)) {
        // Back off as if nodes were silent.
        progress.queried(report.nodes(), /* isComplete= */ false);
      }
      List<Problem> problems = new ArrayList<>(settingsProblems(report.problems()));
      problems.addAll(report.problems());
      if (report.handlers() == 0) {
        problems.add(NO_HANDLER);
      }
      return report.with(problems);
    } catch (SerfException e) {
      Optional<Problem> cause =
          e instanceof SerfAuthException
              ? Optional.empty()
              : SerfStartCheck.run(invocation.settings(), reason(e));
      List<Problem> problems = new ArrayList<>(settingsProblems(List.of()));
      problems.add(cause.orElseGet(() -> unavailable(e)));
      if (cause.filter(one -> one.code() != ProblemCode.SERF_UNAVAILABLE).isPresent()) {
        problems.add(NO_AGENT); // Scripts match its code, whatever the cause is.
      }
      return new ClusterReport(problems, 0, 0, 0, List.of(), ConsumerReports.NONE);
    }
  }

  /** Returns whether a failure to read the state ends the command instead of being a problem. */
  private boolean isOneLine() {
    return !isJson && !invocation.value(WATCH) && !invocation.value(WAIT);
  }

  /** Returns a failure to read the state as a problem, or throws it if it ends the command. */
  private Problem unavailable(SerfException e) {
    if (isOneLine() || (e instanceof RelayException relay && !relay.isTemporary())) {
      invocation.settings().problems().forEach(invocation::warn);
      // For a missing RPC key, Cli adds a hint about where to put it.
      throw e instanceof RelayException || e instanceof SerfAuthException
          ? e
          : new FailedException(reason(e), e);
    }
    return e instanceof RelayException
        ? Problem.critical(ProblemCode.SERF_UNAVAILABLE, "cannot read the state of the cluster")
            .because(String.valueOf(e.getMessage()))
        : NO_AGENT.because(reason(e));
  }

  /**
   * Returns the errors in the settings file as a problem, unless the daemon has already reported
   * them.
   */
  private List<Problem> settingsProblems(List<Problem> known) {
    List<String> wrong = invocation.settings().problems();
    return wrong.isEmpty()
            || known.stream()
                .filter(one -> LegacyReasons.code(one) == ProblemCode.SETTINGS_REJECTED)
                .anyMatch(one -> one.reason().contains(wrong.get(0)))
        ? List.of()
        : List.of(
            Problem.critical(
                    ProblemCode.SETTINGS_INVALID,
                    "the settings of this node are invalid, so serf-handler cannot start")
                .because(String.join("; ", wrong))
                .fix(
                    DaemonlessNode.isRecognised(invocation.settings())
                        ? "correct the settings; they apply at the next run"
                        : "correct the settings, then run: systemctl reload-or-restart serf-handler"));
  }

  /**
   * Returns why the Serf agent is unavailable. The daemon's last error takes precedence, because it
   * may be more informative.
   */
  private String reason(SerfException e) {
    String seen = String.valueOf(e.getMessage());
    return agent.status(
        ChangeLogger.STATUS_FILE,
        seen,
        status ->
            agent.isRunning() && status.required("state").asText().equals("agent-away")
                ? status.required("lastError").asText()
                : seen);
  }

  private void print(ClusterReport report) {
    if (isJson) {
      JsonArray problems = Json.toArray(report.problems(), Problem::json);
      invocation.printData(invocation.value(WATCH) ? problems.compact() : problems.indented());
      return;
    }
    if (report.isHealthy()) {
      invocation.printData(
          "%s: %s, %s; serf-handler runs on %s"
              .formatted(
                  coloured("all is well", "32"),
                  count(report.nodes(), "node"),
                  count(report.services(), "service"),
                  count(report.handlers(), "node")));
    }
    PairLabels pairs = new PairLabels(invocation::configStore);
    report.problems().stream().map(pairs::apply).forEach(this::print);
    report.rollouts().forEach(rollout -> invocation.print(pairs.apply(rollout.toString())));
  }

  private static String count(int number, String thing) {
    return number + " " + thing + (number == 1 ? "" : "s");
  }

  private String coloured(String text, String code) {
    return isColoured ? "\u001b[" + code + "m" + text + "\u001b[0m" : text;
  }

  private static String colour(Severity severity) {
    return switch (severity) {
      case CRITICAL -> "31";
      case WARNING -> "33";
      case NOTE -> "36";
    };
  }

  /** Prints a problem with its nodes, duration, reason and remedy. */
  private void print(Problem problem) {
    String word = problem.severity().word();
    String where = problem.nodes().isEmpty() ? "" : Names.of(problem.nodes()) + ": ";
    String since = problem.since() == 0 ? "" : " (for " + time(problem.since()) + ")";
    List<String> lines = wrap(where + problem.text() + since);
    invocation.printData(
        coloured(word, colour(problem.severity()))
            + INDENT.substring(word.length())
            + lines.get(0));
    lines.subList(1, lines.size()).forEach(line -> invocation.print(INDENT + line));
    wrap(problem.reason()).forEach(line -> invocation.print(INDENT + line));
    int command = LegacyReasons.commandStart(problem.remedy());
    if (problem.remedy().length() > WIDTH - INDENT.length() && command >= 0) {
      wrap(problem.remedy().substring(0, command).strip())
          .forEach(line -> invocation.print(INDENT + line));
      invocation.print(INDENT + problem.remedy().substring(command));
    } else {
      wrap(problem.remedy()).forEach(line -> invocation.print(INDENT + line));
    }
  }

  /** Formats the time since a timestamp in the largest unit that gives a value of at least two. */
  private static String time(long since) {
    long seconds = Math.max(0, (System.currentTimeMillis() - since) / 1000);
    return seconds < 120
        ? seconds + " s"
        : seconds < 7200
            ? seconds / 60 + " min"
            : seconds < 172_800 ? seconds / 3600 + " h" : seconds / 86_400 + " days";
  }

  /** Wraps a text to the width beside the severity column. An empty text gives no lines. */
  private static List<String> wrap(String text) {
    List<String> lines = new ArrayList<>();
    StringBuilder line = new StringBuilder();
    for (String word : SafeText.escape(text).split(" ", -1)) {
      if (line.length() > 0 && line.length() + word.length() >= WIDTH - INDENT.length()) {
        lines.add(line.toString());
        line.setLength(0);
      }
      line.append(line.length() == 0 ? "" : " ").append(word);
    }
    if (line.length() > 0) {
      lines.add(line.toString());
    }
    return lines;
  }
}
