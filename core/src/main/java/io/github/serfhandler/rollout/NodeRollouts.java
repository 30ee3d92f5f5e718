package io.github.serfhandler.rollout;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.exec.FailureCause;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.NodeEffects.Observation;
import io.github.serfhandler.rollout.RolloutParticipant.Action;
import io.github.serfhandler.rollout.RolloutParticipant.Effects;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The participant side of all rolling updates on this node: responds to batch queries, stages
 * versions and rolls them back. Thread-safe. The thread {@code config-turns} checks every second
 * whether each staged version is healthy and whether its publisher is still sending queries. That
 * check needs neither the Serf agent nor other nodes.
 *
 * <p>The keys of a {@link ChangeSet} are staged and rolled back together. While their value files
 * are written one by one, everything that passes them to applications is paused.
 */
public final class NodeRollouts implements Replica.Rollouts, AutoCloseable {
  private static final long STEP_NANOS = Duration.ofSeconds(1).toNanos();

  /**
   * Maximum number of tracked keys, since a member can name any key. Keys without a staged version
   * are evicted first.
   */
  private static final int MAX_KEYS = 1000;

  /** How long fetched content is kept after the last message about it. */
  private static final long KEEP_NANOS = RolloutParticipant.PUBLISHER_TIMEOUT.toNanos();

  private final Scheduler scheduler;
  private final Replica replica;
  private final NodeEffects effects;
  private final long stagesFrom;
  private final Logger log;
  private final WorkerThread worker;

  @GuardedBy("this")
  private final Map<Key, KeyRollout> keys = new HashMap<>();

  @GuardedBy("this")
  private boolean isPaused;

  private final AtomicLong failures = new AtomicLong();
  private volatile BiConsumer<Key, String> history = (key, text) -> {};

