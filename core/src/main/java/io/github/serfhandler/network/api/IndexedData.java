package io.github.serfhandler.network.api;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/**
 * Holds data whose parts each have a Consul-style index, and the blocking queries that wait for a
 * part to change. Thread-safe.
 *
 * <p>Indexes start at a value that is higher than those of earlier processes, such as the current
 * time in milliseconds, and increase with each change of their part. A part that does not exist has
 * an index too, which increases when that part appears or any part disappears.
 *
 * <p>Indexes can restart at a lower value, for example if a clock was ahead. A query whose index is
 * higher than any issued so far therefore waits only briefly, because its client may have missed a
 * change.
 */
@SuppressWarnings("CollectionUndefinedEquality") // A future equals only itself.
public final class IndexedData<T> {
  /** The data together with the index of the requested part. */
  public record IndexedPart<T>(T data, long index) {}

  private final Executor executor;

  @GuardedBy("this")
  private T data;

  @GuardedBy("this")
  private Map<String, ?> parts = Map.of();

  @GuardedBy("this")
  private final Map<String, Long> indexes = new HashMap<>();

  /** The highest index so far. It is written under the lock. */
  private volatile long last;

  @GuardedBy("this")
  private long missing;

  /** The waiting queries, each with the name of the part that it watches. */
  private final Map<CompletableFuture<Boolean>, String> waiting = new ConcurrentHashMap<>();

  /**
   * Creates an instance with no parts.
   *
   * @param first the initial index
   * @param executor runs the continuations of queries whose wait has ended
   */
  public IndexedData(T data, long first, Executor executor) {
    this.data = data;
    this.last = first;
    this.missing = first;
    this.executor = executor;
  }

  /** Replaces the data, and wakes the queries for parts that have changed. */
  public void update(T newData, Map<String, ?> newParts) {
    replace(newData, newParts).run();
  }

  /** Like {@link #update}, for a caller with a lock, which runs the result after releasing it. */
  synchronized Runnable replace(T newData, Map<String, ?> newParts) {
    Map<String, ?> before = parts;
    long next = last + 1;
    Set<String> changed = new HashSet<>();
    newParts.forEach((part, content) -> {
      if (!content.equals(before.get(part))) {
        changed.add(part);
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
    List<CompletableFuture<Boolean>> woken = new ArrayList<>();
    waiting.forEach((query, part) -> {
      if (changed.contains(part) || (before.containsKey(part) && !newParts.containsKey(part))) {
        woken.add(query);
      }
    });
    return () -> woken.forEach(query -> query.complete(true));
  }

  /** Returns the data with the current index of a part. */
  public synchronized IndexedPart<T> read(String part) {
    return new IndexedPart<>(data, indexes.getOrDefault(part, missing));
  }

  /** Returns a client's index, or 0 if it is higher than any index issued here. */
  public long known(long index) {
    return index > last ? 0 : index;
  }

  /**
   * Returns the data as soon as the part's index exceeds that of the query, or when the query times
   * out.
   */
  public CompletableFuture<IndexedPart<T>> await(String part, BlockingQuery query) {
    long issued = last;
    IndexedPart<T> now = read(part);
    if (query.index() == 0 || now.index() > query.index()) {
      return CompletableFuture.completedFuture(now);
    }
    CompletableFuture<Boolean> woken = query.startAfter(issued);
    waiting.put(woken, part);
    if (read(part).index() != now.index()) {
      woken.complete(true); // The update may not have seen this query.
    }
    return woken.thenApplyAsync(unused -> end(woken, part), executor);
  }

  private IndexedPart<T> end(CompletableFuture<Boolean> query, String part) {
    waiting.remove(query);
    return read(part);
  }

  /** Wakes all waiting queries. */
  public void close() {
    List.copyOf(waiting.keySet()).forEach(query -> query.complete(false));
  }
}
