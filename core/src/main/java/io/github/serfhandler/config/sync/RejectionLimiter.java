package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.util.RateLimiter;
import java.net.InetAddress;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Limits how many unauthenticated requests each address may send to the peer port. Thread-safe. The
 * limit is per address, so that a stranger cannot lock out the members.
 */
final class RejectionLimiter {
  static final int BURST = 20;
  static final Duration INTERVAL = Duration.ofSeconds(1);

  private static final int MAX_CLIENTS = 1024;

  /** The clients in the order of their last rejection. */
  @GuardedBy("this")
  private final Map<InetAddress, RateLimiter> clients = new LinkedHashMap<>();

  /** Returns whether a request of this client is refused without being decrypted. */
  synchronized boolean isLimited(InetAddress client, long now) {
    RateLimiter limiter = clients.get(client);
    return limiter != null && limiter.waitAt(now) > 0;
  }

  /** Counts a request that was not authentic. */
  synchronized void rejected(InetAddress client, long now) {
    RateLimiter limiter = clients.remove(client);
    if (limiter == null) {
      limiter = RateLimiter.every(INTERVAL.toNanos(), BURST, 0, now);
    }
    limiter.add(1, now);
    if (clients.size() == MAX_CLIENTS) {
      clients.remove(clients.keySet().iterator().next());
    }
    clients.put(client, limiter);
  }
}
