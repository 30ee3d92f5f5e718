package io.github.serfhandler.rollout;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.rollout.Backlog.Item;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rolling updates for changes in configuration sources one at a time, because two
 * concurrent updates could restart more instances of a service than a batch allows. Thread-safe:
 * the sources replace the immutable {@link Backlog}, and all other state belongs to the worker.
 *
 * <p>Only the latest update of a key is kept. If a new update arrives during a rolling update of
 * that key, the nodes roll back, and then the new update is rolled out.
 *
 * <p>Changes to one product that arrive together are rolled out as one {@link CombinedUpdate}, so
 * that 50 keys cause one restart of each program rather than 50. If the set fails, each half is
 * retried separately, so that one bad value does not block the others. A {@link FailureMarker}
 * records each failure.
 *
 * <p>If an update ends for a reason that says nothing about its values, the {@link RolloutPlan} has
 * it retried. Each attempt is compared with the time before it, so a second inconclusive result
 * means that the symptom has followed the values twice. After an inconclusive result, a retry stops
 * at the canary while a tenth of the requests fail or the service is down. Once that outage has
 * ended, the canary is observed for 2 minutes.
 */
public final class RolloutQueue implements AutoCloseable {
  /** Receives the outcome of an update's rollout, on the queue's thread. */
  public interface Owner {
    /**
     * Called when updates are healthy on all nodes or need no batches. The owner must sign them,
     * and publish them as one change set.
     */
    void succeeded(List<Update> updates) throws InterruptedException;

    /** Called when the update cannot be published, or not yet. */
    void ended(Update update, FailureKind how, String reason) throws InterruptedException;
  }

  /** A rolling update in progress, for one or more updates. */
  private record Running(List<Item> wanted, RolloutCoordinator coordinator) {}

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.rollout");

  /** Maximum total content size of a change set if it must fit into a message. */
  private static final int MAX_MESSAGE_BYTES = 350;

  private final RolloutCoordinator.Host host;
  private final RolloutCoordinator.Options options;
  private final Duration debounce;
  private final LocalReplica replica;
  private final WorkerThread worker;

  private final AtomicReference<Backlog> backlog = new AtomicReference<>(Backlog.EMPTY);
  private final RolloutPlan plan = new RolloutPlan();

  /** Only the queue's thread changes it. */
  private volatile @Nullable Running running;

  /** When the next message is due. */
  private long due;

  /** Whether the failure of the running update has a {@link FailureMarker}. */
  private boolean isMarked;

  /**
   * Creates an empty queue. The thread is not started.
   *
   * @param debounce how long the first change waits for others, which a source may report singly
   */
  public RolloutQueue(
      Scheduler scheduler,
      RolloutCoordinator.Host host,
      RolloutCoordinator.Options options,
      Duration debounce,
      LocalReplica replica) {
    this.worker = scheduler.worker(Activity.ROLLOUTS);
    this.host = host;
    this.options = options;
    this.debounce = debounce;
    this.replica = replica;
  }

  /** Starts the thread. */
  public void start(System.Logger log) {
    worker.start(this::step, log);
  }

  /**
   * Queues updates for one rolling update, replacing any earlier updates of the same keys.
   *
   * @param isFirst see {@link Rollout#ofSource}
   */
  public void add(List<Update> updates, boolean isFirst, Owner owner) {
    backlog.updateAndGet(last -> last.with(updates, isFirst, owner, host.nanoTime()));
    worker.signal();
  }

  /** Returns whether the deletion of a key is queued. */
  public boolean deletes(Key key) {
    return backlog().deletes(key);
  }

  /** Returns why the content of an update is not retried; empty if it has not failed. */
  public Optional<String> failure(Update update) {
    return backlog().failure(update);
  }

  /**
   * Removes a key's update from the queue, and aborts its rolling update if that is in progress.
   */
  public void remove(Key key) {
    if (!backlog.getAndUpdate(last -> last.without(key)).items().isEmpty()) {
      worker.signal();
    }
  }

  private Backlog backlog() {
    return Objects.requireNonNull(backlog.get());
  }

  private boolean areWanted(List<Item> all) {
    return backlog().containsAll(all);
  }

  private boolean isEmpty() {
    return backlog().items().isEmpty();
  }

  /** Returns how long to wait for more changes or a back-off before the next rollout. */
  private long gathering() {
    Backlog waiting = backlog();
    plan.update(waiting);
    long now = host.nanoTime();
    long debounced = waiting.since + debounce.toNanos() - now;
    return waiting.items().stream()
        .mapToLong(one -> Math.max(debounced, plan.backoff(one, now)))
        .min()
        .orElse(0);
  }

