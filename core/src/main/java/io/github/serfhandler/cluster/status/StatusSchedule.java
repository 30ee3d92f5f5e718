package io.github.serfhandler.cluster.status;

import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the {@link ClusterMonitor} queries the other nodes. Each call passes a monotonic
 * time in nanoseconds. Not thread-safe.
 *
 * <p>While a person is watching, a query is due every five seconds. Monitoring programs poll every
 * node, so the interval on their behalf grows with the cluster.
 */
final class StatusSchedule {
  private static final long PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /** The average cluster-wide interval between queries on behalf of monitoring programs. */
  private static final long SHARE_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long a person is assumed to keep watching a page after its last request. */
  private static final long WATCH_NANOS = Duration.ofMinutes(1).toNanos();

  /** Minimum time for which responses stay valid. */
  private static final long VALID_NANOS = Duration.ofMinutes(2).toNanos();

  /** How long a query takes to produce results if a node is silent. */
  private static final long ANSWERS_NANOS = Duration.ofSeconds(10).toNanos();

  /** The number of members. */
  int members;

  /** When the last query started. */
  long askedAt;

  /** The time of the next query; null if none is scheduled. */
  private @Nullable Long due;

  /** When anyone, a person, and a program last requested the status; null if never. */
  private @Nullable Long requestedAt;

  private @Nullable Long watchedAt;
  private @Nullable Long scrapedAt;

  /** The time between the last two requests of programs. */
  private long scrapeInterval;

  /** The random minimum interval until the next query for programs; null if not yet chosen. */
  private @Nullable Long share;

  StatusSchedule(long now) {
    askedAt = now - PAUSE_NANOS;
  }

  /** Schedules a query, unless one is scheduled. */
  void askSoon() {
    due = due == null ? Long.valueOf(askedAt + PAUSE_NANOS) : due;
  }

  void postponeTo(long time) {
    due = time;
  }

  /** Records that a person, or else a program, has requested the status. */
  void requested(boolean isPerson, long now) {
    requestedAt = now;
    watchedAt = isPerson ? Long.valueOf(now) : watchedAt;
    long wait = isPerson ? Math.max(0, askedAt + PAUSE_NANOS - now) : waitForProgram(now);
    if (due == null || isPerson || wait < due - now) {
      due = now + wait;
    }
  }

  /**
   * Returns the delay before querying on behalf of a program that is polling now. The program
   * receives the results with its next poll, so if it polls regularly, the query is sent shortly
   * before that.
   */
  long waitForProgram(long now) {
    long interval = scrapedAt == null || now - scrapedAt > VALID_NANOS ? 0 : now - scrapedAt;
    long untilNextPoll = Math.min(interval, scrapeInterval);
    scrapedAt = now;
    scrapeInterval = interval;
    if (share == null) {
      share = ThreadLocalRandom.current().nextLong(2 * SHARE_NANOS * members + 1);
    }
    long earliest = askedAt + Math.max(PAUSE_NANOS, share) - now;
    return Math.max(0, Math.max(earliest, untilNextPoll - ANSWERS_NANOS));
  }

  /** Returns the nanoseconds until the next query. */
  long remaining(long now) {
    return due == null ? WorkerThread.NEVER : due - now;
  }

  void began(long now) {
    due = null;
    share = null;
    askedAt = now;
  }

  /** Schedules the next query while a person is watching, or until the problems are resolved. */
  void ended(boolean hasProblems, long now) {
    if (isWatched(now)) {
      askSoon();
    } else if (due == null && hasProblems && isRecent(requestedAt, now)) {
      due = askedAt + Math.max(PAUSE_NANOS, SHARE_NANOS * members);
    }
  }

  boolean isWatched(long now) {
    return isRecent(watchedAt, now);
  }

  private static boolean isRecent(@Nullable Long time, long now) {
    return time != null && now - time < WATCH_NANOS;
  }

  /** Returns for how many more nanoseconds the responses to a query of some time are valid. */
  long validity(long queriedAt, long now) {
    long valid = VALID_NANOS + 4 * SHARE_NANOS * members;
    return requestedAt == null ? 0 : valid - Math.max(now - requestedAt, now - queriedAt);
  }
}
