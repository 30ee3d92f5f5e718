package io.github.serfhandler.cluster.reachability;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.reachability.ReachabilityTracker.Target;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Dependency;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.util.ConnectProbe;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Checks whether this node can reach the services that it {@link ServiceDependencies depends on},
 * and responds to queries about the results. Thread-safe. The thread {@code reach} makes the
 * connections that {@link ReachabilityTracker} and {@link GuardChecks} schedule, ten per second on
 * average. The thread starts when it is first needed.
 */
public final class ReachabilityMonitor implements AutoCloseable {
  private static final int AT_ONCE = 10;

  /** Keeps the guard's checks at the full rate even if every connection times out. */
  private static final int GUARD_AT_ONCE = 20;

  private static final long NANOS_PER_CONNECTION = Duration.ofMillis(100).toNanos();

  /** The connect timeout, which allows for one retransmission of the first packet. */
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** The interval while something fails. */
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /**
   * Maximum age of a successful connection that is accepted as evidence that an instance is
   * reachable.
   */
  private static final long MAX_RESULT_AGE_NANOS = Duration.ofSeconds(10).toNanos();

  private final Scheduler scheduler;
  private final ServiceDependencies services = new ServiceDependencies();
  private final System.Logger log;
  private final ReactiveWorker worker;
  private volatile Supplier<List<Unreached>> balancers = List::of;
  private volatile Snapshot latest = Snapshot.of(View.EMPTY);
  private final Tracked<List<ConsumerReport>> uses = new Tracked<>(List.of());
  private volatile Supplier<Set<InetSocketAddress>> failingRequests = Set::of;
  private volatile Set<InetSocketAddress> failing = Set.of();
  private volatile Runnable onResults = () -> {};

  /** Has its own lock, because the thread that polls the Serf agent must not wait for a query. */
  @GuardedBy("guard")
  private final GuardChecks guard;

  @GuardedBy("guard")
  private boolean wasMassLoss;

  @GuardedBy("this")
  private final ReachabilityTracker reach = new ReachabilityTracker(new Random());

  /** The snapshot that was last passed to {@link #reach}. */
  @GuardedBy("this")
  private Snapshot snapshot = latest;

  @GuardedBy("this")
  private Map<String, Dependency> used = Map.of();

  @GuardedBy("this")
  private ZonePreference zones = ZonePreference.NONE;

  // Confined to the worker thread.
  private long nextConnection;
  private Map<String, String> logged = Map.of();

  public ReachabilityMonitor(Scheduler scheduler, System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.reactiveWorker(Activity.REACH, Duration.ZERO);
    this.log = log;
    this.nextConnection = scheduler.nanoTime();
    this.guard = new GuardChecks(new Random(), nextConnection);
  }

  /**
   * Applies new settings.
   *
   * @param named the services that this node depends on; empty to infer them from generated files
   *     and from lookups
   * @param unreached supplies the instances that the load balancers of the generated files cannot
   *     reach, and tracks them
   */
  public void configure(
      Optional<List<ServiceName>> named,
      List<FileSpec> files,
      Supplier<List<Unreached>> unreached) {
    services.configure(named, files);
    balancers = unreached;
    wake();
  }

  /**
   * Sets the source of the endpoints that this node has ejected, or whose requests mostly fail.
   * They do not count towards the minimum of the zone preference.
   *
   * @param endpoints must track its changes, and must not block
   */
  public void watchRequests(Supplier<Set<InetSocketAddress>> endpoints) {
    failingRequests = endpoints;
    worker.signal();
  }

  /** Returns the endpoints for {@link Reachability#failing}. Does not block. */
  public Set<InetSocketAddress> failing() {
    return failing;
  }

  /**
   * Prepares the checks for the mass-loss guard and the zone preference.
   *
   * @param saved the results of an earlier process
   * @param listener runs when {@link #checkForGuard} or {@link #failing} has new results; must not
   *     block
   */
  public void attach(Reachability saved, ZonePreference preference, Runnable listener) {
    onResults = listener;
    synchronized (guard) {
      guard.restore(saved, scheduler.nanoTime());
    }
    synchronized (this) {
      zones = preference;
      reach.updatePreferred(snapshot, zones, scheduler.nanoTime());
    }
    updateFailing(saved.failing());
    if (!preference.services().isEmpty()) {
      worker.start(this::step, log);
    }
    worker.signal();
  }

