package io.github.serfhandler.client;

import java.util.Set;

/**
 * A record of a {@link QueryStream}: acknowledgements and responses, followed by one {@link Done}.
 *
 * @deprecated Use {@link QueryOutcome}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public sealed interface QueryResult {
  /** A node has received the query. */
  record Ack(String from) implements QueryResult {}

  /** A node has responded. */
  record Answer(String from, Payload payload) implements QueryResult {}

  /** The query has ended; {@code missing} lists the expected nodes that did not respond. */
  record Done(Reason reason, Set<String> missing) implements QueryResult {
    public Done {
      missing = Set.copyOf(missing);
    }

    /** Why a query has ended. */
    public enum Reason {
      ALL_ANSWERED,
      ALL_ACKED,
      TIMEOUT
    }
  }
}
