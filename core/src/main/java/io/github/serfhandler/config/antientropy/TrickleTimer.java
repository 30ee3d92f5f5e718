package io.github.serfhandler.config.antientropy;

/**
 * The timer of RFC 6206 (Trickle), section 4.2, for periodic digests: the interval grows while all
 * nodes send the same. Not thread-safe. The random time in the second half of an interval is biased
 * towards its end, because messages take time to arrive ({@link ResponseDelays}).
 */
final class TrickleTimer {
  private final long imax;
  private long interval;
  private long fireAt;
  private long endAt;
  private boolean redundant;
  private boolean fired;

  /** Starts with the shortest interval. */
  TrickleTimer(AntiEntropySettings settings, ResponseDelays delays, long now) {
    this.imax = settings.imax().toNanos();
    this.interval = delays.imin();
    begin(delays, now);
  }

  /**
   * Records an equal digest from another node, which suppresses this node's digest in this
   * interval.
   */
  void consistent() {
    redundant = true;
  }

  /** Skips to the longest interval, because a direct comparison has found no difference. */
  void settle(ResponseDelays delays, long now) {
    interval = imax;
    begin(delays, now);
  }

  /** Returns to the shortest interval after a difference or a change. */
  void inconsistent(ResponseDelays delays, long now) {
    if (interval > delays.imin()) {
      interval = delays.imin();
      begin(delays, now);
    }
  }

  /** Returns the time of the next {@link #run}. */
  long next() {
    return fired || redundant ? endAt : fireAt;
  }

  /** Updates the timer; returns whether to send a digest now. */
  boolean run(ResponseDelays delays, long now) {
    boolean fire = false;
    if (!fired && now >= fireAt) {
      fired = true;
      fire = !redundant;
    }
    if (now >= endAt) {
      interval = Math.max(delays.imin(), interval < imax / 2 ? 2 * interval : imax);
      begin(delays, now);
    }
    return fire;
  }

  private void begin(ResponseDelays delays, long now) {
    long half = interval / 2;
    redundant = false;
    fired = false;
    fireAt = now + half + delays.biasedDelay(interval - half);
    endAt = now + interval;
  }
}
