package io.github.serfhandler.cluster.status;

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
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's view of the other nodes. It feeds the {@link NodeMemory}, responds to their status
 * queries, and queries them while someone is watching the status. Thread-safe: a {@link Loop} owns
 * the state and publishes a {@link Published} value, and a second one waits for the responses.
 *
 * <p>On a new node, the monitor sends one query if some members run an earlier release, which has
 * no other way to learn that serf-handler runs here. It then sends nothing until {@link
 * #requestStatus} is called. The {@link StatusSchedule} decides when it queries, and queries for
 * monitoring programs are background work within the {@link GossipBudget}. A node that does not
 * respond or has different configuration is queried again and is only reported if that persists, so
 * a restart of serf-handler is not reported as a problem.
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

  private static final long RETRY_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long responses stay valid as a source of rolling update progress. */
  private static final long ROLLOUT_NANOS = Duration.ofSeconds(30).toNanos();

  /**
   * The responses of the other nodes, and the snapshot to which their silences apply.
   *
   * @param found the result of {@link ClusterStatus#found}
   * @param askedAt when the query that produced {@code status} was sent
   */
  private record Published(
      Snapshot snapshot,
      ClusterStatus status,
      ConsumerReports uses,
      Map<String, Long> found,
      long askedAt,
      long validUntil,
      boolean isAsking) {}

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
  private final Loop loop;
  private final Loop queries;

  private final Tracked<List<Problem>> clusterProblems = new Tracked<>(List.of());
  private final Tracked<Map<String, Long>> foundElsewhere = new Tracked<>(Map.of());

  /** Fires when the snapshot or the valid responses change. */
  private final Trigger newStatus = new Trigger();

  private volatile Published published;
  private volatile Snapshot latest = Snapshot.of(View.EMPTY);
  private volatile @Nullable ConfigFreshness keys;
  private volatile boolean failsOpen = true;

  /** Whether the last poll that failed did so because the Serf agent was not running. */
  private volatile boolean wasDisconnected;

  // Confined to the loop.
  private final StatusSchedule schedule;
  private Snapshot snapshot = latest;

  /** Whether nodes with earlier releases have yet to learn that serf-handler runs here. */
  private boolean isNew;

  private ClusterStatus status = ClusterStatus.NONE;
  private ConsumerReports uses = ConsumerReports.NONE;
  private Map<String, Long> found = Map.of();

  /**
   * The nodes whose silence in the last query is outdated: since it began, they have sent a message
   * themselves, or their member status, tags or services have changed, as during a reboot.
   */
  private final Set<String> changed = new HashSet<>();

  /** Whether a round of queries is in progress, or is asking the budget. */
  private boolean isAsking;

  /** When the query that produced {@link #status} was sent. */
  private long statusAt;

  // Confined to the thread that evaluates the problems.
  private final ProblemAssembly assembly;

  /**
   * Creates a monitor and registers its problem sources. Its loops start with the first snapshot.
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
    this.loop = scheduler.loop(Activity.CLUSTER_STATUS, log);
    this.queries = scheduler.loop(Activity.STATUS_QUERIES, log);
    this.agent = agent;
    this.problems = problems;
    this.version = version;
    this.log = log;
    this.reasons = new ReasonQueries(scheduler, agent, budget, log);
    this.reach = new ReachabilityMonitor(scheduler, log);
    this.suspects = new SuspectChanges(scheduler, log);
    this.budget = budget;
    this.schedule = new StatusSchedule(scheduler.nanoTime());
    this.statusAt = schedule.askedAt;
    this.published = new Published(snapshot, status, uses, found, statusAt, statusAt, false);
    this.memory = new NodeMemory(scheduler.clock(), scheduler::nanoTime, loop::signal);
    this.assembly = new ProblemAssembly(MIN_PROBLEM_DURATION, scheduler::nanoTime);
    problems.others("cluster", clusterProblems::get);
    problems.foundElsewhere(foundElsewhere::get);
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
  public List<ConsumerReport> uses() {
    return presentUses(published).all();
  }

  /**
   * Returns the rolling updates in progress: those that this node takes part in, and those of other
   * products that their nodes have recently reported.
   */
  public List<RolloutProgress> rollouts(List<RolloutProgress> own) {
    newStatus.track();
    Published last = published;
    if (last.status.rollouts().isEmpty()
        || Reactions.isDue(last.askedAt + ROLLOUT_NANOS - scheduler.nanoTime())) {
      return own;
    }
    Set<String> products = new HashSet<>(last.snapshot.subscription().products());
    own.forEach(one -> products.add(one.key().product()));
    List<RolloutProgress> all = new ArrayList<>(own);
    last.status.rollouts().stream()
        .filter(one -> !products.contains(one.key().product()))
        .forEach(all::add);
    return all;
  }

  private ConsumerReports presentUses(Published last) {
    return (isValid(last) ? last.uses : ConsumerReports.NONE)
        .with(last.snapshot.self(), reach.uses(), last.snapshot.catalog());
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
    Snapshot before = latest;
    latest = next;
    if (!memory.peek().self().equals(next.self())
        || next.node(next.self()).filter(StateTag::isRemoved).isPresent()) {
      loop.post(() -> isNew = true);
    }
    memory.read(before, next);
    if (next != before) {
      loop.post(() -> adopt(next));
    }
    queries.start(() -> WorkerThread.NEVER);
    loop.start(this::step);
    reach.read(next);
  }

  private void adopt(Snapshot next) {
    for (String name : isAsking ? memory.peek().nodes().keySet() : status.silent()) {
      if (!snapshot.catalog().node(name).equals(next.catalog().node(name))) {
        forgetSilence(name);
      }
    }
    snapshot = next;
    schedule.members = next.catalog().nodes().size();
  }

  private void forgetSilence(String node) {
    status = status.withoutSilenceOf(node);
    changed.add(node);
  }

  @Override
  public Set<String> withoutRecords() {
    return memory.withoutRecords();
  }

  @Override
  public void heard(String node, boolean isCurrent) {
    heardFrom(node);
    memory.heard(node, isCurrent ? Release.CURRENT : Release.EARLIER);
  }

  private void heardFrom(String node) {
    Published last = published;
    if (last.isAsking
        ? memory.peek().nodes().containsKey(node)
        : last.status.silent().contains(node)) {
      boolean unused = loop.tryPost(() -> forgetSilence(node)); // Any member can send many.
    }
  }

  /**
   * Schedules a query of the other nodes because someone has requested the problems. Does not
   * block.
   *
   * @param isUrgent whether the request is from a person rather than from a polling program
   */
  public void requestStatus(boolean isUrgent) {
    if (loop.isStarted()) {
      // A flood of requests needs no further query.
      boolean unused =
          loop.tryPost(() -> {
            scheduleIntroduction(); // A monitoring program must not delay it.
            schedule.requested(isUrgent, scheduler.nanoTime());
          });
    }
    reasons.request(KnownNodes.alive(latest.catalog(), node -> !node.down().isEmpty()), isUrgent);
  }

  private void scheduleIntroduction() {
    if (!isAsking && needsIntroduction()) {
      schedule.askSoon();
    }
  }

  private boolean needsIntroduction() {
    KnownNodes known = memory.peek();
    return isNew && (known.hasAlive(Release.EARLIER) || known.hasAlive(Release.WITHOUT_RECORDS));
  }

  /** Starts a round if one is due, and returns the nanoseconds until the next call. */
  private long step() {
    long now = scheduler.nanoTime();
    scheduleIntroduction();
    if (!isAsking && schedule.remaining(now) <= 0) {
      isAsking = true;
      boolean isWatched = schedule.isWatched(now);
      int cost = cost(isWatched);
      queries.post(() -> acquire(isWatched ? Priority.PROMPT : Priority.BACKGROUND, cost));
    }
    publish(now);
    return isAsking ? WorkerThread.NEVER : schedule.remaining(now);
  }

  /** Asks the budget, which may have to wait for the Serf agent. */
  private void acquire(Priority priority, int cost) {
    Loop.Message next = () -> postpone(RETRY_NANOS);
    try {
      long wait = budget.tryAcquire(priority, cost);
      next = wait > 0 ? () -> postpone(wait) : this::beginRound;
    } finally {
      loop.post(next);
    }
  }

  private void postpone(long nanos) {
    isAsking = false;
    schedule.postponeTo(scheduler.nanoTime() + nanos);
  }

  private void beginRound() {
    long now = scheduler.nanoTime();
    schedule.began(now);
    changed.clear();
    Snapshot seen = snapshot;
    boolean isIntroduction = needsIntroduction();
    boolean isWatched = schedule.isWatched(now);
    queries.post(() -> ask(seen, isIntroduction, isWatched));
  }

  /** Returns the number of queries that the next round probably needs. */
  private int cost(boolean isWatched) {
    boolean isSimple = status.incomplete().isEmpty() && !wantsUses(status, snapshot, isWatched);
    int suspects = status.suspectQueries(snapshot.catalog()).size();
    return (isSimple ? 1 : QUERIES_WITH_PROBLEMS)
        + Math.min(StatusQuery.MAX_SUSPECT_QUERIES, suspects);
  }

  @SuppressWarnings("ReferenceEquality") // Unchanged values are the same objects.
  private void publish(long now) {
    Published last = published;
    long validity = schedule.validity(statusAt, now);
    published = new Published(snapshot, status, uses, found, statusAt, now + validity, isAsking);
    if (snapshot != last.snapshot
        || status != last.status
        || uses != last.uses
        || (validity > 0 && last.validUntil - now <= 0)) {
      newStatus.fire();
    }
  }

  /** Waits for the other nodes, and posts their responses to the loop. */
  private void ask(Snapshot seen, boolean isIntroduction, boolean isWatched)
      throws InterruptedException {
    try (SerfClient client = agent.get()) {
      StatusQuery query = new StatusQuery(SerfReader.of(client), seen, memory.peek(), Set.of());
      long time = scheduler.clock().millis();
      ClusterStatus responses =
          queries.interruptibly(() -> query.askAsDaemon(isIntroduction, time));
      loop.post(() -> accept(responses, isIntroduction));
      ConsumerReports reports =
          wantsUses(responses, seen, isWatched)
              ? queries.interruptibly(
                  () -> query.consumerReports(QueryEnd.TIMEOUT, Optional.empty()))
              : ConsumerReports.NONE;
      loop.post(() -> uses = reports);
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot query the status of the other nodes: " + e.getMessage());
    } finally {
      loop.post(this::endRound);
    }
  }

  /**
   * Returns whether consumer reports are needed: a person is watching, or a consumer cannot reach a
   * service.
   */
  private boolean wantsUses(ClusterStatus responses, Snapshot seen, boolean isWatched) {
    return isWatched
        || !reach.problems().isEmpty()
        || responses.problems(seen).stream().anyMatch(problem -> problem.kind() == Kind.REACH);
  }

  private void accept(ClusterStatus responses, boolean wasIntroduction) {
    memory.update(responses::update);
    isNew &= !wasIntroduction;
    status = responses;
    found = responses.found();
    changed.forEach(node -> status = status.withoutSilenceOf(node));
    statusAt = schedule.askedAt;
  }

  private void endRound() {
    isAsking = false;
    schedule.ended(!status.problems(snapshot).isEmpty(), scheduler.nanoTime());
  }

  /** Returns the response to {@link SerfOnlyNodes#QUERY}; empty for no response. */
  public byte[] handlerNodes() {
    return SerfOnlyNodes.answer(latest.catalog(), memory.peek(), scheduler.clock().millis());
  }

  /** Returns the response to another node's {@link NodeStatus#QUERY}. */
  public byte[] answer(String asker) {
    if (!asker.isEmpty()) {
      heardFrom(asker);
      memory.introduced(asker);
    }
    Snapshot seen = latest;
    KnownNodes nodes = memory.peek();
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

  /** Derives the cluster's problems for the {@link ProblemList}, as a task of {@link Reactions}. */
  public void evaluate() {
    Published last = published;
    boolean isValid = isValid(last);
    foundElsewhere.set(isValid ? last.found : Map.of());
    clusterProblems.set(
        assembly.assemble(
            last.snapshot,
            known(),
            reasons.reasons(last.snapshot.catalog()),
            isValid ? last.status : ClusterStatus.NONE,
            presentUses(last),
            List.of(),
            scheduler.clock().millis()));
  }

  /** Returns the inputs of {@link #evaluate}. */
  public Input changes() {
    return Input.anyOf(newStatus, memory.changes(), reach.useChanges(), reasons.changes());
  }

  /** Returns the results of {@link #evaluate}. */
  public Input problemChanges() {
    return Input.anyOf(clusterProblems, foundElsewhere);
  }

  private boolean isValid(Published last) {
    return !Reactions.isDue(last.validUntil - scheduler.nanoTime());
  }

  /** Stops the threads and saves the known nodes. */
  @Override
  public void close() {
    loop.close();
    queries.close();
    reasons.close();
    reach.close();
    suspects.close();
    memory.write();
  }
}
