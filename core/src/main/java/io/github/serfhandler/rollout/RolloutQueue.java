package io.github.serfhandler.rollout;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rolling updates for changes in configuration sources one at a time, because two
 * concurrent updates could restart more instances of a service than a batch allows. Thread-safe;
 * its thread is {@code rollouts}.
 *
 * <p>Only the latest update of a key is kept. If a new update arrives during a rolling update of
 * that key, the nodes roll back, and then the new update is rolled out.
 *
 * <p>Changes to one product that arrive together are rolled out as one {@link ChangeSet}, so that
 * 50 keys cause one restart of each program rather than 50. If the set fails, each half is retried
 * separately, so that one bad value does not block the others. A {@link FailureMarker} records each
 * failure.
 *
 * <p>If an update ends for a reason that says nothing about its values, they stay together in the
 * queue, and their product backs off until the next change. Each attempt is compared with the time
 * before it, so a second inconclusive result means that the symptom has followed the values twice.
 *
 * <p>The back-off begins at 15 s, and doubles up to 5 minutes. After an inconclusive result, a
 * retry stops at the canary while a tenth of the requests fail or the service is down. Once that
 * outage has ended, the canary is observed for 2 minutes.
 */
public final class RolloutQueue implements AutoCloseable {
  /** Receives the outcome of an update's rollout, on the queue's thread. */
  public interface Owner {
    /**
     * Called when the update is healthy on all nodes or needs no batches. The owner must sign and
     * publish it.
     */
    void succeeded(Update update) throws InterruptedException;

    /** Called when the update cannot be published, or not yet. */
    void ended(Update update, FailureKind how, String reason) throws InterruptedException;
  }

  /** A content that has failed and is not retried. */
  private record Failed(Update update, String reason) {}

  /** An update that is queued or being rolled out. */
  private record QueuedUpdate(Update update, boolean isFirst, Owner owner) {
    /** Returns whether both updates can be in the same change set. */
    boolean fits(QueuedUpdate other) {
      return update.key().product().equals(other.update.key().product())
          && isFirst == other.isFirst;
    }
  }

  /** The back-off of a product. */
  private static final class Retry {
    final Backoff pauses = new Backoff(Duration.ofSeconds(15), Duration.ofMinutes(5));
    long due;
    List<QueuedUpdate> inconclusive = List.of();
  }

  /** A rolling update in progress, for one or more updates. */
  private record Running(List<QueuedUpdate> wanted, RolloutCoordinator coordinator) {}

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.rollout");

  /** Maximum total content size of a change set if nodes can fetch it from this node. */
  private static final int MAX_BYTES = 256 * 1024;

  /** Maximum total content size of a change set if it must fit into a message. */
  private static final int MAX_MESSAGE_BYTES = 350;

  private final RolloutCoordinator.Host host;
  private final RolloutCoordinator.Options options;
  private final Duration debounce;
  private final Replica replica;
  private final WorkerThread worker;

  @GuardedBy("this")
  private final Map<Key, QueuedUpdate> waiting = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Map<Key, Failed> failed = new HashMap<>();

  @GuardedBy("this")
  private final Map<String, Retry> retries = new HashMap<>();

  /** When the oldest queued update arrived. */
  @GuardedBy("this")
  private long waitingSince;

