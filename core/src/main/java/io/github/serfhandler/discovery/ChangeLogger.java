package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TagProblem;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Logs each change that a {@link SnapshotPipeline} finds, once, and writes the current status to
 * {@link #STATUS_FILE}. Thread-safe, but only one thread may call {@link #passed}, {@link
 * #writeStatus} and {@link #stopped}, which write that file.
 */
public final class ChangeLogger implements SnapshotListener {
  /** The name of the status file in {@link Discovery#OWN_FOLDER}. */
  public static final String STATUS_FILE = "status.json";

  private static final String STOPPED = "stopped";

  private record AgentState(String name, Instant since, String lastError, long losses) {}

  private final Logger log;
  private final Clock clock;
  private final String agentAddr;
  private final String settings;
  private final Trigger changes = new Trigger();
  private final StateFile file;
  private final Optional<Function<Snapshot, List<String>>> checks;

  /**
   * The state of the Serf agent. The thread that builds the snapshots replaces it until the stop.
   */
  private volatile AgentState agent;

  // Confined to the thread that writes the file.
  private Set<TagProblem> problems = Set.of();
  private Set<String> warnings = Set.of();
  private PassResult last = PassResult.NONE;
  private boolean withoutProducts;

  private long holds;
  private long passes;
  private long updates;
  private long writeFailures;
  private boolean statusDirty;

  private AgentState writtenAgent;

  private Instant written = Instant.EPOCH;

  private final Tracked<List<Problem>> agentProblems = new Tracked<>(List.of());

  private final Tracked<List<Problem>> fileProblems = new Tracked<>(List.of());
  private final Supplier<String> explanation;

  /**
   * Creates a logger for a {@link MembershipPoller} that has not started yet.
   *
   * @param agentAddr the agent's RPC address, as the user wrote it
   * @param settings the settings file and its version, for the status file
   * @param file the status file
   * @param checks returns warnings about a snapshot; empty for a command that generates no files,
   *     which logs only the state of the Serf agent
   * @param explanation returns why the Serf agent is unavailable; empty to use the connection error
   */
  public ChangeLogger(
      Logger log,
      Clock clock,
      String agentAddr,
      String settings,
      StateFile file,
      Optional<Function<Snapshot, List<String>>> checks,
      Supplier<String> explanation) {
    this.log = log;
    this.clock = clock;
    this.agentAddr = agentAddr;
    this.settings = settings;
    this.file = file;
    this.checks = checks;
    this.explanation = explanation;
    this.agent = new AgentState("starting", clock.instant(), "", 0);
    this.writtenAgent = agent;
  }

  @Override
  public void reached() {
    // Scripts wait for the word "answers" to learn that the daemon has started.
    log.log(Level.INFO, "the Serf agent at " + agentAddr + " answers");
    agentProblems.set(List.of());
    enter("following");
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    String known = explanation.get();
    String text = known.isEmpty() ? String.valueOf(reason.getMessage()) : known;
    agentProblems.set(
        List.of(
            Problem.critical(ProblemCode.SERF_UNAVAILABLE, "the Serf agent does not respond")
                .because(text)));
    // A restart of the Serf agent causes several different errors. Each is logged once.
    if (!wasReachable && text.equals(agent.lastError)) {
      log.log(Level.DEBUG, text);
      return;
    }
    log.log(Level.WARNING, text + " (keeping the files; retrying)");
    agent =
        agent.name.equals("following")
            ? new AgentState("agent-away", clock.instant(), text, agent.losses + 1)
            : new AgentState(agent.name, agent.since, text, agent.losses);
    changes.fire();
  }

  /** Records in the status file that the program stops. */
  public void stopped() {
    enter(STOPPED);
    writeStatus();
  }

  /** Returns whether the content of the status file shows that the program was stopped. */
  public static boolean isStopped(JsonValue status) {
    return status.required("state").asText().equals(STOPPED);
  }

  /** Returns whether the writer of the status file is running; true if this user cannot tell. */
  public static boolean isOfRunningProcess(JsonValue status) {
    // PID 1 is invisible if /proc is mounted with hidepid.
    boolean hidesOtherUsers = ProcessHandle.of(1).isEmpty();
    return !isStopped(status)
        && (hidesOtherUsers || ProcessHandle.of(status.required("pid").asLong()).isPresent());
  }

  private void enter(String next) {
    agent = new AgentState(next, clock.instant(), agent.lastError, agent.losses);
    changes.fire();
  }

  @Override
  public void passed(PassResult result) {
    PassResult before = last;
    last = result;
    holds += result.retained().size();
    passes++;
    updates += result.updated().size();
    writeFailures += result.failures().size();
    if (checks.isEmpty()) {
      return;
    }
    if (!result.failures().equals(before.failures())) {
      fileProblems.set(outdated(result.failures()));
    }
    boolean changed = logProblems(result.snapshot().catalog().problems());
    result.guardChanges(before, log::log);
    for (String failure : new HashSet<>(result.failures())) {
      if (!before.failures().contains(failure)) {
        log.log(Level.ERROR, failure + " (retrying)");
      }
    }
    for (String text : result.withoutInput()) {
      if (!before.withoutInput().contains(text)) {
        log.log(Level.INFO, text);
      }
    }
    if (result.failures().isEmpty() && !before.failures().isEmpty()) {
      log.log(Level.INFO, "all files can be written again");
    }
    logWarnings(result.snapshot());
    if (!result.updated().isEmpty()) {
      log.log(Level.INFO, result.updatedMessage());
    }
    if (changed
        || !result.agentName().equals(before.agentName())
        || !result.updated().isEmpty()
        || !result.failures().equals(before.failures())
        || !result.view().retained().equals(before.view().retained())
        || result.members().size() != before.members().size()) {
      statusDirty = true;
      changes.fire();
    }
  }

  /**
   * Returns the current problems with the Serf agent and with the files that have no check or
   * reload. Thread-safe.
   */
  public List<Problem> problems() {
    return Stream.concat(agentProblems.get().stream(), fileProblems.get().stream()).toList();
  }

  public Input problemChanges() {
    return Input.anyOf(agentProblems, fileProblems);
  }

  private static List<Problem> outdated(List<String> failures) {
    int count = failures.size();
    String text = count == 1 ? "a file is out of date" : count + " files are out of date";
    return failures.isEmpty()
        ? List.of()
        : List.of(
            Problem.critical(ProblemCode.FILE_OUTDATED, text)
                .because(failures.get(0) + (count == 1 ? "" : "; the log names the other files")));
  }

  /** Writes the status file if the state has changed, and other changes at most once a second. */
  public void writeStatus() {
    changes.track();
    boolean isDue =
        statusDirty
            && Reactions.isDue(
                TimeUnit.NANOSECONDS.convert(
                    Duration.ofSeconds(1).minus(Duration.between(written, clock.instant()).abs())));
    AgentState latest = agent;
    if (!isDue && latest.equals(writtenAgent)) {
      return;
    }
    writtenAgent = latest;
    written = clock.instant();
    file.writeStatus(status(latest));
    statusDirty = !file.isWritten();
  }

  private boolean logProblems(List<TagProblem> found) {
    List<TagProblem> added = new ArrayList<>(found);
    added.removeAll(problems);
    PassResult.messages(added).forEach(line -> log.log(Level.WARNING, line));
    boolean changed = found.size() != problems.size();
    problems = new HashSet<>(found);
    return changed;
  }

  private void logWarnings(Snapshot snapshot) {
    boolean none = snapshot.view().products().isEmpty();
    if (none && !withoutProducts) {
      log.log(Level.WARNING, PassResult.NO_PRODUCTS);
    }
    withoutProducts = none;
    Set<String> found = new HashSet<>();
    for (String warning : checks.isPresent() ? checks.get().apply(snapshot) : List.<String>of()) {
      if (found.add(warning) && !warnings.contains(warning)) {
        log.log(Level.WARNING, warning);
      }
    }
    warnings = found;
  }

  private JsonObject.Builder status(AgentState state) {
    return JsonObject.builder()
        .put("state", state.name)
        .put("since", state.since.toString())
        .put("changed", clock.instant().toString())
        .put("settings", settings)
        .put("agentAddr", agentAddr)
        .put("agentName", last.agentName())
        .put("lastError", state.lastError)
        .put("members", last.members().size())
        .put("instances", last.view().size())
        .put("problems", problems.size())
        .put("held", texts(last.view().retained()))
        .put("failures", texts(last.failures()))
        .put("agentLosses", state.losses)
        .put("holds", holds)
        .put("passes", passes)
        .put("updates", updates)
        .put("writeFailures", writeFailures);
  }

  private static JsonArray texts(List<?> values) {
    return JsonArray.ofTexts(values.stream().map(Object::toString).toList());
  }
}
