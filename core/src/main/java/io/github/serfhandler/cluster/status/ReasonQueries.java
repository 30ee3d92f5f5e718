package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Listeners;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.tags.ServiceTags;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries other nodes in the background for the reasons why their services are down, on behalf of
 * requests that display those reasons. Thread-safe.
 *
 * <p>A node is queried once for each value of its {@code down} tag. A node that has not responded
 * or has a drained instance is queried again after a minute, with a backoff of up to an hour. One
 * with an instance that may be restarting is queried again after 5 s. Every node may have polling
 * clients, so queries on their behalf are delayed by a random time and wait for the {@link
 * GossipBudget}.
 */
public final class ReasonQueries implements AutoCloseable {
  /** How much each node of the cluster adds to the maximum delay of a query for a program. */
  private static final long NANOS_PER_NODE = Duration.ofMillis(200).toNanos();

  private static final long RETRY_NANOS = Duration.ofSeconds(10).toNanos();
  private static final long RESTART_PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /**
   * The query state for a node with services that are down. It is discarded when the node's {@code
   * down} tag changes.
   */
  private static final class Asked {
    final String down;
    final Backoff pauses = new Backoff(Duration.ofMinutes(1), Duration.ofHours(1));

    /** Whether a query of the node is pending. */
    boolean isWaiting;

    /** When the node was last queried; null if never. */
    @Nullable Long askedAt;

    /** The delay from the last query until the next one, if the response may change. */
    long pause;

    /** The node's last response; null before the first. */
    @Nullable Map<String, Reason> reasons;

    Asked(String down) {
      this.down = down;
    }

    /**
     * Returns whether the node should be queried: it has never been queried, or the delay has
     * passed and it either gave no reason or has a planned outage or a restart that may turn into a
     * failure.
     */
    boolean isDue(long now) {
      if (askedAt != null
          && reasons != null
          && reasons.values().stream()
              .anyMatch(reason -> reason.code() == Reason.Code.PORT_CLOSED)) {
        return now - askedAt >= RESTART_PAUSE_NANOS;
      }
      boolean mayChange =
          reasons == null
              || reasons.isEmpty()
              || reasons.values().stream()
                  .anyMatch(reason -> reason.isPlanned() || reason.code() == Reason.Code.STARTING);
      return askedAt == null || (mayChange && now - askedAt >= pause);
    }

    /** Records the result of a query; {@code answer} is null if there was no response. */
    void answered(@Nullable Map<String, Reason> answer, long now) {
      isWaiting = false;
      pause = pauses.next().toNanos();
      askedAt = now;
      reasons = answer == null ? reasons : answer;
    }
  }

  private final Scheduler scheduler;
  private final Supplier<SerfClient> agent;
  private final GossipBudget budget;
  private final Listeners<Runnable> listeners = new Listeners<>();
  private final Trigger responses = new Trigger();
  private final System.Logger log;
  private final WorkerThread worker;

  @GuardedBy("this")
  private Catalog catalog = Catalog.EMPTY;

  @GuardedBy("this")
  private final Map<String, Asked> asked = new HashMap<>();

  /** When the next query is sent. */
  @GuardedBy("this")
  private long due;

  private volatile Priority priority = Priority.BACKGROUND;

