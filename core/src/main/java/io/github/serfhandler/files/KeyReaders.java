package io.github.serfhandler.files;

import java.util.List;

/**
 * Programs of this node that follow keys without a file of {@link ManagedFiles}, and that a change
 * waits for as well. Keys are {@code PRODUCT/KEY}. Thread-safe.
 */
public interface KeyReaders {
  /** No programs. */
  KeyReaders NONE = new KeyReaders() {};

  /** Returns the programs that follow a key. */
  default List<String> names(String key) {
    return List.of();
  }

  /**
   * Returns why one does not work with the present version of a key; empty if all do.
   *
   * @param onlyFailures whether to leave out what only needs time
   */
  default String pending(String key, boolean onlyFailures) {
    return "";
  }

  /** See {@link ManagedFiles#takesTurns}. */
  default void takesTurns(String key, boolean takes) {}
}
