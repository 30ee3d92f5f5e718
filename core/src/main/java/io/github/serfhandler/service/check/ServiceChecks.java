package io.github.serfhandler.service.check;

import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Whether a service works, from its checks. Not thread-safe.
 *
 * <p>After a drain it stays out of use until each of its checks has succeeded: the last results are
 * older. That it fails until then is no flapping.
 */
public final class ServiceChecks {
  /** How long an application may need to start after a drain. */
  private static final long START_LIMIT = Duration.ofMinutes(1).toNanos();

  /** When it was registered. */
  public final Instant added;

  private final Map<String, CheckTracker> checks = new LinkedHashMap<>();
  private final FlapDamper damper;
  private final boolean isDamped;

  /** When its last drain ended; null if it has worked since. */
  private @Nullable Long drainEnd;

  /** Whether it was drained or restarted, and has not worked since. */
  private boolean isRestarting;

  /**
   * Creates it without checks.
   *
   * @param old the state of the service that it replaces; null if there is none
   * @param isDamped whether it returns late if it fails again and again. Applications that register
   *     expect to be back at once, as with Consul
   */
  public ServiceChecks(Instant added, @Nullable ServiceChecks old, boolean isDamped) {
    this.isDamped = isDamped;
    this.added = added;
    this.damper = old == null ? new FlapDamper() : old.damper;
    this.drainEnd = old == null ? null : old.drainEnd;
    this.isRestarting = old != null && old.isRestarting;
  }

  public void add(CheckTracker check) {
    checks.put(check.spec.id(), check);
  }

  public Collection<CheckTracker> all() {
    return checks.values();
  }

  public @Nullable CheckTracker find(String checkId) {
    return checks.get(checkId);
  }

  public List<CheckState> states() {
    return checks.values().stream().map(CheckTracker::state).toList();
  }

  /** Returns the worst status of the checks. */
  public HealthStatus worst() {
    HealthStatus worst = HealthStatus.PASSING;
    for (CheckTracker check : checks.values()) {
      boolean counts = !check.isAdded || check.status() != HealthStatus.PENDING;
      worst = counts && check.status().compareTo(worst) > 0 ? check.status() : worst;
    }
    return worst;
  }

  /** Returns the worst status; pending for a while after a drain, until the service works. */
  public HealthStatus status(long now) {
    boolean isLate = drainEnd != null && now - drainEnd > START_LIMIT;
    HealthStatus worst = worst();
    return isAwaited() && !(isLate && worst == HealthStatus.CRITICAL)
        ? HealthStatus.PENDING
        : worst;
  }

  /** Lets the service, which was drained, wait for the next success of its checks. */
  public void await(long now) {
    restart(now);
    drainEnd = now;
    settle();
  }

  /** Runs all checks at once, as after a restart of the service. */
  public void restart(long now) {
    expectRestart();
    checks.values().forEach(check -> check.restart(now));
  }

  /** Runs the checks that fail at once, since the service may have been restarted. */
  public void retry(long now) {
    checks.values().stream()
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .forEach(check -> check.restart(now));
  }

  /** Returns whether its application has registered a ttl check, and not reported for it yet. */
  public boolean isUnreported() {
    return checks.values().stream().anyMatch(check -> check.isUnreported);
  }

  /** Returns whether the service was drained and has not worked since. */
  public boolean isAwaited() {
    return drainEnd != null && checks.values().stream().anyMatch(CheckTracker::isStarting);
  }

  private void settle() {
    drainEnd = isAwaited() ? drainEnd : null;
  }

  public boolean isRestarting() {
    return isRestarting;
  }

  /** That the service fails until it works again is no flapping. */
  public void expectRestart() {
    isRestarting = true;
    damper.reset();
  }

  /** Takes a result, and returns whether other nodes or people may have to know. */
  public boolean record(CheckTracker check, CheckResult result, Instant time, long now) {
    CheckState old = check.state();
    boolean wasAwaited = isAwaited();
    check.record(result, time, now);
    settle();
    return wasAwaited || !check.state().equals(old);
  }

  /**
   * Takes what is announced now, and returns whether the service works but has failed too often to
   * be back already.
   *
   * @param isOut whether it is out of use anyway, as for a restart
   */
  public boolean holdsBack(boolean isOut, boolean fails, long now) {
    if (isOut) {
      expectRestart();
    }
    if (isRestarting) {
      isRestarting = isOut || fails;
      return false;
    }
    return isDamped && damper.update(fails, now) && !fails;
  }

  /** Returns the nanoseconds until {@link #holdsBack} may change without a new result. */
  public long returnIn(long now) {
    return damper.remaining(now);
  }

  /** Returns whether the service works, but is still announced as down. */
  public boolean isDelayed() {
    return damper.isWaiting();
  }

  /** Returns the nanoseconds until one of the checks has failed for too long. */
  public long removalIn(long now) {
    return checks.values().stream()
        .mapToLong(check -> check.removalIn(now))
        .min()
        .orElse(WorkerThread.NEVER);
  }
}