  private void updateFailing(Set<InetSocketAddress> reported) {
    boolean hasChanged;
    synchronized (this) {
      Set<InetSocketAddress> next =
          zones.services().isEmpty() ? Set.of() : reach.failing(reported, scheduler.nanoTime());
      hasChanged = !next.equals(failing);
      failing = next;
    }
    if (hasChanged) {
      onResults.run();
    }
  }

  /** Schedules the {@link GuardChecks}, and returns their results so far. Does not block. */
  public Reachability checkForGuard(
      Snapshot guarded,
      List<GuardState.Loss> losses,
      boolean isMassLoss,
      Predicate<String> isAllowed) {
    long now = scheduler.nanoTime();
    boolean hasWork;
    Reachability results;
    synchronized (guard) {
      // A sign has lasted until the first snapshot without it.
      if (isMassLoss || wasMassLoss) {
        guard.suspect(now);
      }
      wasMassLoss = isMassLoss;
      hasWork = guard.update(guarded, losses, isAllowed, now);
      results = guard.results();
    }
    if (hasWork) {
      worker.start(this::step, log);
      worker.signal();
    }
    return results;
  }

  /** Returns the results of the {@link GuardChecks} so far. Does not block. */
  public Reachability guardResults() {
    synchronized (guard) {
      return guard.results();
    }
  }

  /** Records that a program has looked up an existing service, such as {@code shop/web}. Fast. */
  public void recordLookup(String service) {
    if (services.recordLookup(service)
        && uses().stream().noneMatch(use -> use.service().equals(service))) {
      wake();
    }
  }

  /** Accepts the current snapshot. Does not block. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public void read(Snapshot next) {
    if (next != latest) {
      latest = next;
      wake();
    }
  }

  private void wake() {
    if (!worker.isStarted() && services.mayHaveDependencies()) {
      worker.start(this::step, log);
    }
    worker.signal();
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  private void updateTracker(long now) {
    Snapshot next = latest;
    Map<String, Dependency> present = services.dependenciesIn(next.view(), now);
    if (next != snapshot || !present.equals(used)) {
      snapshot = next;
      used = present;
      reach.updateTargets(next, present, now);
      reach.updatePreferred(next, zones, now);
    }
    reach.balancerFailures(balancers.get(), now);
  }

  /** Makes the connections that are due, and returns the nanoseconds until the next call. */
  long step() throws InterruptedException {
    long begin = scheduler.nanoTime();
    boolean mayConnect = begin - nextConnection >= 0;
    List<Target> targets;
    Set<String> consumed;
    synchronized (this) {
      updateTracker(begin);
      targets = reach.due(mayConnect ? AT_ONCE : 0, begin);
      consumed = used.keySet();
    }
    List<InetSocketAddress> forGuard;
    boolean isGuarding;
    synchronized (guard) {
      isGuarding = guard.isActive();
      forGuard = mayConnect ? guard.due(GUARD_AT_ONCE, consumed, begin) : List.of();
    }
    Map<InetSocketAddress, InetSocketAddress> due = new HashMap<>();
    targets.forEach(one -> due.put(one.instance().endpoint(), one.instance().endpoint()));
    forGuard.forEach(one -> due.put(one, one));
    Map<InetSocketAddress, String> failures =
        due.isEmpty() ? Map.of() : worker.interruptibly(() -> ConnectProbe.failures(due, TIMEOUT));
    if (!due.isEmpty()) {
      nextConnection = begin + due.size() * NANOS_PER_CONNECTION;
    }
    if (!forGuard.isEmpty() && recordForGuard(forGuard, failures, begin)) {
      onResults.run();
    }
    long now = scheduler.nanoTime();
    long wait;
    boolean hasZones;
    List<ConsumerReport> reports;
    synchronized (this) {
      for (Target one : targets) {
        String error = failures.getOrDefault(one.instance().endpoint(), "");
        boolean isRefused = error.equalsIgnoreCase(ConnectProbe.REFUSED);
        reach.recordResult(
            one, isRefused ? Reason.of(Reason.Code.REFUSED) : Reason.other(error), begin);
      }
      reports = List.copyOf(reach.uses(now));
      hasZones = !zones.services().isEmpty();
      wait = Math.max(forGuard.isEmpty() ? reach.remaining(now) : 0, nextConnection - now);
    }
    uses.set(reports);
    updateFailing(hasZones ? failingRequests.get() : Set.of());
    logChanges(reports);
    if (isGuarding || !failing.isEmpty() || reports.stream().anyMatch(ConsumerReport::isInDoubt)) {
      Reactions.pollIn(POLL_INTERVAL);
    }
    return Math.max(0, wait);
  }

