package io.github.serfhandler.network.api;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Data whose parts have an index each, and the queries that wait for a change of a part.
 * Thread-safe.
 *
 * <p>An index begins at the milliseconds since 1970 and rises with each change of its part, so it
 * does not fall after a restart either. A part that does not exist has an index, too: it rises when
 * the part appears, and when any part disappears.
 *
 * <p>Only after a clock that was ahead has been corrected, it begins lower than before. So a query
 * with an index that no part has had yet does not wait for a change: its client may have missed
 * one.
 */
@SuppressWarnings("CollectionUndefinedEquality") // A future equals only itself.
public final class IndexedData<T> {
  /** Data and the index of the part that was asked for. */
  public record IndexedPart<T>(T data, long index) {}

  /**
   * The longest wait of a query whose index comes from another process. Not zero: a client that
   * takes turns between the ports of two nodes would ask all the time.
   */
  private static final Duration FOREIGN_WAIT = Duration.ofMillis(500);

  private final Executor executor;

  @GuardedBy("this")
  private T data;

  @GuardedBy("this")
  private Map<String, ?> parts = Map.of();

  @GuardedBy("this")
  private final Map<String, Long> indexes = new HashMap<>();

  @GuardedBy("this")
  private long last;

  @GuardedBy("this")
  private long missing;

  /** The queries that wait with their parts. */
  @GuardedBy("this")
  private final Map<CompletableFuture<Boolean>, String> waiting = new HashMap<>();

  /**
   * Creates data without parts.
   *
   * @param startMillis the time, as of {@link System#currentTimeMillis}
   * @param executor runs what follows a wait
   */
  public IndexedData(T data, long startMillis, Executor executor) {
    this.data = data;
    this.last = startMillis;
    this.missing = startMillis;
    this.executor = executor;
  }

  /** Replaces the data, and wakes the queries for parts that have changed. */
  public void update(T newData, Map<String, ?> newParts) {
    List<CompletableFuture<Boolean>> woken = new ArrayList<>();
    synchronized (this) {
      Map<String, ?> before = parts;
      long next = last + 1;
      newParts.forEach(
          (part, content) -> {
            if (!content.equals(before.get(part))) {
              indexes.put(part, next);
              last = next;
            }
          });
      if (indexes.keySet().retainAll(newParts.keySet())) {
        missing = next;
        last = next;
      }
      data = newData;
      parts = newParts;
      waiting.forEach(
          (query, part) -> {
            if (!Objects.equals(newParts.get(part), before.get(part))) {
              woken.add(query);
            }
          });
    }
    woken.forEach(query -> query.complete(true));
  }

  /** Returns the data with the present index of a part. */
  public synchronized IndexedPart<T> read(String part) {
    return new IndexedPart<>(data, indexes.getOrDefault(part, missing));
  }

  /** Returns an index that a client knows, or 0 if it cannot have it from this data. */
  public synchronized long known(long index) {
    return index > last ? 0 : index;
  }

  /** Returns the data once the index of a part is above that of the query, or its wait ends. */
  public CompletableFuture<IndexedPart<T>> await(String part, BlockingQuery query) {
    CompletableFuture<Boolean> woken;
    synchronized (this) {
      IndexedPart<T> now = read(part);
      if (query.index() == 0 || now.index() > query.index()) {
        return CompletableFuture.completedFuture(now);
      }
      boolean isForeign = known(query.index()) == 0 && query.max().compareTo(FOREIGN_WAIT) > 0;
      woken = query.start(isForeign ? FOREIGN_WAIT : query.max());
      waiting.put(woken, part);
    }
    return woken.thenApplyAsync(unused -> end(woken, part), executor);
  }

  private synchronized IndexedPart<T> end(CompletableFuture<Boolean> query, String part) {
    waiting.remove(query);
    return read(part);
  }

  /** Ends the wait of all queries. */
  public void close() {
    List<CompletableFuture<Boolean>> all;
    synchronized (this) {
      all = List.copyOf(waiting.keySet());
    }
    all.forEach(query -> query.complete(false));
  }
}
