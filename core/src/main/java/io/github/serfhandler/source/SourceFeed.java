package io.github.serfhandler.source;

import io.github.serfhandler.config.Key;
import java.util.List;

/**
 * Receives the keys and values that a {@link ConfigSource} reports. Its methods may block while
 * keys are compared and stored.
 */
@FunctionalInterface
// The superinterface exists for sources written against the first API version.
@SuppressWarnings("deprecation")
public interface SourceFeed extends EarlierListing.Feed {
  /**
   * Reports values and, in {@link ConfigSource#watch}, deletions. A batch is processed faster than
   * individual entries.
   */
  void found(List<SourceEntry> entries) throws InterruptedException;

  /**
   * Reports that a key exists and that its value is unchanged or will be reported later. A source
   * that calls this method must override {@link ConfigSource#read}, whose default finds only
   * reported values.
   */
  default void present(Key key) {}

  /**
   * Reports that a key exists but its value cannot be used. The nodes keep their current value.
   *
   * @param reason one line without any part of the value
   */
  default void unusable(Key key, String reason) {}

  /**
   * Reports that the keys of a product cannot be read at the moment. The nodes keep them, and other
   * products are not affected.
   *
   * @param reason one line
   */
  default void unreadable(String product, String reason) {}

  /**
   * Reports an item in the source that is not a key. It is logged once for as long as it exists,
   * and is not treated as a problem.
   *
   * @param name the item's name in the source; may contain any characters
   * @param reason one line without any part of the value
   */
  default void skipped(String name, String reason) {}

  /**
   * Reports, in each listing, a file that looks like configuration but yields no key. The command
   * {@code status} uses it to explain why the source or a product is empty.
   *
   * @param path relative to the root of the source, with slashes
   * @param reason one line that includes the remedy
   */
  default void ignored(String path, String reason) {}

  /**
   * Reports something that may surprise the user but is not a problem. It is logged once.
   *
   * @param text one line without any part of a value
   */
  default void hint(String text) {}

  /** Reports that the source is a git checkout, and its current state. */
  default void checkout(Checkout checkout) {}

  /**
   * Begins a listing in {@link ConfigSource#follow}.
   *
   * @deprecated Override {@link ConfigSource#list}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  @Override
  default SourceListing list(String lineage) throws InterruptedException {
    throw new UnsupportedOperationException("override ConfigSource.list");
  }

  /**
   * Reports changes in {@link ConfigSource#follow}.
   *
   * @deprecated Override {@link ConfigSource#watch}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default void changed(List<SourceEntry> entries) throws InterruptedException {
    found(entries);
  }
}
