package io.github.serfhandler.files.managed;

import java.util.Collection;
import java.util.List;

/**
 * Local programs that watch configuration keys directly, and not through a file of {@link
 * ManagedFiles}. A change counts as applied only when these programs have applied it too. Keys have
 * the form {@code PRODUCT/KEY}. Thread-safe.
 */
public interface KeyWatchers {
  /** No programs. */
  KeyWatchers NONE = new KeyWatchers() {};

  /** Returns the names of the programs that watch a key. */
  default List<String> names(String key) {
    return List.of();
  }

  /** Returns the progress of the programs in applying the current version of a key. */
  default Progress progress(String key) {
    return Progress.DONE;
  }

  /**
   * Records whether keys are being distributed by a rolling update; see {@link
   * ManagedFiles#setRolling}.
   */
  default void setRolling(Collection<String> keys, boolean takes) {}
}
