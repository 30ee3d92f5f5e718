package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.OutlierDetector.LONGEST_WINDOW;
import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * What became of the requests that clients sent to one service, whichever instance got them, if
 * any. Not thread-safe.
 *
 * <p>For example, an outage of 20 s is critical while it lasts, a warning for another 9 s, and a
 * note for the rest of the next minute. The rules are:
 *
 * <ul>
 *   <li>One request that finds no instance is critical, until an instance returns or no request has
 *       arrived for a minute.
 *   <li>It is also critical once more than half of the recent requests have failed, and until that
 *       share falls below a third. Unanswered requests count as failed if no request has succeeded
 *       for ten seconds.
 *   <li>It is a warning once a tenth of the last minute's requests have failed, and until that
 *       share falls below a twentieth.
 *   <li>Both give way to a note once the service has recovered: no request has failed for the 15 s
 *       since a success, or significantly few of the last 9 s have failed, and less than a
 *       twentieth.
 * </ul>
 */
public final class ClientResults {
  private static final int MIN_WINDOW = 6;
  private static final int MIN_REQUESTS = 20;
  private static final int MIN_FAILURES = 10;
  private static final int MIN_SILENCE_SECONDS = 10;
  private static final int MIN_WARNING_FAILURES = 5;
  private static final double WARNING_SHARE = 0.1;
  private static final int CLEAN_SECONDS = 15;
  private static final int RECOVERY_SECONDS = 9;

  /** A steady error rate reaches this {@link FailureRate#evidenceAbove} once in 4,000 windows. */
  private static final double RECOVERY_EVIDENCE = 6;

  private static final long MINUTE = 60 * SECOND;
  private static final long MEMORY_NANOS = 5 * MINUTE;

  /** Requests for which the load balancer found no instance count as errors. */
  public final RequestHistory history = new RequestHistory();

  /** All requests that have ended. */
  FailureRate total = FailureRate.NONE;

  /** The requests of the last {@link #window} seconds if most of them fail; otherwise empty. */
  FailureRate failing = FailureRate.NONE;

  int window = LONGEST_WINDOW;

  /** The requests of the last minute if they justify a warning; otherwise empty. */
  private FailureRate elevated = FailureRate.NONE;

  /** Whether the latest requests show that any earlier failures have ended. */
  boolean hasRecovered;

  /** Whether the last requests included a success. Clients may keep that connection for hours. */
  private boolean endsWithSuccess;

  private boolean hasStopped;
  private boolean isUnanswered;
  private boolean hadInstance;

  /** When the service last got its first instance. Earlier failures are no longer critical. */
  private long availableAt;

  /** The requests that were rejected in the current period without an instance. */
  private long rejected;

  private long rejectedAt;

  /**
   * Adds the requests since the last call, and judges the service.
   *
   * @param sent the requests that went to an instance
   * @param unserved the requests for which the load balancer found no instance
   * @param hasInstance whether an instance can take requests now
   */
  void record(RequestCounts sent, long unserved, boolean hasInstance, long now) {
    RequestCounts counts = sent.plus(new RequestCounts(0, unserved, 0, 0));
    history.add(counts, now);
    total = total.plus(counts.forClients());

    rejectedAt = unserved > 0 ? now : rejectedAt;
    rejected = hasInstance || now - rejectedAt >= MINUTE ? 0 : rejected + unserved;

    availableAt = hadInstance ? availableAt : now;
    hadInstance = hasInstance;
    judgeRecent(new Observation(seconds -> recent(seconds, now), 0, 0), now);

    FailureRate minute = history.between(now - MINUTE, now).forClients();
    double limit = elevated.isEmpty() ? WARNING_SHARE : WARNING_SHARE / 2;
    boolean isElevated = minute.failed() >= MIN_WARNING_FAILURES && minute.share() >= limit;
    elevated = isElevated ? minute : FailureRate.NONE;

    FailureRate latest = failures(history.between(now - RECOVERY_SECONDS * SECOND, now));
    FailureRate longer = failures(history.between(now - CLEAN_SECONDS * SECOND, now));
    FailureRate sample = counts.forClients();
    endsWithSuccess = sample.isEmpty() ? endsWithSuccess : sample.failed() < sample.total();
    hasRecovered =
        (hasRecovered && latest.failed() == 0)
            || (longer.failed() == 0 && endsWithSuccess)
            || (latest.share() < WARNING_SHARE / 2
                && minute.minus(latest).evidenceAbove(latest) >= RECOVERY_EVIDENCE);
    failing = hasRecovered ? FailureRate.NONE : failing;
  }

