package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.util.RateLimiter;
import java.net.InetAddress;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Limits how many unauthenticated requests each address may send to the peer port. Thread-safe.
 *
 * <p>An address that has sent an authentic request is exempt. Otherwise any program on a node could
 * lock that node out.
 */
final class RejectionLimiter {
  static final int BURST = 20;
  static final Duration INTERVAL = Duration.ofSeconds(1);
  static final int MAX_CLIENTS = 1024;

  /** The clients in the order of their last rejection. */
  @GuardedBy("this")
  private final Map<InetAddress, RateLimiter> rejected = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Set<InetAddress> exempt = new LinkedHashSet<>();

  /** Returns whether a request of this client is refused without being decrypted. */
  synchronized boolean isLimited(InetAddress client, long now) {
    RateLimiter limiter = rejected.get(client);
    return limiter != null && limiter.waitAt(now) > 0 && !exempt.contains(client);
  }

  synchronized void accepted(InetAddress client) {
    exempt.add(client);
    trim(exempt);
  }

  synchronized void rejected(InetAddress client, long now) {
    RateLimiter limiter = rejected.remove(client);
    if (limiter == null) {
      limiter = RateLimiter.every(INTERVAL.toNanos(), BURST, 0, now);
    }
    limiter.add(1, now);
    rejected.put(client, limiter);
    trim(rejected.keySet());
  }

  private static void trim(Set<InetAddress> clients) {
    if (clients.size() > MAX_CLIENTS) {
      clients.remove(clients.iterator().next());
    }
  }
}
