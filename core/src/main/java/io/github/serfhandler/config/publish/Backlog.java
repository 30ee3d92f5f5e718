package io.github.serfhandler.config.publish;

/** The versions from other nodes that have reached this node, but are not stored yet. */
@FunctionalInterface
public interface Backlog {
  /**
   * Waits until the versions that arrived before this call have been processed.
   *
   * @param deadline a value of {@link System#nanoTime}
   * @return false if the deadline has passed first
   */
  boolean await(long deadline) throws InterruptedException;
}
