package io.github.serfhandler.config.sync;

/**
 * Detects the end of a network partition from the number of alive members. Confined to one thread.
 *
 * <p>It is sufficient for the smaller side to compare its configuration, and on that side the
 * number at least doubles. A node that joins a cluster or returns to it thus compares, while the
 * others continue to accept writes.
 */
final class PartitionHealDetector {
  /** The lowest number since the last comparison; 0 if unknown. */
  private int lowest;

  /** Records that the Serf agent was unavailable, so that updates may have been missed. */
  void lost() {
    lowest = 0;
  }

  /** Records the number of alive members; returns whether it is time to compare. */
  boolean seen(int alive) {
    boolean grown = alive >= 2 * lowest;
    lowest = grown ? alive : Math.min(lowest, alive);
    return grown;
  }
}
