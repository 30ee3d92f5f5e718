package io.github.serfhandler.app.agent;

import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemGracePeriod;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.MetricSink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Collects the modules' listeners, tasks, problems and metrics. Confined to the main thread. */
final class Registry {
  /**
   * The order in which listeners receive a snapshot. Within one stage, they receive it in the order
   * of their registration.
   */
  enum Stage {
    SERF_AGENT_STATE,
    NETWORK,
    /** Precedes {@link #SERVICES}, which passes the local services to the record exchange. */
    REPLICATION,
    SERVICES,
    CLUSTER,
    COMPLETENESS,
    DIAGNOSTICS,
    /** Precedes {@link #HANDLERS}, so that handlers read current files. */
    FILES,
    SUPERVISED_PROGRAMS,
    CONFIG_SYNC,
    HANDLERS,
    SOURCES,
    METADATA
  }

  /** The minimum time between two runs of a task that saves or reports the daemon's state. */
  static final Duration SPACING = Duration.ofSeconds(1);

  private final Scheduler scheduler;
  final Lifecycle lifecycle = new Lifecycle();
  final Readiness readiness;

  /** The sources of metrics, which any thread may call. */
  final List<Consumer<MetricSink>> metrics = new ArrayList<>();

  /** The current content of each status file, by its name, for commands on this machine. */
  final Map<String, Supplier<String>> statusFiles = new HashMap<>();

  /** The receivers of user events, which run on the event thread and must not block. */
  final List<Consumer<UserEvent>> userEvents = new ArrayList<>();

  /** The tasks of the main thread, which may wait for the disk. */
  final Reactions onDisk;

  /** The tasks of the thread that evaluates the problems. They must not block. */
  final Reactions inMemory;

  /** The tasks that run when the daemon stops without waiting for work in progress. */
  final List<Runnable> onForcedStop = new ArrayList<>();

  private final Map<Stage, List<SnapshotListener>> listeners = new EnumMap<>(Stage.class);
  private final List<Tracked<List<Problem>>> problems = new ArrayList<>();

  Registry(Scheduler scheduler, Runnable wakeMain, Runnable wakeEvaluation) {
    this.scheduler = scheduler;
    readiness = new Readiness(scheduler::nanoTime);
    onDisk = new Reactions(scheduler::nanoTime, ReactiveWorker.DELAY, wakeMain);
    inMemory = new Reactions(scheduler::nanoTime, ReactiveWorker.DELAY, wakeEvaluation);
  }

  /** Registers a module, and returns it for the modules that depend on it. */
  <M extends AgentModule> M add(M module) {
    module.register(this);
    return module;
  }

  void listen(Stage stage, SnapshotListener... added) {
    listeners.computeIfAbsent(stage, unused -> new ArrayList<>()).addAll(List.of(added));
  }

  List<SnapshotListener> listeners() {
    return listeners.values().stream().flatMap(List::stream).toList();
  }

  /**
   * Reports each problem of a source once it has lasted for the grace period. The source must be
   * thread-safe, and must neither block nor touch a file.
   *
   * <p>The source runs when its input changes, and at the deadlines that it gives to {@link
   * Reactions}. While it has a problem, whose text may contain counts and times, it runs every
   * second.
   */
  void report(String name, Duration gracePeriod, Input input, Supplier<List<Problem>> source) {
    inMemory.add(name, SPACING, input, evaluation(gracePeriod, source));
  }

  /** Like {@link #report}, for a source that reads files and tracks them. */
  void reportFromDisk(String name, Duration gracePeriod, Supplier<List<Problem>> source) {
    onDisk.add(name, SPACING, evaluation(gracePeriod, source));
  }

  private Runnable evaluation(Duration gracePeriod, Supplier<List<Problem>> source) {
    ProblemGracePeriod filter = new ProblemGracePeriod(gracePeriod, scheduler::nanoTime);
    Tracked<List<Problem>> lasting = new Tracked<>(List.of());
    problems.add(lasting);
    return () -> {
      List<Problem> found = source.get();
      if (!found.isEmpty()) {
        Reactions.resultChanged();
        Reactions.pollIn(SPACING);
      }
      lasting.set(filter.lasting(found));
    };
  }

  /** Returns the problems of all modules. Any thread may call this after the last registration. */
  List<Problem> problems() {
    return problems.stream().flatMap(source -> source.get().stream()).toList();
  }

  Input problemChanges() {
    return Input.anyOf(problems);
  }
}
