package io.github.serfhandler.gossip;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the daemon may broadcast an event or a query that no operator has asked for.
 * Thread-safe. One budget serves all senders of a process.
 *
 * <p>Every member retransmits every broadcast, so the capacity of gossip belongs to the whole
 * cluster. Background work may use {@value #CLUSTER_RATE} messages per second of it, and each node
 * gets an equal share, which depends on nothing that it receives. An idle node saves no credit: its
 * next slot is drawn at random when it asks. If 1,000 nodes ask at the same moment, about {@value
 * #CLUSTER_BURST} of them send at once, and the others over the next eight minutes.
 *
 * <p>The Serf agent's queues contain the broadcasts of all nodes, and its health score rises when
 * its probes are late. While either is high, gossip is overloaded. Prompt messages then need a slot
 * too, and only one slot in {@value #OVERLOAD_DIVISOR} is used, so that work slows down but never
 * stops.
 */
public final class GossipBudget {
  /** Background messages per second in the whole cluster. */
  public static final int CLUSTER_RATE = 2;

  /** Background messages that the whole cluster may send at once. */
  public static final int CLUSTER_BURST = 16;

  private static final int OVERLOAD_DIVISOR = 8;

  /** Gossip needs two to seven seconds for this many messages, depending on the cluster size. */
  private static final int MAX_QUEUED = 20;

  private static final long RECENT_NANOS = Duration.ofMinutes(1).toNanos();

  /** One late probe raises the score to 1, which happens in healthy clusters too. */
  private static final int MAX_HEALTH_SCORE = 1;

  private static final long SECOND = Duration.ofSeconds(1).toNanos();
  private static final long BURST_NANOS = CLUSTER_BURST * SECOND / CLUSTER_RATE;

  /** Maximum age of the statistics on which a permission to send is based. */
  private static final Duration DECISION_AGE = Duration.ofMillis(200);

  private static final Problem OVERLOADED =
      Problem.warning(ProblemCode.GOSSIP_OVERLOADED, "gossip is overloaded")
          .because("Serf's queues are long or its probes are late, so background work is delayed")
          .fix(
              "check the CPU load and packet loss of the nodes, and how many events programs send");

  /** How long a broadcast can wait. */
  public enum Priority {
    /** Work that every node may start on its own, such as a periodic digest. */
    BACKGROUND,
    /**
     * A response to another node, or a message that a person or a start is waiting for. It is
     * delayed only by overload, so its sender must limit the rate.
     */
    PROMPT
  }

  private final Supplier<AgentStats> agent;
  private final LongSupplier nanoTime;
  private final RandomGenerator random;

  /**
   * Includes failed members, so that a node's share does not grow when it loses sight of others.
   */
  private volatile long members = 1;

  /** When the next slot ends. It begins {@link #BURST_NANOS} earlier. */
  @GuardedBy("this")
  private long slotEnd;

  /** The sum of Serf's Lamport clocks, and the length of its queues, at one time. */
  private record Sample(long time, long clock, long queued) {}

  @GuardedBy("this")
  private @Nullable Sample earlier;

  @GuardedBy("this")
  private @Nullable Sample last;

  private final Tracked<Boolean> isOverloaded = new Tracked<>(false);
  private final Tracked<Boolean> hasLateProbes = new Tracked<>(false);

  /** When the statistics were last read; null if never. */
  private volatile @Nullable Long readAt;

  /**
   * Creates a budget.
   *
   * @param agent requests the statistics of the local Serf agent
   */
  public GossipBudget(Supplier<AgentStats> agent, LongSupplier nanoTime, RandomGenerator random) {
    this.agent = agent;
    this.nanoTime = nanoTime;
    this.random = random;
    this.slotEnd = nanoTime.getAsLong();
  }

  /**
   * Requests the statistics of the Serf agent, notes its load, and returns them.
   *
   * @throws SerfException if the Serf agent does not respond
   */
  @CanIgnoreReturnValue
  public AgentStats readStats() {
    try {
      AgentStats stats = agent.get();
      observe(stats, nanoTime.getAsLong());
      return stats;
    } catch (SerfException e) {
      isOverloaded.set(false); // The load is unknown, and the failure is reported instead.
      throw e;
    }
  }

  private void observe(AgentStats stats, long now) {
    long count = Math.max(1, stats.members() - Math.max(0, stats.left()));
    members = count;
    long queued = recentlyQueued(stats, now);
    // Without another member, the queues are never sent and the score never falls.
    boolean isAlone = count - Math.max(0, stats.failed()) <= 1;
    boolean isLate = !isAlone && stats.healthScore() > MAX_HEALTH_SCORE;
    hasLateProbes.set(isLate);
    isOverloaded.set(isLate || (!isAlone && queued > MAX_QUEUED));
    readAt = now;
  }

  /**
   * Estimates how many of the queued messages are from the last minute. Older ones show no
   * overload: they are from a time when this node was alone, or too large for a packet.
   */
  private synchronized long recentlyQueued(AgentStats stats, long now) {
    long queued = stats.eventQueue() + stats.queryQueue() + stats.intentQueue();
    Sample current =
        new Sample(now, stats.eventTime() + stats.queryTime() + stats.memberTime(), queued);
    if (last == null || now - last.time > RECENT_NANOS / 2) {
      earlier = last == null ? current : last;
      last = current;
    }
    if (earlier == null || stats.eventTime() < 0) {
      return queued;
    }
    // Messages that nodes send at the same moment share a clock tick, but lengthen the queue.
    return Math.min(queued, Math.max(current.clock - earlier.clock, queued - earlier.queued));
  }

  /** Calls {@link #readStats} if its last result is older than {@code maxAge}. */
  public void refresh(Duration maxAge) {
    Long last = readAt;
    if (last == null || nanoTime.getAsLong() - last > maxAge.toNanos()) {
      readStats();
    }
  }

  /**
   * Asks for permission to broadcast. May wait for the Serf agent's statistics.
   *
   * @param messages the number of events or queries that the caller will send
   * @return 0 if the caller may send now, and otherwise the nanoseconds after which to ask again
   */
  public long tryAcquire(Priority priority, int messages) {
    try {
      refresh(DECISION_AGE);
    } catch (SerfException e) {
      return SECOND; // Nothing can be sent now. The membership poller reports the error.
    }
    if (priority == Priority.BACKGROUND) {
      return takeSlot(messages);
    }
    return isOverloaded.get() ? Math.min(SECOND, takeSlot(messages)) : 0;
  }

  private synchronized long takeSlot(int messages) {
    long now = nanoTime.getAsLong();
    long interval = messages * members * SECOND / CLUSTER_RATE;
    if (slotEnd - now <= 0) {
      slotEnd = now + random.nextLong(interval);
    }
    long wait = slotEnd - BURST_NANOS - now;
    if (wait > 0) {
      return wait;
    }
    slotEnd += interval;
    return !isOverloaded.get() || random.nextInt(OVERLOAD_DIVISOR) == 0 ? 0 : interval;
  }

  /** Returns whether gossip was overloaded when the statistics were last read. Does not block. */
  public boolean isOverloaded() {
    return isOverloaded.get();
  }

  /** Returns whether several of Serf's last probes got no response, even from other members. */
  public boolean hasLateProbes() {
    return hasLateProbes.get();
  }

  /** Returns a warning during overload. All nodes use the same text, so that it is listed once. */
  public List<Problem> problems() {
    return isOverloaded.get() ? List.of(OVERLOADED) : List.of();
  }

  public Input problemChanges() {
    return isOverloaded;
  }
}
