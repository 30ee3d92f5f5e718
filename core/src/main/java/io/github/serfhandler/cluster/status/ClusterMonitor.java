package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfOnlyDetector;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReport;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityMonitor;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.status.ClusterProblems.Evidence;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.LastingProblems;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the resident agent knows of the other nodes: it remembers them, answers their questions, and
 * asks them while somebody looks. Thread-safe.
 *
 * <p>It asks once after its start, at a random moment, so that the others learn that it is there.
 * Then it is quiet until {@link #look}, but for {@link SerfOnlyDetector}. While a person looks, it
 * asks every five seconds; for programs, which look at all nodes again and again, one of the nodes
 * asks each second. Who does not answer, or has other keys, is asked again, and is shown if that
 * changes nothing: a restart of serf-handler is no problem.
 */
public final class ClusterMonitor implements SnapshotListener, AutoCloseable {
  /** How long a problem of the cluster must last: Serf may be restarting on a node. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** Within this time for each node, all tell that they have started: it may have been together. */
  private static final long START_NANOS = Duration.ofMillis(50).toNanos();

  private static final long PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /** For programs, all nodes together ask about once in this time. */
  private static final long SHARE_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long a person is taken to look at a page that has asked. */
  private static final long LOOK_NANOS = Duration.ofMinutes(1).toNanos();

  /** How long answers count, at least. */
  private static final long VALID_NANOS = Duration.ofMinutes(2).toNanos();

  /** How long it takes until answers are shown, if a node is silent. */
  private static final long ANSWERS_NANOS = Duration.ofSeconds(10).toNanos();

  /** How long answers tell how far a change in turns is. */
  private static final long ROLLOUT_NANOS = Duration.ofSeconds(30).toNanos();

  private static final long WRITE_NANOS = Duration.ofSeconds(2).toNanos();

  private static final long MINUTE_MILLIS = Duration.ofMinutes(1).toMillis();

  private final Supplier<SerfClient> agent;
  private final ProblemList problems;
  private final String version;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final System.Logger log;
  private final ReasonQueries reasons;
  private final ReachabilityMonitor reach;
  private final SerfOnlyDetector serfOnly;
  private final WorkerThread worker = new WorkerThread();

  // Used by the thread that follows the agent.
  private @Nullable StateFile file;
  private KnownNodes written = KnownNodes.NONE;
  private long writtenAt;
  private boolean isOtherAgent = true;

  private volatile @Nullable ConfigFreshness keys;

  @GuardedBy("this")
  private Snapshot snapshot = Snapshot.of(View.EMPTY);

  @GuardedBy("this")
  private KnownNodes known = KnownNodes.NONE;

  /** Whether a question has shown where serf-handler runs. Before, the file would be wrong. */
  private volatile boolean hasAnswers;

  /** When to ask next; null for not at all. */
  @GuardedBy("this")
  private @Nullable Long due;

  /** When all were asked last. */
  @GuardedBy("this")
  private long askedAt;

  /** When somebody looked last, and when a person did; null if nobody has. */
  @GuardedBy("this")
  private @Nullable Long lookedAt;

  @GuardedBy("this")
  private @Nullable Long watchedAt;

  @GuardedBy("this")
  private ClusterStatus status = ClusterStatus.NONE;

  @GuardedBy("this")
  private ConsumerReports uses = ConsumerReports.NONE;

  /** What {@link ClusterStatus#found} returns for it. */
  @GuardedBy("this")
  private Map<String, Long> found = Map.of();

  /** When a program looked last, and how long after the time before; null if none has. */
  @GuardedBy("this")
  private @Nullable Long scrapedAt;

  @GuardedBy("this")
  private long scrapeInterval;

  /** The least time from the last question to the next one for programs; negative if not drawn. */
  @GuardedBy("this")
  private long share = -1;

  /**
   * The nodes whose silence in the last query is outdated: since it began, they have sent a query
   * themselves, or their member status, tags or services have changed, as during a reboot.
   */
  @GuardedBy("this")
  private final Set<String> changed = new HashSet<>();

  /** Whether a query of all nodes is in progress. */
  @GuardedBy("this")
  private boolean isAsking;

  /** When the question of {@link #status} was asked. */
  @GuardedBy("this")
  private long statusAt;

  /** The last problems of the cluster, and what they were made from: there may be many members. */
  @GuardedBy("this")
  private List<Problem> cluster = List.of();

  @GuardedBy("this")
  private List<?> clusterBasis = List.of();

  /**
   * Creates it without a thread, and adds its parts to the problems.
   *
   * @param agent returns a new connection to the Serf agent
   * @param problems what this node tells others
   * @param version the version of this program
   */
  public ClusterMonitor(
      Supplier<SerfClient> agent,
      ProblemList problems,
      String version,
      Clock clock,
      LongSupplier nanoTime,
      System.Logger log) {
    this.agent = agent;
    this.problems = problems;
    this.version = version;
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.log = log;
    this.reasons = new ReasonQueries(agent, log);
    this.reach = new ReachabilityMonitor(nanoTime, log);
    this.serfOnly = new SerfOnlyDetector(agent, new Memory(), clock, nanoTime, log);
    this.askedAt = nanoTime.getAsLong() - PAUSE_NANOS;
    this.statusAt = askedAt;
    problems.others("cluster", new LastingProblems(this::clusterProblems, PATIENCE, nanoTime));
    problems.others("fleet", this::fleetProblems);
    problems.foundElsewhere(this::foundElsewhere);
  }

  /** Returns who asks why services of other nodes are out of service; closed with this. */
  public ReasonQueries reasons() {
    return reasons;
  }

  /** Returns who knows whether this node reaches the services that it uses; closed with this. */
  public ReachabilityMonitor reach() {
    return reach;
  }

  /** Returns which services this node uses, and the others while a person looks. */
  public synchronized List<ConsumerReport> uses() {
    return presentUses().all();
  }

  /**
   * Returns the changes in turns: those that this node hears of, and those of other products as far
   * as their nodes have just told them.
   */
  public synchronized List<RolloutProgress> rollouts(List<RolloutProgress> own) {
    if (nanoTime.getAsLong() - statusAt > ROLLOUT_NANOS) {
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
    return (isValid() ? uses : ConsumerReports.NONE)
        .with(snapshot.self(), reach.uses(), snapshot.catalog());
  }

  /**
   * Uses these from now on. To be called by the thread that follows the agent.
   *
   * @param next has the nodes that an earlier process knew
   */
  public void use(StateFile next, @Nullable ConfigFreshness ownKeys) {
    file = next;
    keys = ownKeys;
    synchronized (this) {
      if (known.equals(KnownNodes.NONE)) {
        known = next.read(KnownNodes.NONE, KnownNodes::parse);
      }
      written = known;
    }
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    isOtherAgent = true;
  }

  @Override
  public void passed(PassResult result) {
    synchronized (this) {
      forgetSilenceOfChangedNodes(result.snapshot().catalog());
      snapshot = result.snapshot();
      known = known.next(snapshot.self(), snapshot.catalog(), isOtherAgent, clock.millis());
      if (!worker.isStarted()) {
        due =
            nanoTime.getAsLong()
                + ThreadLocalRandom.current().nextLong(START_NANOS * (members() + 1));
        worker.start("fleet", this::ask, log);
      }
    }
    reach.read(result.snapshot());
    if (hasAnswers) {
      serfOnly.look();
    }
    isOtherAgent = false;
  }

  @GuardedBy("this")
  private void forgetSilenceOfChangedNodes(Catalog next) {
    for (String name : isAsking ? known.nodes().keySet() : status.silent()) {
      if (!snapshot.catalog().node(name).equals(next.node(name))) {
        forgetSilence(name);
      }
    }
  }

  @GuardedBy("this")
  private void forgetSilence(String node) {
    status = status.heard(node);
    changed.add(node);
  }

  /**
   * Writes the known nodes if they have changed, at most once in two seconds. To be called by the
   * thread that follows the agent.
   */
  public void writeStatus() {
    if (nanoTime.getAsLong() - writtenAt > WRITE_NANOS) {
      write();
    }
  }

  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  private void write() {
    KnownNodes latest = known();
    if (file != null && hasAnswers && latest != written) {
      file.write(latest.json().compact() + "\n");
      written = latest;
      writtenAt = nanoTime.getAsLong();
    }
  }

  private synchronized KnownNodes known() {
    return known;
  }

  /**
   * Has the other nodes asked soon, because somebody wants to see the problems. Does not wait.
   *
   * @param isUrgent whether it is a person, and not a program that asks again and again
   */
  public void look(boolean isUrgent) {
    List<String> down;
    synchronized (this) {
      long now = nanoTime.getAsLong();
      lookedAt = now;
      watchedAt = isUrgent ? Long.valueOf(now) : watchedAt;
      long wait = isUrgent ? Math.max(0, askedAt + PAUSE_NANOS - now) : waitForProgram(now);
      if (worker.isStarted() && (due == null || isUrgent || (hasAnswers && wait < due - now))) {
        due = now + wait;
      }
      worker.signal();
      down =
          snapshot.catalog().nodes().stream()
              .filter(node -> node.status() == MemberStatus.ALIVE && !node.down().isEmpty())
              .map(Node::name)
              .toList();
    }
    reasons.request(down, isUrgent);
  }

  /**
   * Returns when to ask for a program that looks now. It gets the answers with its next look, so
   * one that comes regularly has them asked shortly before that.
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

  /** Asks if it is time; returns the nanoseconds until then. */
  private long ask() throws InterruptedException {
    Snapshot seen;
    KnownNodes nodes;
    synchronized (this) {
      long now = nanoTime.getAsLong();
      if (due == null || due - now > 0) {
        return due == null ? WorkerThread.NEVER : due - now;
      }
      due = null;
      seen = snapshot;
      nodes = known;
      askedAt = now;
      share = -1;
      changed.clear();
      isAsking = true;
    }
    try (SerfClient client = agent.get()) {
      StatusQuery query = new StatusQuery(client, seen, nodes);
      long time = clock.millis();
      accept(worker.interruptibly(() -> query.askAsAgent(time)));
      serfOnly.look();
      accept(
          wantsUses()
              ? worker.interruptibly(() -> query.uses(QueryEnd.TIMEOUT, Optional.empty()))
              : ConsumerReports.NONE);
      // A package that was removed leaves it; other nodes would not miss this process.
      if (seen.catalog().node(seen.self()).filter(KnownNodes::isRemoved).isPresent()) {
        client.setTags(TagChange.none().delete(KnownNodes.REMOVED_TAG));
      }
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot ask the other nodes how they are: " + e.getMessage());
    }
    synchronized (this) {
      isAsking = false;
      if (due == null && (isRecent(watchedAt) || !hasAnswers)) {
        due = askedAt + PAUSE_NANOS;
      } else if (due == null && isRecent(lookedAt) && !status.problems(snapshot).isEmpty()) {
        due = askedAt + Math.max(PAUSE_NANOS, SHARE_NANOS * members() / 10); // Until it is mended.
      }
    }
    return 0;
  }

  @GuardedBy("this")
  private boolean isRecent(@Nullable Long look) {
    return look != null && nanoTime.getAsLong() - look < LOOK_NANOS;
  }

  /** Returns whether a person looks, or a user does not reach a service. */
  private synchronized boolean wantsUses() {
    return isRecent(watchedAt)
        || !reach.problems().isEmpty()
        || status.problems(snapshot).stream().anyMatch(problem -> problem.kind() == Kind.REACH);
  }

  private synchronized void accept(ConsumerReports answers) {
    uses = answers;
  }

  private synchronized void accept(ClusterStatus answers) {
    known = answers.update(known);
    hasAnswers = true;
    status = answers;
    found = answers.found();
    changed.forEach(node -> status = status.heard(node));
    statusAt = askedAt;
  }

  /**
   * Returns the answer to {@link ConsumerReports#QUERY}, a {@link ReachabilityQuery} or {@link
   * SerfOnlyNodes#QUERY}; empty for none.
   *
   * @throws io.github.serfhandler.json.JsonException if the payload is not valid
   */
  public byte[] answerAboutOthers(QueryEvent query) {
    byte[] payload = query.payload().bytes();
    return switch (query.name()) {
      case SerfOnlyNodes.QUERY -> handlers();
      case ReachabilityQuery.NAME -> reach.answer(ReachabilityQuery.parse(payload));
      default -> reach.answer(DependencyQuery.parse(payload));
    };
  }

  private synchronized byte[] handlers() {
    return hasAnswers
        ? SerfOnlyNodes.answer(snapshot.catalog(), known, clock.millis())
        : new byte[0];
  }

  /** Returns the answer to the {@link NodeStatus#QUERY} of another node. */
  public byte[] answer(String asker) {
    Snapshot seen;
    KnownNodes nodes;
    synchronized (this) {
      known = known.answering(Set.of(asker));
      forgetSilence(asker);
      seen = snapshot;
      nodes = known;
    }
    ConfigFreshness own = keys;
    Set<String> products = seen.subscription().products();
    List<Problem> told = new ArrayList<>(problems.lastOwn());
    told.addAll(reach.problems());
    told.sort(Comparator.comparing(Problem::severity));
    return NodeStatus.of(
            version,
            told,
            seen.catalog(),
            nodes,
            own == null ? Map.of() : own.read(products),
            own == null ? "" : own.fleet(products),
            own == null ? List.of() : own.rollouts())
        .seeing(!reach.uses().isEmpty(), problems.found())
        .payload();
  }

  private synchronized List<Problem> clusterProblems() {
    DownReasons why = reasons.reasons(snapshot.catalog());
    long now = clock.millis();
    List<?> basis =
        List.of(
            snapshot.catalog(),
            snapshot.view().retained(),
            why,
            known,
            status,
            known.isComplete() ? now / MINUTE_MILLIS : now); // Drains become problems with age.
    if (!basis.equals(clusterBasis)) {
      Evidence evidence = new Evidence(why, known, status.isFailedForOthers(snapshot.self()));
      cluster = ClusterProblems.of(snapshot, evidence, now);
      clusterBasis = basis;
    }
    return cluster;
  }

  private synchronized List<Problem> fleetProblems() {
    return presentUses().judge(isValid() ? status.problems(snapshot) : List.of());
  }

  private synchronized Map<String, Long> foundElsewhere() {
    return isValid() ? found : Map.of();
  }

  /** Returns whether the last answers still count. */
  @GuardedBy("this")
  private boolean isValid() {
    long now = nanoTime.getAsLong();
    long valid = VALID_NANOS + 4 * SHARE_NANOS * members();
    return lookedAt != null && now - lookedAt <= valid && now - statusAt <= valid;
  }

  /** Ends the thread, and writes what is known. */
  @Override
  public void close() {
    worker.close();
    serfOnly.close();
    reasons.close();
    reach.close();
    write();
  }

  private final class Memory implements SerfOnlyDetector.Memory {
    @Override
    public Snapshot snapshot() {
      synchronized (ClusterMonitor.this) {
        return snapshot;
      }
    }

    @Override
    public KnownNodes known() {
      return ClusterMonitor.this.known();
    }

    @Override
    public void asked(Set<String> answered, Set<String> silent, long until) {
      synchronized (ClusterMonitor.this) {
        known = known.asked(answered, silent, until);
      }
    }
  }
}
