package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.status.ClusterStatus;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.FilePreview;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.Names;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds the problems of a node on which Serf starts {@code event}, or cron starts {@code members},
 * from their {@link RunRecord}s. Confined to one thread.
 *
 * <ul>
 *   <li>A failure lasts until a run with the same subject succeeds, so a successful member event
 *       does not hide a failed {@code deploy}.
 *   <li>The age of the last event means nothing, because a cluster can be quiet for weeks. Instead,
 *       {@code event} must respond to the status query, and its files must match the member list.
 *       Serf's list of handlers is no evidence: it stays unchanged when Serf reloads them.
 *   <li>{@code members} is overdue after twice its median interval plus a minute, so after three
 *       minutes if it runs every minute. This also covers runs that hang or are killed.
 *   <li>No run excuses a daemon that has used the directory and stopped.
 * </ul>
 */
public final class DaemonlessNode {
  private static final String STATUS_FILTER = "query:(" + NodeStatus.QUERY + ")?";
  private static final Duration LATE_RUN_TIMEOUT = Duration.ofSeconds(8);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);
  private static final long MINUTE = Duration.ofMinutes(1).toMillis();
  private static final long MAX_INTERVAL = Duration.ofHours(1).toMillis();

  /** Beside {@code event}, fewer runs of {@code members} are taken for manual repairs. */
  private static final int MIN_SCHEDULED_RUNS = 5;

  private final Settings settings;
  private final RunRecord events;
  private final RunRecord members;
  private final long now;

  /** Reads the records; {@code now} is in epoch milliseconds. */
  public DaemonlessNode(Settings settings, long now) {
    this.settings = settings;
    this.events = RunRecord.ofEvent(settings);
    this.members = RunRecord.ofMembers(settings);
    this.now = now;
  }

  /** Returns whether {@code event} or {@code members} has used the directory, but no daemon has. */
  public static boolean isRecognised(Settings settings) {
    return !hadDaemon(settings)
        && (RunRecord.ofEvent(settings).exists() || RunRecord.ofMembers(settings).exists());
  }

  /**
   * Returns whether {@code event} must leave the status query to a daemon. Serf sends only one
   * response.
   */
  public static boolean defersToDaemon(Settings settings, Self self) {
    return settings.value(SettingsTable.EVENTS)
        && (!self.tag(Node.RECORD).isEmpty()
            || (hadDaemon(settings) && new AgentClient(settings).isRunning()));
  }

  /** Unlike the lock file, the list of nodes is not written by {@code render} or {@code watch}. */
  private static boolean hadDaemon(Settings settings) {
    return Files.exists(new AgentClient(settings).file(KnownNodes.FILE));
  }

  /**
   * Records a run of {@code event} for the status query, and returns the problems for its response.
   *
   * @param writesFiles whether one of the node's handlers updates the files
   */
  public List<Problem> respond(boolean writesFiles, Supplier<LocalStore> configuration) {
    events.addRun(now);
    events.save();
    List<Problem> problems = new ArrayList<>();
    if (hadDaemon(settings) && !new AgentClient(settings).isRunning()) {
      problems.add(ClusterStatus.silent(List.of()));
    }
    problems.addAll(recordedProblems());
    if (writesFiles) {
      try (SerfClient client = Factories.client(settings)) {
        problems.addAll(outdatedFiles(client, client.stats(), configuration));
      } catch (SerfException e) {
        problems.add(cannotRun(String.valueOf(e.getMessage())));
      }
    }
    return problems;
  }

  /**
   * Returns the problems of the local node if {@code event} has not responded to the status query.
   */
  List<Problem> withoutResponse(Supplier<LocalStore> configuration) {
    List<Problem> problems = recordedProblems();
    if (events.exists()) {
      try (SerfClient client = Factories.client(settings)) {
        AgentStats stats = client.stats();
        if (mayReceive(stats, STATUS_FILTER) && !awaitRun()) {
          problems.add(
              Problem.warning(ProblemCode.RUN_MISSING, "serf-handler event does not respond")
                  .because(
                      "Serf no longer starts it, it fails at its start, or a slow handler blocks Serf's events")
                  .fix("check Serf's event_handlers and log" + ifRemoved(events)));
        } else if (Files.exists(settings.confDir().resolve("services.json"))) {
          problems.addAll(outdatedFiles(client, stats, configuration));
        }
      }
    }
    return problems;
  }

  /**
   * Returns whether {@code event} runs, although too late for the query. It watches the record,
   * because another query would lengthen the queue of a slow node.
   */
  private boolean awaitRun() {
    Predicate<Long> isNew = time -> time >= now && time <= System.currentTimeMillis();
    try {
      return new Poller(LATE_RUN_TIMEOUT, POLL_INTERVAL)
          .await(() -> RunRecord.ofEvent(settings).times.stream().anyMatch(isNew));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Returns the problem of an {@code event} command that cannot do its work. */
  public static Problem cannotRun(String reason) {
    return Problem.warning(ProblemCode.RUN_FAILED, "serf-handler event cannot handle events")
        .because(reason);
  }

  /** Describes the last run of each command that has run. */
  public List<String> lastRuns() {
    return Stream.concat(lastRun("event", events).stream(), lastRun("members", members).stream())
        .toList();
  }

  private static Optional<String> lastRun(String command, RunRecord record) {
    return record.times.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "serf-handler "
                + command
                + " last ran at "
                + Instant.ofEpochSecond(last(record) / 1000));
  }

  private static long last(RunRecord record) {
    return record.times.get(record.times.size() - 1);
  }

  /** Returns the failed and overdue runs. */
  public List<Problem> recordedProblems() {
    List<Problem> problems = new ArrayList<>();
    for (RunRecord record : List.of(events, members)) {
      if (!record.error().isEmpty()) {
        problems.add(
            Problem.warning(ProblemCode.RUN_MISSING, "the last runs of serf-handler are unknown")
                .because(record.error()));
      }
    }
    addFailures(
        events,
        "see "
            + events.file.resolveSibling("event.log")
            + "; the failure remains until such an event succeeds, or you delete event.runs there",
        problems);
    if (members.times.size() >= (events.exists() ? MIN_SCHEDULED_RUNS : 1)) {
      addFailures(members, "correct the cause, and wait for the next run", problems);
      // A time in the future means that no run has followed a correction of the clock.
      if (Math.abs(now - last(members)) > 2 * interval() + MINUTE) {
        problems.add(
            Problem.warning(ProblemCode.RUN_MISSING, "serf-handler members is overdue")
                .because(
                    lastRun("members", members).orElseThrow()
                        + "; its job has stopped, hangs or cannot write to the directory")
                .fix("check the cron job" + ifRemoved(members)));
      }
    }
    return problems;
  }

  private static void addFailures(RunRecord record, String remedy, List<Problem> problems) {
    record.failures.forEach((subject, reason) ->
        problems.add(
            Problem.warning(ProblemCode.RUN_FAILED, "the last " + subject + " failed")
                .because(reason)
                .fix(remedy)));
  }

  private static String ifRemoved(RunRecord record) {
    return "; if you have removed the command deliberately, delete " + record.file;
  }

  /**
   * Returns the median interval of {@code members}, which one outage or extra run does not change.
   */
  private long interval() {
    List<Long> gaps = new ArrayList<>();
    for (int i = 1; i < members.times.size(); i++) {
      gaps.add(Math.abs(members.times.get(i) - members.times.get(i - 1)));
    }
    Collections.sort(gaps);
    return gaps.isEmpty() ? MINUTE : Math.min(MAX_INTERVAL, gaps.get(gaps.size() / 2));
  }

  /**
   * Returns false if Serf was started with handlers, and all their filters exclude these events.
   */
  private static boolean mayReceive(AgentStats stats, String pattern) {
    Set<String> filters = stats.section("event_handlers").keySet();
    return filters.isEmpty()
        || filters.stream().anyMatch(one -> one.startsWith("*") || one.matches(pattern));
  }

  private List<Problem> outdatedFiles(
      SerfClient client, AgentStats stats, Supplier<LocalStore> configuration) {
    if (!mayReceive(stats, "member-.*") || hadDaemon(settings)) {
      return List.of();
    }
    List<FileSpec> files =
        FileSetting.specs(settings).stream()
            .filter(file -> file.isPlain() && !file.renderer().wantsDistances())
            .toList();
    FileStore store = Factories.store(notice -> {});
    List<String> outdated = new ArrayList<>();
    try {
      Snapshot snapshot =
          Factories.discovery(settings, files, store, configuration.get(), null, warning -> {})
              .preview(stats.agentName(), client.members());
      for (FileSpec file : files) {
        if (!FilePreview.of(file, snapshot, store).isCurrent()) {
          outdated.add(String.valueOf(file.path().getFileName()));
        }
      }
    } catch (StoreException | RenderException e) {
      return List.of(
          Problem.warning(ProblemCode.FILE_OUTDATED, "cannot check the generated files")
              .because(String.valueOf(e.getMessage())));
    }
    return outdated.isEmpty()
        ? List.of()
        : List.of(
            Problem.of(
                    events.hasNewMetadata() ? Problem.Severity.NOTE : Problem.Severity.WARNING,
                    ProblemCode.FILE_OUTDATED,
                    "the generated files do not match the cluster")
                .because("no member event has updated " + Names.of(outdated))
                .fix("run on that node: serf-handler members"));
  }
}
