package io.github.serfhandler.service.check;

import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Derives the health of a service from its checks. Not thread-safe.
 *
 * <p>After a drain, the service stays out of rotation until each of its checks has succeeded again,
 * because the previous results predate the drain. Failures during that time do not count as
 * flapping. Neither does a slow start, in which a check fails before its first success.
 */
public final class ServiceChecks {
  /**
   * Startup grace period after a drain, in nanoseconds. Until it ends, a failing service is
   * reported as pending.
   */
  private static final long STARTUP_GRACE_NANOS = Duration.ofMinutes(1).toNanos();

  /** How long after a registration an added check still counts as part of it. */
  private static final Duration REGISTRATION_WINDOW = Duration.ofSeconds(30);

  /** When the service was registered. */
  public final Instant added;

  private final Map<String, CheckTracker> checks = new LinkedHashMap<>();
  private final FlapDamper damper;
  private final boolean isDamped;

  /** When the last drain ended; null if the service has been healthy since. */
  private @Nullable Long drainEnd;

  /** Whether the service was drained or restarted and has not been healthy since. */
  private boolean isRestarting;

  /** Whether all checks have passed together in this process. Having no checks does not count. */
  private boolean hasPassed;

  private boolean awaitsFirstPass;

  /** When the service was first registered, or last registered without checks. */
  private Instant registered;

  /**
   * Creates the state of a service that has no checks yet.
   *
   * @param old the state of the service that this one replaces; null if there is none
   * @param isDamped whether flap damping applies. Applications that register themselves expect to
   *     return to rotation immediately, as with Consul
   */
  public ServiceChecks(Instant added, @Nullable ServiceChecks old, boolean isDamped) {
    this.isDamped = isDamped;
    this.added = added;
    this.damper = old == null ? new FlapDamper() : old.damper;
    this.drainEnd = old == null ? null : old.drainEnd;
    this.isRestarting = old != null && old.isRestarting;
    this.registered = added;
  }

  /**
   * Continues the history of an earlier registration with the same ID, after all checks were added.
   *
   * <p>Vault registers its service first, and then its check. The service is in rotation in
   * between, which does not show that it has been healthy.
   */
  public void continueFrom(ServiceChecks old, Instant time) {
    hasPassed = old.hasPassed;
    registered = checks.isEmpty() && !hasPassed ? time : old.registered;
    boolean completesRegistration =
        checks.size() > old.checks.size() && time.isBefore(registered.plus(REGISTRATION_WINDOW));
    awaitsFirstPass = old.awaitsFirstPass || completesRegistration;
    notePass();
  }

  private void notePass() {
    if (!checks.isEmpty() && all().stream().allMatch(check -> check.status().isHealthy())) {
      hasPassed = true;
      awaitsFirstPass = false;
    }
  }

  /** Returns whether the service has been in rotation only because its checks were missing. */
  public boolean awaitsFirstPass() {
    return awaitsFirstPass && !checks.isEmpty();
  }

