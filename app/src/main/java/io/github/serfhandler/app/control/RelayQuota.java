package io.github.serfhandler.app.control;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.util.RateLimiter;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Limits the rate and concurrency of relayed requests, for each user and for all users together.
 * Thread-safe. The caller passes the time in nanoseconds.
 *
 * <p>A user may spend 10 units per second, and save them for up to 10 s. A query costs five units,
 * because it is gossiped to all nodes, and any other request costs one. For example, a user can
 * send 20 queries at once and then two per second. The shared limits are higher, so that one user
 * cannot exhaust them. A rejected request costs nothing.
 */
final class RelayQuota {
  static final int READ_COST = 1;
  static final int QUERY_COST = 5;

  private static final int USER_UNITS = 10;
  private static final int USER_REQUESTS = 4;
  private static final int TOTAL_UNITS = 30;
  private static final int TOTAL_REQUESTS = 16;
  private static final Duration BURST = Duration.ofSeconds(10);

  @GuardedBy("this")
  private final Map<String, Share> users = new HashMap<>();

  @GuardedBy("this")
  private final Share total;

  private static final class Share {
    final RateLimiter rate;
    final int maxRunning;
    int running;

    Share(int units, int maxRunning, long now) {
      this.rate = RateLimiter.perSecond(units, BURST, now);
      this.maxRunning = maxRunning;
    }

    boolean hasRoom(long now) {
      return running < maxRunning && rate.waitAt(now) == 0;
    }

    void take(int cost, long now) {
      running++;
      rate.add(cost, now);
    }
  }

  RelayQuota(long now) {
    total = new Share(TOTAL_UNITS, TOTAL_REQUESTS, now);
  }

  /** Returns whether a request may start. If so, the caller must {@link #release} it. */
  synchronized boolean tryAcquire(String user, int cost, long now) {
    users.values().removeIf(share -> share.running == 0 && share.rate.isFull(now));
    Share own = users.computeIfAbsent(user, name -> new Share(USER_UNITS, USER_REQUESTS, now));
    if (!own.hasRoom(now) || !total.hasRoom(now)) {
      return false;
    }
    own.take(cost, now);
    total.take(cost, now);
    return true;
  }

  /** Records that a request has ended. */
  synchronized void release(String user) {
    Share own = users.get(user);
    if (own != null) {
      own.running--;
      total.running--;
    }
  }
}
