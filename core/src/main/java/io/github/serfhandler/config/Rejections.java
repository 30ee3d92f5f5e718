package io.github.serfhandler.config;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.Replica.Rejection;
import io.github.serfhandler.schedule.Trigger;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The newer versions that a {@link LocalReplica} has rejected or failed to obtain. Thread-safe. */
final class Rejections {
  private static final int MAX_REJECTED = 1000;

  /**
   * The newest version of each key that the validator rejected or that this process cannot fetch.
   * The oldest entries are evicted.
   */
  @GuardedBy("this")
  private final Map<Key, Rejection> rejected = new LinkedHashMap<>();

  /**
   * The last version that lacked a valid signature. Any member can send one, so it neither replaces
   * another rejection nor affects the status of a product.
   */
  private volatile Map.@Nullable Entry<Key, Rejection> distrusted;

  /** Why this node lacks a part of a change set, for the most recent such sets. */
  @GuardedBy("this")
  private final Map<ChangeSetId, Rejection> ofSets = new LinkedHashMap<>();

  final Trigger newRejections = new Trigger();

  void remember(Key key, Rejection rejection) {
    synchronized (this) {
      Rejection before = rejected.remove(key);
      boolean isOlder = before != null && before.number() > rejection.number();
      rejected.put(key, isOlder ? before : rejection);
      if (rejected.size() > MAX_REJECTED) {
        rejected.remove(rejected.keySet().iterator().next());
      }
    }
    newRejections.fire();
  }

  /** Records that an update has failed, if it belongs to a change set. */
  synchronized void leftOut(KeyChange update, UpdateResult error) {
    String reason =
        "%s %s: %s".formatted(update.key().name(), update.version(), error.notice().orElse(""));
    boolean isFinal = error.result() == UpdateResult.Result.REJECTED;
    ChangeSetId.of(update.authorship())
        .ifPresent(set -> ofSets.put(set, new Rejection(1, reason, isFinal)));
    if (ofSets.size() > MAX_REJECTED) {
      ofSets.remove(ofSets.keySet().iterator().next());
    }
  }

  synchronized @Nullable Rejection of(ChangeSetId set) {
    return ofSets.get(set);
  }

  void distrust(Key key, Rejection rejection) {
    distrusted = Map.entry(key, rejection);
    newRejections.fire();
  }

  /** Forgets the rejections that a stored version has superseded. */
  synchronized void stored(Key key, long number) {
    Rejection rejection = rejected.get(key);
    if (rejection != null && rejection.number() <= number) {
      rejected.remove(key);
    }
    Map.Entry<Key, Rejection> untrusted = distrusted;
    if (untrusted != null
        && untrusted.getKey().equals(key)
        && untrusted.getValue().number() <= number) {
      distrusted = null;
    }
  }

  synchronized @Nullable Rejection of(Key key) {
    return rejected.get(key);
  }

  /** Returns a copy of the rejections, the oldest first. */
  synchronized Map<Key, Rejection> all() {
    return new LinkedHashMap<>(rejected);
  }

  Map.@Nullable Entry<Key, Rejection> distrusted() {
    return distrusted;
  }
}