  /**
   * Creates an idle instance. The thread starts with the first request.
   *
   * @param agent supplies a new connection to the Serf agent
   */
  public ReasonQueries(
      Scheduler scheduler, Supplier<SerfClient> agent, GossipBudget budget, System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.DOWN_REASONS);
    this.agent = agent;
    this.budget = budget;
    this.log = log;
  }

  /** Adds a listener that runs when new reasons arrive. It must not block. */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Removes all listeners when the API shuts down. */
  public void forgetListeners() {
    listeners.clear();
  }

  /** Returns the known reasons for the services that are down in the given catalog. */
  public synchronized DownReasons reasons(Catalog latest) {
    catalog = latest;
    asked.entrySet().removeIf(node -> !node.getValue().down.equals(down(latest, node.getKey())));
    Map<String, Map<String, Reason>> reasons = new HashMap<>();
    asked.forEach((name, node) -> {
      if (node.reasons != null) {
        // A second drain changes the reason in the service record, but not the tag.
        Map<String, Reason> known = new TreeMap<>(node.reasons);
        for (ServiceRegistration one : latest.node(name).map(Node::down).orElse(List.of())) {
          if (one.decodedReason().isDrain()) {
            known.put(DownReasons.key(one), one.decodedReason());
          }
        }
        reasons.put(name, known);
      }
    });
    return new DownReasons(reasons);
  }

  public Input changes() {
    return responses;
  }

  private static String down(Catalog catalog, String node) {
    return catalog.node(node).map(Node::tags).orElse(Map.of()).getOrDefault(ServiceTags.DOWN, "");
  }

  /**
   * Schedules a query of the given nodes, unless they have responded since their last change. Does
   * not block.
   *
   * @param isUrgent whether a person rather than a program is waiting for the result
   */
  public void request(Collection<String> nodes, boolean isUrgent) {
    if (schedule(nodes, isUrgent)) {
      worker.start(this::ask, log);
      worker.signal();
    }
  }

  /** Returns whether the time of the next query has changed. */
  private synchronized boolean schedule(Collection<String> nodes, boolean isUrgent) {
    boolean isFirst = waiting().isEmpty();
    for (String name : nodes) {
      Asked node = asked.computeIfAbsent(name, first -> new Asked(down(catalog, name)));
      node.isWaiting |= node.isDue(scheduler.nanoTime());
    }
    if (waiting().isEmpty() || !(isFirst || isUrgent)) {
      return false;
    }
    long maxDelay = isUrgent ? 0 : catalog.nodes().size() * NANOS_PER_NODE;
    due = scheduler.nanoTime() + ThreadLocalRandom.current().nextLong(maxDelay + 1);
    priority = isUrgent ? Priority.PROMPT : Priority.BACKGROUND;
    return true;
  }

  @GuardedBy("this")
  private Map<String, Asked> waiting() {
    Map<String, Asked> waiting = new HashMap<>(asked);
    waiting.values().removeIf(node -> !node.isWaiting);
    return waiting;
  }

  /**
   * Queries nodes immediately. Nodes that do not respond are missing from the result.
   *
   * @param serfOnly the {@link SerfOnlyNodes}, for which the query does not wait
   * @throws SerfException if the Serf agent does not respond
   */
  public static DownReasons ask(SerfReader client, Collection<String> nodes, Set<String> serfOnly) {
    return new DownReasons(
        new ClusterQuery(client, nodes)
            .notWaitingFor(serfOnly)
            .only(Queries.DOWN_REASONS.request(""), nodes)
            .decode(Queries.DOWN_REASONS));
  }

  private long ask() throws InterruptedException {
    Map<String, Asked> nodes;
    synchronized (this) {
      nodes = waiting();
      long remaining = due - scheduler.nanoTime();
      if (nodes.isEmpty() || remaining > 0) {
        return nodes.isEmpty() ? WorkerThread.NEVER : remaining;
      }
    }
    long wait = budget.tryAcquire(priority, 1);
    if (wait > 0) {
      return wait;
    }
    DownReasons answers;
    try (SerfClient client = agent.get()) {
      answers = worker.interruptibly(() -> ask(SerfReader.of(client), nodes.keySet(), Set.of()));
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot query why instances are out of rotation: " + e.getMessage());
      return RETRY_NANOS;
    }
    synchronized (this) {
      long now = scheduler.nanoTime();
      nodes.forEach((name, node) -> node.answered(answers.byNode().get(name), now));
    }
    responses.fire();
    listeners.forEach(Runnable::run);
    return 0; // More nodes may have been queued in the meantime.
  }

  /** Stops the thread. */
  @Override
  public void close() {
    worker.close();
  }
}
