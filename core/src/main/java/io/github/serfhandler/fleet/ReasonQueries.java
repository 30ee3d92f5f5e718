package io.github.serfhandler.fleet;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.health.DownReasons;
import io.github.serfhandler.health.ServiceTags;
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

  /**
   * The last query to a node. Immutable.
   *
   * @param down its tag {@code down} then
   * @param pause the time until it is asked again if it did not answer
   */
  private record Query(String down, long sentAt, long pause) {}

  private final Supplier<SerfClient> agent;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final System.Logger log;
  private final LongSupplier nanoTime;
  private final WorkerThread worker = new WorkerThread();

  @GuardedBy("this")
  private boolean started;

  @GuardedBy("this")
  private Catalog catalog = Catalog.EMPTY;

  /** The tag {@code down} of the nodes that must be asked, by name. */
  @GuardedBy("this")
  private final Map<String, String> waiting = new HashMap<>();

  @GuardedBy("this")
  private final Map<String, Query> asked = new HashMap<>();

  @GuardedBy("this")
  private final Map<String, Map<String, String>> reasons = new HashMap<>();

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
    waiting.entrySet().removeIf(node -> !node.getValue().equals(down(latest, node.getKey())));
    asked.entrySet().removeIf(node -> !node.getValue().down.equals(down(latest, node.getKey())));
    reasons.keySet().retainAll(asked.keySet());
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
    boolean isFirst = waiting.isEmpty();
    for (String node : nodes) {
      Query last = asked.get(node);
      if (last == null || (mayChange(node) && nanoTime.getAsLong() - last.sentAt >= last.pause)) {
        waiting.put(node, down(catalog, node));
      }
    }
    if (waiting.isEmpty() || !(isFirst || isUrgent)) {
      return;
    }
    due = nanoTime.getAsLong() + (isUrgent ? 0 : randomDelay(catalog.nodes().size()));
    if (started) {
      worker.signal();
    } else {
      started = true;
      worker.start("down-reasons", this::ask, log);
    }
  }

  /**
   * Returns whether a node may answer something else now: it has given no reason, or an instance is
   * to return and may fail.
   */
  @GuardedBy("this")
  private boolean mayChange(String node) {
    Map<String, String> known = reasons.get(node);
    return known == null
        || known.isEmpty()
        || known.values().stream().anyMatch(DownReasons::isPlanned);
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

  /** The same, which waits only a short time for {@link SerfOnlyNodes}. */
  public static DownReasons ask(SerfClient client, Collection<String> nodes, Set<String> serfOnly) {
    return DownReasons.parse(
        new FleetQuery(client, nodes)
            .brieflyFor(serfOnly)
            .only(QueryRequest.builder(DownReasons.QUERY), nodes)
            .answers());
  }

  private long ask() throws InterruptedException {
    Map<String, String> nodes;
    synchronized (this) {
      nodes = Map.copyOf(waiting);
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
      waiting.entrySet().removeAll(nodes.entrySet());
      nodes.forEach(this::setAsked);
      reasons.putAll(answers.byNode());
    }
    listeners.forEach(Runnable::run);
    return 0; // Others may be waiting by now.
  }

  @GuardedBy("this")
  private void setAsked(String node, String down) {
    Query last = asked.get(node);
    long pause = last == null ? FIRST_PAUSE_NANOS : Math.min(2 * last.pause, MAX_PAUSE_NANOS);
    asked.put(node, new Query(down, nanoTime.getAsLong(), pause));
  }

  /** Ends the thread. */
  @Override
  public void close() {
    worker.close();
  }
}
