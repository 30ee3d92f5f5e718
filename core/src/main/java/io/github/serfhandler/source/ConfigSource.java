package io.github.serfhandler.source;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.legacy.LegacyFeed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A store whose configuration is published to the fleet: etcd, a directory, or one of your own. It
 * only reads; serf-handler compares, assigns versions, signs and publishes.
 *
 * <p>The smallest source has a name and a listing:
 *
 * <pre>{@code
 * public SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
 *   for (Row row : store.all()) {
 *     feed.found(List.of(SourceEntry.of(row.key(), 0, JSON, row.value())));
 *   }
 *   return SourceListing.COMPLETE;
 * }
 * }</pre>
 */
public interface ConfigSource extends AutoCloseable {
  /** Returns the name for logs: one line without secrets, as {@code etcd http://127.0.0.1:2379}. */
  String name();

  /**
   * Returns what selects the keys, such as a prefix, but not how the store is reached. If it is
   * another text than before a restart, missing keys do not count as deleted at first. Default: the
   * name.
   */
  default String identity() {
    return name();
  }

  /**
   * Reports everything that the store has now. Keys that were reported before and are missing now
   * count as deleted, so a store that cannot be read is an exception and never an empty listing.
   * Called on a thread of its own, again after each failure with pauses of up to 10 s.
   *
   * @throws SourceException if the store cannot be read now
   * @throws InterruptedException if the thread was interrupted because the program ends
   */
  default SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
    return LegacyFeed.list(this, feed);
  }

  /**
   * Lists the store again and again.
   *
   * @deprecated Override {@link #list}, which serf-handler repeats.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default void follow(SourceFeed feed) throws SourceException, InterruptedException {
    throw new UnsupportedOperationException("override the method list of " + getClass().getName());
  }

  /**
   * Reports changes since a listing, the oldest first, and returns when a new listing is needed.
   * The default is for stores that do not report changes: it returns at once.
   *
   * @throws SourceException as {@link #list}
   * @throws InterruptedException as {@link #list}
   */
  default void watch(SourceListing from, SourceFeed feed)
      throws SourceException, InterruptedException {}

  /** Returns the pause before the next listing. Default: 5 s. */
  default Duration interval() {
    return Duration.ofSeconds(5);
  }

  /**
   * Reads one key from the store itself. Called before a newer version on the nodes is replaced,
   * from any thread, also during {@link #list} and {@link #watch}. The default lists everything.
   *
   * @return empty if the store does not have the key
   * @throws SourceException as {@link #list}
   * @throws InterruptedException as {@link #list}
   */
  default Optional<SourceEntry> read(Key key) throws SourceException, InterruptedException {
    return read(key.product(), key.name());
  }

  /**
   * Reads one key.
   *
   * @deprecated Override {@link #read(Key)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default Optional<SourceEntry> read(String product, String name)
      throws SourceException, InterruptedException {
    Key key = new Key(product, name);
    List<SourceEntry> found = new ArrayList<>();
    SourceListing unused =
        list(
            entries ->
                entries.stream().filter(entry -> entry.key().equals(key)).forEach(found::add));
    return found.stream().findFirst();
  }

  /** Ends pending calls, from any thread. Idempotent. By default their thread is interrupted. */
  @Override
  default void close() {}
}
