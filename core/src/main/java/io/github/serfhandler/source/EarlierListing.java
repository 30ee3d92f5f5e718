package io.github.serfhandler.source;

import java.util.List;

/**
 * The interface that {@link SourceListing} was in the first version of the source API. Sources
 * compiled against that version call its methods through this type; see {@code LegacySourceLoader}.
 *
 * @deprecated Override {@link ConfigSource#list}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public interface EarlierListing {
  /** The part of the feed that begins a listing in the first version of the source API. */
  interface Feed {
    EarlierListing list(String store) throws InterruptedException;
  }

  /** Reports values. */
  void found(List<SourceEntry> entries) throws InterruptedException;

  /** Reports a key whose value cannot be used. */
  void unusable(String product, String key, String reason);

  /** Reports that the source has listed all keys as of {@code revision}. */
  void end(long revision) throws InterruptedException;

  /** Reports that the listing has ended, although it may lack some keys. */
  void endIncomplete(long revision) throws InterruptedException;
}
