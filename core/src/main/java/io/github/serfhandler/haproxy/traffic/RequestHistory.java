package io.github.serfhandler.haproxy.traffic;

import java.util.ArrayList;
import java.util.List;

/**
 * The requests to one instance, by the second for a minute, and more coarsely for five minutes. An
 * idle instance adds no entries. Not thread-safe.
 */
public final class RequestHistory {
  public static final long SECOND = 1_000_000_000L;

  private static final long FINE_NANOS = 62 * SECOND;
  private static final long FINE_STEP = SECOND;
  private static final long COARSE_NANOS = 300 * SECOND;
  private static final long COARSE_STEP = 15 * SECOND;

  /** The sum of all requests up to a time. Removing an entry therefore loses no request. */
  private record Sum(long time, RequestCounts counts) {}

  private final List<Sum> sums = new ArrayList<>(0);
  private RequestCounts expired = RequestCounts.NONE;

  void add(RequestCounts counts, long now) {
    if (counts.equals(RequestCounts.NONE)) {
      return;
    }
    sums.add(new Sum(now, until(now).plus(counts)));
    mergeIfClose(sums.size() - 2, FINE_STEP);
    for (int i = lastIndex(now - FINE_NANOS) - 1; i > 0; i--) {
      mergeIfClose(i, COARSE_STEP);
    }
    while (now - sums.get(0).time > COARSE_NANOS) {
      expired = sums.remove(0).counts;
    }
  }

  /** Merges an entry into its successor if both together cover less than a step. */
  private void mergeIfClose(int index, long step) {
    if (index > 0 && sums.get(index + 1).time - sums.get(index - 1).time < step) {
      sums.remove(index);
    }
  }

  /** Shortens a window that reaches the coarse entries, so that it includes no earlier request. */
  public static long within(long nanos) {
    return Math.min(nanos, Math.max(FINE_NANOS, nanos - COARSE_STEP));
  }

  void discardAfter(long time) {
    sums.subList(lastIndex(time) + 1, sums.size()).clear();
  }

  /** Returns the requests that were added after {@code begin}, up to and including {@code end}. */
  public RequestCounts between(long begin, long end) {
    return until(end).minus(until(begin));
  }

  /** Returns the requests of the most recent seconds that were added after {@code earliest}. */
  RequestCounts last(int seconds, long earliest, long now) {
    // The half second keeps a sample in its window although samples are not exactly periodic.
    return between(now - Math.min(now - earliest, seconds * SECOND - SECOND / 2), now);
  }

  private RequestCounts until(long time) {
    int index = lastIndex(time);
    return index < 0 ? expired : sums.get(index).counts;
  }

  private int lastIndex(long time) {
    int index = sums.size() - 1;
    while (index >= 0 && sums.get(index).time - time > 0) {
      index--;
    }
    return index;
  }
}
