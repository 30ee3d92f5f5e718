package io.github.serfhandler.haproxy.traffic;

/**
 * The outcomes of the requests to an instance in some period. In TCP mode, a request is a
 * connection. Immutable.
 *
 * @param succeeded the complete responses with a status below 500
 * @param errors the failures that a client saw: a status of 500 or above, a timeout, an invalid or
 *     incomplete response or a failed connection
 * @param redispatched the requests that the load balancer had to send to another instance
 * @param unanswered the requests that were sent while the instance responded to none
 * @param clientErrors those of {@code succeeded} that had a 4xx status
 * @param redirects those of {@code succeeded} that had a 3xx status
 * @param waitMillis the time that requests have waited for a response, estimated from samples
 */
public record RequestCounts(
    long succeeded,
    long errors,
    long redispatched,
    long unanswered,
    long clientErrors,
    long redirects,
    long waitMillis) {
  public static final RequestCounts NONE = new RequestCounts(0, 0, 0, 0);

  public RequestCounts(long succeeded, long errors, long redispatched, long unanswered) {
    this(succeeded, errors, redispatched, unanswered, 0, 0, 0);
  }

  public RequestCounts plus(RequestCounts other) {
    return new RequestCounts(
        succeeded + other.succeeded,
        errors + other.errors,
        redispatched + other.redispatched,
        unanswered + other.unanswered,
        clientErrors + other.clientErrors,
        redirects + other.redirects,
        waitMillis + other.waitMillis);
  }

  public RequestCounts minus(RequestCounts other) {
    return new RequestCounts(
        succeeded - other.succeeded,
        errors - other.errors,
        redispatched - other.redispatched,
        unanswered - other.unanswered,
        clientErrors - other.clientErrors,
        redirects - other.redirects,
        waitMillis - other.waitMillis);
  }

  /** Returns the failures as clients saw them. */
  public FailureRate forClients() {
    return new FailureRate(errors, succeeded + errors);
  }

  /** Returns the instance's failures among the requests that have ended. */
  public FailureRate completed() {
    return forClients().plus(new FailureRate(redispatched, redispatched));
  }

  /** Like {@link #completed}, but the unanswered requests count as failures too. */
  public FailureRate withUnanswered() {
    return completed().plus(new FailureRate(unanswered, unanswered));
  }
}
