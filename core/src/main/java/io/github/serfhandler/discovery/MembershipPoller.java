package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.util.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Polls the local Serf agent and has {@link Discovery} update the files when something has changed.
 * Confined to one thread, except for {@link #hint}, {@link #refresh} and {@link #problems}.
 *
 * <p>The poller relies on the current state and never on events, so a missed event causes at most a
 * delay. A step normally sends one request to the Serf agent. The agent's statistics are cheap to
 * read in a cluster of any size, and reveal joins, leaves, failures and the tags of the local node.
 * The member list reveals every change; reading it periodically uses at most 1/{@value #COST_SHARE}
 * of a core. For a few seconds after a change, polling is faster in a small cluster. Under
 * continuous change, the poller pauses three times as long as it worked, so that a large cluster
 * does not keep the CPU busy. The first changes of a burst are not delayed.
 *
 * <p>While CPU time is short, a {@link CpuThrottle} delays the requests to the Serf agent. Changes
 * that arrive by direct message are still applied at once.
 *
 * <p>While the Serf agent does not respond, or a file cannot be written, the files stay unchanged.
 * Requests are retried with exponential backoff, and writes after 3 s.
 */
public final class MembershipPoller {
  static final int COST_SHARE = 400;

  private static final Duration FAST_PROBE = Duration.ofMillis(75);
  private static final Duration FAST_TIME = Duration.ofSeconds(5);
  private static final int MAX_FAST_MEMBERS = 20;
  private static final Duration PASS_MIN = Duration.ofSeconds(3);
  private static final Duration FIRST_RETRY = Duration.ofMillis(100);
  private static final int PAUSE_FACTOR = 3;
  private static final long MAX_WAIT_NANOS = Duration.ofSeconds(4).toNanos();
  private static final Duration PAUSE_MAX = Duration.ofSeconds(2);

  /**
   * Consecutive polls that find changes accumulate a throttling delay. Polling waits only when that
   * delay exceeds this allowance.
   */
  private static final long BURST_ALLOWANCE_NANOS = Duration.ofSeconds(1).toNanos();

  private final Supplier<AgentStats> stats;
  private final Supplier<List<Member>> members;
  private final Discovery discovery;
  private final FollowSettings settings;
  private final Duration fastProbe;
  private final LongSupplier nanoTime;
  private final CpuThrottle cpu;
  private final List<SnapshotListener> listeners;

  private volatile boolean hinted;
  private volatile boolean isStale;

  /**
   * The statistics at the last read of the member list; null before the first read and after a lost
   * connection.
   */
  private @Nullable AgentStats known;

  private Catalog catalog = Catalog.EMPTY;
  private boolean reachable;
  private boolean lastChanged;
  private final Backoff retry;

  private final Interval readInterval;
  private final Interval passInterval;
  private long nextRead;
  private long nextPass;
  private long fastUntil;

  /** The {@code nanoTime} at which the accumulated pause time will have elapsed. */
  private long throttledUntil;

  /**
   * Creates a poller, which does nothing until the first {@link #step}.
   *
   * @param stats requests the statistics from the Serf agent
   * @param members requests the member list from the Serf agent
   * @param nanoTime a monotonic clock in nanoseconds
   */
  public MembershipPoller(
      Supplier<AgentStats> stats,
      Supplier<List<Member>> members,
      Discovery discovery,
      FollowSettings settings,
      LongSupplier nanoTime,
      BooleanSupplier isCpuShort,
      List<SnapshotListener> listeners) {
    this.stats = stats;
    this.members = members;
    this.discovery = discovery;
    this.settings = settings;
    this.fastProbe = settings.probe().compareTo(FAST_PROBE) < 0 ? settings.probe() : FAST_PROBE;
    this.nanoTime = nanoTime;
    this.cpu = new CpuThrottle(isCpuShort, nanoTime);
    this.listeners = List.copyOf(listeners);
    this.retry = new Backoff(FIRST_RETRY, settings.retryMax());
    this.readInterval = new Interval(settings.membersMin(), settings.membersMax());
    this.passInterval = new Interval(PASS_MIN, settings.membersMax());
    long now = nanoTime.getAsLong();
    nextRead = now;
    nextPass = now;
    fastUntil = now;
    throttledUntil = now;
  }

  /** Makes the next step read the member list, because it may have changed. Thread-safe. */
  public void hint() {
    hinted = true;
  }

  /**
   * Makes the next step update the files, because an input other than the member list has changed.
   * Thread-safe.
   */
  public void refresh() {
    isStale = true;
  }

  /**
   * Returns whether a small cluster has changed in the last few seconds. In a larger one, something
   * changes most of the time, and gossip itself takes longer.
   */
  public boolean isFast() {
    return nanoTime.getAsLong() - fastUntil < 0 && catalog.nodes().size() <= MAX_FAST_MEMBERS;
  }

  /**
   * Polls the Serf agent, updates the files if necessary, and returns the delay until the next
   * step.
   */
  public Duration step() {
    long begin = nanoTime.getAsLong();
    long pause = throttledUntil - BURST_ALLOWANCE_NANOS - begin;
    long yielding = yieldNanos(begin);
    pause = Math.max(pause, isStale ? 0 : yielding);
    if (pause > 0) {
      return Duration.ofNanos(Math.min(pause, MAX_WAIT_NANOS));
    }
    try {
      boolean stale = isStale;
      isStale = false;
      // A refresh skips the request to the Serf agent unless a read of the member list is due.
      boolean isKnown = yielding > 0 || (known != null && !hinted && begin - nextRead < 0);
      boolean polls = !stale || !isKnown;
      boolean membersChanged = polls && pollMembers(begin);
      boolean changed = membersChanged || stale;
      if (changed || begin - nextPass >= 0) {
        pass();
      }
      if (changed) {
        long end = nanoTime.getAsLong();
        fastUntil = end + FAST_TIME.toNanos();
        if (lastChanged) {
          long rest = Math.max(throttledUntil - begin, 0) + (1 + PAUSE_FACTOR) * (end - begin);
          throttledUntil =
              Math.min(begin + rest, end + PAUSE_MAX.toNanos() + BURST_ALLOWANCE_NANOS);
        }
      }
      if (polls) {
        cpu.recordPoll(begin, membersChanged);
      }
      lastChanged = changed;
      Duration probe = isFast() ? fastProbe : settings.probe();
      return Duration.ofNanos(
          Math.max(probe.toNanos(), Math.min(yieldNanos(begin), MAX_WAIT_NANOS)));
    } catch (SerfClosedException e) {
      return settings.probe(); // This process closed the connection because it is stopping.
    } catch (SerfException e) {
      return lost(e);
    }
  }

  /** Returns whether this thread should leave the CPU to the Serf agent as far as it can. */
  public boolean isYielding() {
    return known != null && catalog.nodes().size() > MAX_FAST_MEMBERS && cpu.isShort();
  }

  /** Returns a note while a shortage of CPU time slows down polling. Thread-safe. */
  public List<Problem> problems() {
    return cpu.problems();
  }

  /** Returns how long a shortage of CPU time delays the next request to the Serf agent. */
  private long yieldNanos(long now) {
    return isYielding() ? cpu.nextPoll(catalog.nodes().size()) - now : 0;
  }

  /** Polls the Serf agent and returns whether the members have changed. */
  @SuppressWarnings("ReferenceEquality") // An unchanged catalog is the same object.
  private boolean pollMembers(long begin) {
    boolean due = hinted || begin - nextRead >= 0;
    if (!due || known == null) {
      AgentStats now = stats.get();
      if (known != null && showSameMembers(known, now)) {
        return false;
      }
      known = now;
    }
    hinted = false;
    Catalog now = catalog.update(members.get());
    long end = nanoTime.getAsLong();
    nextRead = end + readInterval.after(end - begin);
    boolean changed = now != catalog;
    catalog = now;
    return changed;
  }

  /** Compares only the statistics that depend on the membership and on nothing else. */
  private static boolean showSameMembers(AgentStats a, AgentStats b) {
    return a.agentName().equals(b.agentName())
        && a.tags().equals(b.tags())
        && a.members() == b.members()
        && a.failed() == b.failed()
        && a.left() == b.left()
        && a.memberTime() == b.memberTime();
  }

  private void pass() {
    String agentName = known == null ? "" : known.agentName();
    long start = nanoTime.getAsLong();
    PassResult result = discovery.pass(agentName, catalog, listeners);
    long end = nanoTime.getAsLong();
    nextPass = end + passInterval.after(end - start);
    if (!result.failures().isEmpty()) {
      nextPass = end + PASS_MIN.toNanos();
    }
    if (result.nextChange().isPresent()) {
      nextPass = Math.min(nextPass, end + result.nextChange().get().toNanos());
    }
    if (!reachable) {
      reachable = true;
      retry.reset();
      listeners.forEach(SnapshotListener::reached);
    }
    for (SnapshotListener listener : listeners) {
      listener.passed(result);
    }
  }

  private Duration lost(SerfException reason) {
    for (SnapshotListener listener : listeners) {
      listener.lost(reason, reachable);
    }
    reachable = false;
    // After reconnecting, this may be a different Serf agent with different members.
    known = null;
    nextPass = nanoTime.getAsLong();
    return retry.next();
  }

  /**
   * Computes the interval of a repeated action so that the action uses at most 1/{@value
   * MembershipPoller#COST_SHARE} of a core. The cost is estimated as the minimum of the recent
   * durations, because on a busy machine other programs inflate most of them.
   */
  private static final class Interval {
    private final long min;
    private final long max;
    private final long[] costs = new long[16];
    private int count;

    Interval(Duration min, Duration max) {
      this.min = min.toNanos();
      this.max = max.toNanos();
    }

    /**
     * Records the duration of an action and returns the delay until the next one, both in
     * nanoseconds.
     */
    long after(long cost) {
      costs[count++ % costs.length] = cost;
      long least = count < 3 ? 0 : cost;
      for (int i = 0; i < Math.min(count, costs.length); i++) {
        least = Math.min(least, costs[i]);
      }
      return Math.max(min, Math.min(COST_SHARE * least, max));
    }
  }

  /**
   * The polling intervals of a {@link MembershipPoller}. Immutable. ADR 3 has the measurements.
   *
   * @param probe the interval between requests while nothing changes; also the longest delay before
   *     a change of the local node is detected
   * @param membersMin the minimum interval between reads of the member list when nothing indicates
   *     a change
   * @param membersMax the maximum interval between such reads
   * @param retryMax the maximum retry delay while the Serf agent is unreachable; it is short
   *     because the tags of a restarted agent must be restored
   */
  public record FollowSettings(
      Duration probe, Duration membersMin, Duration membersMax, Duration retryMax) {

    public static final FollowSettings DEFAULTS =
        new FollowSettings(
            Duration.ofMillis(250),
            Duration.ofMillis(250),
            Duration.ofSeconds(30),
            Duration.ofMillis(200));
  }
}