  // Copies for readers that must not block on file I/O.
  private final Tracked<List<RolloutProgress>> progress = new Tracked<>(List.of());
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  /**
   * Restores the staged versions that an earlier process left behind.
   *
   * @param stagingDelay how long a node that requires signatures stages no version, because it may
   *     not yet know which versions were rolled back; see {@link RollbackMarker}
   */
  public NodeRollouts(
      Scheduler scheduler, Replica replica, NodeEffects effects, Duration stagingDelay, Logger log)
      throws InterruptedException {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.NODE_ROLLOUTS);
    this.replica = replica;
    this.effects = effects;
    this.stagesFrom = scheduler.nanoTime() + stagingDelay.toNanos();
    this.log = log;
    synchronized (this) {
      for (Map.Entry<Key, StagedVersion> staged : replica.store().staged().entrySet()) {
        restore(staged.getKey(), staged.getValue());
      }
      // Roll back before files are rendered from the version and programs are started with them.
      for (KeyRollout known : keys.values()) {
        RolloutParticipant participant = known.participant;
        if (participant.due(scheduler.nanoTime()) == Action.ROLL_BACK) {
          rollBackTogether(known.key, participant.reason(), "");
        }
      }
      // Content left behind by an earlier process or by a command.
      for (Key key : replica.store().offered()) {
        rollout(key).offeredAt = scheduler.nanoTime();
      }
    }
  }

  /** Starts the thread. */
  public void start() {
    worker.start(this::step, log);
  }

  @GuardedBy("this")
  private void restore(Key key, StagedVersion staged) {
    KeyRollout known = rollout(key);
    long now = scheduler.nanoTime();
    long silent = Math.max(0, scheduler.clock().millis() - replica.store().stagedTouchMillis(key));
    known.heardAt = now - Duration.ofMillis(silent).toNanos();
    known.participant.restore(staged, known.heardAt, now);
    if (known.participant.isStaged() || known.participant.isRollingBack(now)) {
      known.change = effects.resume(key, staged);
      replica.store().readers().track(key);
    }
  }

  @Override
  public byte[] answer(byte[] payload, String self) throws InterruptedException {
    BatchQuery.Signed message = BatchQuery.parse(payload);
    BatchQuery query = message.query();
    replica.checkBatch(query.key(), query.version(), query.signedText(), message.signature());
    BatchResponse answer;
    synchronized (this) {
      boolean isFull = keys.size() >= MAX_KEYS;
      keys.values().removeIf(one -> isFull && one.participant.stagedVersion() == null);
      BatchQuery complete = withKeptContent(query);
      complete
          .parts()
          .forEach(part -> rollout(part.key()).recordPhase(part, message.note(), history));
      try {
        answer = answer(complete, message.base(), self);
      } finally {
        resume();
      }
    }
    worker.signal();
    return answer == null ? new byte[0] : answer.payload();
  }

  @GuardedBy("this")
  private KeyRollout rollout(Key key) {
    return keys.computeIfAbsent(key, KeyRollout::new);
  }

  /** Sets the receiver of sentences for the history. It must not block. */
  public void onChange(BiConsumer<Key, String> receiver) {
    history = receiver;
  }

  /**
   * Adds the content to a multi-key query if this node has it. Only some messages carry the
   * content, so the node keeps it until the publisher goes silent.
   */
  @GuardedBy("this")
  private BatchQuery withKeptContent(BatchQuery query) throws InterruptedException {
    if (!ChangeSet.isMultiKey(query.key())) {
      return query;
    }
    KeyRollout set = rollout(query.key());
    set.offeredAt = scheduler.nanoTime();
    Optional<JsonObject> kept = replica.store().content(query.key(), query.version());
    if (kept.isEmpty() && query.content().isEmpty()) {
      return query;
    } else if (kept.isEmpty()) {
      replica.store().offer(query.update());
    }
    set.fetchProblem = "";
    return kept.map(query::withContent).orElse(query);
  }

  /**
   * Handles a query for each key of its {@link ChangeSet} and combines the responses; returns null
   * if no response is needed.
   */
  @GuardedBy("this")
  private @Nullable BatchResponse answer(BatchQuery query, long base, String self)
      throws InterruptedException {
    List<BatchQuery> parts = query.parts();
    Set<Key> together = parts.stream().map(BatchQuery::key).collect(Collectors.toSet());
    // The node comes earlier in the update order if it can verify a change of one of the keys.
    String position =
        Window.position(self, query.key(), together.stream().anyMatch(this::canVerify));
    if (parts.isEmpty()) { // This node has none of the versions.
      return query.mustFetchContent()
          ? fetch(rollout(query.key()), query, position)
          : unstaged(State.READY, position, "");
    }
    if (base < Long.MAX_VALUE && !query.window().isRollback() && publishedSum(together) > base) {
      return unstaged(
          State.OTHER, position, "another publisher has published a version in the meantime");
    }
    long ended = RollbackMarker.last(replica.store(), query.key(), query.version());
    for (BatchQuery part : parts) {
      ended = Math.max(ended, RollbackMarker.last(replica.store(), part.key(), part.version()));
    }
    Map<String, BatchResponse> answers = new TreeMap<>();
    List<Key> unstaged = new ArrayList<>();
    for (BatchQuery part : parts) {
      if (!rollout(part.key()).participant.isStaged()) {
        unstaged.add(part.key());
      }
      BatchResponse answer = answer(part, position, together, ended);
      if (answer != null) {
        answers.put(parts.size() == 1 ? "" : part.key().name(), answer);
      }
    }
    if (answers.isEmpty()) {
      return null;
    }
    BatchResponse joined = BatchResponse.join(answers);
    if (Set.of(State.REJECTED, State.OTHER, State.RETURNED).contains(joined.state())) {
      for (Key key : unstaged) { // Applications must not get a part of the set.
        rollBackTogether(key, joined.reason(), "");
      }
    }
    return joined;
  }

  @GuardedBy("this")
  private boolean isDelivered(Key key) {
    StagedVersion staged = rollout(key).participant.stagedVersion();
    return staged != null && replica.store().readers().wasDelivered(key, staged.version());
  }

  private boolean canVerify(Key key) {
    return effects.canVerify(key, replica.store().readers().isWatched(key));
  }

  /** Hides changes of value files from applications until {@link #resume}. */
  @GuardedBy("this")
  private void pause() throws InterruptedException {
    if (!isPaused) {
      replica.store().readers().pause();
      isPaused = true;
      effects.setPaused(true);
    }
  }

  @GuardedBy("this")
  private void resume() {
    if (isPaused) {
      isPaused = false;
      replica.store().readers().resume();
      effects.setPaused(false);
    }
  }

  /**
   * Handles a query for a single key.
   *
   * @param together all keys of the change set
   * @param ended the last version number with which the set was rolled back; -1 if it never was
   */
  @GuardedBy("this")
  private @Nullable BatchResponse answer(
      BatchQuery query, String position, Set<Key> together, long ended)
      throws InterruptedException {
    KeyRollout known = rollout(query.key());
    known.participant.ended(ended);
    Version published = published(query.key());
    boolean isKnown = known.participant.isStaged() || known.participant.hasFailed(query.version());
    String other = isKnown ? "" : other(query, together);
    if (!other.isEmpty()) {
      return unstaged(State.BUSY, position, other);
    }
    known.progress = query.updatedNodes() > 0 ? query.progress() : null;
    known.heardAt = scheduler.nanoTime();
    if (query.mustFetchContent()) {
      known.offeredAt = scheduler.nanoTime();
    }
    BatchResponse answer;
    if (query.mustFetchContent() && known.participant.needsContent(query, published)) {
      Optional<JsonObject> content = replica.store().content(query.key(), query.version());
      if (content.isPresent()) {
        known.fetchProblem = "";
        answer = handle(known, query.withContent(content.get()), published, position, together);
      } else {
        answer = fetch(known, query, position);
      }
    } else {
      answer = handle(known, query, published, position, together);
    }
    // New keys from a source may be published in quick succession, so they do not block other keys.
    if (isInitialQuery(query)
        && answer != null
        && answer.state() == State.READY
        && !answer.isNew()) {
      known.accept(query.progress(), scheduler.nanoTime());
    }
    if (answer != null && answer.state() == State.LENT && known.change != null) {
      return answer.with(known.change.evidence(isDelivered(query.key())));
    }
    return answer == null ? null : answer.withDrained(effects.drained());
  }

  /**
   * Returns why a rolling update must not start now; empty if it may. Concurrent updates or
   * rollbacks of two keys of one product could restart more instances of a service than one batch
   * allows.
   */
  @GuardedBy("this")
  private String other(BatchQuery query, Set<Key> together) throws InterruptedException {
    if (!isInitialQuery(query)) {
      return "";
    }
    long now = scheduler.nanoTime();
    for (KeyRollout known : keys.values()) {
      Key key = known.key;
      if (!key.product().equals(query.key().product())) {
        continue;
      } else if (known.participant.isRollingBack(now)) {
        return key + " was rolled back, and a node has not recovered yet; try again shortly";
      } else if (together.contains(key)) {
        continue;
      }
      RolloutProgress other = known.waitsFor(query.key(), now);
      Version published = other == null ? null : published(key);
      if (other != null && (published == null || published.number() < other.version())) {
        return "rolling update of %s to version %d is in progress, started on %s; wait for it, or abort it: serf-handler config rollback %s %s"
            .formatted(key, other.version(), other.from(), key.product(), key.name());
      }
    }
    return "";
  }

  /**
   * Returns whether this is the initial query before the first batch, and not a request to abort.
   */
  private static boolean isInitialQuery(BatchQuery query) {
    return query.updatedNodes() == 0 && query.window().keep() == null && !query.version().deleted();
  }

  @GuardedBy("this")
  private @Nullable BatchResponse handle(
      KeyRollout known,
      BatchQuery query,
      @Nullable Version published,
      String position,
      Set<Key> together)
      throws InterruptedException {
    Action action =
        known.participant.onQuery(
            query, published, position, known.rejection(replica, query), scheduler.nanoTime());
    if (action == Action.TAKE
        && replica.requiresSignature()
        && scheduler.nanoTime() - stagesFrom < 0) {
      String reason = "the node has just started and is still syncing with other nodes";
      return unstaged(State.FETCHING, position, reason);
    }
    if (action != Action.NONE && together.size() > 1) {
      pause();
    }
    if (action == Action.TAKE) {
      stage(known, query, together);
    } else if (action == Action.ROLL_BACK) {
      rollBack(known);
    }
    if (known.participant.isStaged()) {
      replica.store().touchStaged(query.key());
    }
    return known.participant.answer(query, published, scheduler.nanoTime());
  }

  /** Starts fetching the content. The publisher repeats its query until the content has arrived. */
  private @Nullable BatchResponse fetch(KeyRollout known, BatchQuery query, String position) {
    replica.fetchOffered(
        query.key(), query.version(), query.from(), problem -> known.fetchProblem = problem);
    String problem = known.fetchProblem;
    String reason = problem.isEmpty() ? "no response from " + query.from() + " yet" : problem;
    return query.window().asks(position) ? unstaged(State.FETCHING, position, reason) : null;
  }

  private static BatchResponse unstaged(State state, String position, String reason) {
    return new BatchResponse(state, position.startsWith(Window.FIRST), 0, -1, reason);
  }

  /** Returns the published version, and forgets a staged one that its publication has removed. */
  @GuardedBy("this")
  private @Nullable Version published(Key key) throws InterruptedException {
    RolloutParticipant participant = rollout(key).participant;
    if (participant.isStaged() && replica.store().staged(key).isEmpty()) {
      participant.onReplaced();
    }
    return replica.store().newest(key).orElse(null);
  }

  private long publishedSum(Set<Key> together) throws InterruptedException {
    long sum = 0;
    for (Key key : together) {
      sum += replica.store().newest(key).map(Version::number).orElse(-1L);
    }
    return sum;
  }

  private void stage(KeyRollout known, BatchQuery query, Set<Key> together)
      throws InterruptedException {
    Key key = query.key();
    NodeEffects.Change change = effects.before(key, Set.copyOf(query.stoppedServices()));
    replica.store().readers().track(key);
    try {
      replica.stage(query.update(), known.participant.next(query).after(change.baseline()));
      known.change = change;
      known.end = ""; // The rollback was only an experiment.

      known.participant.onStaged(query, together.size() > 1, scheduler.nanoTime());
      log.log(
          Level.INFO,
          "staged %s %s in batch %d of a rolling update started on %s"
              .formatted(key, query.version(), query.batch(), query.from()));
    } catch (RejectedException | StoreException e) {
      replica.store().readers().untrack(key);
      change.end();
      known.participant.rejected(String.valueOf(e.getMessage()));
      log.log(
          Level.WARNING, "cannot stage %s %s: %s".formatted(key, query.version(), e.getMessage()));
    }
  }

  /**
   * Rolls back a key, if it is staged, with all keys that were staged for the same update.
   *
   * @param service the missing or unhealthy service; may be empty
   */
  @GuardedBy("this")
  private void rollBackTogether(Key failed, String reason, String service)
      throws InterruptedException {
    RolloutParticipant first = Objects.requireNonNull(keys.get(failed)).participant;
    List<KeyRollout> set = new ArrayList<>(new TreeMap<>(keys).values());
    set.removeIf(
        one -> !one.key.product().equals(failed.product()) || !one.participant.isStagedWith(first));
    boolean isFault = set.size() == 1 && !first.fault().isEmpty();
    String remedy = "if you intend it to go down, add --accept=%s:stopped".formatted(service);
    boolean pauses = set.size() > 1 && !isPaused;
    try {
      if (pauses) {
        pause();
      }
      for (KeyRollout one : set) {
        String why = service.isEmpty() ? reason : BatchResponse.withRemedy(one.key, reason, remedy);
        one.participant.explain(why, isFault);
        rollBack(one);
      }
    } finally {
      if (pauses) {
        resume();
      }
    }
  }

  private void rollBack(KeyRollout known) throws InterruptedException {
    Key key = known.key;
    StagedVersion staged = known.participant.stagedVersion();
    try {
      known.isFromSource = replica.store().entry(key).map(Entry::isFromStore).orElse(false);
      replica.giveBack(key, known.participant.fault());
      if (known.change != null) {
        known.change.undone();
      }
      known.storeProblem = "";
      known.participant.onRolledBack(scheduler.nanoTime());
      String reason = known.participant.reason();
      known.failure = reason;
      known.failedAt = scheduler.nanoTime();
      failures.addAndGet(reason.isEmpty() ? 0 : 1);
      if (staged != null && !reason.isEmpty()) {
        history.accept(
            key,
            "%s version %d was rolled back on this node: %s"
                .formatted(key, staged.version().number(), FailureCause.withoutOutput(reason)));
      }
      log.log(
          reason.isEmpty() ? Level.INFO : Level.WARNING,
          "rolled back %s %s: %s"
              .formatted(
                  key,
                  staged == null ? "" : staged.version(),
                  reason.isEmpty() ? "requested by the publisher" : reason));
    } catch (RejectedException | StoreException e) { // The next step tries again.
      String problem = String.valueOf(e.getMessage());
      log.log(
          problem.equals(known.storeProblem) ? Level.DEBUG : Level.WARNING,
          "cannot roll back %s to the published version: %s; retrying".formatted(key, problem));
      known.storeProblem = problem;
    }
  }

  /** Checks all staged versions, and returns the nanoseconds until the next call. */
  synchronized long step() throws InterruptedException {
    boolean isBusy = false;
    List<RolloutProgress> heard = new ArrayList<>();
    List<Problem> found = new ArrayList<>();
    observeAll();
    for (KeyRollout known : keys.values()) {
      if (known.offeredAt != null && scheduler.nanoTime() - known.offeredAt >= KEEP_NANOS) {
        known.offeredAt = null;
        withdraw(known.key);
      }
      isBusy |= known.offeredAt != null;
      if (known.isOver()) {
        continue;
      }

      known.recordEnd(scheduler.nanoTime(), history);
      if (known.progress != null) {
        heard.add(known.progress.at(known.participant.nodeState(known.progress.version())));
      }
      known.addProblems(scheduler.nanoTime(), found);
      isBusy |= !known.isOver();
    }
    progress.set(List.copyOf(heard));
    problems.set(List.copyOf(found));
    return isBusy ? STEP_NANOS : WorkerThread.NEVER;
  }

  private void withdraw(Key key) throws InterruptedException {
    try {
      replica.store().withdraw(key);
    } catch (StoreException e) { // The next process tries again.
      log.log(Level.WARNING, String.valueOf(e.getMessage()));
    }
  }

  @GuardedBy("this")
  private void observeAll() throws InterruptedException {
    Map<String, String> pendingWork = new HashMap<>(); // By product.
    for (KeyRollout known : keys.values()) {
      if (!known.isOver()) {
        known.forget(published(known.key), scheduler.nanoTime());
      }
      if (known.change != null) {
        known.change.pendingWork().ifPresent(work -> pendingWork.put(known.key.product(), work));
      }
    }
    Set<String> rolledBack = new HashSet<>(); // The pending work of these products is outdated.
    for (KeyRollout known : keys.values()) {
      String product = known.key.product();
      NodeEffects.Change change = known.change;
      if (change != null && !rolledBack.contains(product)) {
        Observation seen =
            change.observe(Optional.ofNullable(pendingWork.get(product)), isDelivered(known.key));
        if (react(known, change, seen) == Action.ROLL_BACK) {
          rolledBack.add(product);
        }
      }
    }
  }

  @GuardedBy("this")
  private Action react(KeyRollout known, NodeEffects.Change change, Observation seen)
      throws InterruptedException {
    long now = scheduler.nanoTime();
    if (known.participant.observe(seen, now) == Action.ROLL_BACK) {
      rollBackTogether(known.key, seen.reason(), seen.service());
      return Action.ROLL_BACK;
    } else if (known.participant.due(now) == Action.ROLL_BACK) {
      rollBackTogether(known.key, known.participant.reason(), "");
      return Action.ROLL_BACK;
    }
    boolean isOver = seen.effects() == Effects.WORK || !known.participant.isRollingBack(now);
    if (!known.participant.isStaged() && isOver) {
      known.change = null;
      replica.store().readers().untrack(known.key);
      change.end();
    }
    return Action.NONE;
  }

  @Override
  public List<RolloutProgress> progress() {
    return progress.get();
  }

  /**
   * Returns problems for stalled rolling updates and for those that failed on this node in the last
   * ten minutes.
   */
  public List<Problem> problems() {
    return problems.get();
  }

  /**
   * Adds metrics for the rolling updates that are in progress and those that failed on this node.
   */
  public void collect(MetricSink sink) {
    sink.gauge(
        "serf_handler_config_rollouts",
        "Number of rolling updates in progress.",
        progress().size());
    sink.counter(
        "serf_handler_config_rollouts_failed_total",
        "Number of staged versions that this node rolled back because of a failure.",
        failures.get());
  }

  /** Stops the thread. Staged versions stay in effect, and the next process resumes them. */
  @Override
  public void close() {
    worker.close();
  }
}
