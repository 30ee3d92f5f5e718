package io.github.serfhandler.service.check;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Remembers for two minutes the signs that a check fails because of load. Not thread-safe.
 *
 * <p>An overloaded instance recovers out of rotation, while its traffic overloads the others. That
 * cycle can outlast the peak indefinitely. Two rules break it:
 *
 * <ul>
 *   <li>After a <em>shared failure</em>, in which half of the instances were down, an instance
 *       returns quickly, and is not flapping.
 *   <li>If its check has also timed out, the instance is <em>overloaded</em>. Failures then cause
 *       no early runs, and must last 15 s, so that the others have time to return.
 * </ul>
 *
 * <p>For example, web1 to web3 time out, and web1 recovers first. It gets all traffic and times out
 * again, but stays in rotation until web2 and web3 are back. The first failure is never delayed.
 */
final class OverloadSigns {
  /** How long the runs of an overloaded instance must fail before its check is critical. */
  static final long MIN_FAILING_NANOS = Duration.ofSeconds(15).toNanos();

  private static final long MEMORY_NANOS = Duration.ofMinutes(2).toNanos();

  private @Nullable Long sharedFailureAt;
  private @Nullable Long timeoutAt;

  void seeSharedFailure(long now) {
    sharedFailureAt = now;
  }

  void seeTimeout(long now) {
    timeoutAt = now;
  }

  void clear() {
    sharedFailureAt = null;
    timeoutAt = null;
  }

  boolean hasSharedFailure(long now) {
    return sharedFailureAt != null && now - sharedFailureAt < MEMORY_NANOS;
  }

  boolean hasTimedOutSince(long time) {
    return timeoutAt != null && timeoutAt - time >= 0;
  }

  boolean isOverloaded(long now) {
    return hasSharedFailure(now) && hasTimedOutSince(now - MEMORY_NANOS);
  }
}
