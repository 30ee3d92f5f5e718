package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfProtocolException;
import io.github.serfhandler.client.SerfTimeoutException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.ReachabilityMonitor;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.replication.RecordExchange;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's view of the other nodes. It feeds the {@link NodeMemory}, responds to their status
 * queries, and queries them while someone is watching the status. Thread-safe.
 *
 * <p>On a new node, the monitor sends one query if some members run an earlier release, which has
 * no other way to learn that serf-handler runs here. It then sends nothing until {@link
 * #requestStatus} is called. While a person is watching, it queries every five seconds. For
 * monitoring programs, which poll every node, the queries are background work within the {@link
 * GossipBudget}. A node that does not respond or has different configuration is queried again and
 * is only reported if that persists, so a restart of serf-handler is not reported as a problem.
 */
public final class ClusterMonitor
    implements SnapshotListener, RecordExchange.Releases, AutoCloseable {
  /**
   * How long a cluster problem must last before it is reported, since Serf may be restarting on a
   * node.
   */
  private static final Duration MIN_PROBLEM_DURATION = Duration.ofSeconds(2);

  /** The number of queries that a round usually needs if nodes are silent or report problems. */
  private static final int QUERIES_WITH_PROBLEMS = 4;

  private static final long PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /** The average cluster-wide interval between queries on behalf of monitoring programs. */
  private static final long SHARE_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long a person is assumed to keep watching a page after its last request. */
  private static final long WATCH_NANOS = Duration.ofMinutes(1).toNanos();

  /** Minimum time for which responses stay valid. */
  private static final long VALID_NANOS = Duration.ofMinutes(2).toNanos();

  /** How long a query takes to produce results if a node is silent. */
  private static final long ANSWERS_NANOS = Duration.ofSeconds(10).toNanos();

  /** How long responses stay valid as a source of rolling update progress. */
  private static final long ROLLOUT_NANOS = Duration.ofSeconds(30).toNanos();

  private final Scheduler scheduler;
  private final Supplier<SerfClient> agent;
  private final ProblemList problems;
  private final String version;
  private final System.Logger log;
  private final NodeMemory memory;
  private final ReasonQueries reasons;
  private final ReachabilityMonitor reach;
  private final SuspectChanges suspects;
  private final GossipBudget budget;
  private final WorkerThread worker;

  private final Tracked<List<Problem>> clusterProblems = new Tracked<>(List.of());
  private final Tracked<Map<String, Long>> foundElsewhere = new Tracked<>(Map.of());

  /** Fires when the snapshot or the valid responses change. */
  private final Trigger newStatus = new Trigger();

  private volatile @Nullable ConfigFreshness keys;
  private volatile boolean failsOpen = true;

  /** Whether the last poll that failed did so because the Serf agent was not running. */
  private volatile boolean wasDisconnected;

  @GuardedBy("this")
  private Snapshot snapshot = Snapshot.of(View.EMPTY);

  /** Whether nodes with earlier releases have yet to learn that serf-handler runs here. */
  @GuardedBy("this")
  private boolean isNew;

  /** The {@code nanoTime} of the next query; null if none is scheduled. */
  @GuardedBy("this")
  private @Nullable Long due;

  /** When the last query of all nodes started. */
  @GuardedBy("this")
  private long askedAt;

  /**
   * When anyone last requested the status; null if never. {@code watchedAt} counts only requests by
   * a person.
   */
  @GuardedBy("this")
  private @Nullable Long requestedAt;

  @GuardedBy("this")
  private @Nullable Long watchedAt;

  @GuardedBy("this")
  private ClusterStatus status = ClusterStatus.NONE;

  @GuardedBy("this")
  private ConsumerReports uses = ConsumerReports.NONE;

  /** The cached result of {@link ClusterStatus#found} for {@code status}. */
  @GuardedBy("this")
  private Map<String, Long> found = Map.of();

  /**
   * When a monitoring program last requested the status; null if never. {@code scrapeInterval} is
   * the time between its last two requests.
   */
  @GuardedBy("this")
  private @Nullable Long scrapedAt;

  @GuardedBy("this")
  private long scrapeInterval;

  /**
   * The randomized minimum interval between the last query and the next one for monitoring
   * programs; negative if not yet chosen.
   */
  @GuardedBy("this")
  private long share = -1;

  /**
   * The nodes whose silence in the last query is outdated: since it began, they have sent a message
   * themselves, or their member status, tags or services have changed, as during a reboot.
   */
  @GuardedBy("this")
  private final Set<String> changed = new HashSet<>();

  /** Whether a query of all nodes is in progress. */
  @GuardedBy("this")
  private boolean isAsking;

  /** When the query that produced {@link #status} was sent. */
  @GuardedBy("this")
  private long statusAt;

  private final ProblemAssembly assembly;

  /**
   * Creates a monitor and registers its problem sources. The thread is not started yet.
   *
   * @param agent supplies a new connection to the Serf agent
   * @param problems the problems that this node reports to others
   * @param version the version of serf-handler
   */
  public ClusterMonitor(
      Scheduler scheduler,
      Supplier<SerfClient> agent,
      GossipBudget budget,
      ProblemList problems,
      String version,
      System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.CLUSTER_STATUS);
    this.agent = agent;
    this.problems = problems;
    this.version = version;
    this.log = log;
    this.reasons = new ReasonQueries(scheduler, agent, budget, log);
    this.reach = new ReachabilityMonitor(scheduler, log);
    this.suspects = new SuspectChanges(scheduler.clock());
    this.budget = budget;
    this.askedAt = scheduler.nanoTime() - PAUSE_NANOS;
    this.statusAt = askedAt;
    this.memory = new NodeMemory(scheduler.clock(), scheduler::nanoTime, worker::signal);
    this.assembly = new ProblemAssembly(MIN_PROBLEM_DURATION, scheduler::nanoTime);
    problems.others("cluster", clusterProblems::get);
    problems.foundElsewhere(foundElsewhere::get);
    DiskAccess.forbidUnder(this);
  }

  /**
   * Returns the component that queries other nodes for the reasons why their services are down. It
   * is closed with this monitor.
   */
  public ReasonQueries reasons() {
    return reasons;
  }

  /**
   * Returns the monitor that checks whether this node reaches the services it consumes. It is
   * closed with this monitor.
   */
  public ReachabilityMonitor reach() {
    return reach;
  }

  /** Returns the store of the known nodes. */
  public NodeMemory memory() {
    return memory;
  }

  /** See {@link NodeMemory#known}. */
  public KnownNodes known() {
    return memory.known();
  }

  /** Returns the recent configuration changes on this node. */
  public SuspectChanges suspects() {
    return suspects;
  }

  /**
   * Returns this node's consumer reports and, while a person is watching, those of the other nodes.
   */
  public synchronized List<ConsumerReport> uses() {
    return presentUses().all();
  }

  /**
   * Returns the rolling updates in progress: those that this node takes part in, and those of other
   * products that their nodes have recently reported.
   */
  public synchronized List<RolloutProgress> rollouts(List<RolloutProgress> own) {
    newStatus.track();
    if (status.rollouts().isEmpty()
        || Reactions.isDue(statusAt + ROLLOUT_NANOS - scheduler.nanoTime())) {
      return own;
    }
    Set<String> products = new HashSet<>(snapshot.subscription().products());
    own.forEach(one -> products.add(one.key().product()));
    List<RolloutProgress> all = new ArrayList<>(own);
    status.rollouts().stream()
        .filter(one -> !products.contains(one.key().product()))
        .forEach(all::add);
    return all;
  }

  @GuardedBy("this")
  private ConsumerReports presentUses() {
    newStatus.track();
    return (isValid() ? uses : ConsumerReports.NONE)
        .with(snapshot.self(), reach.uses(), snapshot.catalog());
  }

  /**
   * Attaches the state file and the configuration to report, until {@link #detach}. Must be called
   * by the thread that writes the files.
   *
   * @param next the file with the nodes that an earlier process knew
   */
  public void attach(StateFile next, @Nullable ConfigFreshness ownKeys) {
    keys = ownKeys;
    memory.attach(next);
  }

  /** Sets the value of {@code fail_open} that responses report, even before the first snapshot. */
  public void reportFailOpen(boolean isOn) {
    failsOpen = isOn;
  }

  /** Stops reporting the configuration. The state file stays, because {@link #close} writes it. */
  public void detach() {
    keys = null;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    memory.agentLost();
    wasDisconnected =
        reason instanceof SerfConnectionException
            && !(reason instanceof SerfTimeoutException || reason instanceof SerfProtocolException);
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public void read(Snapshot next) {
    synchronized (this) {
      forgetSilenceOfChangedNodes(next.catalog());
      Snapshot before = snapshot;
      snapshot = next;
      if (!isNew
          && (!memory.peek().self().equals(next.self())
              || next.node(next.self()).filter(StateTag::isRemoved).isPresent())) {
        isNew = true;
        worker.signal();
      }
      memory.read(before, next);
      if (next != before) {
        newStatus.fire();
      }
      worker.start(this::ask, log);
    }
    reach.read(next);
  }

  @GuardedBy("this")
  private void scheduleIntroduction() {
    if (due == null && !isAsking && needsIntroduction()) {
      due = askedAt + PAUSE_NANOS;
    }
  }

  @GuardedBy("this")
  private boolean needsIntroduction() {
    KnownNodes known = memory.peek();
    return isNew && (known.hasAlive(Release.EARLIER) || known.hasAlive(Release.WITHOUT_RECORDS));
  }

  @GuardedBy("this")
  private void forgetSilenceOfChangedNodes(Catalog next) {
    for (String name : isAsking ? memory.peek().nodes().keySet() : status.silent()) {
      if (!snapshot.catalog().node(name).equals(next.node(name))) {
        forgetSilence(name);
      }
    }
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // An unchanged status is the same object.
  private void forgetSilence(String node) {
    ClusterStatus before = status;
    status = status.withoutSilenceOf(node);
    changed.add(node);
    if (status != before) {
      newStatus.fire();
    }
  }

  @Override
  public Set<String> withoutRecords() {
    return memory.withoutRecords();
  }

  @Override
  public synchronized void heard(String node, boolean isCurrent) {
    heardFrom(node);
    memory.heard(node, isCurrent ? Release.CURRENT : Release.EARLIER);
  }

  @GuardedBy("this")
  private void heardFrom(String node) {
    if (memory.peek().nodes().containsKey(node)) {
      forgetSilence(node);
    }
  }

  /**
   * Schedules a query of the other nodes because someone has requested the problems. Does not
   * block.
   *
   * @param isUrgent whether the request is from a person rather than from a polling program
   */
  public void requestStatus(boolean isUrgent) {
    List<String> down;
    synchronized (this) {
      long now = scheduler.nanoTime();
      boolean wasValid = remainingValidity() > 0;
      requestedAt = now;
      if (!wasValid) {
        newStatus.fire();
      }
      watchedAt = isUrgent ? Long.valueOf(now) : watchedAt;
      long wait = isUrgent ? Math.max(0, askedAt + PAUSE_NANOS - now) : waitForProgram(now);
      scheduleIntroduction(); // A monitoring program must not delay it.
      if (worker.isStarted() && (due == null || isUrgent || wait < due - now)) {
        due = now + wait;
      }
      worker.signal();
      down = KnownNodes.alive(snapshot.catalog(), node -> !node.down().isEmpty());
    }
    reasons.request(down, isUrgent);
  }

  /**
   * Returns the delay before querying on behalf of a monitoring program that is polling now. The
   * program receives the results with its next poll, so if it polls regularly, the query is sent
   * shortly before that.
   */
  synchronized long waitForProgram(long now) {
    long interval = scrapedAt == null || now - scrapedAt > VALID_NANOS ? 0 : now - scrapedAt;
    long untilNextLook = Math.min(interval, scrapeInterval);
    scrapedAt = now;
    scrapeInterval = interval;
    if (share < 0) {
      share = ThreadLocalRandom.current().nextLong(2 * SHARE_NANOS * members() + 1);
    }
    long earliest = askedAt + Math.max(PAUSE_NANOS, share) - now;
    return Math.max(0, Math.max(earliest, untilNextLook - ANSWERS_NANOS));
  }

  @GuardedBy("this")
  private int members() {
    return snapshot.catalog().nodes().size();
  }

  /** Sends the status query if it is due, and returns the nanoseconds until the next call. */
  private long ask() throws InterruptedException {
    Priority priority;
    int queries;
    synchronized (this) {
      long now = scheduler.nanoTime();
      scheduleIntroduction();
      if (due == null || due - now > 0) {
        return due == null ? WorkerThread.NEVER : due - now;
      }
      priority = isRecent(watchedAt) ? Priority.PROMPT : Priority.BACKGROUND;
      queries = status.incomplete().isEmpty() && !wantsUses() ? 1 : QUERIES_WITH_PROBLEMS;
      queries +=
          Math.min(
              StatusQuery.MAX_SUSPECT_QUERIES, status.suspectQueries(snapshot.catalog()).size());
    }
    long wait = budget.tryAcquire(priority, queries);
    if (wait > 0) {
      return wait;
    }
    Snapshot seen;
    KnownNodes nodes;
    boolean isIntroduction;
    synchronized (this) {
      long now = scheduler.nanoTime();
      isIntroduction = needsIntroduction();
      due = null;
      seen = snapshot;
      nodes = memory.peek();
      askedAt = now;
      share = -1;
      changed.clear();
      isAsking = true;
    }
    try (SerfClient client = agent.get()) {
      StatusQuery query = new StatusQuery(SerfReader.of(client), seen, nodes, Set.of());
      long time = scheduler.clock().millis();
      accept(worker.interruptibly(() -> query.askAsDaemon(isIntroduction, time)));
      synchronized (this) {
        isNew &= !isIntroduction;
      }
      accept(
          wantsUses()
              ? worker.interruptibly(
                  () -> query.consumerReports(QueryEnd.TIMEOUT, Optional.empty()))
              : ConsumerReports.NONE);

    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot query the status of the other nodes: " + e.getMessage());
    }
    synchronized (this) {
      isAsking = false;
      if (due == null && isRecent(watchedAt)) {
        due = askedAt + PAUSE_NANOS;
      } else if (due == null && isRecent(requestedAt) && !status.problems(snapshot).isEmpty()) {
        // Keep querying until the problem is resolved.
        due = askedAt + Math.max(PAUSE_NANOS, SHARE_NANOS * members());
      }
    }
    return 0;
  }

  @GuardedBy("this")
  private boolean isRecent(@Nullable Long requestStatus) {
    return requestStatus != null && scheduler.nanoTime() - requestStatus < WATCH_NANOS;
  }

  /**
   * Returns whether consumer reports are needed: a person is watching, or a consumer cannot reach a
   * service.
   */
  private synchronized boolean wantsUses() {
    return isRecent(watchedAt)
        || !reach.problems().isEmpty()
        || status.problems(snapshot).stream().anyMatch(problem -> problem.kind() == Kind.REACH);
  }

  private synchronized void accept(ConsumerReports answers) {
    uses = answers;
    newStatus.fire();
  }

  private synchronized void accept(ClusterStatus answers) {
    memory.update(answers::update);

    status = answers;
    found = answers.found();
    changed.forEach(node -> status = status.withoutSilenceOf(node));
    statusAt = askedAt;
    newStatus.fire();
  }

  /** Returns the response to {@link SerfOnlyNodes#QUERY}; empty for no response. */
  public synchronized byte[] handlerNodes() {
    return SerfOnlyNodes.answer(snapshot.catalog(), memory.peek(), scheduler.clock().millis());
  }

  /** Returns the response to another node's {@link NodeStatus#QUERY}. */
  public byte[] answer(String asker) {
    Snapshot seen;
    KnownNodes nodes;
    synchronized (this) {
      if (!asker.isEmpty()) {
        heardFrom(asker);
        memory.introduced(asker);
      }
      seen = snapshot;
      nodes = memory.peek();
    }
    ConfigFreshness own = keys;
    Set<String> products = seen.subscription().products();
    List<Problem> reported = new ArrayList<>(problems.lastOwn());
    if (wasDisconnected) {
      // The query came through the Serf agent, so the agent is back, although the next poll has not
      // shown that yet.
      reported.removeIf(problem -> problem.code() == ProblemCode.SERF_UNAVAILABLE);
    }
    reported.addAll(reach.problems());
    reported.sort(Comparator.comparing(Problem::severity));
    Map<String, NodeStatus.Keys> stored = own == null ? Map.of() : own.read(products);
    return NodeStatus.of(
            version,
            reported,
            seen.catalog(),
            nodes,
            stored,
            own == null ? "" : own.cluster(products),
            own == null ? List.of() : own.rollouts())
        .withObservations(!reach.uses().isEmpty(), problems.found())
        .withFlag(NodeStatus.Flag.HAS_CHANGES, suspects.hasChanges())
        .withFlag(NodeStatus.Flag.FAIL_OPEN_OFF, !failsOpen)
        .withFlag(
            NodeStatus.Flag.KEYS_UNKNOWN,
            stored.isEmpty() && own != null && own.hasProducts(products))
        .payload();
  }

  /**
   * Derives the cluster's problems for the {@link ProblemList}. As a task of {@link Reactions}, it
   * tracks all its inputs and deadlines, so a lasting problem causes no work.
   */
  public void evaluate() {
    Snapshot seen;
    KnownNodes nodes;
    ClusterStatus responses;
    ConsumerReports reports;
    synchronized (this) {
      newStatus.track();
      seen = snapshot;
      nodes = known();
      reports = presentUses();
      responses = isValid() ? status : ClusterStatus.NONE;
      foundElsewhere.set(isValid() ? found : Map.of());
    }
    // The thread that builds the snapshots must not wait for this work.
    DownReasons why = reasons.reasons(seen.catalog());
    clusterProblems.set(
        assembly.assemble(
            seen, nodes, why, responses, reports, List.of(), scheduler.clock().millis()));
  }

  /** Returns whether the last responses are still valid. */
  @GuardedBy("this")
  private boolean isValid() {
    return !Reactions.isDue(remainingValidity());
  }

  @GuardedBy("this")
  private long remainingValidity() {
    long now = scheduler.nanoTime();
    long valid = VALID_NANOS + 4 * SHARE_NANOS * members();
    return requestedAt == null ? 0 : valid - Math.max(now - requestedAt, now - statusAt);
  }

  /** Stops the threads and saves the known nodes. */
  @Override
  public void close() {
    worker.close();

    reasons.close();
    reach.close();
    memory.write();
  }
}
