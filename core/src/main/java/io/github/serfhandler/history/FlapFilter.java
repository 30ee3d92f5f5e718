package io.github.serfhandler.history;

import io.github.serfhandler.history.Change.Kind;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Summarises whatever keeps changing, so that it cannot push everything else out of the history.
 * Not thread-safe.
 *
 * <p>The first changes of a node, instance, key or file pass. Further ones are counted, and the
 * latest is passed on every 10 minutes, or once the pause is three times as long as any between the
 * counted changes. An instance that flaps all day therefore needs about 150 entries. After 10
 * minutes without a change, the count starts again.
 */
final class FlapFilter {
  private static final int UNSUMMARISED = 10;

  /** Each version of a key has an author, and a rolling update needs several entries. */
  private static final int UNSUMMARISED_VERSIONS = 50;

  private static final long PERIOD_MILLIS = Duration.ofMinutes(10).toMillis();
  private static final long MIN_PAUSE_MILLIS = 2000;

  /** Bounds the memory when a whole cluster changes at once. */
  private static final int MAX_SERIES = 5000;

  private static final class Series {
    long passed;
    long lastTime;
    long longestPause = MIN_PAUSE_MILLIS;
    long heldSince;
    int held;
    @Nullable Change latest;
  }

  private final Map<String, Series> all = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private final Consumer<Change> next;

  FlapFilter(Consumer<Change> next) {
    this.next = next;
  }

  void add(Change change) {
    Series series = all.computeIfAbsent(change.key(), unused -> new Series());
    boolean isVersion = change.kind() == Kind.CONFIG || change.kind() == Kind.ROLLOUT;
    long left = (isVersion ? UNSUMMARISED_VERSIONS : UNSUMMARISED) - series.passed++;
    if (left > 0) {
      String notice = left == 1 ? "; further changes are summarised" : "";
      next.accept(change.during(change.since(), change.text() + notice));
    } else {
      series.longestPause = Math.max(series.longestPause, change.time() - series.lastTime);
      series.heldSince = series.held++ == 0 ? change.time() : series.heldSince;
      series.latest = change;
    }
    series.lastTime = change.time();
    if (all.size() > MAX_SERIES) {
      Iterator<Series> oldest = all.values().iterator();
      release(oldest.next());
      oldest.remove();
    }
  }

  /** Passes on the summaries that are due, and returns the milliseconds until the next one. */
  long flush(long now) {
    long wait = Long.MAX_VALUE;
    for (Iterator<Series> each = all.values().iterator(); each.hasNext(); ) {
      Series series = each.next();
      long left =
          Math.min(
              3 * series.longestPause + 1 - (now - series.lastTime),
              PERIOD_MILLIS - Math.abs(now - series.heldSince));
      if (left <= 0) {
        release(series);
      }
      if (series.held > 0) {
        wait = Math.min(wait, left);
      } else if (Math.abs(now - series.lastTime) >= PERIOD_MILLIS) {
        each.remove();
      }
    }
    return wait;
  }

  private void release(Series series) {
    Change last = series.latest;
    if (last != null) {
      String label = last.kind().isOfInstance() ? "; flapping: " : "; ";
      String count = series.held == 1 ? "" : label + "the last of " + series.held + " changes";
      next.accept(last.during(series.heldSince, last.text() + count));
    }
    series.latest = null;
    series.held = 0;
  }
}
