package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.OpenConnections;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/**
 * Runs a {@link ConnectionCloser} for each HAProxy file of the daemon, and counts the connections
 * of this node's load balancers for a drain. Thread-safe.
 *
 * <p>Each closer has its own task on the shared threads, so that neither a disk nor a reload delays
 * it, and so that an old process that hangs delays no update of the servers.
 */
public final class ConnectionMonitor {
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);
  private static final String MASTER_REMEDY =
      "start HAProxy with -W -S /run/haproxy-master.sock, and let serf-handler see its processes and write to that socket";

  /** A reload of the settings keeps the closer of each file whose socket is unchanged. */
  private record Key(Path file, Path socket) {}

  private final Scheduler scheduler;
  private final System.Logger log;
  private final List<WorkerThread> workers = new CopyOnWriteArrayList<>();
  private volatile List<Tracked<Optional<Problem>>> problems = List.of();
  private volatile Map<Key, ConnectionCloser> closers = Map.of();

  private volatile List<FileSpec> files = List.of();

  /** The files of nginx, and of an HAProxy without a socket. */
  private volatile List<Renderer> withoutSocket = List.of();

  public ConnectionMonitor(Scheduler scheduler, System.Logger log) {
    this.scheduler = scheduler;
    this.log = log;
  }

  /** Starts the tasks, which is possible again after {@link #stop}. */
  public void start(List<FileSpec> files) {
    Map<Key, ConnectionCloser> earlier = new HashMap<>(closers);
    Map<Key, ConnectionCloser> next = new HashMap<>();
    List<Renderer> others = new ArrayList<>();
    for (FileSpec file : files) {
      if (file.live().orElse(null) instanceof HaproxyUpdater updater) {
        Key key = new Key(file.path(), updater.socketPath());
        next.put(key, updater.resumeCloser(earlier.remove(key)));
      } else if (!file.renderer().balancer().isEmpty()) {
        others.add(file.renderer());
      }
    }
    earlier.values().forEach(closer -> closer.old.close());
    this.files = files;
    closers = next;
    withoutSocket = others;
    problems =
        next.entrySet().stream().map(one -> start(one.getKey().file, one.getValue())).toList();
  }

  private Tracked<Optional<Problem>> start(Path file, ConnectionCloser closer) {
    Tracked<Optional<Problem>> problem = new Tracked<>(Optional.empty());
    WorkerThread worker = scheduler.worker(Activity.CONNECTIONS);
    workers.add(worker);
    closer.worker = worker;
    worker.start(
        () -> {
          ConnectionCloser.Step step = worker.interruptibly(closer::step);
          step.done().forEach(line -> log.log(Level.INFO, file + ": " + line));
          problem.set(problemOf(step, closer.old));
          return step.again();
        },
        log);
    return problem;
  }

  private static Optional<Problem> problemOf(ConnectionCloser.Step step, OldProcesses old) {
    Problem warning =
        Problem.warning(
            ProblemCode.CONNECTIONS_UNMANAGED,
            "a failover or drain cannot end all of HAProxy's connections");
    Optional<String> unreachable = old.unreachable();
    if (!step.failures().isEmpty()) {
      return Optional.of(
          warning
              .because(step.failures().get(0))
              .fix("end the HAProxy process that hangs, or run: systemctl restart haproxy"));
    } else if (unreachable.isPresent()) {
      return Optional.of(
          warning.because(unreachable.get()).fix("end that process; then " + MASTER_REMEDY));
    } else if (old.dependsOnSessions()) {
      return Optional.of(
          note("HAProxy has no master socket that serf-handler can use")
              .because(
                  "if serf-handler restarts, it can no longer end the connections from before HAProxy's last reload")
              .fix(MASTER_REMEDY));
    }
    return Optional.empty();
  }

  /** Returns why connections may outlive a failover or a drain timeout. */
  public List<Problem> problems() {
    return Stream.concat(
            problems.stream().flatMap(problem -> problem.get().stream()),
            files.stream().flatMap(file -> unknownDefaults(file).stream()))
        .distinct()
        .toList();
  }

  /** Returns the inputs of {@link #problems} until the next {@link #start}. */
  public Input problemChanges() {
    List<Input> inputs = new ArrayList<>(problems);
    for (FileSpec file : files) {
      if (file.renderer() instanceof HaproxyRenderer renderer) {
        inputs.add(renderer.lacksDefaults);
      }
    }
    return Input.anyOf(inputs);
  }

  private static Optional<Problem> unknownDefaults(FileSpec file) {
    if (file.renderer() instanceof HaproxyRenderer renderer && renderer.lacksDefaults.get()) {
      return Optional.of(
          note(file.path() + " has no options for lost machines and long-lived connections")
              .because("neither head nor check names a readable file with HAProxy's defaults")
              .fix("name that file with -f before {} in the check of this files.render entry"));
    }
    return Optional.empty();
  }

  /** Returns a note if a file's HAProxy has an active/standby service, but no socket. */
  public static Optional<Problem> missingSocket(FileSpec file, Snapshot snapshot) {
    if (file.live().isPresent() || !(file.renderer() instanceof HaproxyRenderer)) {
      return Optional.empty();
    }
    return ServiceName.instances(snapshot.view()).entrySet().stream()
        .filter(service -> file.renderer().uses(service.getKey()))
        .map(service -> Backend.of(service.getKey(), service.getValue(), snapshot))
        .filter(backend -> backend.servers().stream().anyMatch(Backend.Server::isActive))
        .map(
            backend -> note("a failover of " + backend.service() + " will not end its connections"))
        .map(note -> note.fix("set socket in HAProxy's entry of files.render"))
        .findFirst();
  }

  private static Problem note(String text) {
    return Problem.note(ProblemCode.CONNECTIONS_UNMANAGED, text);
  }

  /** Counts the connections of this node's load balancers to drained instances. */
  public OpenConnections remaining(List<Instance> drained) {
    OpenConnections total = OpenConnections.NONE;
    for (Instance one : drained) {
      ServiceName name = new ServiceName(one.source().product(), one.source().service());
      for (Renderer file : withoutSocket.stream().filter(any -> any.uses(name)).toList()) {
        total = OpenConnections.unknown(file.balancer() + " has no runtime socket to count them");
      }
    }
    try {
      for (ConnectionCloser closer : closers.values()) {
        total = total.plus(closer.remaining(drained));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return total.plus(OpenConnections.unknown("serf-handler is stopping or reloading"));
    }
    return total;
  }

  /** Stops the tasks. The sessions with HAProxy's processes stay open. */
  public void stop() {
    WorkerThread.closeAll(workers, CLOSE_TIMEOUT);
    workers.clear();
  }
}
