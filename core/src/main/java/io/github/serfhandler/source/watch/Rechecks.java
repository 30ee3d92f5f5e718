package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Schedules keys for another comparison with their source. Thread-safe. The delay of a key backs
 * off until the key changes in the source, so that two publishers that disagree cause few messages.
 */
final class Rechecks {
  private static final Duration MIN_PAUSE = Duration.ofMillis(300);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(10);

  private final LongSupplier nanoTime;

  /**
   * The scheduled comparison of a key.
   *
   * @param isRejected whether a validation rule has rejected the key since another key was last
   *     published
   */
  private record Due(long time, boolean isRejected) {
    Due atMost(long latest) {
      return new Due(Math.min(time, latest), isRejected);
    }
  }

  private final Map<Key, Due> waiting = new ConcurrentHashMap<>();

  /** A backoff is used only while the entry of its key in {@link #waiting} is computed. */
  private final Map<Key, Backoff> pauses = new ConcurrentHashMap<>();

  private volatile long pausesSince;

  Rechecks(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /**
   * Schedules a comparison with exponential backoff. A key that is already scheduled keeps its
   * time.
   */
  void scheduleWithBackoff(Key key) {
    scheduleWithBackoff(key, MAX_PAUSE);
  }

  /**
   * Schedules a comparison with exponential backoff, but with a delay of at most {@code longest}.
   */
  void scheduleWithBackoff(Key key, Duration longest) {
    long now = nanoTime.getAsLong();
    if (now - pausesSince > 2 * MAX_PAUSE.toNanos()) {
      pauses.clear();
      pausesSince = now;
    }
    waiting.computeIfAbsent(
        key,
        same -> {
          Duration pause =
              pauses.computeIfAbsent(key, k -> new Backoff(MIN_PAUSE, MAX_PAUSE)).next();
          return new Due(now + Math.min(pause.toNanos(), longest.toNanos()), false);
        });
  }

  /** Resets the backoff of a key. */
  void resetBackoff(Key key) {
    pauses.remove(key);
  }

  /** Schedules a comparison after the given delay, unless one is due earlier. */
  void after(Duration pause, Key key) {
    long time = nanoTime.getAsLong() + pause.toNanos();
    waiting.compute(key, (unused, due) -> due == null ? new Due(time, false) : due.atMost(time));
  }

  /** Marks a scheduled key as rejected by a validation rule. */
  void rejected(Key key) {
    waiting.computeIfPresent(key, (unused, due) -> new Due(due.time(), true));
  }

  /**
   * Reschedules the rejected keys to be compared within the given delay, and returns whether there
   * are any.
   */
  boolean retryRejected(Duration pause) {
    long time = nanoTime.getAsLong() + pause.toNanos();
    boolean found = waiting.values().stream().anyMatch(Due::isRejected);
    waiting.replaceAll(
        (key, due) -> due.isRejected() ? new Due(Math.min(due.time(), time), false) : due);
    return found;
  }

  /** Makes all scheduled keys due immediately. */
  void makeAllDue() {
    long now = nanoTime.getAsLong();
    waiting.replaceAll((key, due) -> due.atMost(now));
  }

  void remove(Key key) {
    waiting.remove(key);
  }

  /** Returns the nanoseconds until the next key is due, at most {@code max}. */
  long remaining(long max) {
    long now = nanoTime.getAsLong();
    return waiting.values().stream().mapToLong(due -> due.time() - now).reduce(max, Math::min);
  }

  /** Removes and returns a key that is due; null if there is none. */
  @Nullable Key take() {
    long now = nanoTime.getAsLong();
    Key key =
        waiting.entrySet().stream()
            .filter(each -> each.getValue().time() <= now)
            .map(Map.Entry::getKey)
            .findFirst()
            .orElse(null);
    return key == null || waiting.remove(key) == null ? null : key;
  }
}
