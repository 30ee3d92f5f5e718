package io.github.serfhandler.files.managed;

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

  /** Returns whether they work with the present version of a key. */
  default Progress progress(String key) {
    return Progress.DONE;
  }

  /** See {@link ManagedFiles#takesTurns}. */
  default void takesTurns(String key, boolean takes) {}
}
