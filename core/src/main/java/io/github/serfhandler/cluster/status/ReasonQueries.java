package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Asks other nodes in the background why services of theirs are out of service, for requests that
 * show them. Thread-safe.
 *
 * <p>A node is asked once while its tag {@code down} stays the same; one that has not answered or
 * has a drained instance, again after a minute, and then after growing pauses of up to an hour. All
 * nodes may have clients that ask again and again: each node waits for a random time then, so that
 * all together send some five queries a second.
 */
public final class ReasonQueries implements AutoCloseable {
  private static final long NANOS_PER_NODE = Duration.ofMillis(200).toNanos();
  private static final long RETRY_NANOS = Duration.ofSeconds(10).toNanos();
  private static final long FIRST_PAUSE_NANOS = Duration.ofMinutes(1).toNanos();
  private static final long MAX_PAUSE_NANOS = Duration.ofHours(1).toNanos();

  /** A node with services that are down. It is forgotten when its tag {@code down} changes. */
  private static final class Asked {
    final String down;

    /** Whether it must be asked. */
    boolean isWaiting;

    /** When it was asked last; null before the first time. */
    @Nullable Long askedAt;

    /** The time from then until it is asked again if it may answer something else. */
    long pause;

    /** Its last answer; null before the first. */
    @Nullable Map<String, Reason> reasons;

    Asked(String down) {
      this.down = down;
    }

    /**
     * Returns whether it is worth a question: the first one, or a later one if it has given no
     * reason, or an instance is to return and may fail.
     */
    boolean isDue(long now) {
      boolean mayChange =
          reasons == null
              || reasons.isEmpty()
              || reasons.values().stream().anyMatch(Reason::isPlanned);
      return askedAt == null || (mayChange && now - askedAt >= pause);
    }

    /** Takes the result of a question; null for no answer. */
    void answered(@Nullable Map<String, Reason> answer, long now) {
      isWaiting = false;
      pause = askedAt == null ? FIRST_PAUSE_NANOS : Math.min(2 * pause, MAX_PAUSE_NANOS);
      askedAt = now;
      reasons = answer == null ? reasons : answer;
    }
  }

  private final Supplier<SerfClient> agent;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final System.Logger log;
  private final LongSupplier nanoTime;
  private final WorkerThread worker = new WorkerThread();

  @GuardedBy("this")
  private Catalog catalog = Catalog.EMPTY;

  @GuardedBy("this")
  private final Map<String, Asked> asked = new HashMap<>();

  /** When the next query is sent. */
  @GuardedBy("this")
  private long due;

  /**
   * Creates it without a thread.
   *
   * @param agent returns a new connection to the Serf agent
   */
  public ReasonQueries(Supplier<SerfClient> agent, System.Logger log) {
    this(agent, log, System::nanoTime);
  }

  ReasonQueries(Supplier<SerfClient> agent, System.Logger log, LongSupplier nanoTime) {
    this.agent = agent;
    this.log = log;
    this.nanoTime = nanoTime;
  }

  /** Adds what runs when there are new reasons. It must not wait. */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Forgets all listeners, because the API ends. */
  public void forgetListeners() {
    listeners.clear();
  }

  /** Returns the reasons for the state of the nodes in a catalog, as far as they are known. */
  public synchronized DownReasons reasons(Catalog latest) {
    catalog = latest;
    asked.entrySet().removeIf(node -> !node.getValue().down.equals(down(latest, node.getKey())));
    Map<String, Map<String, Reason>> reasons = new HashMap<>();
    asked.forEach(
        (name, node) -> {
          if (node.reasons != null) {
            reasons.put(name, node.reasons);
          }
        });
    return new DownReasons(reasons);
  }

  private static String down(Catalog catalog, String node) {
    return catalog.node(node).map(Node::tags).orElse(Map.of()).getOrDefault(ServiceTags.DOWN, "");
  }

  /**
   * Asks nodes soon, unless they have answered since their last change. Does not wait.
   *
   * @param isUrgent whether a person waits for it, and not a program
   */
  public synchronized void request(Collection<String> nodes, boolean isUrgent) {
    boolean isFirst = waiting().isEmpty();
    for (String name : nodes) {
      Asked node = asked.computeIfAbsent(name, first -> new Asked(down(catalog, name)));
      node.isWaiting |= node.isDue(nanoTime.getAsLong());
    }
    if (waiting().isEmpty() || !(isFirst || isUrgent)) {
      return;
    }
    due = nanoTime.getAsLong() + (isUrgent ? 0 : randomDelay(catalog.nodes().size()));
    worker.start("down-reasons", this::ask, log);
    worker.signal();
  }

  @GuardedBy("this")
  private Map<String, Asked> waiting() {
    Map<String, Asked> waiting = new HashMap<>(asked);
    waiting.values().removeIf(node -> !node.isWaiting);
    return waiting;
  }

  /** Returns how long a program's query waits at most in a cluster, in nanoseconds. */
  public static long maxDelay(int nodes) {
    return nodes * NANOS_PER_NODE;
  }

  /** Returns a random time of up to {@link #maxDelay}. */
  public static long randomDelay(int nodes) {
    return ThreadLocalRandom.current().nextLong(maxDelay(nodes) + 1);
  }

  /**
   * Asks nodes now. Those that do not answer are missing in the result.
   *
   * @throws SerfException if the agent does not answer
   */
  public static DownReasons ask(SerfClient client, Collection<String> nodes) {
    return ask(client, nodes, Set.of());
  }

  /** The same, which does not wait for {@link SerfOnlyNodes}. */
  public static DownReasons ask(SerfClient client, Collection<String> nodes, Set<String> serfOnly) {
    return DownReasons.parse(
        new ClusterQuery(client, nodes)
            .notWaitingFor(serfOnly)
            .only(Queries.DOWN_REASONS.request(""), nodes)
            .answers());
  }

  private long ask() throws InterruptedException {
    Map<String, Asked> nodes;
    synchronized (this) {
      nodes = waiting();
      long remaining = due - nanoTime.getAsLong();
      if (nodes.isEmpty() || remaining > 0) {
        return nodes.isEmpty() ? WorkerThread.NEVER : remaining;
      }
    }
    DownReasons answers;
    try (SerfClient client = agent.get()) {
      answers = worker.interruptibly(() -> ask(client, nodes.keySet()));
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot ask why services are out of service: " + e.getMessage());
      return RETRY_NANOS;
    }
    synchronized (this) {
      long now = nanoTime.getAsLong();
      nodes.forEach((name, node) -> node.answered(answers.byNode().get(name), now));
    }
    listeners.forEach(Runnable::run);
    return 0; // Others may be waiting by now.
  }

  /** Ends the thread. */
  @Override
  public void close() {
    worker.close();
  }
}
