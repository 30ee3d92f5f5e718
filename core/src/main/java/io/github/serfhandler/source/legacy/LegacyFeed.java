package io.github.serfhandler.source.legacy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Adapts a source that was written for older releases. Such a source lists its keys in an endless
 * loop in {@code follow}; this feed throws an exception to leave that loop after each listing.
 * Confined to the thread of the source.
 */
@SuppressWarnings("deprecation")
public final class LegacyFeed implements SourceFeed {
  private final SourceFeed feed;
  private @Nullable SourceListing result;

  private LegacyFeed(SourceFeed feed) {
    this.feed = feed;
  }

  /** Returns the next listing of a source. */
  public static SourceListing list(ConfigSource source, SourceFeed feed)
      throws SourceException, InterruptedException {
    LegacyFeed earlier = new LegacyFeed(feed);
    try {
      source.follow(earlier);
    } catch (SourceException | RuntimeException e) {
      // Otherwise the exception is our EndOfListing, possibly wrapped by the source.
      if (earlier.result == null) {
        throw e;
      }
    }
    return earlier.result == null ? SourceListing.INCOMPLETE : earlier.result;
  }

  private void leave(SourceListing listing) {
    result = listing;
    throw new EndOfListing();
  }

  private static final class EndOfListing extends RuntimeException {
    EndOfListing() {
      super("the listing has ended", null, false, false);
    }
  }

  @Override
  public SourceListing list(String store) {
    if (result != null) {
      throw new EndOfListing();
    }
    return new Listing(store);
  }

  @Override
  public void changed(List<SourceEntry> entries) throws InterruptedException {
    found(entries);
    leave(SourceListing.INCOMPLETE);
  }

  @Override
  public void found(List<SourceEntry> entries) throws InterruptedException {
    feed.found(entries);
  }

  @Override
  public void skipped(String name, String reason) {
    feed.skipped(name, reason);
  }

  /** The listing object into which a legacy source reports its entries. */
  private final class Listing extends SourceListing {
    Listing(String store) {
      super(store, 0, false);
    }

    @Override
    public void found(List<SourceEntry> entries) throws InterruptedException {
      feed.found(entries);
    }

    @Override
    public void unusable(String product, String key, String reason) {
      feed.unusable(new Key(product, key), reason);
    }

    @Override
    public void end(long revisionNow) {
      leave(new SourceListing(store(), revisionNow, true));
    }

    @Override
    public void endIncomplete(long revisionNow) {
      leave(new SourceListing(store(), revisionNow, false));
    }
  }
}
