package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.util.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Polls the local Serf agent, and has {@link Discovery} update the files when something has
 * changed. Used by one thread, except {@link #hint}.
 *
 * <p>It never relies on events, only on the present state, so a missed event costs time at most.
 * Each step asks the agent one question. Its statistics are cheap in clusters of any size; they
 * show joins, leaves, failures and the tags of the local node. The members show everything; reading
 * them takes at most 1/{@value #COST_SHARE} of a core. For some seconds after a change, the steps
 * follow each other more quickly. When changes never end, it pauses three times as long as they
 * take, so that a large cluster does not keep the processor busy; the first ones need not wait.
 *
 * <p>While the agent does not answer, or a file cannot be written, the files stay as they are. It
 * asks the agent again after a pause that doubles, and writes the file again after 3 s.
 */
public final class MembershipPoller {
  static final int COST_SHARE = 400;

  private static final Duration FAST_PROBE = Duration.ofMillis(75);
  private static final Duration FAST_TIME = Duration.ofSeconds(5);
  private static final Duration PASS_MIN = Duration.ofSeconds(3);
  private static final Duration FIRST_RETRY = Duration.ofMillis(100);
  private static final int PAUSE_FACTOR = 3;
  private static final Duration PAUSE_MAX = Duration.ofSeconds(2);

  /** How much of these pauses may be owed. */
  private static final long OWED_NANOS = Duration.ofSeconds(1).toNanos();

  private final Supplier<AgentStats> stats;
  private final Supplier<List<Member>> members;
  private final Discovery discovery;
  private final FollowSettings settings;
  private final Duration fastProbe;
  private final LongSupplier nanoTime;
  private final List<SnapshotListener> listeners;

  private volatile boolean hinted;
  private volatile boolean isStale;

  /** The statistics at the last read of the members; null before it, and after a loss. */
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

  /** When all pauses are over, with those that are owed. */
  private long restedAt;

  /**
   * Starts with the first {@link #step}.
   *
   * @param stats asks the agent for its statistics
   * @param members asks the agent for all members
   * @param nanoTime a monotonic clock in nanoseconds
   */
  public MembershipPoller(
      Supplier<AgentStats> stats,
      Supplier<List<Member>> members,
      Discovery discovery,
      FollowSettings settings,
      LongSupplier nanoTime,
      List<SnapshotListener> listeners) {
    this.stats = stats;
    this.members = members;
    this.discovery = discovery;
    this.settings = settings;
    this.fastProbe = settings.probe().compareTo(FAST_PROBE) < 0 ? settings.probe() : FAST_PROBE;
    this.nanoTime = nanoTime;
    this.listeners = List.copyOf(listeners);
    this.retry = new Backoff(FIRST_RETRY, settings.retryMax());
    this.readInterval = new Interval(settings.membersMin(), settings.membersMax());
    this.passInterval = new Interval(PASS_MIN, settings.membersMax());
    long now = nanoTime.getAsLong();
    nextRead = now;
    nextPass = now;
    fastUntil = now;
    restedAt = now;
  }

  /** Makes the next step read the members, because they may have changed. Thread-safe. */
  public void hint() {
    hinted = true;
  }

  /**
   * Makes the next step update the files, because more than the members has changed. Thread-safe.
   */
  public void refresh() {
    isStale = true;
  }

  /** Returns whether the last change is some seconds ago. */
  public boolean isQuiet() {
    return nanoTime.getAsLong() - fastUntil >= 0;
  }

  /** Asks the agent, updates the files if necessary, and returns the time until the next step. */
  public Duration step() {
    long begin = nanoTime.getAsLong();
    long pause = restedAt - OWED_NANOS - begin;
    if (pause > 0) {
      return Duration.ofNanos(pause);
    }
    try {
      boolean stale = isStale;
      isStale = false;
      // Who refreshes does not wait for the agent, unless its turn has come.
      boolean isKnown = known != null && !hinted && begin - nextRead < 0;
      boolean changed = (stale && isKnown) || look(begin) || stale;
      if (changed || begin - nextPass >= 0) {
        pass();
      }
      if (changed) {
        long end = nanoTime.getAsLong();
        fastUntil = end + FAST_TIME.toNanos();
        if (lastChanged) {
          long rest = Math.max(restedAt - begin, 0) + (1 + PAUSE_FACTOR) * (end - begin);
          restedAt = Math.min(begin + rest, end + PAUSE_MAX.toNanos() + OWED_NANOS);
        }
      }
      lastChanged = changed;
      return begin - fastUntil < 0 ? fastProbe : settings.probe();
    } catch (SerfClosedException e) {
      return settings.probe(); // This program closed the connection, to stop.
    } catch (SerfException e) {
      return lost(e);
    }
  }

  /** Returns whether the members have changed. */
  @SuppressWarnings("ReferenceEquality") // An unchanged catalog is the same object.
  private boolean look(long begin) {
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

  /** Compares the statistics that change with the members and with nothing else. */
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
    // The agent that returns may be another one, with other members.
    known = null;
    nextPass = nanoTime.getAsLong();
    return retry.next();
  }

  /**
   * The time between two actions, so that they take at most 1/{@value MembershipPoller#COST_SHARE}
   * of a core. The cost is the minimum of the last ones, as other programs slow down the most of
   * them on a busy machine.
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

    /** Returns the time until the next action; all times in nanoseconds. */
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
   * How often a {@link MembershipPoller} asks the Serf agent. Immutable. ADR 3 has the
   * measurements.
   *
   * @param probe the time between two questions while nothing changes; a change of the local node
   *     is found after it at the latest
   * @param membersMin the minimum time between two reads of the members without a sign of a change
   * @param membersMax the maximum time
   * @param retryMax the maximum pause while the agent is unreachable; short, since a restarted
   *     agent needs its tags back
   */
  public record FollowSettings(
      Duration probe, Duration membersMin, Duration membersMax, Duration retryMax) {

    /** 250 ms, 250 ms, 30 s, 200 ms. */
    public static final FollowSettings DEFAULTS =
        new FollowSettings(
            Duration.ofMillis(250),
            Duration.ofMillis(250),
            Duration.ofSeconds(30),
            Duration.ofMillis(200));
  }
}
