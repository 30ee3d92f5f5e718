package io.github.serfhandler.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries, in the background, the members that show no sign of serf-handler, so that commands need
 * not wait for them; see {@link SerfOnlyNodes}. The thread is only started once there is such a
 * member. Thread-safe.
 *
 * <p>The detector sends the queries that commands send and that even the earliest releases respond
 * to. Those releases do not announce that they have started, so the queries are repeated:
 * frequently at first, then once a minute, and less often in clusters of more than ten members. The
 * results expire, because this process may exit or hang.
 */
public final class SerfOnlyDetector implements AutoCloseable {
  /**
   * Minimum initial interval between queries. The initial interval is otherwise one second per
   * member.
   */
  private static final int MIN_SECONDS = 10;

  /** The ratio of the maximum interval between queries to the initial interval. */
  private static final int GROWTH = 6;

  /** The store of known nodes that the detector reads and updates. */
  public interface Memory {
    /** Returns the current snapshot of the cluster. */
    Snapshot snapshot();

    /** Returns the known nodes. */
    KnownNodes known();

    /** Records the result of a query; see {@link KnownNodes#asked}. */
    void asked(Set<String> answered, Set<String> silent, long until);
  }

  private final Supplier<SerfClient> agent;
  private final Memory memory;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final System.Logger log;
  private final WorkerThread worker = new WorkerThread();

  @GuardedBy("this")
  private boolean hasChecked;

  /** The members that showed no sign of serf-handler at the last check. */
  @GuardedBy("this")
  private Set<String> seen = Set.of();

  /** The {@code nanoTime} of the next query; null if none is scheduled. */
  @GuardedBy("this")
  private @Nullable Long due;

  /** The interval between the next query and the one after it, in nanoseconds. */
  @GuardedBy("this")
  private long pause;

  public SerfOnlyDetector(
      Supplier<SerfClient> agent,
      Memory memory,
      Clock clock,
      LongSupplier nanoTime,
      System.Logger log) {
    this.agent = agent;
    this.memory = memory;
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.log = log;
  }

  /**
   * Schedules a query if there are new members without a sign of serf-handler. On the first call
   * the query is immediate; later it is delayed so that serf-handler has time to start and announce
   * itself there. Does not block.
   */
  public void checkMembers() {
    if (plan()) {
      worker.start("serf-only", this::step, log);
      worker.signal();
    }
  }

  /**
   * Schedules a query like {@link #checkMembers}, but does not start the thread. Returns whether
   * there are new members to query.
   */
  boolean plan() {
    Snapshot snapshot = memory.snapshot();
    Set<String> names = SerfOnlyNodes.candidates(snapshot.catalog(), memory.known()).keySet();
    synchronized (this) {
      boolean hasNew = !seen.containsAll(names);
      if (hasNew) {
        pause = firstPause(snapshot);
        long wait = hasChecked ? ThreadLocalRandom.current().nextLong(pause / 2, pause) : 0;
        scheduleWithin(wait);
      }
      seen = names;
      hasChecked = true;
      return hasNew;
    }
  }

  private static long firstPause(Snapshot snapshot) {
    return Duration.ofSeconds(Math.max(MIN_SECONDS, snapshot.catalog().nodes().size())).toNanos();
  }

  @GuardedBy("this")
  private void scheduleWithin(long nanos) {
    long now = nanoTime.getAsLong();
    if (due == null || nanos < due - now) {
      due = now + nanos;
    }
  }

  /** Sends the query if it is due, and returns the nanoseconds until the next call. */
  long step() throws InterruptedException {
    synchronized (this) {
      long now = nanoTime.getAsLong();
      if (due == null || due - now > 0) {
        return due == null ? WorkerThread.NEVER : due - now;
      }
      due = null;
    }
    Snapshot snapshot = memory.snapshot();
    Map<String, Long> open = SerfOnlyNodes.candidates(snapshot.catalog(), memory.known());
    if (!open.isEmpty()) {
      long lastPause = GROWTH * firstPause(snapshot);
      synchronized (this) {
        scheduleWithin(pause);
        pause = Math.min(2 * pause, lastPause);
      }
      try (SerfClient client = agent.get()) {
        ask(client, snapshot.self(), open, TimeUnit.NANOSECONDS.toMillis(lastPause));
      } catch (SerfException e) {
        log.log(Level.DEBUG, "cannot determine which nodes run only Serf: " + e.getMessage());
      }
    }
    return 0;
  }

  /**
   * Queries as many nodes as fit into one node filter, starting with those whose result expires
   * first.
   */
  private void ask(SerfClient client, String self, Map<String, Long> open, long pauseMillis)
      throws InterruptedException {
    DrainAckQuery use = new DrainAckQuery(self, List.of(), /* inUse= */ true);
    List<String> names = new ArrayList<>();
    for (var node : open.entrySet().stream().sorted(Map.Entry.comparingByValue()).toList()) {
      names.add(node.getKey());
      if (names.size() > 1 && !QueryRequest.hasRoom(Payload.of(use.payload()), names)) {
        names.remove(node.getKey());
        break;
      }
    }
    Set<String> answered = new HashSet<>();
    Set<String> silent = new HashSet<>(names);
    // The first release responds only to the first query; a node that stores no configuration, only
    // to the second.
    for (QueryRequest.Builder question :
        List.of(Queries.Config.STATUS.request(""), Queries.DRAIN_ACK.request(use))) {
      List<String> asked = names.stream().filter(name -> !answered.contains(name)).toList();
      if (!asked.isEmpty()) {
        QueryRequest request =
            question
                .filterNodes(asked)
                .expect(asked)
                .requestAck(true)
                .end(QueryEnd.TIMEOUT)
                .build();
        QueryOutcome outcome = worker.interruptibly(() -> client.query(request));
        asked.stream().filter(outcome.answers()::containsKey).forEach(answered::add);
        silent.retainAll(outcome.acks());
      }
    }
    silent.removeAll(answered);
    int rounds = (open.size() + names.size() - 1) / names.size();
    // The result stays valid long enough to survive one lost query.
    memory.asked(answered, silent, clock.millis() + (2L * rounds + 1) * pauseMillis);
  }

  @Override
  public void close() {
    worker.close();
  }
}
