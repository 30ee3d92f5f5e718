package io.github.serfhandler.source;

import io.github.serfhandler.config.Key;
import java.util.List;

/**
 * Receives what a {@link ConfigSource} has. Its methods may block while keys are compared and
 * stored.
 */
@FunctionalInterface
@SuppressWarnings("deprecation") // Its interface is for stores of the first format.
public interface SourceFeed extends EarlierListing.Feed {
  /**
   * Reports values and, in {@link ConfigSource#watch}, deletions. Many at once are processed faster
   * than one by one.
   */
  void found(List<SourceEntry> entries) throws InterruptedException;

  /**
   * Reports that a key exists and its value has not changed, or is reported later. A source that
   * calls this must override {@link ConfigSource#read}, whose default finds only reported values.
   */
  default void present(Key key) {}

  /**
   * Reports that a key exists with a value that cannot be used. The nodes keep the value that they
   * have.
   *
   * @param reason one line without any part of the value
   */
  default void unusable(Key key, String reason) {}

  /**
   * Reports that the keys of a product cannot be read now. The nodes keep them, and other products
   * are not concerned.
   *
   * @param reason one line
   */
  default void unreadable(String product, String reason) {}

  /**
   * Reports something in the store that is no key. Logged once as long as it stays, and no problem.
   *
   * @param name its name in the store; may contain any characters
   * @param reason one line without any part of the value
   */
  default void skipped(String name, String reason) {}

  /**
   * Reports, in each listing, a file that looks like configuration in a place that yields no key.
   * It explains in {@code status} why the source or a product has nothing.
   *
   * @param path relative to the root of the source, with slashes
   * @param reason one line with the remedy
   */
  default void ignored(String path, String reason) {}

  /**
   * Reports what may surprise somebody and is no problem. Logged once.
   *
   * @param text one line without any part of a value
   */
  default void hint(String text) {}

  /** Reports that the store is a git checkout, and its state now. */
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