  /**
   * The halves of failed change sets, in the order of their retry. They take precedence over all
   * other updates.
   */
  @GuardedBy("this")
  private final Deque<List<QueuedUpdate>> halves = new ArrayDeque<>();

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
      Replica replica) {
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
   * Queues an update for a rolling update, replacing any earlier update of the same key.
   *
   * @param isFirst see {@link Rollout#ofSource}
   */
  public void add(Update update, boolean isFirst, Owner owner) {
    synchronized (this) {
      QueuedUpdate last = waiting.get(update.key());
      if (last != null && isSame(last.update, update)) {
        return;
      }
      failed.remove(update.key());
      retries.remove(update.key().product());
      waitingSince = waiting.isEmpty() ? host.nanoTime() : waitingSince;
      waiting.put(update.key(), new QueuedUpdate(update, isFirst, owner));
    }
    worker.signal();
  }

  /** Returns why the content of an update is not retried; empty if it has not failed. */
  public synchronized Optional<String> failure(Update update) {
    return Optional.ofNullable(failed.get(update.key()))
        .filter(last -> isSame(last.update, update))
        .map(Failed::reason);
  }

  /**
   * Removes a key's update from the queue, and aborts its rolling update if that is in progress.
   */
  public void remove(Key key) {
    QueuedUpdate removed;
    synchronized (this) {
      failed.remove(key);
      removed = waiting.remove(key);
    }
    if (removed != null) {
      worker.signal();
    }
  }

  /** Returns whether two updates have the same content, regardless of their version numbers. */
  private static boolean isSame(Update one, Update other) {
    return one.version().hasContentOf(other.version()) && one.order().equals(other.order());
  }

  private synchronized boolean isWanted(QueuedUpdate wanted) {
    return wanted.equals(waiting.get(wanted.update.key()));
  }

  private synchronized boolean areWanted(List<QueuedUpdate> all) {
    return all.stream().allMatch(this::isWanted);
  }

  private synchronized boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Returns how long to wait for more changes or a back-off before the next rollout. */
  private synchronized long gathering() {
    long debounced = waitingSince + debounce.toNanos() - host.nanoTime();
    return waiting.values().stream()
        .mapToLong(one -> Math.max(debounced, backoff(one)))
        .min()
        .orElse(0);
  }

  private synchronized long backoff(QueuedUpdate wanted) {
    Retry retry = retries.get(wanted.update.key().product());
    return retry == null ? 0 : retry.due - host.nanoTime();
  }

  private boolean isNew(QueuedUpdate wanted) throws InterruptedException {
    return replica.store().newest(wanted.update.key()).map(Version::deleted).orElse(true);
  }

  /**
   * Returns the remaining updates of the next half of a failed set, or all queued updates if there
   * is no such half.
   */
  @GuardedBy("this")
  // Compared by identity, so that an update which was added again waits behind the others.
  @SuppressWarnings("ReferenceEquality")
  private Collection<QueuedUpdate> candidates() {
    for (Iterator<List<QueuedUpdate>> all = halves.iterator(); all.hasNext(); ) {
      List<QueuedUpdate> left = new ArrayList<>();
      for (QueuedUpdate wanted : all.next()) {
        if (waiting.get(wanted.update.key()) == wanted) {
          left.add(wanted);
        }
      }
      if (left.isEmpty()) {
        all.remove();
      } else if (backoff(left.get(0)) <= 0) {
        return left;
      }
    }
    return waiting.values().stream().filter(one -> backoff(one) <= 0).toList();
  }

  /** Returns the first update and those that can share a change set with it. */
  private synchronized List<QueuedUpdate> next(int maxBytes) throws InterruptedException {
    List<QueuedUpdate> next = new ArrayList<>();
    int bytes = 0;
    for (QueuedUpdate wanted : candidates()) {
      if (FailureMarker.find(replica, changeSet(List.of(wanted))).isPresent()) {
        return List.of(wanted); // It must not reach a node again as part of a set.
      }
      // New keys are kept apart because they may not need batches.
      if (next.isEmpty() || (wanted.fits(next.get(0)) && isNew(wanted) == isNew(next.get(0)))) {
        bytes += wanted.update.key().name().length() + wanted.update.fileBytes().length;
        if (next.size() == ChangeSet.MAX_KEYS || (!next.isEmpty() && bytes > maxBytes)) {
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
    List<QueuedUpdate> next = next(servesPeers ? MAX_BYTES : MAX_MESSAGE_BYTES);
    Set<Key> elsewhere =
        replica.progress().stream()
            .filter(other -> !other.from().equals(agent.agentName()))
            .map(RolloutProgress::key)
            .collect(Collectors.toSet());
    List<QueuedUpdate> free = new ArrayList<>();
    NextVersion version = NextVersion.FIRST;
    long base = 0;
    for (QueuedUpdate one : next) {
      Key key = one.update.key();
      Optional<Entry> newest = replica.store().entry(key);
      boolean isPublished = newest.filter(entry -> entry.hasContentOf(one.update)).isPresent();
      if (!isPublished && !elsewhere.contains(key)) {
        free.add(one);
        base += newest.map(entry -> entry.version().number()).orElse(-1L);
        version =
            version
                .atLeast(NextVersion.of(replica, key).rollingNumber())
                .atLeast(one.update.version().number());
      } else if (remove(one)) {
        one.owner.ended(one.update, FailureKind.BUSY, "");
      }
    }
    if (free.isEmpty()) {
      return null;
    }
    Optional<FailureMarker> verdict = FailureMarker.find(replica, changeSet(free));
    isMarked = verdict.isPresent();
    Update update =
        changeSet(free)
            .asUpdate(verdict.map(FailureMarker::number).orElse(version.rollingNumber()));
    RolloutCoordinator coordinator =
        RolloutCoordinator.ofSource(host, options, update, free.get(0).isFirst);
    coordinator.follow(base);
    coordinator.needsRecovery = wasInconclusive(free);
    // The previous coordinator may have stopped during the rollback.
    verdict.ifPresent(known -> coordinator.rollout().failAgain(known.reason()));
    return new Running(free, coordinator);
  }

  private static ChangeSet changeSet(List<QueuedUpdate> updates) {
    return new ChangeSet(updates.stream().map(QueuedUpdate::update).toList());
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
                Names.of(now.wanted.stream().map(one -> one.update.key().toString()).toList()),
                text);
    LOG.log(Level.WARNING, Incident.fallback(ProblemCode.ROLLOUT_UNVERIFIED, summary, summary));
  }

  private synchronized boolean remove(QueuedUpdate wanted) {
    return waiting.remove(wanted.update.key(), wanted);
  }

  private synchronized boolean wasInconclusive(List<QueuedUpdate> set) {
    Retry retry = retries.get(set.get(0).update.key().product());
    return retry != null && retry.inconclusive.equals(set);
  }

  private static Optional<FailureKind> outcome(Running now) {
    boolean isRepeated = now.coordinator.needsRecovery;
    return now.coordinator
        .rollout()
        .end()
        .map(how -> how == FailureKind.INCONCLUSIVE && isRepeated ? FailureKind.FAILED : how);
  }

  private synchronized void backOff(Running now, FailureKind how) {
    Retry retry =
        retries.computeIfAbsent(now.coordinator.update().key().product(), first -> new Retry());
    retry.due = host.nanoTime() + retry.pauses.next().toNanos();
    retry.inconclusive = how == FailureKind.INCONCLUSIVE ? now.wanted : retry.inconclusive;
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
    long number = now.coordinator.update().version().number();
    for (QueuedUpdate wanted : now.wanted) {
      boolean unused = remove(wanted);
      // Publish even if the source has a newer value by now.
      wanted.owner.succeeded(wanted.update.withNumber(number));
    }
    withdraw(now.coordinator);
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
        backOff(now, how);
        for (QueuedUpdate wanted : now.wanted) {
          wanted.owner.ended(wanted.update, how, reason + "; retrying");
        }
      }
    } else if (now.wanted.size() > 1 && how != FailureKind.BUSY) {
      halve(now.wanted);
    } else {
      long number = now.coordinator.update().version().number();
      for (QueuedUpdate wanted : now.wanted) {
        if (remove(wanted)) {
          notifyEnded(wanted.owner, wanted.update.withNumber(number), how, reason);
        }
      }
    }
    withdraw(now.coordinator);
  }

  private void notifyEnded(Owner owner, Update update, FailureKind how, String reason)
      throws InterruptedException {
    if (how == FailureKind.FAILED) {
      synchronized (this) {
        failed.put(update.key(), new Failed(update, reason));
      }
    }
    owner.ended(update, how, reason);
  }

  private synchronized void halve(List<QueuedUpdate> set) {
    // Only split the set if the source has not changed its values in the meantime.
    if (areWanted(set)) {
      halves.addFirst(set.subList(set.size() / 2, set.size()));
      halves.addFirst(set.subList(0, set.size() / 2));
    }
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
