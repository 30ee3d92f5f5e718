package io.github.serfhandler.source.watch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.util.Backoff;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * When keys are compared with their store again. Thread-safe. The pauses of a key grow until it
 * changes in the store, so that two publishers who disagree cost few messages.
 */
final class Rechecks {
  private static final Duration MIN_PAUSE = Duration.ofMillis(300);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(10);

  private final LongSupplier nanoTime;

  /**
   * When a key is compared.
   *
   * @param isRejected whether a rule has rejected it since another key was published
   */
  private record Due(long time, boolean isRejected) {
    Due atMost(long latest) {
      return new Due(Math.min(time, latest), isRejected);
    }
  }

  @GuardedBy("this")
  private final Map<Key, Due> waiting = new HashMap<>();

  @GuardedBy("this")
  private final Map<Key, Backoff> pauses = new HashMap<>();

  @GuardedBy("this")
  private long pausesSince;

  Rechecks(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Compares a key after a pause that grows; one that waits already keeps its time. */
  void later(Key key) {
    later(key, MAX_PAUSE);
  }

  /** The same with a limit. */
  synchronized void later(Key key, Duration longest) {
    long now = nanoTime.getAsLong();
    if (now - pausesSince > 2 * MAX_PAUSE.toNanos()) {
      pauses.clear();
      pausesSince = now;
    }
    if (!waiting.containsKey(key)) {
      Duration pause = pauses.computeIfAbsent(key, k -> new Backoff(MIN_PAUSE, MAX_PAUSE)).next();
      waiting.put(key, new Due(now + Math.min(pause.toNanos(), longest.toNanos()), false));
    }
  }

  /** Begins with the shortest pause again. */
  synchronized void resetPause(Key key) {
    pauses.remove(key);
  }

  /** Compares a key after this time, unless it is due earlier. */
  synchronized void after(Duration pause, Key key) {
    long time = nanoTime.getAsLong() + pause.toNanos();
    waiting.compute(key, (unused, due) -> due == null ? new Due(time, false) : due.atMost(time));
  }

  /** Notes that a key waits because a rule has rejected it. */
  synchronized void rejected(Key key) {
    waiting.computeIfPresent(key, (unused, due) -> new Due(due.time(), true));
  }

  /** Compares the rejected keys after this time at the latest; returns whether there are any. */
  synchronized boolean retryRejected(Duration pause) {
    long time = nanoTime.getAsLong() + pause.toNanos();
    boolean found = false;
    for (Map.Entry<Key, Due> each : waiting.entrySet()) {
      if (each.getValue().isRejected()) {
        each.setValue(new Due(Math.min(each.getValue().time(), time), false));
        found = true;
      }
    }
    return found;
  }

  /** Compares all keys that wait as soon as possible. */
  synchronized void hurry() {
    long now = nanoTime.getAsLong();
    waiting.replaceAll((key, due) -> due.atMost(now));
  }

  synchronized void remove(Key key) {
    waiting.remove(key);
  }

  /** Returns the nanoseconds until the next key is due, at most {@code max}. */
  synchronized long remaining(long max) {
    long now = nanoTime.getAsLong();
    return waiting.values().stream().mapToLong(due -> due.time() - now).reduce(max, Math::min);
  }

  /** Removes and returns a key that is due; null if there is none. */
  synchronized @Nullable Key take() {
    long now = nanoTime.getAsLong();
    for (Map.Entry<Key, Due> each : waiting.entrySet()) {
      if (each.getValue().time() <= now) {
        waiting.remove(each.getKey());
        return each.getKey();
      }
    }
    return null;
  }
}
