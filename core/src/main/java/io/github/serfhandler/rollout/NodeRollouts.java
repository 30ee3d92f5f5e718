package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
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
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.MetricSink;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The participant side of all rolling updates on this node: responds to batch queries, stages
 * versions and rolls them back. Thread-safe, because a {@link Loop} owns the state. It checks every
 * second whether each staged version is healthy and whether its publisher is still sending queries.
 * That check needs neither the Serf agent nor other nodes, and never waits for a rule's program.
 *
 * <p>The keys of a {@link CombinedUpdate} are staged and rolled back in one transaction, and share
 * one observation of their effects.
 */
public final class NodeRollouts implements Replica.Rollouts, AutoCloseable {
  private static final long STEP_NANOS = Duration.ofSeconds(1).toNanos();

  /**
   * Maximum number of tracked keys, since a member can name any key. Keys without a staged version
   * are evicted first.
   */
  private static final int MAX_KEYS = 2 * CombinedUpdate.MAX_KEYS;

  /** How long fetched content is kept after the last message about it. */
  private static final long KEEP_NANOS = RolloutParticipant.PUBLISHER_TIMEOUT.toNanos();

  private final Scheduler scheduler;
  private final LocalReplica replica;
  private final NodeEffects effects;
  private final long stagesFrom;
  private final Logger log;
  private final Loop loop;

