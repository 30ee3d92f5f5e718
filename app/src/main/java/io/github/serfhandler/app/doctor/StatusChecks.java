package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.doctor.Findings.Check;
import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.app.handlers.Handlers;
import io.github.serfhandler.app.settings.DropIns;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.util.Names;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;

/** Reports the daemon's state, and the problems that it and other nodes have found. */
final class StatusChecks {
  private static final String SUBJECT = "resident agent";

  private final AgentClient daemon;
  private final LongPredicate isAlive;
  private final Findings found;

  /**
   * Creates the checks. {@code isAlive} returns whether the given process exists and a daemon uses
   * the directory.
   */
  StatusChecks(AgentClient daemon, LongPredicate isAlive, Findings found) {
    this.daemon = daemon;
    this.isAlive = isAlive;
    this.found = found;
  }

  /** Returns a status; empty if it is missing or cannot be read. */
  private Optional<JsonValue> read(String name) {
    try {
      return daemon.status(name);
    } catch (StoreException e) {
      found.warn(SUBJECT, String.valueOf(e.getMessage()), "");
    } catch (JsonException e) {
      found.warn(SUBJECT, daemon.file(name) + " cannot be read: " + e.getMessage(), "delete it");
    }
    return Optional.empty();
  }

  /** Reports the daemon's state. */
  void daemon() {
    Optional<JsonValue> status = read(ChangeLogger.STATUS_FILE);
    if (status.isPresent()) {
      daemon(status.get());
    } else if (!found.hasSubject(SUBJECT)) {
      found.ok(SUBJECT, "the daemon has never run with this directory");
    }
  }

  private void daemon(JsonValue status) {
    String state = status.required("state").asText();
    String since = status.required("since").asText().replaceFirst("\\.\\d+Z$", "Z");
    long pid = status.required("pid").asLong();
    String process = "process " + pid;
    if (state.equals("stopped")) {
      found.ok(SUBJECT, "stopped at " + since);
      return;
    }
    if (!isAlive.test(pid)) {
      found.warn(
          SUBJECT, process + " exited unexpectedly; its state was " + state, "start it again");
      return;
    }
    String read = Json.text(status, "settings");
    String settings = read.substring(0, Math.max(0, read.lastIndexOf(' ')));
    String now = settings.isEmpty() ? "" : SettingsLoader.fileVersion(Path.of(settings));
    if (!now.isEmpty() && !now.equals(read)) {
      String dropIns = DropIns.hasDirectory(Path.of(settings)) ? " or one of its drop-ins" : "";
      found.warn(
          SUBJECT,
          settings + dropIns + " was changed after " + process + " read it",
          "run: systemctl reload serf-handler (or: kill -HUP %d); if that fails, check its log"
              .formatted(pid));
    } else if (!state.equals("following")) {
      String error = found.explainsAgent() ? "see above" : status.required("lastError").asText();
      String words = state.equals("agent-away") ? "disconnected from the Serf agent" : state;
      found.warn(SUBJECT, "%s is %s since %s: %s".formatted(process, words, since, error), "");
    } else {
      String agent = status.required("agentAddr").asText();
      long instances = status.required("instances").asLong();
      found.ok(
          SUBJECT,
          "%s has been connected to %s since %s, %d %s in its files"
              .formatted(
                  process, agent, since, instances, instances == 1 ? "instance" : "instances"));
    }
  }

  /** Warns if events are handled both by the daemon and by a process that the Serf agent starts. */
  void handlers(Settings settings, AgentStats agent) {
    if (isAlive.test(StartingAgent.pid(daemon, ChangeLogger.STATUS_FILE))) {
      Handlers.duplicateHandlingWarning(settings, agent)
          .ifPresentOrElse(
              text -> found.warn("handlers", text, ""),
              () -> SerfScriptChecks.run(settings, agent, found));
    }
  }

  /**
   * Reports the problems known to the daemon and to other nodes.
   *
   * @param self the name of this node; empty if its Serf agent does not respond
   */
  void problems(Settings settings, LocalStore configuration, Optional<String> self) {
    long pid = StartingAgent.pid(daemon, ChangeLogger.STATUS_FILE);
    boolean isDaemon = isAlive.test(pid);
    List<Problem> problems = List.of();
    if (self.isPresent()) {
      problems =
          ClusterReport.read(settings, () -> configuration, daemon, isDaemon, Optional.empty())
              .problems();
    } else if (isDaemon && StartingAgent.pid(daemon, ProblemList.STATUS_FILE) == pid) {
      problems = read(ProblemList.STATUS_FILE).map(ProblemList::parse).orElse(List.of());
    }
    found.reported(problems);
    if (found.explainsAgent()) {
      // The cause has been reported, and the daemon's view of the cluster is outdated.
      problems =
          problems.stream()
              .filter(one -> one.kind() != Problem.Kind.AGENT && one.kind() != Problem.Kind.NODE)
              .toList();
    }
    problems.forEach(problem -> add(problem, self.orElse("")));
  }

  private void add(Problem problem, String self) {
    if (found.has(problem.reason())) {
      return; // Already reported, because the Serf agent does not respond to this command either.
    }
    // Without a Serf agent, only this node can have problems.
    boolean isOwn = self.isEmpty() || problem.nodes().equals(List.of(self));
    String finding =
        (isOwn || problem.nodes().isEmpty() ? "" : Names.of(problem.nodes()) + ": ")
            + problem.text()
            + (problem.reason().isEmpty() ? "" : ": " + problem.reason());
    Result result =
        switch (problem.severity()) {
          case CRITICAL -> isOwn ? Result.FAIL : Result.WARN;
          case WARNING -> Result.WARN;
          case NOTE -> problem.code() == ProblemCode.STATUS_INCOMPLETE ? Result.SKIP : Result.OK;
        };
    String remedy = problem.isNote() ? "" : problem.remedy();
    found.add(new Check(result, problem.kind().word(), finding, remedy, problem.code().word()));
  }
}