  private RequestCounts recent(int seconds, long now) {
    return hadInstance ? history.last(seconds, availableAt, now) : RequestCounts.NONE;
  }

  private void judgeRecent(Observation all, long now) {
    window =
        OutlierDetector.WINDOWS.stream()
            .filter(seconds -> seconds >= MIN_WINDOW)
            .filter(seconds -> recent(seconds, now).withUnanswered().total() >= MIN_REQUESTS)
            .findFirst()
            .orElse(LONGEST_WINDOW);
    hasStopped = hasStoppedResponding(Math.max(window, MIN_SILENCE_SECONDS), now);
    isUnanswered = hasStopped && recent(window, now).unanswered() > 0;
    FailureRate rate = failures(recent(window, now));
    boolean isFailing =
        failing.isEmpty()
            ? rate.failed() >= MIN_FAILURES
                && IntStream.range(0, 3).allMatch(i -> failures(all.third(window, i)).share() > 0.5)
            : 3 * rate.failed() > rate.total();
    failing = isFailing ? rate : FailureRate.NONE;
  }

  /** Returns the failures, which include unanswered requests if the service responds to none. */
  public FailureRate failures(RequestCounts counts) {
    return hasStopped ? counts.withUnanswered() : counts.forClients();
  }

  /**
   * There are no peers to compare with, so only prompt responses in the past rule out long polls.
   */
  private boolean hasStoppedResponding(int seconds, long now) {
    if (recent(seconds, now).succeeded() > 0) {
      return false;
    }
    long end = now - seconds * SECOND;
    // The short period excludes an earlier hang, and the long one covers a slow restart.
    return !failing.isEmpty()
        || wasPrompt(history.between(end - MIN_SILENCE_SECONDS * SECOND, end))
        || wasPrompt(history.between(end - MEMORY_NANOS, end));
  }

  private static boolean wasPrompt(RequestCounts earlier) {
    return earlier.succeeded() >= MIN_FAILURES + 4 * earlier.unanswered();
  }

  /** Returns whether the service has had requests in the last minutes. */
  boolean isObserved(long now) {
    return !history.between(now - MEMORY_NANOS, now).equals(RequestCounts.NONE);
  }

  /** Returns whether most of the recent requests fail. */
  public boolean isFailing() {
    return !failing.isEmpty();
  }

  boolean hasVerdict() {
    return rejected > 0 || !failing.isEmpty() || !elevated.isEmpty();
  }

  Optional<Problem> critical(String service) {
    if (rejected == 0 && failing.isEmpty()) {
      return Optional.empty();
    }
    // Alerts may match this text in the label of a metric.
    Problem problem =
        Problem.critical(ProblemCode.REQUESTS_FAILING, "most requests to " + service + " fail")
            .naming(service);
    if (rejected > 0) {
      return Optional.of(
          problem
              .because("HAProxy has no instance that can take them, and has rejected " + rejected)
              .fix("start or undrain an instance; for details, run: serf-handler why " + service));
    }
    return Optional.of(
        problem
            .because("HAProxy saw " + failing + " " + verb(isUnanswered))
            .fix("see the application's log, and check the services that it depends on"));
  }

  Optional<Problem> errorRate(String service) {
    if (elevated.isEmpty()) {
      return Optional.empty();
    }
    Problem problem =
        hasRecovered
            ? Problem.note(ProblemCode.ERROR_RATE_HIGH, "requests to " + service + " succeed again")
            : Problem.warning(
                ProblemCode.ERROR_RATE_HIGH, "many requests to " + service + " have failed");
    return Optional.of(
        problem
            .because("HAProxy saw " + elevated + " fail in the last minute")
            .fix("see the application's log")
            .naming(service));
  }

  static String verb(boolean isUnanswered) {
    return isUnanswered ? "fail or wait for a response" : "fail";
  }
}
