package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Detects differences that messages cannot resolve, because another node rejects a version (by a
 * rule or its signature) or the version is too large for gossip. Such differences would otherwise
 * keep all timers at their shortest interval. Not thread-safe.
 *
 * <p>A conflict is identified by the other node's sum until the local data changes ({@link
 * #reset}). After {@link #MAX_MESSAGES} messages it counts as persistent and gets one response per
 * maximum interval, so that it still resolves once its cause is fixed.
 */
final class PersistentConflicts {
  /** Number of messages after which a conflict is persistent. */
  static final int MAX_MESSAGES = 16;

  /** Maximum number of conflicts; the oldest is dropped. */
  private static final int MAX_CONFLICTS = 32;

  /** How to respond to a message. */
  enum Answer {
    /** The conflict may still be resolved; respond normally. */
    NORMAL,
    /** The conflict is persistent; do not respond now. */
    NONE,
    /** The conflict is persistent; respond once. */
    ONCE
  }

  private static final class Conflict {
    int messages;
    long answeredAt;
  }

  private final long interval;
  private final Map<KeySum, Conflict> conflicts = new LinkedHashMap<>(2);

  /**
   * Creates a detector that responds to a persistent conflict once per {@code interval}
   * nanoseconds.
   */
  PersistentConflicts(long interval) {
    this.interval = interval;
  }

  /** Counts a message whose sum differs from the local one, and returns how to respond. */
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
