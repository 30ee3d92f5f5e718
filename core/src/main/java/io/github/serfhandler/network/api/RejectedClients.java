package io.github.serfhandler.network.api;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.AccessPolicy.Rejection;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Reports rejected API requests from the network in the log and in {@code status}, because many
 * clients retry silently. Thread-safe.
 *
 * <p>A known client's rejected registration or heartbeat is a warning. Anything else is a note, so
 * that a port scanner raises no alert. Only a few clients are reported in each interval.
 */
public final class RejectedClients {
  /** Less than the time for which {@code status} shows an incident. */
  private static final long INTERVAL_NANOS = Duration.ofMinutes(5).toNanos();

  private static final int MAX_CLIENTS = 3;

  private final Scheduler scheduler;
  private final System.Logger log;

  /** The clients that were reported in this interval, by whether the report was a warning. */
  private final Map<Boolean, Set<String>> reported = new HashMap<>();

  private long intervalStart;

  /** Creates a reporter that logs {@link Incident}s. */
  public RejectedClients(Scheduler scheduler, System.Logger log) {
    this.scheduler = scheduler;
    this.intervalStart = scheduler.nanoTime();
    this.log = log;
  }

  private synchronized boolean isNew(String client, boolean isWarning) {
    if (scheduler.nanoTime() - intervalStart >= INTERVAL_NANOS) {
      intervalStart = scheduler.nanoTime();
      reported.clear();
    }
    Set<String> clients = reported.computeIfAbsent(isWarning, any -> new HashSet<>());
    return clients.size() < MAX_CLIENTS && clients.add(client);
  }

  /** Reports a rejection, except at the dashboard, where every login begins with one. */
  public void report(Rejection rejection) {
    if (rejection.client().isLoopbackAddress() || rejection.path().startsWith("/ui/")) {
      return;
    }
    boolean isWarning = rejection.isLostChange();
    String client = Addresses.text(rejection.client());
    if (isNew(client, isWarning)) {
      String summary =
          "the HTTP API rejected a %s from %s"
              .formatted(isWarning ? "service change" : "request", client);
      String message =
          summary + " to " + SafeText.quote(rejection.path()) + ": " + rejection.reason();
      log.log(
          Level.WARNING,
          new Incident(ProblemCode.API_CLIENT_REJECTED, isWarning, summary, message));
    }
  }
}
