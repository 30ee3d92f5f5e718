package io.github.serfhandler.cluster.rollout;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.rollout.Rollout.End;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Leads the rollouts for followed stores, one after the other: two at once could restart more of a
 * service than a turn may. Thread-safe; its thread is {@code rollouts}.
 *
 * <p>Only the last update of a key counts. If another one comes while a rollout of the key runs,
 * the nodes give the version back, and then the new one goes out.
 *
 * <p>Changes of a product that came together go from node to node as one {@link ChangeSet}: 50 keys
 * are one restart of each program, not 50. If that does not work, each half of them is tried by
 * itself, so that one wrong value does not hold up the others.
 */
public final class RolloutQueue implements AutoCloseable {
  /** Receives how the rollout of an update has ended, on the thread of the queue. */
  public interface Owner {
    /** The update works on all nodes, or needs no turns. It has to be signed and published. */
    void works(Update update) throws InterruptedException;

    /** The update cannot be published. */
    void ended(Update update, End how, String reason) throws InterruptedException;
  }

  /** A content that is not tried again. */
  private record Failed(Update update, String reason) {}

  /** An update that waits for its rollout, or has one. */
  private record Wanted(Update update, boolean isFirst, Owner owner) {
    /** Returns whether both can go together. */
    boolean fits(Wanted other) {
      return update.key().product().equals(other.update.key().product())
          && isFirst == other.isFirst;
    }
  }

  /** A rollout that runs, for one or several updates. */
  private record Running(List<Wanted> wanted, RolloutCoordinator lead) {}

  /** How long the first change waits for others, which a store may report one by one. */
  private static final long GATHER_NANOS = Duration.ofSeconds(1).toNanos();

  /** The size of the contents that go together if nodes can fetch them from here. */
  private static final int MAX_BYTES = 256 * 1024;

  /** The same if they have to fit into a message. */
  private static final int MAX_MESSAGE_BYTES = 350;

  private final RolloutCoordinator.Host host;
  private final RolloutCoordinator.Options options;
  private final Replica replica;
  private final WorkerThread worker = new WorkerThread();

  @GuardedBy("this")
  private final Map<Key, Wanted> waiting = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Map<Key, Failed> failed = new HashMap<>();

  /** When the first of the waiting updates came. */
  @GuardedBy("this")
  private long waitingSince;

  /** The halves of sets that did not work, the next one first. They go before all others. */
  @GuardedBy("this")
  private final Deque<List<Wanted>> halves = new ArrayDeque<>();

  /** Only for the thread of the queue. */
  private @Nullable Running running;

  /** When the next message is due. */
  private long due;

  /** Creates an empty queue without a thread. */
  public RolloutQueue(
      RolloutCoordinator.Host host, RolloutCoordinator.Options options, Replica replica) {
    this.host = host;
    this.options = options;
    this.replica = replica;
  }

  /** Starts the thread. */
  public void start(System.Logger log) {
    worker.start("rollouts", this::step, log);
  }

  /**
   * Has an update published in turns, in place of an earlier one of the key.
   *
   * @param isFirst see {@link Rollout#ofStore}
   */
  public void add(Update update, boolean isFirst, Owner owner) {
    synchronized (this) {
      Wanted last = waiting.get(update.key());
      if (last != null && isSame(last.update, update)) {
        return;
      }
      failed.remove(update.key());
      waitingSince = waiting.isEmpty() ? host.nanoTime() : waitingSince;
      waiting.put(update.key(), new Wanted(update, isFirst, owner));
    }
    worker.signal();
  }

  /** Returns why the content of an update is not tried again; empty if it may work. */
  public synchronized Optional<String> failure(Update update) {
    return Optional.ofNullable(failed.get(update.key()))
        .filter(last -> isSame(last.update, update))
        .map(Failed::reason);
  }

  /** Ends the rollout of a key, which the nodes shall not get any more. */
  public void remove(Key key) {
    Wanted removed;
    synchronized (this) {
      failed.remove(key);
      removed = waiting.remove(key);
    }
    if (removed != null) {
      worker.signal();
    }
  }

  /** Returns whether two updates bring the nodes the same content, whatever their numbers. */
  private static boolean isSame(Update one, Update other) {
    return one.version().hasContentOf(other.version()) && one.order().equals(other.order());
  }

  private synchronized boolean isWanted(Wanted wanted) {
    return wanted.equals(waiting.get(wanted.update.key()));
  }

  private synchronized boolean areWanted(List<Wanted> all) {
    return all.stream().allMatch(this::isWanted);
  }

  private synchronized boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Returns how long to wait for more changes before the next rollout. */
  private synchronized long gathering() {
    return waiting.isEmpty() ? 0 : waitingSince + GATHER_NANOS - host.nanoTime();
  }

  private boolean isNew(Wanted wanted) throws InterruptedException {
    return replica.store().newest(wanted.update.key()).map(Version::deleted).orElse(true);
  }

  /** Returns what is left of the next half; without one, all updates that wait. */
  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // What was added again waits behind the others.
  private Collection<Wanted> candidates() {
    while (!halves.isEmpty()) {
      List<Wanted> left = new ArrayList<>();
      for (Wanted wanted : halves.getFirst()) {
        if (waiting.get(wanted.update.key()) == wanted) {
          left.add(wanted);
        }
      }
      if (!left.isEmpty()) {
        return left;
      }
      halves.removeFirst();
    }
    return waiting.values();
  }

