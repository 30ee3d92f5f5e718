package io.github.serfhandler.client;

import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the results of a query, which are already complete when {@link SerfClient#query}
 * returns. Not thread-safe.
 *
 * @deprecated Use {@link QueryOutcome}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public sealed class QueryStream implements AutoCloseable permits QueryOutcome {
  private @Nullable Queue<QueryResult> results;

  QueryStream() {}

  /**
   * Returns the next acknowledgement or response. After the last one, it always returns {@link
   * QueryResult.Done}.
   */
  public QueryResult next() {
    QueryOutcome outcome = collect();
    Queue<QueryResult> left = results;
    if (left == null) {
      left = new ArrayDeque<>();
      for (String node : outcome.acks()) {
        left.add(new QueryResult.Ack(node));
      }
      for (Map.Entry<String, Payload> answer : outcome.answers().entrySet()) {
        left.add(new QueryResult.Answer(answer.getKey(), answer.getValue()));
      }
      results = left;
    }
    QueryResult next = left.poll();
    return next == null ? outcome.done() : next;
  }

  /** Returns all results. */
  public QueryOutcome collect() {
    return (QueryOutcome) this;
  }

  /** Does nothing. */
  @Override
  public void close() {}
}