  private final Map<Key, KeyRollout> keys = new HashMap<>();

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
      Scheduler scheduler,
      LocalReplica replica,
      NodeEffects effects,
      Duration stagingDelay,
      Logger log)
      throws InterruptedException {
    this.scheduler = scheduler;
    this.loop = scheduler.loop(Activity.NODE_ROLLOUTS, log);
    this.replica = replica;
    this.effects = effects;
    this.stagesFrom = scheduler.nanoTime() + stagingDelay.toNanos();
    this.log = log;
    Map<Key, StagedVersion> staged = replica.store().staged();
    Map<List<?>, List<Key>> sets = new LinkedHashMap<>();
    staged.forEach((key, one) ->
        sets.computeIfAbsent(
                List.of(key.product(), one.version().number(), one.batch()),
                any -> new ArrayList<>())
            .add(key));
    sets.values().forEach(set -> restore(set, staged));
    // Roll back before files are rendered from the version and programs are started with them.
    for (KeyRollout known : keys.values()) {
      RolloutParticipant participant = known.participant;
      if (participant.due(scheduler.nanoTime()) == Action.ROLL_BACK) {
        rollBack(known, participant.reason(), "");
      }
    }
    // Content left behind by an earlier process or by a command.
    for (Key key : replica.store().offered()) {
      rollout(key).offeredAt = scheduler.nanoTime();
    }
  }

  /** Starts the loop. */
  public void start() {
    loop.start(this::step);
  }

  private void restore(List<Key> set, Map<Key, StagedVersion> staged) {
    long now = scheduler.nanoTime();
    long touched = set.stream().mapToLong(replica.store()::stagedTouchMillis).max().orElseThrow();
    long silent = Math.max(0, scheduler.clock().millis() - touched);
    NodeEffects.Change change = null;
    for (KeyRollout known : named(set)) {
      StagedVersion version = Objects.requireNonNull(staged.get(known.key));
      known.heardAt = now - Duration.ofMillis(silent).toNanos();
      known.participant.restore(version, known.heardAt, now);
      if (known.participant.isStaged() || known.participant.isRollingBack(now)) {
        change = change == null ? effects.resume(set, version) : change;
        known.change = change;
        replica.store().readers().track(known.key);
      }
    }
  }

  /** Returns the states of the keys of one update, of which the first reports for all. */
  private List<KeyRollout> named(List<Key> set) {
    List<KeyRollout> all = new ArrayList<>();
    for (Key key : set) {
      KeyRollout known = rollout(key);
      known.subject = all.isEmpty() ? Names.of(set) : "";
      all.add(known);
    }
    return all;
  }

  @Override
  public byte[] answer(byte[] payload, String self) throws InterruptedException {
    BatchQuery.Signed message = BatchQuery.parse(payload);
    BatchQuery query = message.query();
    replica.checkBatch(query.key(), query.version(), query.signedText(), message.signature());
    try {
      Outcome outcome =
          loop.call(() -> {
            boolean isFull = keys.size() >= MAX_KEYS;
            keys.values().removeIf(one -> isFull && one.participant.stagedVersion() == null);
            return answer(message, self);
          });
      if (!outcome.unvalidated.isEmpty()) {
        outcome = validateAndAnswer(outcome.unvalidated, message, self);
      }
      return outcome.response == null ? new byte[0] : outcome.response.payload();
    } catch (RejectedExecutionException e) {
      return new byte[0]; // The daemon is reloading or stopping, and the publisher asks again.
    }
  }

  /**
   * The result of a query.
   *
   * @param response null if none is needed, or none is possible yet
   * @param unvalidated the parts that must pass the rules before the query can be handled
   */
  private record Outcome(@Nullable BatchResponse response, List<BatchQuery> unvalidated) {
    Outcome(@Nullable BatchResponse response) {
      this(response, List.of());
    }
  }

  /** Runs the rules on the calling thread, because their programs can take minutes. */
  private Outcome validateAndAnswer(List<BatchQuery> parts, BatchQuery.Signed message, String self)
      throws InterruptedException {
    Map<Key, String> rejections = new HashMap<>();
    for (BatchQuery part : parts) {
      replica.rejection(part.update()).ifPresent(reason -> rejections.put(part.key(), reason));
    }
    return loop.call(() -> {
      for (BatchQuery part : parts) {
        rollout(part.key()).validated(part, rejections.getOrDefault(part.key(), ""));
      }
      return answer(message, self);
    });
  }

  private KeyRollout rollout(Key key) {
    return keys.computeIfAbsent(key, KeyRollout::new);
  }

  /** Sets the receiver of sentences for the history. It must not block. */
  public void onChange(BiConsumer<Key, String> receiver) {
    history = receiver;
  }

  /**
   * Returns one query for each key; empty if this node lacks the content of a multi-key query. Only
   * some messages carry the content, so the node keeps it until the publisher goes silent.
   */
  private List<BatchQuery> parts(BatchQuery query) throws InterruptedException {
    if (!CombinedUpdate.isMultiKey(query.key())) {
      return List.of(query);
    }
    KeyRollout set = rollout(query.key());
    set.offeredAt = scheduler.nanoTime();
    KeyRollout.Parts parts = set.parts;
    if (parts == null || !parts.version().equals(query.version())) {
      Optional<JsonObject> kept = replica.store().content(query.key(), query.version());
      if (kept.isEmpty() && query.content().isEmpty()) {
        return List.of();
      }
      Update update = kept.map(query::withContent).orElse(query).update();
      parts = new KeyRollout.Parts(query.version(), CombinedUpdate.of(update).updates());
      replica.store().offer(update);
      set.parts = parts;
      set.fetchProblem = "";
    }
    return parts.updates().stream().map(query::about).toList();
  }

  /** A query about one key, with what this node knows of that key. */
  private record Part(BatchQuery query, KeyRollout known, @Nullable Version published) {}

  /** Handles a query for each of its keys, and combines the responses. */
  private Outcome answer(BatchQuery.Signed message, String self) throws InterruptedException {
    BatchQuery query = message.query();
    List<BatchQuery> queries = parts(query);
    List<Key> set = queries.stream().map(BatchQuery::key).toList();
    Set<Key> together = Set.copyOf(set);
    // The node comes earlier in the update order if it can verify a change of one of the keys.
    String position =
        Window.position(
            self, query.key(), effects.canVerify(together, replica.store().readers()::isWatched));
    if (queries.isEmpty()) { // This node has none of the versions.
      return new Outcome(
          query.mustFetchContent()
              ? fetch(rollout(query.key()), query, position)
              : unstaged(State.READY, position, ""));
    }
    if (!query.version().deleted()) { // An abort names only one key of a set.
      List<KeyRollout> unused = named(set);
    }
    Object lastWrite = replica.store().lastWrite(query.key().product());
    long ended = RollbackMarker.last(replica.store(), query.key(), query.version());
    long sum = 0;
    List<Part> parts = new ArrayList<>();
    for (BatchQuery one : queries) {
      KeyRollout known = rollout(one.key());
      known.recordPhase(one, message.note(), history);
      KeyRollout.Stored stored = known.read(replica.store(), lastWrite);
      ended = Math.max(ended, stored.ended());
      sum += stored.published() == null ? -1 : stored.published().number();
      parts.add(new Part(one, known, stored.published()));
    }
    if (!query.window().isRollback() && sum > message.base()) {
      String reason = "another publisher has published a version in the meantime";
      return new Outcome(unstaged(State.OTHER, position, reason));
    }
    for (Part part : parts) {
      part.known.participant.ended(ended);
    }
    boolean isKnown =
        parts.stream()
            .allMatch(part ->
                part.known.participant.isStaged()
                    || part.known.participant.hasFailed(part.query.version()));
    String other = isKnown ? "" : other(queries.get(0), together);
    return other.isEmpty()
        ? prepare(parts, position)
        : new Outcome(unstaged(State.BUSY, position, other));
  }

  /** Handles the parts of a query once their content is here and has been validated. */
  private Outcome prepare(List<Part> received, String position) throws InterruptedException {
    long now = scheduler.nanoTime();
    List<Part> parts = new ArrayList<>();
    for (Part part : received) {
      KeyRollout known = part.known;
      BatchQuery query = part.query;
      known.progress = query.updatedNodes() > 0 ? query.progress() : null;
      known.heardAt = now;
      if (query.mustFetchContent()) { // Only for a single key.
        known.offeredAt = now;
        if (known.participant.needsContent(query, part.published)) {
          Optional<JsonObject> content = replica.store().content(query.key(), query.version());
          if (content.isEmpty()) {
            return new Outcome(withDrained(fetch(known, query, position)));
          }
          known.fetchProblem = "";
          query = query.withContent(content.get());
        }
      }
      parts.add(new Part(query, known, part.published));
    }
    List<BatchQuery> unvalidated =
        parts.stream()
            .filter(one -> one.known.needsValidation(one.query))
            .map(Part::query)
            .toList();
    return new Outcome(unvalidated.isEmpty() ? handle(parts, position) : null, unvalidated);
  }

  private @Nullable BatchResponse handle(List<Part> parts, String position)
      throws InterruptedException {
    long now = scheduler.nanoTime();
    List<Part> taken = new ArrayList<>();
    List<KeyRollout> rolledBack = new ArrayList<>();
    for (Part part : parts) {
      String rejection = part.known.rejection(part.query);
      switch (part.known.participant.onQuery(
          part.query, part.published, position, rejection, now)) {
        case TAKE -> taken.add(part);
        case ROLL_BACK -> rolledBack.add(part.known);
        case NONE -> {}
      }
    }
    if (!rolledBack.isEmpty()) {
      rollBack(stagedWith(rolledBack.get(0)), rolledBack.get(0));
    }
    if (!taken.isEmpty() && replica.requiresSignature() && now - stagesFrom < 0) {
      String reason = "the node has just started and is still syncing with other nodes";
      return unstaged(State.FETCHING, position, reason);
    }
    // Applications must not get a part of the set.
    BatchResponse before = taken.isEmpty() || taken.size() == parts.size() ? null : response(parts);
    if (!taken.isEmpty()
        && (before == null || Set.of(State.READY, State.LENT).contains(before.state()))) {
      stage(taken);
    }
    parts.stream()
        .filter(part -> part.known.participant.isStaged())
        .findFirst()
        .ifPresent(part -> replica.store().touchStaged(part.known.key));
    return response(parts);
  }

  private @Nullable BatchResponse response(List<Part> parts) {
    long now = scheduler.nanoTime();
    Map<String, BatchResponse> answers = new TreeMap<>();
    for (Part part : parts) {
      KeyRollout known = part.known;
      BatchResponse answer = known.participant.answer(part.query, part.published, now);
      if (answer == null) {
        continue;
      }
      // New keys from a source may be published in quick succession, so they do not block others.
      if (isInitialQuery(part.query) && answer.state() == State.READY && !answer.isNew()) {
        known.accept(part.query.progress(), now);
      }
      // No application can be seen to use a deletion.
      if (answer.state() == State.LENT && known.change != null && !part.query.isDeletion()) {
        answer = answer.with(known.change.evidence(known.key, isDelivered(known)));
      }
      answers.put(known.key.name(), answer);
    }
    return answers.isEmpty() ? null : withDrained(BatchResponse.join(answers));
  }

  private @Nullable BatchResponse withDrained(@Nullable BatchResponse answer) {
    return answer == null ? null : answer.withDrained(effects.drained());
  }

  private boolean isDelivered(KeyRollout known) {
    StagedVersion staged = known.participant.stagedVersion();
    return staged != null && replica.store().readers().wasDelivered(known.key, staged.version());
  }

  /**
   * Returns why a rolling update must not start now; empty if it may. Concurrent updates or
   * rollbacks of two keys of one product could restart more instances of a service than one batch
   * allows.
   */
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
      Version published = other == null ? null : replica.store().newest(key).orElse(null);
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

  /** Starts fetching the content. The publisher repeats its query until the content has arrived. */
  private @Nullable BatchResponse fetch(KeyRollout known, BatchQuery query, String position) {
    replica.fetchOffered(
        query.key(),
        query.version(),
        query.from(),
        problem -> loop.post(() -> known.fetchProblem = problem));
    String problem = known.fetchProblem;
    String reason = problem.isEmpty() ? "no response from " + query.from() + " yet" : problem;
    return query.window().asks(position) ? unstaged(State.FETCHING, position, reason) : null;
  }

  private static BatchResponse unstaged(State state, String position, String reason) {
    return new BatchResponse(state, position.startsWith(Window.FIRST), 0, -1, reason);
  }

  private void stage(List<Part> parts) throws InterruptedException {
    BatchQuery query = parts.get(0).query;
    List<Key> set = parts.stream().map(part -> part.known.key).toList();
    String name = Names.of(set) + " " + query.version();
    NodeEffects.Change change = effects.before(set, Set.copyOf(query.stoppedServices()));
    set.forEach(replica.store().readers()::track);
    Map<Update, StagedVersion> updates = new LinkedHashMap<>();
    for (Part part : parts) {
      updates.put(
          part.query.update(), part.known.participant.next(part.query).after(change.baseline()));
    }
    try {
      replica.stage(updates);
      for (Part part : parts) {
        part.known.change = change;
        part.known.end = ""; // The rollback was only an experiment.
        part.known.participant.onStaged(part.query, parts.size() > 1, scheduler.nanoTime());
      }
      log.log(
          Level.INFO,
          "staged %s in batch %d of a rolling update started on %s"
              .formatted(name, query.batch(), query.from()));
    } catch (RejectedException | StoreException e) {
      set.forEach(replica.store().readers()::untrack);
      change.end(set);
      parts.forEach(part -> part.known.participant.rejected(String.valueOf(e.getMessage())));
      log.log(Level.WARNING, "cannot stage %s: %s".formatted(name, e.getMessage()));
    }
  }

  /** Returns the keys that are staged for the same update as a key, including that one. */
  private List<KeyRollout> stagedWith(KeyRollout first) {
    return keys.values().stream()
        .filter(one -> one.key.product().equals(first.key.product()))
        .filter(one -> one.participant.isStagedWith(first.participant))
        .sorted(Comparator.comparing(one -> one.key))
        .toList();
  }

  /**
   * Rolls back a key on this node's own decision, with all keys that were staged with it.
   *
   * @param service the missing or unhealthy service; may be empty
   */
  private void rollBack(KeyRollout failed, String reason, String service)
      throws InterruptedException {
    List<KeyRollout> set = stagedWith(failed);
    boolean isFault = set.size() == 1 && !failed.participant.fault().isEmpty();
    String remedy = "if you intend it to go down, add --accept=%s:stopped".formatted(service);
    String why = service.isEmpty() ? reason : BatchResponse.withRemedy(failed.key, reason, remedy);
    failed.participant.explain(why, isFault ? why : "");
    rollBack(set, failed);
  }

  /**
   * Rolls back keys together.
   *
   * @param cause the key whose reason and fault apply to all
   */
  private void rollBack(List<KeyRollout> set, KeyRollout cause) throws InterruptedException {
    List<Key> all = set.stream().map(one -> one.key).toList();
    StagedVersion staged = Objects.requireNonNull(cause.participant.stagedVersion());
    String name = Names.of(all) + " " + staged.version();
    String reason = cause.participant.reason();
    String fault = cause.participant.fault();
    try {
      cause.isFromSource = replica.store().entry(cause.key).map(Entry::isFromStore).orElse(false);
      replica.rollBack(all, fault);
      set.stream()
          .map(one -> one.change)
          .filter(Objects::nonNull)
          .distinct()
          .forEach(NodeEffects.Change::undone);
      for (KeyRollout known : set) {
        known.isFromSource = cause.isFromSource;
        known.storeProblem = "";
        known.participant.explain(reason, fault);
        known.participant.onRolledBack(scheduler.nanoTime());
        known.failure = reason;
        known.failedAt = scheduler.nanoTime();
      }
      if (!reason.isEmpty()) {
        failures.addAndGet(set.size());
        history.accept(
            cause.key,
            "%s was rolled back on this node: %s"
                .formatted(name, FailureCause.withoutOutput(reason)));
      }
      log.log(
          reason.isEmpty() ? Level.INFO : Level.WARNING,
          "rolled back %s: %s"
              .formatted(name, reason.isEmpty() ? "requested by the publisher" : reason));
    } catch (RejectedException | StoreException e) {
      // The next step tries again.
      String problem = String.valueOf(e.getMessage());
      log.log(
          problem.equals(cause.storeProblem) ? Level.DEBUG : Level.WARNING,
          "cannot roll back %s to the published version: %s; retrying"
              .formatted(Names.of(all), problem));
      cause.storeProblem = problem;
    }
  }

  /** Checks all staged versions, and returns the nanoseconds until the next call. */
  long step() throws InterruptedException {
    boolean isBusy = false;
    List<RolloutProgress> heard = new ArrayList<>();
    List<Problem> found = new ArrayList<>();
    observeAll();
    for (KeyRollout known : keys.values()) {
      if (known.offeredAt != null && scheduler.nanoTime() - known.offeredAt >= KEEP_NANOS) {
        known.offeredAt = null;
        known.parts = null;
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

  private void observeAll() throws InterruptedException {
    Map<String, Object> lastWrites = new HashMap<>(); // By product.
    Map<NodeEffects.Change, List<KeyRollout>> changes = new LinkedHashMap<>();
    for (KeyRollout known : keys.values()) {
      if (!known.isOver()) {
        Object lastWrite =
            lastWrites.computeIfAbsent(known.key.product(), replica.store()::lastWrite);
        known.forget(known.read(replica.store(), lastWrite).published(), scheduler.nanoTime());
      }
      if (known.change != null) {
        changes.computeIfAbsent(known.change, any -> new ArrayList<>()).add(known);
      }
    }
    Map<String, String> pendingWork = new HashMap<>(); // By product.
    changes.forEach((change, set) ->
        change.pendingWork().ifPresent(work -> pendingWork.put(set.get(0).key.product(), work)));
    Set<String> rolledBack = new HashSet<>(); // The pending work of these products is outdated.
    for (Map.Entry<NodeEffects.Change, List<KeyRollout>> change : changes.entrySet()) {
      List<KeyRollout> set = change.getValue();
      String product = set.get(0).key.product();
      if (!rolledBack.contains(product)) {
        Optional<String> work = Optional.ofNullable(pendingWork.get(product));
        Observation seen = change.getKey().observe(work, set.stream().anyMatch(this::isDelivered));
        if (react(set, change.getKey(), seen) == Action.ROLL_BACK) {
          rolledBack.add(product);
        }
      }
    }
  }

  private Action react(List<KeyRollout> set, NodeEffects.Change change, Observation seen)
      throws InterruptedException {
    long now = scheduler.nanoTime();
    for (KeyRollout known : set) {
      if (known.participant.observe(seen, now) == Action.ROLL_BACK) {
        rollBack(known, seen.reason(), seen.service());
        return Action.ROLL_BACK;
      } else if (known.participant.due(now) == Action.ROLL_BACK) {
        rollBack(known, known.participant.reason(), "");
        return Action.ROLL_BACK;
      }
    }
    List<Key> ended = new ArrayList<>();
    for (KeyRollout known : set) {
      boolean isOver = seen.effects() == Effects.WORK || !known.participant.isRollingBack(now);
      if (!known.participant.isStaged() && isOver) {
        known.change = null;
        replica.store().readers().untrack(known.key);
        ended.add(known.key);
      }
    }
    if (!ended.isEmpty()) {
      change.end(ended);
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

  public Input problemChanges() {
    return problems;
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

  /** Stops the loop. Staged versions stay in effect, and the next process resumes them. */
  @Override
  public void close() {
    loop.close();
  }
}