  /** Returns the first update, and those that can go from node to node with it. */
  private synchronized List<Wanted> next(int maxBytes) throws InterruptedException {
    List<Wanted> next = new ArrayList<>();
    int bytes = 0;
    for (Wanted wanted : candidates()) {
      // New keys may need no turns.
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
   * Sends the next message if it is due. Only for the thread of the queue, or a test without it.
   *
   * @return the nanoseconds until the next call
   */
  public long step() throws InterruptedException {
    long early = due - host.nanoTime();
    if (running != null && early > 0) {
      return early; // Another key was added.
    }
    long gathering = running == null ? gathering() : 0;
    if (gathering > 0) {
      return gathering;
    }
    Duration pause;
    try {
      pause = lead();
    } catch (SerfException e) { // The agent restarts, perhaps. The nodes wait for two minutes.
      pause = Rollout.ROUND;
    }
    due = host.nanoTime() + pause.toNanos();
    return running == null && isEmpty() ? WorkerThread.NEVER : pause.toNanos();
  }

  private Duration lead() throws InterruptedException {
    running = running == null && !isEmpty() ? begin() : running;
    Running now = running;
    if (now == null) {
      return Duration.ZERO;
    }
    if (!areWanted(now.wanted)) {
      now.lead.fail("the store has another value by now");
    }
    try {
      Optional<Duration> pause = now.lead.step();
      if (pause.isEmpty()) {
        end(now);
      }
      return pause.orElse(Duration.ZERO);
    } catch (TooLongException | RejectedException | StoreException e) {
      end(now, End.NOT_NOW, String.valueOf(e.getMessage()));
      return Duration.ZERO;
    }
  }

  /**
   * Starts a rollout; returns null if somebody on another node leads one of the key, or has ended
   * it by now.
   */
  private @Nullable Running begin() throws InterruptedException {
    AgentStats agent = host.stats();
    boolean servesPeers = agent.tags().containsKey(Publisher.PEER_TAG);
    List<Wanted> next = next(servesPeers ? MAX_BYTES : MAX_MESSAGE_BYTES);
    Set<Key> elsewhere =
        replica.progress().stream()
            .filter(other -> !other.from().equals(agent.agentName()))
            .map(RolloutProgress::key)
            .collect(Collectors.toSet());
    List<Wanted> free = new ArrayList<>();
    long number = 0;
    for (Wanted one : next) {
      Key key = one.update.key();
      Optional<Entry> newest = replica.store().entry(key);
      boolean isPublished = newest.filter(entry -> entry.hasContentOf(one.update)).isPresent();
      if (!isPublished && !elsewhere.contains(key)) {
        free.add(one);
        long least = newest.map(entry -> entry.version().number() + 1).orElse(0L);
        number = Math.max(number, Math.max(least, one.update.version().number()));
      } else if (remove(one)) {
        one.owner.ended(one.update, End.BUSY, "");
      }
    }
    if (free.isEmpty()) {
      return null;
    }
    Update update = new ChangeSet(free.stream().map(Wanted::update).toList()).asUpdate(number);
    return new Running(
        free,
        RolloutCoordinator.ofStore(
            host, options, RolloutEnd.above(replica.store(), update), free.get(0).isFirst));
  }

  private synchronized boolean remove(Wanted wanted) {
    return waiting.remove(wanted.update.key(), wanted);
  }

  private void end(Running now) throws InterruptedException {
    Optional<End> how = now.lead.rollout().end();
    if (how.isPresent()) {
      end(now, how.get(), now.lead.rollout().failure().orElse(""));
      return;
    }
    running = null;
    long number = now.lead.update().version().number();
    for (Wanted wanted : now.wanted) {
      boolean unused = remove(wanted);
      wanted.owner.works(wanted.update.withNumber(number)); // Also if the store has another value.
    }
    withdraw(now.lead);
  }

  /** The nodes have the content by now, or do not need it. */
  private void withdraw(RolloutCoordinator lead) throws InterruptedException {
    if (lead.isOffered()) {
      try {
        replica.store().withdraw(lead.update().key());
      } catch (StoreException e) {
        return; // The next offer of the key replaces it.
      }
    }
  }

  private void end(Running now, End how, String reason) throws InterruptedException {
    running = null;
    if (now.wanted.size() > 1 && how != End.BUSY) {
      halve(now.wanted);
    } else {
      long number = now.lead.update().version().number();
      for (Wanted wanted : now.wanted) {
        if (remove(wanted)) {
          tell(wanted.owner, wanted.update.withNumber(number), how, reason);
        }
      }
    }
    withdraw(now.lead);
  }

  private void tell(Owner owner, Update update, End how, String reason)
      throws InterruptedException {
    if (how == End.FAILED) {
      synchronized (this) {
        failed.put(update.key(), new Failed(update, reason));
      }
    }
    owner.ended(update, how, reason);
  }

  private synchronized void halve(List<Wanted> set) {
    if (areWanted(set)) { // Otherwise the store has other values by now.
      halves.addFirst(set.subList(set.size() / 2, set.size()));
      halves.addFirst(set.subList(0, set.size() / 2));
    }
  }

  /**
   * Ends the thread. The nodes keep the version for two minutes, in which the next process, or
   * another node that follows the store, can continue.
   */
  @Override
  public void close() {
    worker.close();
  }
}
