package io.github.serfhandler.client;

/** Determines when a query stops waiting for responses. */
public enum QueryEnd {
  /** Stop when all expected nodes have responded, or at the query's timeout. */
  ANSWERS,
  /**
   * Request acknowledgements, and stop when all expected nodes have sent one, or at the query's
   * timeout.
   */
  ACKS,
  /** Stop only at the query's timeout. */
  TIMEOUT
}
