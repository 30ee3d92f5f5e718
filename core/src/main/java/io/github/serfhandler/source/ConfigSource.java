package io.github.serfhandler.source;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.legacy.LegacyFeed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A source of configuration that is published to the cluster: etcd, a directory, or your own
 * implementation. A source only reads; serf-handler compares the values, assigns versions, signs
 * and publishes.
 *
 * <p>A minimal source implements {@link #name} and {@link #list}:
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
  /**
   * Returns the name for logs, which is one line without secrets, such as {@code etcd
   * http://127.0.0.1:2379}.
   */
  String name();

  /**
   * Returns a string that identifies the selected keys, such as a prefix, and excludes connection
   * details. If it differs from the value before a restart, missing keys are not treated as deleted
   * at first. The default is the name.
   */
  default String identity() {
    return name();
  }

  /**
   * Reports all current keys of the source. Previously reported keys that are missing are treated
   * as deleted, so a source that cannot be read must throw an exception and never return an empty
   * listing. Called on a dedicated thread, and retried after each failure with a backoff of up to
   * 10 s.
   *
   * @throws SourceException if the source cannot be read at the moment
   * @throws InterruptedException if the thread is interrupted because the program is shutting down
   */
  default SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
    return LegacyFeed.list(this, feed);
  }

  /**
   * Lists the source repeatedly.
   *
   * @deprecated Override {@link #list}, which serf-handler calls repeatedly.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default void follow(SourceFeed feed) throws SourceException, InterruptedException {
    throw new UnsupportedOperationException("override the method list of " + getClass().getName());
  }

  /**
   * Reports the changes since a listing, oldest first, and returns when a new listing is needed.
   * The default returns immediately, which suits sources without change notifications.
   *
   * @throws SourceException as for {@link #list}
   * @throws InterruptedException as for {@link #list}
   */
  default void watch(SourceListing from, SourceFeed feed)
      throws SourceException, InterruptedException {}

  /** Returns the delay before the next listing. The default is 5 s. */
  default Duration interval() {
    return Duration.ofSeconds(5);
  }

  /**
   * Reads one key directly from the source. Called before a newer version on the nodes is
   * overwritten. It may be called from any thread, including during {@link #list} and {@link
   * #watch}. The default lists all keys.
   *
   * @return empty if the source does not have the key
   * @throws SourceException as for {@link #list}
   * @throws InterruptedException as for {@link #list}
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
        list(entries ->
            entries.stream().filter(entry -> entry.key().equals(key)).forEach(found::add));
    return found.stream().findFirst();
  }

  /**
   * Aborts calls in progress. Idempotent, and may be called from any thread. By default, those
   * calls are only ended by interrupting their thread.
   */
  @Override
  default void close() {}
}
