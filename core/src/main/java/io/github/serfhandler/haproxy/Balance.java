package io.github.serfhandler.haproxy;

import java.util.Locale;

/**
 * The supported load-balancing algorithms: those for which HAProxy can change the weight of a
 * server at run time (configuration manual, 4.2, {@code balance}).
 */
public enum Balance {
  /** Weighted round robin; at most 4095 servers per backend. */
  ROUNDROBIN,
  /** Picks the server with the fewest connections relative to its weight. */
  LEASTCONN,
  /** Picks the first server that is not full; weights are ignored. */
  FIRST,
  /** Picks one of two randomly chosen servers. */
  RANDOM,
  /** Hashes the client's address, with {@code hash-type consistent}. */
  SOURCE;

  /** Returns the keyword in HAProxy's configuration. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns whether clients are spread over the instances, and each stays with its own. */
  public boolean isSticky(boolean hasCookie) {
    return this == SOURCE || (hasCookie && this != FIRST);
  }
}
