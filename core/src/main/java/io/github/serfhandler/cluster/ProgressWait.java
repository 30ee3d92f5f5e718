package io.github.serfhandler.cluster;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Decides how long a command waits for other nodes, and how often it queries them. Thread-safe.
 *
 * <p>A default timeout runs from the last progress, not from the start: if one of 150 nodes
 * finishes every 20 s, a timeout of a minute never expires. Only a new maximum is progress, so
 * flapping nodes cannot prolong the wait forever. A limit that the user has set replaces the
 * default timeout, and runs from the start.
 *
 * <p>Serf gossips every query to all members, and missing responses may mean overload. The pause
 * between queries therefore grows with the number of queried nodes, and while any is silent.
 *
 * <p>Each queried node adds 0.2 s to a default timeout, up to a minute, and 5 ms to the pause.
 * Silent nodes and overloaded gossip add up to 8 s to the pause.
 */
public final class ProgressWait {
  private static final Duration PAUSE_PER_NODE = Duration.ofMillis(5);
  private static final Duration TIMEOUT_PER_NODE = Duration.ofMillis(200);
  private static final int MAX_TIMEOUT_NODES = 300;

  /** The passage of time, which tests replace. */
  public interface Time {
    default long nanoTime() {
      return System.nanoTime();
    }

    default void sleep(Duration time) throws InterruptedException {
      TimeUnit.NANOSECONDS.sleep(time.toNanos());
    }
  }

  private final Optional<Duration> limit;
  private final Consumer<String> display;
  private final Time time;
  private final Backoff backoff = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(8));
  private long startedAt;
  private long progressedAt;
  private int mostDone = Integer.MIN_VALUE;
  private int mostQueried;

  // These describe the queries since the last pause.
  private int queried;
  private boolean hasSilentNodes;

  /**
   * Starts a wait.
   *
   * @param limit the maximum total time; empty to wait as long as nodes make progress
   * @param display receives lines that say what the command is waiting for; must be thread-safe
   */
  public ProgressWait(Optional<Duration> limit, Consumer<String> display) {
    this(limit, display, new Time() {});
  }

  public ProgressWait(Optional<Duration> limit, Consumer<String> display, Time time) {
    this.limit = limit;
    this.display = display;
    this.time = time;
    restart();
  }

  /** Starts the limit and the timeouts again, for the next step of a command. */
  public synchronized void restart() {
    startedAt = time.nanoTime();
    progressedAt = startedAt;
    mostDone = Integer.MIN_VALUE;
    queried = 0;
    hasSilentNodes = false;
    backoff.reset();
  }

  /** Records how much is done, in any unit. The first call sets the baseline. */
  public synchronized void done(int amount) {
    if (amount > mostDone && mostDone != Integer.MIN_VALUE) {
      progressedAt = time.nanoTime();
    }
    mostDone = Math.max(mostDone, amount);
  }

  /** Restarts the default timeouts, but not the limit. */
  public synchronized void progressed() {
    progressedAt = time.nanoTime();
  }

  /** Records a query that was not sent through {@link #reader}. */
  public synchronized void queried(int nodes, boolean isComplete) {
    queried = Math.max(queried, nodes);
    mostQueried = Math.max(mostQueried, nodes);
    hasSilentNodes |= !isComplete;
  }

  /**
   * Returns whether to stop waiting.
   *
   * @param timeout the default time without progress; a large cluster gets up to a minute more
   */
  public synchronized boolean isOver(Duration timeout) {
    Duration extra = TIMEOUT_PER_NODE.multipliedBy(Math.min(mostQueried, MAX_TIMEOUT_NODES));
    return limit.isPresent()
        ? left().isZero()
        : since(progressedAt).compareTo(timeout.plus(extra)) >= 0;
  }

  /** Shows what the command is waiting for. */
  public void show(String line) {
    display.accept(line);
  }

  /** Returns the time until the next query: at least {@code interval}, but not past the limit. */
  public synchronized Duration nextPause(Duration interval) {
    if (!hasSilentNodes) {
      backoff.reset();
    }
    Duration pause =
        Collections.max(List.of(interval, PAUSE_PER_NODE.multipliedBy(queried)))
            .plus(hasSilentNodes ? backoff.nextWithJitter() : Duration.ZERO);
    queried = 0;
    hasSilentNodes = false;
    return Collections.min(List.of(pause, left()));
  }

  /** Sleeps for {@link #nextPause}. */
  public void pause(Duration interval) throws InterruptedException {
    time.sleep(nextPause(interval));
  }

  /**
   * Runs rounds of queries, with a {@link #pause} between them.
   *
   * @param round queries the nodes, and returns whether the wait is over
   */
  public void poll(Backoff intervals, BooleanSupplier round) throws InterruptedException {
    while (!round.getAsBoolean()) {
      pause(intervals.next());
    }
  }

  private synchronized Duration left() {
    Duration left = limit.map(all -> all.minus(since(startedAt))).orElse(Duration.ofDays(1));
    return left.isNegative() ? Duration.ZERO : left;
  }

  private Duration since(long nanos) {
    return Duration.ofNanos(time.nanoTime() - nanos);
  }

  /**
   * Returns a reader for {@link ClusterQuery} that continues a query beyond Serf's default timeout
   * while responses keep arriving. If all responses were prompt, the cluster is not slow, and the
   * silent nodes get no further query. A query with its own timeout is never continued.
   */
  public SerfReader reader(SerfReader client) {
    return new SerfReader() {
      @Override
      public String agentName() {
        return client.agentName();
      }

      @Override
      public List<Member> members() {
        return client.members();
      }

      @Override
      public Map<String, Payload> query(QueryRequest request, BiPredicate<String, Payload> filter) {
        return collect(client, request, filter);
      }

      @Override
      public void close() {
        client.close();
      }
    };
  }

  private Map<String, Payload> collect(
      SerfReader client, QueryRequest request, BiPredicate<String, Payload> filter) {
    Map<String, Payload> responses = new HashMap<>();
    Set<String> missing = new HashSet<>(request.expected().orElse(Set.of()));
    int expected = missing.size();
    for (QueryRequest next = request; ; next = continuation(request, missing)) {
      long begin = time.nanoTime();
      Duration prompt = next.repeatAfter();
      AtomicBoolean hasLateResponses = new AtomicBoolean();
      int asked = missing.size();
      responses.putAll(
          client.query(
              next,
              (node, response) -> {
                boolean isNew = !responses.containsKey(node) && filter.test(node, response);
                if (isNew && missing.remove(node) && since(begin).compareTo(prompt) >= 0) {
                  hasLateResponses.set(true);
                }
                return isNew;
              }));
      queried(asked, missing.isEmpty());
      if (missing.isEmpty() || !hasLateResponses.get() || !request.timeout().isZero()) {
        return responses;
      }
      Duration pause = nextPause(Duration.ZERO);
      if (pause.plus(since(begin)).compareTo(left()) >= 0) {
        queried(asked, /* isComplete= */ false); // The caller must still pause.
        return responses;
      }
      show("%d of %d nodes have responded".formatted(expected - missing.size(), expected));
      try {
        time.sleep(pause);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return responses;
      }
    }
  }

  /** Returns one query for all missing nodes, which the client does not repeat. */
  private static QueryRequest continuation(QueryRequest first, Set<String> missing) {
    return QueryRequest.builder(first.name())
        .payload(first.payload())
        .filterNodes(QueryRequest.hasRoom(first.payload(), missing) ? missing : List.of())
        .end(first.end())
        .expect(missing)
        .build();
  }
}
