package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Watches the requests of all HAProxy processes that this node updates through their sockets.
 * Thread-safe. Each generated file has a task on the shared threads, which never waits for a disk.
 */
public final class RequestMonitor {
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

  private final Scheduler scheduler;
  private volatile Map<Path, HaproxyUpdater> updaters = Map.of();
  private final List<WorkerThread> workers = new CopyOnWriteArrayList<>();
  private final Map<Path, Set<String>> logged = new ConcurrentHashMap<>();
  private final Trigger polls = new Trigger();
  private volatile boolean hasTargets;
  private final Trigger problemChanges = new Trigger();
  private volatile Set<InetSocketAddress> impaired = Set.of();
  private final Trigger impairedChanges = new Trigger();
  private final System.Logger log;
  private volatile Runnable onEjections = () -> {};
  private volatile Map<String, Set<InetSocketAddress>> ejected = Map.of();

  public RequestMonitor(Scheduler scheduler, System.Logger log) {
    this.scheduler = scheduler;
    this.log = log;
  }

  /**
   * Starts polling for those of the files that HAProxy reads. After {@link #stop}, a file with the
   * same path keeps its counts and verdicts.
   *
   * @param suspects receives an instance after each poll that shows errors or silence; must not
   *     block
   */
  public void start(List<FileSpec> files, Consumer<Instance> suspects) {
    Map<Path, HaproxyUpdater> next = new LinkedHashMap<>();
    for (FileSpec file : files) {
      if (file.live().orElse(null) instanceof HaproxyUpdater updater) {
        Optional.ofNullable(updaters.get(file.path()))
            .ifPresent(earlier -> updater.requests.resume(earlier.requests));
        next.put(file.path(), updater);
      }
    }
    updaters = next;
    problemChanges.fire();
    updateEjections();
    updaters.forEach((file, updater) -> {
      WorkerThread worker = scheduler.worker(Activity.REQUESTS);
      workers.add(worker);
      worker.start(() -> worker.interruptibly(() -> poll(file, updater, suspects)), log);
    });
  }

  private long poll(Path file, HaproxyUpdater updater, Consumer<Instance> suspects)
      throws InterruptedException {
    try {
      RequestSampler.Result result = updater.pollRequests();
      result.suspects().forEach(suspects);
      updater.replaceOverdueUpdate();
      return result.again().toNanos();
    } catch (LiveUpdateException e) {
      return RETRY.toNanos(); // The file's group gets the same error and reports it.
    } finally {
      logChanges(file, updater);
      updateEjections();
      if (hasTargets) {
        polls.fire();
      }
    }
  }

  private void logChanges(Path file, HaproxyUpdater updater) {
    Set<String> before = logged.getOrDefault(file, Set.of());
    Set<String> current = new HashSet<>();
    for (Problem problem : updater.requests.problems()) {
      current.add(problem.text());
      if (!before.contains(problem.text())) {
        log.log(problem.isNote() ? Level.INFO : Level.WARNING, problem.toString());
      }
    }
    before.stream()
        .filter(text -> !current.contains(text))
        .forEach(text -> log.log(Level.INFO, "no longer reported: " + text));
    logged.put(file, current);
    if (!current.equals(before)) {
      problemChanges.fire();
    }
  }

  /** Returns whether this node updates any HAProxy through its socket. */
  public boolean hasBalancers() {
    return !updaters.isEmpty();
  }

  /** Returns the traffic of each backend. */
  public Stream<ServiceTraffic> services() {
    return updaters.values().stream().flatMap(updater -> updater.requests.traffic().stream());
  }

  /** Returns the outliers, the failing services and the ejections that have no effect. */
  public List<Problem> problems() {
    return updaters.values().stream()
        .flatMap(updater -> updater.requests.problems().stream())
        .toList();
  }

  public Input problemChanges() {
    return problemChanges;
  }

  /** Returns the input that changes with each poll while {@link #failoverProblems} has targets. */
  public Input failoverChanges() {
    return polls;
  }

  /** Returns the {@link ServiceTraffic#failoverProblem} of each service. */
  public List<Problem> failoverProblems(Set<Instance> targets) {
    hasTargets = !targets.isEmpty();
    if (targets.isEmpty()) {
      return List.of();
    }
    long now = scheduler.nanoTime();
    return services().flatMap(one -> one.failoverProblem(targets::contains, now).stream()).toList();
  }

  /** Returns whether successful requests show that a problem of an earlier process has ended. */
  public boolean disproves(Problem saved) {
    long now = scheduler.nanoTime();
    return services().anyMatch(service -> service.disproves(saved, now));
  }

  private void updateEjections() {
    boolean hasImpairedChanged;
    boolean hasEjectedChanged;
    // The lock keeps the task of one file from replacing a newer result of another file's task.
    synchronized (this) {
      long now = scheduler.nanoTime();
      List<ServiceTraffic> sampled =
          updaters.values().stream()
              .flatMap(updater -> updater.requests.sampledTraffic().stream())
              .toList();
      Set<InetSocketAddress> nextImpaired =
          sampled.stream()
              .flatMap(service -> service.impaired(now).stream())
              .map(Instance::endpoint)
              .collect(Collectors.toSet());
      Map<String, Set<InetSocketAddress>> nextEjected =
          sampled.stream()
              .flatMap(service -> service.ejected().stream())
              .collect(
                  Collectors.groupingBy(
                      one -> one.source().path(),
                      Collectors.mapping(Instance::endpoint, Collectors.toSet())));
      hasImpairedChanged = !nextImpaired.equals(impaired);
      hasEjectedChanged = !nextEjected.equals(ejected);
      impaired = nextImpaired;
      ejected = nextEjected;
    }
    if (hasImpairedChanged) {
      impairedChanges.fire();
    }
    if (hasEjectedChanged) {
      onEjections.run();
    }
  }

  /** Returns the ejected endpoints by {@code PRODUCT/SERVICE}. Does not block. */
  public Map<String, Set<InetSocketAddress>> ejected() {
    return ejected;
  }

  /** Sets the listener for changes of {@link #ejected}, which must not block. */
  public void onEjections(Runnable listener) {
    onEjections = listener;
  }

  /** Returns the endpoints that a zone preference must not rely on, as of the last poll. */
  public Set<InetSocketAddress> impaired() {
    impairedChanges.track();
    return impaired;
  }

  /** Adds the metrics of each backend. */
  public void collect(MetricSink sink) {
    updaters.forEach((file, updater) ->
        updater.requests.traffic().forEach(one -> one.collect(file.toString(), sink)));
  }

  /**
   * Stops polling, and ends all ejections and slow starts, because nothing would end them later.
   */
  public void stop() {
    WorkerThread.closeAll(workers, CLOSE_TIMEOUT);
    workers.clear();
    for (HaproxyUpdater updater : updaters.values()) {
      try {
        updater.restoreWeights();
      } catch (LiveUpdateException e) {
        log.log(
            Level.WARNING,
            "cannot restore the weights of ejected and cold instances: " + e.getMessage());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
