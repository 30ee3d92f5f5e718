package io.github.serfhandler.haproxy;

import io.github.serfhandler.haproxy.traffic.Affinity;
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

  /**
   * Returns the affinity of a backend. With {@code first}, all clients share one instance anyway.
   */
  public Affinity affinity(boolean hasCookie) {
    return hasCookie && this != FIRST
        ? Affinity.COOKIE
        : this == SOURCE ? Affinity.SOURCE : Affinity.NONE;
  }
}