  /** Records the guard's connections, and returns whether its results have changed. */
  private boolean recordForGuard(
      List<InetSocketAddress> batch, Map<InetSocketAddress, String> failures, long begin) {
    synchronized (guard) {
      Reachability before = guard.results();
      guard.record(batch, failures, begin);
      return !before.equals(guard.results());
    }
  }

  private void logChanges(List<ConsumerReport> reports) {
    Map<String, String> found = new HashMap<>();
    for (Problem problem : problems(reports)) {
      found.put(problem.about(), problem.text());
      if (!problem.text().equals(logged.get(problem.about()))) {
        log.log(Level.WARNING, problem.toString());
      }
    }
    for (ConsumerReport use : reports) {
      if (use.reached() > 0 && use.reachesAll() && logged.containsKey(use.service())) {
        log.log(Level.INFO, "this node reaches all instances of " + use.service() + " again");
      }
    }
    logged = found;
  }

  /** Returns this node's report for each service that it consumes. */
  public List<ConsumerReport> uses() {
    return uses.get();
  }

  public Input useChanges() {
    return uses;
  }

  /**
   * Returns this node's reachability problems, rated as if there were no other consumers. Inferred
   * dependencies are excluded.
   */
  public List<Problem> problems() {
    return problems(uses());
  }

  private static List<Problem> problems(List<ConsumerReport> reports) {
    return reports.stream()
        .filter(use -> !use.reachesAll() && !use.isInferred())
        .map(use -> use.problem(List.of()))
        .toList();
  }

  /**
   * Returns the response to a query. Does not wait for the connections that the query triggers; the
   * sender repeats the query.
   */
  public byte[] answer(ReachabilityQuery query) {
    List<UnconfirmedTarget> doubts = new ArrayList<>();
    synchronized (this) {
      long now = scheduler.nanoTime();
      updateTracker(now);
      query
          .seconds()
          .forEach((node, seconds) ->
              doubts.addAll(
                  reach.doubts(
                      instance -> instance.node().equals(node),
                      Duration.ofSeconds(seconds).toNanos(),
                      now)));
    }
    worker.signal();
    return ReachabilityQuery.answer(doubts);
  }

  /** Returns the response to a query. Does not wait for the connections that the query triggers. */
  public byte[] answer(DependencyQuery query) {
    boolean isConnecting = false;
    if (query.proof().isPresent()) {
      synchronized (this) {
        long now = scheduler.nanoTime();
        updateTracker(now);
        isConnecting = reach.scheduleRechecks(query.asker(), query.proof().get().toNanos(), now);
      }
      worker.signal();
    }
    return ConsumerReports.answer(uses(), query.first(), isConnecting);
  }

  /**
   * Returns why this node cannot reach the instances that a query expects to be in rotation; empty
   * if it reaches them.
   */
  public Reason unreached(DrainAckQuery query) {
    List<UnconfirmedTarget> doubts;
    synchronized (this) {
      long now = scheduler.nanoTime();
      updateTracker(now);
      doubts = reach.doubts(instance -> isAbout(query, instance), MAX_RESULT_AGE_NANOS, now);
    }
    worker.signal();
    if (!doubts.isEmpty()) {
      return doubts.get(0).reason();
    }
    // Failures that only a load balancer detects, from the responses to its health checks.
    return uses().stream()
        .filter(use -> !use.isInferred() && use.unreached().containsKey(query.node()))
        .filter(use -> query.isAbout(use.service()))
        .map(use ->
            Reason.unreachable(
                use.service(), "", use.unreached().getOrDefault(query.node(), Reason.NONE)))
        .findFirst()
        .orElse(Reason.NONE);
  }

  private static boolean isAbout(DrainAckQuery query, Instance instance) {
    return instance.node().equals(query.node()) && query.isAbout(instance.source().path());
  }

  @Override
  public void close() {
    worker.close();
  }
}
