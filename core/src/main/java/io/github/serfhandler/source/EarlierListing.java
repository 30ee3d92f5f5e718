package io.github.serfhandler.source;

import java.util.List;

/**
 * What {@link SourceListing} was in the first format: an interface. Compiled stores of that time
 * call its methods by this name, see {@code LegacyStores}.
 *
 * @deprecated Override {@link ConfigSource#list}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public interface EarlierListing {
  /** Begins a listing. */
  interface Feed {
    EarlierListing list(String store) throws InterruptedException;
  }

  /** Reports values. */
  void found(List<SourceEntry> entries) throws InterruptedException;

  /** Reports a key whose value cannot be used. */
  void unusable(String product, String key, String reason);

  /** Ends a complete listing. */
  void end(long revision) throws InterruptedException;

  /** Ends an incomplete listing. */
  void endIncomplete(long revision) throws InterruptedException;
}
