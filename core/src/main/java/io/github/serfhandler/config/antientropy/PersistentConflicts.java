package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Recognises differences that messages cannot resolve: another node rejects a version because of a
 * rule or signature, or the version is too large for gossip. Without this class they would keep all
 * timers at their shortest interval. Not thread-safe.
 *
 * <p>A conflict is identified by the sum of the other node, until the local data changes ({@link
 * #reset}). After {@link #MAX_MESSAGES} it is persistent and answered once per longest interval, so
 * that it ends after its cause is fixed.
 */
final class PersistentConflicts {
  /** Number of messages after which a conflict is persistent. */
  static final int MAX_MESSAGES = 16;

  /** Maximum number of conflicts; the oldest is dropped. */
  private static final int MAX_CONFLICTS = 32;

  /** How to answer a message. */
  enum Answer {
    /** The conflict may still be resolved. */
    NORMAL,
    /** It is persistent; no answer now. */
    NONE,
    /** It is persistent; answer once. */
    ONCE
  }

  private static final class Conflict {
    int messages;
    long answeredAt;
  }

  private final long interval;
  private final Map<KeySum, Conflict> conflicts = new LinkedHashMap<>(2);

  /** Sets the interval between answers to persistent conflicts, in nanoseconds. */
  PersistentConflicts(long interval) {
    this.interval = interval;
  }

  /** Counts a message with a different sum. */
  Answer received(KeySum theirs, long now) {
    Conflict conflict = conflicts.computeIfAbsent(theirs, sum -> new Conflict());
    if (conflicts.size() > MAX_CONFLICTS) {
      Conflict unused = conflicts.remove(conflicts.keySet().iterator().next());
    }
    conflict.messages++;
    boolean persistent = conflict.messages > MAX_MESSAGES;
    if (persistent && now - conflict.answeredAt < interval) {
      return Answer.NONE;
    }
    conflict.answeredAt = now;
    return persistent ? Answer.ONCE : Answer.NORMAL;
  }

  /** Returns whether any conflict is persistent. */
  boolean exist() {
    return conflicts.values().stream().anyMatch(one -> one.messages > MAX_MESSAGES);
  }

  /** Removes all conflicts, because the local data changed. */
  void reset() {
    conflicts.clear();
  }
}
