package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.RateLimiter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Decides when this node requests which service records, and from which node. Thread-safe. All
 * times are those of {@link System#nanoTime}.
 *
 * <ul>
 *   <li>A missing record is requested from its owner, which subscribes this node to its changes.
 *       The request for a first record waits briefly, because a starting owner sends it unasked.
 *   <li>If there is no copy of several records, as on a new node, one request asks for them all. Up
 *       to three nodes are asked in this way before each owner is.
 *   <li>An owner sends its changes to all members with a record tag. If this node has none, or the
 *       owner runs an earlier release, it gets a request shortly afterwards, only to subscribe.
 *   <li>The pause doubles after each unanswered request. From the fifth attempt on, every other
 *       request goes to another node, because serf-handler may have stopped on the owner.
 * </ul>
 */
final class RecordRequests {
  /** Maximum number of additional records in one request. */
  static final int MAX_OTHERS = 400;

  private static final int MIN_OTHERS = 3;
  private static final int MAX_BATCHES = 3;
  private static final int REQUESTS_TO_OWNER = 3;

  /** Maximum random delay per member, so that nodes do not all request a record at once. */
  private static final long JITTER_NANOS_PER_NODE = Duration.ofMillis(1).toNanos();

  /** Leaves this node time to create its own record, which makes most subscriptions needless. */
  private static final long SUBSCRIBE_NANOS = Duration.ofSeconds(1).toNanos();

  private static final long SUBSCRIBE_JITTER_NANOS_PER_NODE = Duration.ofMillis(100).toNanos();
  private static final long PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  /** Added to the first pause per member, because the owner may be responding to all of them. */
  private static final long PAUSE_NANOS_PER_NODE = Duration.ofMillis(40).toNanos();

  private static final long MAX_FIRST_PAUSE_NANOS = Duration.ofSeconds(5).toNanos();
  private static final long MAX_PAUSE_NANOS = Duration.ofSeconds(15).toNanos();

  /** The longest pause, per member, if nothing is missing or the owner cannot respond. */
  private static final long IDLE_PAUSE_NANOS_PER_NODE = Duration.ofSeconds(2).toNanos();

  private static final int MAX_DOUBLINGS = 10;
  private static final int REQUESTS_PER_SECOND = 50;

  /**
   * A request to send. Immutable.
   *
   * @param id the same in all attempts, or the responses of a slow node would always be too late
   * @param attempt 1 for the first request
   * @param seen the hash in the owner's tags; the owner's response is at least as new
   * @param others the nodes whose records are requested as well
   */
  record Request(
      String node, String id, int attempt, boolean isForOwner, String seen, List<String> others) {}

  /** The state of the requests for one record. It is kept until shortly after the response. */
  private static final class Pending {
    final String node;
    final String id;

    /** Whether the record is needed, and not only a subscription. */
    boolean isUrgent;

    /** Whether a node other than the owner knows the ID, so that a response proves nothing. */
    boolean isDisclosed;

    boolean isAnswered;
    String seen = "";
    int attempts;

    /** How many requests to other nodes have included this record. */
    int batches;

    /** Whether the last of those requests still awaits its response. */
    boolean isInBatch;

    List<String> others = List.of();

    /** When the request is sent again or discarded. */
    long due;

    Pending(String node, String id) {
      this.node = node;
      this.id = id;
    }
  }

  private final NodeRecords records;
  private final Predicate<String> sendsUnasked;
  private final RandomGenerator random;

  @GuardedBy("this")
  private final RateLimiter rate;

  @GuardedBy("this")
  private final Map<String, Pending> pending = new HashMap<>();

  /** The nodes that have responded to a request, and therefore send their changes to this node. */
  @GuardedBy("this")
  private final Set<String> subscribed = new HashSet<>();

  @GuardedBy("this")
  private Catalog members = Catalog.EMPTY;

  /** The nodes without support for records. Other nodes' copies of their records are outdated. */
  @GuardedBy("this")
  private Set<String> legacy = Set.of();

  /**
   * Creates a schedule without requests.
   *
   * @param sendsUnasked returns whether a node sends its changes to this one without a subscription
   */
  RecordRequests(
      NodeRecords records, Predicate<String> sendsUnasked, RandomGenerator random, long now) {
    this.records = records;
    this.sendsUnasked = sendsUnasked;
    this.random = random;
    this.rate = RateLimiter.perSecond(REQUESTS_PER_SECOND, Duration.ofSeconds(1), now);
  }

  /** Schedules the requests that a member list calls for, and returns whether any are pending. */
  synchronized boolean update(String self, Catalog next, Set<String> legacyNodes, long now) {
    members = next;
    legacy = legacyNodes;
    subscribed.removeIf(name -> next.node(name).isEmpty());
    for (Node node : next.nodes()) {
      if (node.name().equals(self)) {
        continue;
      }
      if (records.isMissing(node)) {
        ask(node.name(), tag(node), now);
      } else if (!pending.containsKey(node.name()) && needsSubscription(node)) {
        subscribeLater(node.name(), now);
      }
    }
    return !pending.isEmpty();
  }

  @GuardedBy("this")
  private boolean needsSubscription(Node node) {
    return !subscribed.contains(node.name())
        && !sendsUnasked.test(node.name())
        && node.status() == MemberStatus.ALIVE
        && !tag(node).isEmpty()
        && records.get(node.name()).isPresent();
  }

  private static String tag(Node node) {
    return node.tags().getOrDefault(Node.RECORD, "");
  }

  @GuardedBy("this")
  private void subscribeLater(String node, long now) {
    Pending next = new Pending(node, LocalRecord.secret(random));
    next.due = now + SUBSCRIBE_NANOS + jitter(SUBSCRIBE_JITTER_NANOS_PER_NODE);
    pending.put(node, next);
  }

  /**
   * Schedules a request for a record, unless one is due soon or was sent for the same hash. At most
   * two requests per second are sent, because any member can send changes that do not apply.
   *
   * @param hash the hash of the record; empty if only its owner knows it
   */
  synchronized void ask(String node, String hash, long now) {
    Pending last = pending.get(node);
    Pending next =
        last == null || last.isAnswered ? new Pending(node, LocalRecord.secret(random)) : last;
    if (next.isUrgent
        && (next.attempts == 0 || next.due - now <= PAUSE_NANOS || next.seen.equals(hash))) {
      return;
    }
    next.isUrgent = true;
    next.attempts = 0;
    boolean isExpected = !hash.isEmpty() && records.get(node).isEmpty() && sendsUnasked.test(node);
    next.due = now + jitter(JITTER_NANOS_PER_NODE) + (isExpected ? firstPause() - PAUSE_NANOS : 0);
    if (last != null && last.isAnswered && last.due - next.due > 0) {
      next.due = last.due;
    }
    pending.put(node, next);
  }

  @GuardedBy("this")
  private long jitter(long nanosPerNode) {
    return random.nextLong(members.nodes().size() * nanosPerNode + 1);
  }

  @GuardedBy("this")
  private long firstPause() {
    return Math.min(
        MAX_FIRST_PAUSE_NANOS, PAUSE_NANOS + members.nodes().size() * PAUSE_NANOS_PER_NODE);
  }

  /** Ends the request for a record that has arrived in another way. */
  synchronized void cancel(String node) {
    pending.remove(node);
  }

  /**
   * Returns the request to which a response belongs. It counts as a request to the owner only if no
   * other node has received its ID.
   */
  synchronized Optional<Request> find(String node, String id) {
    return Optional.ofNullable(pending.get(node))
        .filter(one -> TcpFallback.matches(id, one.id))
        .map(
            one -> new Request(node, one.id, one.attempts, !one.isDisclosed, one.seen, one.others));
  }

  /** Ends a request. The other records that its response lacked are requested elsewhere. */
  synchronized void answered(Request request, long now) {
    Pending ended = pending.get(request.node());
    if (ended != null) {
      ended.isAnswered = true;
      ended.due = now + PAUSE_NANOS;
    }
    if (request.isForOwner()) {
      subscribed.add(request.node());
    }
    for (String name : request.others()) {
      Pending other = pending.get(name);
      if (other != null && other.isInBatch) {
        other.isInBatch = false;
        other.due = now + jitter(JITTER_NANOS_PER_NODE);
      }
    }
  }

  /**
   * Returns the requests to send now, and schedules their repetition.
   *
   * @param isOverloaded whether responses are probably just late, so that pauses are longer
   */
  synchronized List<Request> takeDue(long now, boolean isOverloaded) {
    List<Pending> due = new ArrayList<>(pending.values());
    due.removeIf(one -> one.due - now > 0);
    due.forEach(one -> one.isInBatch = false);
    // Repetitions must not use up the rate limit before first attempts.
    due.sort(
        Comparator.comparingInt((Pending one) -> one.attempts)
            .thenComparingLong(one -> one.due - now));
    List<Request> requests = new ArrayList<>();
    for (Pending one : due) {
      Node node = members.node(one.node).orElse(null);
      if (node == null || !isNeeded(node, one)) {
        pending.remove(one.node);
      } else if (rate.waitAt(now) > 0) {
        break;
      } else if (!one.isInBatch) {
        rate.add(1, now);
        requests.add(attempt(node, one, now, isOverloaded));
      }
    }
    return requests;
  }

  @GuardedBy("this")
  private boolean isNeeded(Node node, Pending request) {
    boolean isFirst = request.isUrgent && request.attempts == 0;
    return !request.isAnswered && (isFirst || records.isMissing(node) || needsSubscription(node));
  }

  @GuardedBy("this")
  private Request attempt(Node node, Pending request, long now, boolean isOverloaded) {
    boolean isWanted = isAvailableElsewhere(node);
    boolean isForOther =
        isWanted && request.attempts > REQUESTS_TO_OWNER && request.attempts % 2 == 0;

    int doublings = Math.min(MAX_DOUBLINGS, request.attempts + (isOverloaded ? 2 : 0));
    long idlePause = isWanted ? 0 : members.nodes().size() * IDLE_PAUSE_NANOS_PER_NODE;
    long pause = Math.min(firstPause() << doublings, Math.max(MAX_PAUSE_NANOS, idlePause));
    request.due = now + pause - random.nextLong(pause / 4);
    request.isDisclosed |= isForOther;
    request.seen = tag(node);
    List<String> others = List.of();
    if (++request.attempts == 1 && isWanted) {
      others = batch(request.due);
      request.others = others;
    }
    return new Request(
        node.name(), request.id, request.attempts, !isForOther, request.seen, others);
  }

  @GuardedBy("this")
  private boolean isAvailableElsewhere(Node node) {
    return records.isMissing(node) && !legacy.contains(node.name());
  }

  /** Returns the records to add to a request, and postpones their own requests until a deadline. */
  @GuardedBy("this")
  private List<String> batch(long deadline) {
    Map<String, Pending> batch = new TreeMap<>();
    for (Pending one : pending.values()) {
      if (one.attempts == 0
          && !one.isInBatch
          && one.batches < MAX_BATCHES
          && batch.size() < MAX_OTHERS) {
        Node node = members.node(one.node).orElse(null);
        if (node != null && records.lacksCopy(node) && !legacy.contains(node.name())) {
          batch.put(node.name(), one);
        }
      }
    }
    if (batch.size() < MIN_OTHERS) {
      return List.of();
    }
    for (Pending one : batch.values()) {
      one.batches++;
      one.isInBatch = true;
      one.due = deadline;
    }
    return List.copyOf(batch.keySet());
  }

  /** Returns the nanoseconds until the next request is due, or {@link WorkerThread#NEVER}. */
  synchronized long nextIn(long now) {
    long next = WorkerThread.NEVER;
    for (Pending one : pending.values()) {
      next = Math.min(next, one.due - now);
    }
    return Math.max(next, rate.waitAt(now));
  }
}