  /** Restores {@link #awaitsFirstPass} from the state of an earlier process. */
  public void requireFirstPass() {
    awaitsFirstPass = true;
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
      boolean counts = !check.isAdded() || check.status() != HealthStatus.PENDING;
      worst = counts && check.status().compareTo(worst) > 0 ? check.status() : worst;
    }
    return worst;
  }

  /**
   * Returns the worst status of the checks, or pending while the service is starting after a drain.
   */
  public HealthStatus status(long now) {
    boolean isLate = drainEnd != null && now - drainEnd > STARTUP_GRACE_NANOS;
    HealthStatus worst = worst();
    return isStartingAfterDrain() && !(isLate && worst == HealthStatus.CRITICAL)
        ? HealthStatus.PENDING
        : worst;
  }

  /** Ends a drain. The service stays out of rotation until its checks succeed again. */
  public void endDrain(long now) {
    restart(now);
    drainEnd = now;
    settle();
  }

  /** Runs all checks immediately, as after a restart of the service. */
  public void restart(long now) {
    expectRestart();
    checks.values().forEach(check -> check.restart(now));
  }

  /** Passes the state of the service's port to its checks, and returns whether a run is due. */
  public boolean seePort(boolean isOpen, long now) {
    boolean isDue = false;
    for (CheckTracker check : checks.values()) {
      isDue |= check.seePort(isOpen, now);
    }
    return isDue;
  }

  /** Returns whether the service is unhealthy only because its port has closed a moment ago. */
  public boolean mayBeRestarting() {
    return worst() == HealthStatus.CRITICAL
        && checks.values().stream()
            .allMatch(check -> check.status() != HealthStatus.CRITICAL || check.mayBeRestarting());
  }

  /**
   * Returns for how much longer the failures of the service count as its start; 0 if they do not.
   */
  public long startRemaining(long now) {
    return all().stream()
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .mapToLong(check -> check.startRemaining(now))
        .min()
        .orElse(0);
  }

  /** Returns whether the service is unhealthy, but regular runs would not have shown it yet. */
  boolean mayBeTransient() {
    return worst() == HealthStatus.CRITICAL
        && checks.values().stream()
            .allMatch(check -> check.status() != HealthStatus.CRITICAL || check.mayBeTransient());
  }

  /** Reruns the failing checks immediately, because the service may have been restarted. */
  public void retry(long now) {
    checks.values().stream()
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .forEach(check -> check.restart(now));
  }

  /**
   * Returns whether the application has registered a ttl check but has not reported its status yet.
   */
  public boolean isUnreported() {
    return checks.values().stream().anyMatch(CheckTracker::isUnreported);
  }

  /** Returns whether the service was drained and has not been healthy since. */
  public boolean isStartingAfterDrain() {
    return drainEnd != null && checks.values().stream().anyMatch(CheckTracker::isStarting);
  }

  private void settle() {
    drainEnd = isStartingAfterDrain() ? drainEnd : null;
  }

  public boolean isRestarting() {
    return isRestarting;
  }

  /** Suspends flap damping until the service is healthy again. */
  public void expectRestart() {
    isRestarting = true;
    damper.reset();
  }

  /**
   * Applies a check result, and returns whether the state may have changed in a way that must be
   * announced or logged.
   */
  public boolean record(CheckTracker check, CheckResult result, Instant time, long now) {
    CheckState old = check.state();
    boolean wasAwaited = isStartingAfterDrain();
    boolean mayHaveBeenRestarting = check.mayBeRestarting();
    boolean mayHaveBeenTransient = check.mayBeTransient();
    check.record(result, time, now);
    notePass();
    settle();
    return wasAwaited
        || mayHaveBeenRestarting != check.mayBeRestarting()
        || mayHaveBeenTransient != check.mayBeTransient()
        || !check.state().equals(old);
  }

  /**
   * Updates flap damping with the current state, and returns whether the service is healthy but
   * held down because it has failed too often.
   *
   * @param isOut whether the service is out of rotation for another reason, such as a restart
   */
  public boolean updateHoldDown(boolean isOut, boolean fails, long now) {
    if (isOut) {
      expectRestart();
    }
    if (isRestarting) {
      isRestarting = isOut || fails;
      return false;
    }
    if (checks.values().stream().anyMatch(check -> check.overload.hasSharedFailure(now))) {
      damper.reset();
      return false;
    }
    boolean isExpected =
        fails
            && (mayBeTransient()
                || checks.values().stream().anyMatch(CheckTracker::failsBeforeFirstSuccess));
    return isDamped && damper.update(fails, isExpected, now) && !fails;
  }

  /** Records that this instance is down together with many others; see {@link OverloadSigns}. */
  public void seeSharedFailure(long now) {
    checks.values().forEach(check -> check.overload.seeSharedFailure(now));
    damper.reset();
  }

  /** Returns the nanoseconds until {@link #updateHoldDown} may change without a new result. */
  public long holdDownRemaining(long now) {
    return damper.remaining(now);
  }

  /** Returns whether the service is healthy but still held down by flap damping. */
  public boolean isDelayed() {
    return damper.isWaiting();
  }

  /**
   * Returns the nanoseconds until a check has failed long enough for the service to be
   * deregistered.
   */
  public long removalIn(long now) {
    return checks.values().stream()
        .mapToLong(check -> check.removalIn(now))
        .min()
        .orElse(WorkerThread.NEVER);
  }
}
