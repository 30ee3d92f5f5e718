package io.github.serfhandler.docker;

import io.github.serfhandler.docker.ContainerEvent.Kind;
import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Remembers what an inspection does not show about each container: whether it is stopping, whether
 * it has crashed or is in a crash loop, and its health before the engine restarted. The state is
 * saved, so it survives a reload or restart of the daemon. Not thread-safe.
 *
 * <p>A run lasts from a start of the container to its end. The stop signal and the health belong to
 * one run. For example, Docker 25 reports a healthy container as "starting" after a live restore,
 * but with the same start time, so the container stays healthy until its check says otherwise.
 */
final class ContainerRuns {
  /** How long a container stays deregistered after a stop signal that does not end it. */
  private static final Duration STOPPING = Duration.ofMinutes(5);

  /** Two restarts within this time are a loop. It exceeds Docker's longest pause between them. */
  private static final Duration LOOP = Duration.ofSeconds(70);

  /** How long an ended container is remembered. Podman does not show that it will restart one. */
  private static final Duration ENDED = Duration.ofSeconds(10);

  /** The latest run of a container. Times are epoch milliseconds, and 0 means never. */
  static final class Run {
    String name = "";
    String health = "";
    String started = "";
    long signalled;
    long ended;
    long restarted;
    long restarts;
    long exitStatus;
    long stopSignal;
    boolean isLoop;
    boolean hasCrashed; // It has failed without a stop signal, and Docker does not restart it.
    boolean isNew; // False for a run that was loaded from the file.

    static Run parse(JsonValue json) {
      Run run = new Run();
      run.name = json.required("name").asText();
      run.health = json.required("health").asText();
      run.started = json.required("started").asText();
      run.signalled = json.required("signalled").asLong();
      run.restarted = json.required("restarted").asLong();
      run.restarts = json.required("restarts").asLong();
      run.exitStatus = json.required("exit_status").asLong();
      run.stopSignal = json.required("stop_signal").asLong();
      run.isLoop = json.required("loop").asBoolean();
      run.hasCrashed = json.member("crashed").map(JsonValue::asBoolean).orElse(false);
      return run;
    }

    /** Returns whether the run has ended, and need not be reported. */
    boolean isOver() {
      return ended != 0 && !hasCrashed;
    }

    JsonObject json() {
      return JsonObject.builder()
          .put("name", name)
          .put("health", health)
          .put("started", started)
          .put("signalled", signalled)
          .put("restarted", restarted)
          .put("restarts", restarts)
          .put("exit_status", exitStatus)
          .put("stop_signal", stopSignal)
          .put("loop", isLoop)
          .put("crashed", hasCrashed)
          .build();
    }
  }

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.docker");

  private final Scheduler scheduler;
  private final Map<String, Run> runs;
  private final BackgroundWriter writer;
  private volatile String text = "";

  ContainerRuns(Scheduler scheduler, StateFile file) {
    this.scheduler = scheduler;
    this.writer =
        new BackgroundWriter(scheduler.worker(Activity.CONTAINERS), () -> file.write(text), LOG);
    this.runs = file.read(new TreeMap<>(), json -> Json.toMap(json, Run::parse));
  }

  /** Forgets the containers that have ended, and writes the file if its content has changed. */
  void save() {
    List<Run> over =
        runs.values().stream().filter(run -> run.isOver() && !isWithin(ENDED, run.ended)).toList();
    over.forEach(run -> run.isLoop = false);
    // A new connection replays recent events, and a forgotten stop would then look like a crash.
    runs.values().removeIf(run -> over.contains(run) && !isWithin(STOPPING, run.signalled));
    text = Json.toObject(runs, Run::json).compact() + "\n";
    writer.request();
  }

  /** Returns whether a health status must be repeated, or an ended run or a loop will expire. */
  boolean needsTimer() {
    return runs.values().stream()
        .anyMatch(
            run -> run.isOver() || isLooping(run) || (run.ended == 0 && !run.health.isEmpty()));
  }

  /** Makes {@link #save} write in the background. */
  void start() {
    writer.start();
  }

  /** Waits for the last write. Any thread may call it. */
  void close() {
    writer.close();
  }

  /** Applies the result of an inspection. */
  void inspected(String id, Container container) {
    boolean isKnown = runs.containsKey(id);
    Run run = runs.computeIfAbsent(id, unused -> new Run());
    boolean isNewRun = !isKnown || !run.started.equals(container.startedAt());
    boolean isWaiting = container.isRestarting();
    boolean hasRestarted = container.restarts() > run.restarts || (isNewRun && isWaiting);
    if ((isKnown && hasRestarted) || isWaiting) {
      run.isLoop = (run.isLoop || hasRestarted) && isWithin(LOOP, run.restarted);
      run.restarted = scheduler.clock().millis();
    }
    run.isNew |= isNewRun;
    run.signalled = isNewRun ? 0 : run.signalled;
    run.health =
        isNewRun || !container.health().equals("starting") ? container.health() : run.health;
    run.ended = container.isRunning() || isWaiting ? 0 : scheduler.clock().millis();
    run.exitStatus = container.isRunning() ? run.exitStatus : container.exitStatus();
    run.hasCrashed =
        run.ended != 0 && run.signalled == 0 && ContainerRegistry.isCrash(container.exitStatus());
    run.name = container.name();
    run.started = container.startedAt();
    run.restarts = container.restarts();
    run.stopSignal = container.stopSignal();
  }

  /** Applies an event, and returns whether it stops or ends the latest run of a container. */
  boolean stops(ContainerEvent event) {
    Run run = of(event.id());
    boolean isCurrent = !event.precedes(run.started);
    if (event.kind() == Kind.ENDED) {
      run.exitStatus = event.number();
      return isCurrent;
    }
    List<Integer> signals = List.of((int) run.stopSignal, Container.SIGTERM, Container.SIGKILL);
    boolean isStop =
        isCurrent && event.kind() == Kind.SIGNALLED && signals.contains(event.number());
    run.signalled = isStop ? scheduler.clock().millis() : run.signalled;
    return isStop;
  }

  /** Notes that all containers except these have ended. */
  void listed(Set<String> running) {
    runs.forEach((id, run) ->
        run.ended =
            running.contains(id) || run.ended != 0 ? run.ended : scheduler.clock().millis());
  }

  /** Returns the IDs of the containers that have crashed, and have not been removed or started. */
  List<String> crashed() {
    return runs.keySet().stream().filter(id -> of(id).hasCrashed).toList();
  }

  void forget(String id) {
    runs.remove(id);
  }

  Run of(String id) {
    return runs.getOrDefault(id, new Run());
  }

  boolean isStopping(String id) {
    return isWithin(STOPPING, of(id).signalled);
  }

  private boolean isLooping(Run run) {
    return run.isLoop && isWithin(LOOP, run.restarted);
  }

  private boolean isWithin(Duration period, long time) {
    // The clock may have been set back.
    return Math.abs(scheduler.clock().millis() - time) < period.toMillis();
  }

  /** Returns the crashes and crash loops. Such containers are not registered, so no check fails. */
  List<Problem> problems() {
    return runs.values().stream()
        .filter(run -> run.hasCrashed || isLooping(run))
        .map(ContainerRuns::problem)
        .toList();
  }

  private static Problem problem(Run run) {
    return Problem.warning(
            ProblemCode.CONTAINER_CRASHING,
            "the container " + run.name + (run.hasCrashed ? " has crashed" : " keeps ending"))
        .because("it last ended with status " + run.exitStatus)
        .fix((run.hasCrashed ? "start or remove it; " : "") + "see: docker logs " + run.name)
        .naming(run.name);
  }
}
