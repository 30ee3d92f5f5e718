package io.github.serfhandler.source;

import java.util.List;
import java.util.Objects;

/**
 * The result of a listing: the identity and revision of the source, and whether all keys were
 * listed. Immutable.
 */
// The interface exists for sources written against the first API version.
@SuppressWarnings("deprecation")
public class SourceListing implements EarlierListing {
  /** A complete listing of a source that has no identity and no revisions. */
  public static final SourceListing COMPLETE = new SourceListing("", 0, true);

  /** An incomplete listing of a source that has no identity and no revisions. */
  public static final SourceListing INCOMPLETE = new SourceListing("", 0, false);

  private final String store;
  private final long revision;
  private final boolean complete;

  /**
   * Creates the result of a listing.
   *
   * @param store identifies the source's data store, or is {@code ""} if it has no identity. A
   *     change means that the store was rebuilt, so missing keys are not treated as deleted
   * @param revision the revision of the source at the time of the listing; 0 if it has none
   * @param complete whether all keys were listed; if not, missing keys are not treated as deleted
   */
  public SourceListing(String store, long revision, boolean complete) {
    this.store = store;
    this.revision = revision;
    this.complete = complete;
  }

  /** Returns the identity of the source's data store. */
  public final String store() {
    return store;
  }

  /** Returns the revision of the source at the time of the listing. */
  public final long revision() {
    return revision;
  }

  /** Returns whether everything was listed. */
  public final boolean complete() {
    return complete;
  }

  /** Use {@link SourceFeed#found} in {@link ConfigSource#list}. */
  @Deprecated(since = "0.1", forRemoval = false)
  @Override
  public void found(List<SourceEntry> entries) throws InterruptedException {
    throw new UnsupportedOperationException("override ConfigSource.list");
  }

  /** Use {@link SourceFeed#unusable} in {@link ConfigSource#list}. */
  @Deprecated(since = "0.1", forRemoval = false)
  @Override
  public void unusable(String product, String key, String reason) {
    throw new UnsupportedOperationException("override ConfigSource.list");
  }

  /** Return a complete {@link SourceListing} in {@link ConfigSource#list}. */
  @Deprecated(since = "0.1", forRemoval = false)
  @Override
  public void end(long revisionNow) throws InterruptedException {
    throw new UnsupportedOperationException("override ConfigSource.list");
  }

  /** Return an incomplete {@link SourceListing} in {@link ConfigSource#list}. */
  @Deprecated(since = "0.1", forRemoval = false)
  @Override
  public void endIncomplete(long revisionNow) throws InterruptedException {
    throw new UnsupportedOperationException("override ConfigSource.list");
  }

  @Override
  public final boolean equals(Object other) {
    return other instanceof SourceListing that
        && store.equals(that.store)
        && revision == that.revision
        && complete == that.complete;
  }

  @Override
  public final int hashCode() {
    return Objects.hash(store, revision, complete);
  }

  @Override
  public final String toString() {
    return (complete ? "all" : "a part") + " of '" + store + "' at revision " + revision;
  }
}
