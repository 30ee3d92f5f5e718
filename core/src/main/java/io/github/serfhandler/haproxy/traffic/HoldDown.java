package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

/**
 * A hold-down timer against flapping. It runs for a minute, and for two and then four minutes if it
 * is needed again within five minutes of its end. Not thread-safe.
 */
final class HoldDown {
  private static final long SHORTEST = 60 * SECOND;
  private static final long LONGEST = 240 * SECOND;
  private static final long RESET = 300 * SECOND;

  private long length;
  private long end;

  /** Starts the timer. A timer that is running starts again with the same length. */
  void start(long now) {
    if (!isActive(now)) {
      length = length == 0 || now - end > RESET ? SHORTEST : Math.min(LONGEST, 2 * length);
    }
    end = now + length;
  }

  void release(long now) {
    end = isActive(now) ? now : end;
  }

  boolean isActive(long now) {
    return length > 0 && end - now > 0;
  }
}
