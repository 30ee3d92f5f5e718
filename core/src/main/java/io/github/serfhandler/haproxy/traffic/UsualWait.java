package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;

/**
 * How long the requests of a service wait without a queue, which tells a queue from long polls and
 * slow work. This is the lowest mean of any half minute in the last ten minutes with requests. Not
 * thread-safe.
 */
final class UsualWait {
  private static final int PERIOD_SECONDS = 30;
  private static final int PERIODS = 20;
  private static final int RECENT_SECONDS = 6;
  private static final int MIN_QUEUE = 5;
  private static final int FACTOR = 4;

  /** The mean wait of a period, and its mean number of waiting requests per unit of weight. */
  private record Mean(double seconds, double waiting) {}

  private final Deque<Mean> means = new ArrayDeque<>(0);
  private boolean hasBegun;
  private long periodBegan;

  void record(Observation all, long now) {
    if (hasBegun && now - periodBegan < PERIOD_SECONDS * SECOND) {
      return;
    }
    RequestCounts counts = all.last().apply(PERIOD_SECONDS);
    if (hasBegun && counts.succeeded() >= PERIOD_SECONDS) {
      double seconds = counts.waitMillis() / 1000.0;
      means.add(
          new Mean(
              seconds / counts.succeeded(), seconds / PERIOD_SECONDS / Math.max(1, all.weight())));
      if (means.size() > PERIODS) {
        means.remove();
      }
    }
    hasBegun = true;
    periodBegan = now;
  }

  /**
   * Returns whether the waiting requests need more than the given time, and four times the usual.
   */
  boolean isExceeded(Observation some, double seconds) {
    if (means.isEmpty() || some.waiting() < MIN_QUEUE) {
      return false;
    }
    double rate = (double) some.last().apply(RECENT_SECONDS).succeeded() / RECENT_SECONDS;
    Mean usual = Collections.min(means, Comparator.comparingDouble(Mean::seconds));
    // The rate alone also falls if an outlier attracts the short requests, as with "leastconn".
    return some.waiting() > rate * Math.max(seconds, FACTOR * usual.seconds)
        && some.waiting() > FACTOR * usual.waiting * some.weight();
  }
}
