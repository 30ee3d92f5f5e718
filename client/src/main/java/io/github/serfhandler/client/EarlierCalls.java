package io.github.serfhandler.client;

/**
 * Declares methods with the return types that they had in older releases. For each class that
 * implements one, the compiler generates a bridge method with the old type, which preserves binary
 * compatibility.
 */
@SuppressWarnings("deprecation")
final class EarlierCalls {
  private EarlierCalls() {}

  /** Implemented by {@link SerfClient}. */
  interface Query {
    QueryStream query(QueryRequest request);
  }

  /** Implemented by {@link LogStream}. */
  interface Log {
    LogEvent take();
  }
}
