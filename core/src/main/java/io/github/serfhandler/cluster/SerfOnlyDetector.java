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
 * Waits for the members without any sign of serf-handler in the background, so that no command has
 * to, see {@link SerfOnlyNodes}. Has no thread until there is such a member. Thread-safe.
 *
 * <p>It asks them what commands ask, and what the earliest versions answer. Those do not tell that
 * they have started, so it asks again: soon at first, then once a minute, and less often with more
 * than ten members. What it finds expires, since this process may end or hang.
 */
public final class SerfOnlyDetector implements AutoCloseable {
  /** The first pause is a second for each member, and at least so many. */
  private static final int MIN_SECONDS = 10;

  /** The last pause is so many times as long. */
  private static final int GROWTH = 6;

  /** Who keeps the nodes. */
  public interface Memory {
    /** Returns the members now. */
    Snapshot snapshot();

    /** Returns what is known of them. */
    KnownNodes known();

    /** See {@link KnownNodes#asked}. */
    void asked(Set<String> answered, Set<String> silent, long until);
  }

  private final Supplier<SerfClient> agent;
  private final Memory memory;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final System.Logger log;
  private final WorkerThread worker = new WorkerThread();

  @GuardedBy("this")
  private boolean hasLooked;

  /** The members without a sign at the last look. */
  @GuardedBy("this")
  private Set<String> seen = Set.of();

  /** When to ask next; null for not at all. */
  @GuardedBy("this")
  private @Nullable Long due;

  /** The nanoseconds between the next question and the one after it. */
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
   * Has new members asked: at once the first time, later when serf-handler has had time to start
   * there and to say so. Does not wait.
   */
  public void look() {
    if (plan()) {
      worker.start("serf-only", this::step, log);
      worker.signal();
    }
  }

  /** The same without the thread; returns whether there are new ones. */
  boolean plan() {
    Snapshot snapshot = memory.snapshot();
    Set<String> names = SerfOnlyNodes.candidates(snapshot.catalog(), memory.known()).keySet();
    synchronized (this) {
      boolean hasNew = !seen.containsAll(names);
      if (hasNew) {
        pause = firstPause(snapshot);
        long wait = hasLooked ? ThreadLocalRandom.current().nextLong(pause / 2, pause) : 0;
        askWithin(wait);
      }
      seen = names;
      hasLooked = true;
      return hasNew;
    }
  }

  private static long firstPause(Snapshot snapshot) {
    return Duration.ofSeconds(Math.max(MIN_SECONDS, snapshot.catalog().nodes().size())).toNanos();
  }

  @GuardedBy("this")
  private void askWithin(long nanos) {
    long now = nanoTime.getAsLong();
    if (due == null || nanos < due - now) {
      due = now + nanos;
    }
  }

  /** Asks if it is time; returns the nanoseconds until then. */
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
        askWithin(pause);
        pause = Math.min(2 * pause, lastPause);
      }
      try (SerfClient client = agent.get()) {
        ask(client, snapshot.self(), open, TimeUnit.NANOSECONDS.toMillis(lastPause));
      } catch (SerfException e) {
        log.log(Level.DEBUG, "cannot ask which nodes have only Serf: " + e.getMessage());
      }
    }
    return 0;
  }

  /** Asks as many nodes as a question has room for: those whose silence expires first. */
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
    // The first version answers only the first one; one that keeps no configuration, the second.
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
    // So long that one question may be lost.
    memory.asked(answered, silent, clock.millis() + (2L * rounds + 1) * pauseMillis);
  }

  @Override
  public void close() {
    worker.close();
  }
}
