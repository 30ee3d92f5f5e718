package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Polls the local Serf agent, and passes each change of the members to a {@link SnapshotPipeline}.
 * Confined to one thread, except where noted.
 *
 * <p>The poller relies on the current state and never on events, so a missed event causes at most a
 * delay. A step normally sends one request to the Serf agent. The agent's statistics are cheap to
 * read in a cluster of any size, and reveal joins, leaves, failures and the tags of the local node.
 * The member list reveals every change, so it is read after each {@link #hint}. In a small cluster,
 * or if services depend on tags alone, it is also read as often as a {@link Pacer} allows. A step
 * without a change wakes no other thread.
 *
 * <p>While CPU time is short, a {@link CpuThrottle} delays the requests to the Serf agent. Changes
 * that arrive by direct message are still applied at once.
 *
 * <p>While the Serf agent does not respond, requests are retried with exponential backoff.
 */
public final class MembershipPoller {
  private static final int SMALL_CLUSTER = 20;
  private static final Duration FIRST_RETRY = Duration.ofMillis(100);
  private static final long MAX_WAIT_NANOS = Duration.ofSeconds(4).toNanos();

  /** A request that takes longer than this shows that the Serf agent hangs. */
  private static final long HANGING_NANOS = Duration.ofSeconds(1).toNanos();

  private final Supplier<AgentStats> stats;
  private final Supplier<List<Member>> members;
  private final SnapshotPipeline pipeline;
  private final FollowSettings settings;

  private final LongSupplier nanoTime;
  private final CpuThrottle cpu;

  private volatile boolean hinted;
  private boolean expectsHints;

  /**
   * The statistics at the last read of the member list; null before the first read and after a lost
   * connection.
   */
  private @Nullable AgentStats known;

  private Catalog catalog = Catalog.EMPTY;
  private final Backoff retry;
  private final Pacer reads;
  private long nextRead;

  /** Whether the pipeline has the current members. */
  private volatile boolean isReachable;

  /** When the Serf agent last responded. */
  private volatile long respondedAt;

  /** When the step in progress began; null if there is none. */
  private volatile @Nullable Long pollingSince;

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
      SnapshotPipeline pipeline,
      FollowSettings settings,
      LongSupplier nanoTime,
      BooleanSupplier isCpuShort) {
    this.stats = stats;
    this.members = members;
    this.pipeline = pipeline;
    this.settings = settings;
    this.nanoTime = nanoTime;
    this.cpu = new CpuThrottle(isCpuShort, nanoTime);

    this.retry = new Backoff(FIRST_RETRY, settings.retryMax());
    long now = nanoTime.getAsLong();
    this.reads = new Pacer(settings.membersMin(), settings.membersMax(), now);
    nextRead = now;
    respondedAt = now;
  }

  /** Promises a {@link #hint} for each member event of the Serf agent. */
  public void expectHints() {
    expectsHints = true;
  }

  /** Makes the next step read the member list, because it may have changed. Thread-safe. */
  public void hint() {
    hinted = true;
  }

  /** Polls the Serf agent if that is due, and returns the delay until the next step. */
  public Duration step() {
    long begin = nanoTime.getAsLong();
    long pause = Math.max(reads.pause(begin), yieldNanos(begin));
    if (pause > 0) {
      return Duration.ofNanos(Math.min(pause, MAX_WAIT_NANOS));
    }
    pollingSince = begin;
    try {
      boolean isChanged = poll(begin);
      cpu.recordPoll(begin, isChanged, pipeline.cost());

      return Duration.ofNanos(
          Math.max(settings.probe().toNanos(), Math.min(yieldNanos(begin), MAX_WAIT_NANOS)));
    } catch (SerfClosedException e) {
      return settings.probe(); // This process closed the connection because it is stopping.
    } catch (SerfException e) {
      isReachable = false;
      known =
          null; // After reconnecting, this may be a different Serf agent with different members.
      pipeline.lose(e);
      return retry.next();
    } finally {
      pollingSince = null;
    }
  }

  /** Passes the members to the pipeline if they have changed, and returns whether they have. */
  private boolean poll(long begin) {
    boolean isChanged = pollMembers(begin) || !isReachable;
    String agentName = known == null ? "" : known.agentName();
    Node unused = Discovery.self(agentName, catalog);
    respondedAt = nanoTime.getAsLong();
    boolean hasNewDistances = pipeline.measureDistances(agentName, catalog);
    if (isChanged) {
      reads.changed(begin, nanoTime.getAsLong());
      pipeline.accept(agentName, catalog);
      isReachable = true;
      retry.reset();
    } else if (hasNewDistances) {
      pipeline.refresh();
    }
    return isChanged;
  }

  /**
   * Returns for how long the Serf agent has not responded; zero unless it is unavailable or hangs.
   * Thread-safe.
   */
  public Duration silence() {
    long now = nanoTime.getAsLong();
    Long since = pollingSince;
    boolean hangs = since != null && now - since >= HANGING_NANOS;
    return hangs || !isReachable ? Duration.ofNanos(now - respondedAt) : Duration.ZERO;
  }

  /** Returns a note while a shortage of CPU time slows down polling. Thread-safe. */
  public List<Problem> problems() {
    return cpu.problems();
  }

  public Input problemChanges() {
    return cpu.problemChanges();
  }

  /** Returns how long a shortage of CPU time delays the next request to the Serf agent. */
  private long yieldNanos(long now) {
    boolean isYielding = known != null && catalog.nodes().size() > SMALL_CLUSTER && cpu.isShort();
    return isYielding ? cpu.nextPoll(catalog.nodes().size()) - now : 0;
  }

  /** Polls the Serf agent and returns whether the members have changed. */
  @SuppressWarnings("ReferenceEquality") // An unchanged catalog is the same object.
  private boolean pollMembers(long begin) {
    String formerName = known == null ? "" : known.agentName();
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
    boolean changed = now != catalog;
    if (changed) {
      // The agent may have restarted under another name so quickly that no request has failed.
      AgentStats latest = stats.get();
      known = latest.agentName().equals(known.agentName()) ? known : latest;
    }
    nextRead =
        end
            + (mayAwaitHints(known.agentName(), now)
                ? settings.membersMax().toNanos()
                : reads.intervalAfter(end - begin));
    catalog = now;
    return changed || !known.agentName().equals(formerName);
  }

  /** Serf's events are a second late, which delays no service that has a record. */
  private boolean mayAwaitHints(String self, Catalog current) {
    return expectsHints
        && current.nodes().size() > SMALL_CLUSTER
        && current.nodes().stream()
            .filter(node -> !node.name().equals(self))
            .allMatch(node -> node.services().isEmpty() || node.tags().containsKey(Node.RECORD));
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
