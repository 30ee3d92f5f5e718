package io.github.serfhandler.haproxy;

import static io.github.serfhandler.haproxy.ServerStatistics.Counter.CONNECT_ERRORS;

import java.util.List;

/**
 * Counts the requests for which a backend found no server, or none before its queue timed out. Not
 * thread-safe.
 *
 * <p>In all modes, HAProxy counts such a request as a connection error of the backend, but of no
 * server. The backend is read before its servers, so the difference can be too low for a moment.
 * Only a rise above its highest value therefore counts.
 */
final class UnservedCounter {
  private boolean hasReading;
  private long backendErrors;
  private long counted;

  /**
   * Returns the requests since the previous reading.
   *
   * @param startsAtZero whether the counters have been zero since the previous reading. Otherwise,
   *     the requests of a first reading are of unknown age, and are ignored.
   */
  long next(ServerStatistics backend, List<ServerStatistics> servers, boolean startsAtZero) {
    long errors = backend.count(CONNECT_ERRORS);
    long unserved = errors - servers.stream().mapToLong(row -> row.count(CONNECT_ERRORS)).sum();
    long before = startsAtZero || errors < backendErrors ? 0 : counted;
    boolean isRecent = hasReading || startsAtZero;
    hasReading = true;
    backendErrors = errors;
    counted = Math.max(before, unserved);
    return isRecent ? counted - before : 0;
  }
}