  /** Returns the first update and those that can share a change set with it. */
  private List<Item> next(int maxBytes) throws InterruptedException {
    List<Item> next = new ArrayList<>();
    int bytes = 0;
    Backlog waiting = backlog();
    plan.update(waiting);
    for (Item wanted : plan.candidates(waiting, host.nanoTime())) {
      if (FailureMarker.find(replica, changeSet(List.of(wanted))).isPresent()) {
        return List.of(wanted); // It must not reach a node again as part of a set.
      }
      if (next.isEmpty() || wanted.fits(next.get(0))) {
        bytes += CombinedUpdate.size(wanted.update());
        if (next.size() == CombinedUpdate.MAX_KEYS || (!next.isEmpty() && bytes > maxBytes)) {
          LOG.log(
              Level.WARNING,
              ChangeSet.split(
                  "a change of " + wanted.update().key().product(),
                  "it exceeds the %d keys or %d bytes of one rolling update"
                      .formatted(CombinedUpdate.MAX_KEYS, maxBytes)));
          return next;
        }
        next.add(wanted);
      }
    }
    return next;
  }

  /**
   * Sends the next message if it is due. Only the queue's thread may call this, or a test that has
   * not started the thread.
   *
   * @return the nanoseconds until the next call
   */
  public long step() throws InterruptedException {
    long early = due - host.nanoTime();
    if (running != null && early > 0) {
      return early; // The thread was woken early because another key was added.
    }
    long gathering = running == null ? gathering() : 0;
    if (gathering > 0) {
      return gathering;
    }
    Duration pause;
    try {
      pause = coordinator();
    } catch (SerfException e) { // The Serf agent may be restarting. The nodes wait for two minutes.
      pause = Rollout.ROUND;
    }
    due = host.nanoTime() + pause.toNanos();
    return running == null && isEmpty() ? WorkerThread.NEVER : pause.toNanos();
  }

  private Duration coordinator() throws InterruptedException {
    running = running == null && !isEmpty() ? begin() : running;
    Running now = running;
    if (now == null) {
      return Duration.ZERO;
    }
    if (!areWanted(now.wanted)) {
      now.coordinator.fail("the value in the configuration source has changed again");
    }
    try {
      Optional<Duration> pause = now.coordinator.step();
      if (!isMarked && outcome(now).orElse(null) == FailureKind.FAILED) {
        mark(now);
      }
      if (pause.isEmpty()) {
        end(now);
      }
      return pause.orElse(Duration.ZERO);
    } catch (TooLongException | RejectedException | StoreException e) {
      end(now, FailureKind.REJECTED, String.valueOf(e.getMessage()));
      return Duration.ZERO;
    }
  }

  /**
   * Starts the next rolling update. Returns null if another node is coordinating or has already
   * published each of its keys.
   */
  private @Nullable Running begin() throws InterruptedException {
    AgentStats agent = host.stats();
    boolean servesPeers = agent.tags().containsKey(Publisher.PEER_TAG);
    List<Item> next = next(servesPeers ? CombinedUpdate.MAX_BYTES : MAX_MESSAGE_BYTES);
    Set<Key> elsewhere =
        replica.progress().stream()
            .filter(other -> !other.from().equals(agent.agentName()))
            .map(RolloutProgress::key)
            .collect(Collectors.toSet());
    List<Item> free = new ArrayList<>();
    List<Item> busy = new ArrayList<>();
    NextVersion version = NextVersion.FIRST;
    long base = 0;
    for (Item one : next) {
      Key key = one.update().key();
      Optional<Entry> newest = replica.store().entry(key);
      boolean isPublished = newest.filter(entry -> entry.hasContentOf(one.update())).isPresent();
      if (!isPublished && !elsewhere.contains(key)) {
        free.add(one);
        base += newest.map(entry -> entry.version().number()).orElse(-1L);
        version =
            version
                .atLeast(NextVersion.of(replica, key).rollingNumber())
                .atLeast(one.update().version().number());
      } else {
        busy.add(one);
      }
    }
    for (Item one : remove(busy)) {
      one.owner().ended(one.update(), FailureKind.BUSY, "");
    }
    if (free.stream().allMatch(one -> one.update().isDeletion())) {
      publish(free, version.number()); // Deletions without a changed value need no batches.
      return null;
    }
    Optional<FailureMarker> verdict = FailureMarker.find(replica, changeSet(free));
    isMarked = verdict.isPresent();
    Update update =
        changeSet(free)
            .asUpdate(verdict.map(FailureMarker::number).orElse(version.rollingNumber()));
    RolloutCoordinator coordinator =
        RolloutCoordinator.ofSource(host, options, update, free.get(0).isFirst());
    coordinator.follow(base);
    coordinator.needsRecovery = plan.wasInconclusive(free);
    // The previous coordinator may have stopped during the rollback.
    verdict.ifPresent(coordinator.rollout()::recall);
    return new Running(free, coordinator);
  }

  private static CombinedUpdate changeSet(List<Item> updates) {
    return new CombinedUpdate(updates.stream().map(Item::update).toList());
  }

  /** Stores and publishes the verdict before the rollback, during which this process may stop. */
  private void mark(Running now) throws InterruptedException {
    isMarked = true;
    Update failed = now.coordinator.update();
    try {
      Update marker =
          new FailureMarker(
                  failed.version().number(), now.coordinator.rollout().failure().orElseThrow())
              .asUpdate(replica, changeSet(now.wanted));
      Update signed = options.signer().map(signer -> signer.sign(marker)).orElse(marker);
      var unused = replica.apply(signed, "event");
      host.publish(signed);
    } catch (TooLongException | SerfException e) {
      LOG.log(
          Level.INFO,
          "other nodes learn of the failure of %s by anti-entropy: %s"
              .formatted(failed, e.getMessage()));
    } catch (RejectedException | StoreException e) {
      warn(now, "its failure cannot be saved, so a restart would retry it: " + e.getMessage());
    }
  }

  private static void warn(Running now, String text) {
    String summary =
        "rolling update of %s: %s"
            .formatted(
                Names.of(now.wanted.stream().map(one -> one.update().key().toString()).toList()),
                text);
    LOG.log(Level.WARNING, Incident.fallback(ProblemCode.ROLLOUT_UNVERIFIED, summary, summary));
  }

  /** Removes updates, and returns those that their source had not replaced. */
  @CanIgnoreReturnValue
  private List<Item> remove(List<Item> set) {
    Backlog before = backlog.getAndUpdate(last -> last.without(set));
    return set.stream().filter(before::contains).toList();
  }

  private static Optional<FailureKind> outcome(Running now) {
    boolean isRepeated = now.coordinator.needsRecovery;
    return now.coordinator
        .rollout()
        .failureKind()
        .map(how -> how == FailureKind.INCONCLUSIVE && isRepeated ? FailureKind.FAILED : how);
  }

  private void end(Running now) throws InterruptedException {
    Optional<FailureKind> how = outcome(now);
    if (how.isPresent()) {
      end(now, how.get(), now.coordinator.rollout().failure().orElse(""));
      return;
    }
    running = null;
    if (!now.coordinator.rollout().stagedNodes().isEmpty()) {
      now.coordinator.verification().gaps().forEach(gap -> warn(now, gap));
    }
    publish(now.wanted, now.coordinator.update().version().number());
    withdraw(now.coordinator);
  }

  private void publish(List<Item> set, long number) throws InterruptedException {
    Map<Owner, List<Update>> owners = new LinkedHashMap<>();
    remove(set); // Publish even if the source has a newer value by now.
    for (Item wanted : set) {
      owners
          .computeIfAbsent(wanted.owner(), any -> new ArrayList<>())
          .add(wanted.update().withNumber(number));
    }
    for (Map.Entry<Owner, List<Update>> owner : owners.entrySet()) {
      owner.getKey().succeeded(owner.getValue());
    }
  }

  /** Stops offering the content, which the nodes either have by now or do not need. */
  private void withdraw(RolloutCoordinator coordinator) throws InterruptedException {
    if (coordinator.isOffered()) {
      try {
        replica.store().withdraw(coordinator.update().key());
      } catch (StoreException e) {
        return; // The next offer of the key replaces it.
      }
    }
  }

  private void end(Running now, FailureKind how, String reason) throws InterruptedException {
    running = null;
    now.coordinator.stopCommand();
    if (how == FailureKind.NOT_NOW || how == FailureKind.INCONCLUSIVE) {
      if (areWanted(now.wanted)) {
        plan.backOff(now.wanted, how == FailureKind.INCONCLUSIVE, backlog(), host.nanoTime());
        for (Item wanted : now.wanted) {
          wanted.owner().ended(wanted.update(), how, reason + "; retrying");
        }
      }
    } else if (now.wanted.size() > 1 && how != FailureKind.BUSY) {
      if (areWanted(now.wanted)) {
        plan.halve(now.wanted);
      }
    } else {
      Backlog before =
          backlog.getAndUpdate(last ->
              how == FailureKind.FAILED
                  ? last.withFailure(now.wanted.get(0), reason)
                  : last.without(now.wanted));
      long number = now.coordinator.update().version().number();
      for (Item wanted : now.wanted) {
        if (before.contains(wanted)) {
          wanted.owner().ended(wanted.update().withNumber(number), how, reason);
        }
      }
    }
    withdraw(now.coordinator);
  }

  /**
   * Stops the thread. The nodes keep a staged version for two minutes, during which the next
   * process, or another node that syncs from the source, can resume the rolling update.
   */
  @Override
  public void close() {
    worker.close();
    Optional.ofNullable(running).ifPresent(now -> now.coordinator.stopCommand());
  }
}
