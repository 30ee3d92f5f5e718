package io.github.serfhandler.service.check;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckSchedule.Pace;
import io.github.serfhandler.service.check.FailureTolerance.Reason;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Derives the status of a check from the results of its runs. Not thread-safe.
 *
 * <p>The first result applies immediately. After that, a check fails after {@code fall} consecutive
 * failures and passes again after {@code rise} consecutive successes. A status that the service
 * reports itself always applies immediately. A check that cannot run keeps its status. If it has no
 * result yet, it is critical, because nothing shows that the service is healthy.
 *
 * <p>A new or manually restarted service is in a startup phase: until the check first succeeds,
 * every result applies immediately, and the check is retried after 1, 2, 4, … seconds, however long
 * its interval is. A service that registers a second before it starts listening is therefore in
 * rotation after its first success.
 *
 * <p>Unless the user has set {@code fall}, a check can fail early: {@link QuickRuns} confirms a
 * closed port, and {@link CheckSchedule} repeats a failed run. {@link FailureTolerance} limits the
 * consequences of such a failure, and {@link OverloadSigns} keeps it from prolonging an overload.
 *
 * <p>The check of an active/standby service shows the role of its instance, so its first result
 * applies, unless the user has chosen other thresholds.
 */
public final class CheckTracker {
  private enum Phase {
    /** Like {@link #UNKNOWN}, but the status expires at the end of the next run. */
    PROVISIONAL,
    /** The service is new or was restarted, and the check has had no result since. */
    UNKNOWN,
    /** The check has only failed since the service started. */
    STARTING,
    /** The check has succeeded at least once since the service started. */
    SETTLED
  }

  /** How long the failures of a new service, or of one after a boot, count as its start. */
  private static final long MAX_START_NANOS = TimeUnit.MINUTES.toNanos(2);

  private record Report(Owner by, long time) {}

  public final CheckSpec spec;
  public final String serviceId;
  public final CheckSchedule schedule;
  public final CheckLog log = new CheckLog();
  final OverloadSigns overload = new OverloadSigns();
  private final QuickRuns quickRuns = new QuickRuns();
  private final FailureHistory failures = new FailureHistory();
  private final FailureTolerance tolerance;
  private final ResultTimes times;

  private Phase phase;
  private HealthStatus status;
  private Instant since;
  private long changed;
  private String output = "";
  private String problem = "";
  private int oppositeResults;

  /** Start time of the last successful run; null if there has been none. */
  private @Nullable Long passedAt;

  /**
   * Whether a run or report has made the check pass since the service started. Unlike the phase,
   * this ignores a restored or initial status, and applies to passive checks too.
   */
  private boolean hasSucceeded;

  /** Whether a connection was refused, or the TTL has expired, since the last success. */
  private boolean wasUnreachable;

  /** Whether the check has become critical before {@code fall} regular runs could fail. */
  private boolean hasFailedEarly;

  /** When the start stops excusing failures; null once the check has passed or was restored. */
  private @Nullable Long startEnd;

  private @Nullable Report lastReport;
  private boolean isAdded;
  private boolean isNew;
  private boolean isUnreported;
  private boolean showsRole;

  public CheckTracker(
      CheckSpec spec, String serviceId, HealthStatus status, Instant time, long now) {
    this.spec = spec;
    this.serviceId = serviceId;
    this.status = status;
    this.since = time;
    this.changed = now;
    this.startEnd = status.isHealthy() ? null : now + MAX_START_NANOS;
    this.phase =
        !spec.isActive() || status.isHealthy()
            ? Phase.SETTLED
            : status == HealthStatus.PENDING ? Phase.UNKNOWN : Phase.STARTING;
    this.schedule = new CheckSchedule(spec, now);
    this.tolerance = new FailureTolerance(spec);
    this.times = new ResultTimes(now);
  }

  /**
   * Returns whether the check was added to a service that was already healthy. The service stays in
   * rotation until the first result, because applications register a service and its checks in
   * separate requests.
   */
  public boolean isAdded() {
    return isAdded;
  }

  public void setAdded(boolean isAdded) {
    this.isAdded = isAdded;
  }

  /** Returns whether the service existed before this check, which the Serf tags do not reflect. */
  public boolean isNew() {
    return isNew;
  }

  public void setNew(boolean isNew) {
    this.isNew = isNew;
  }

  /** Returns whether the check fails only because its new application has not reported yet. */
  public boolean isUnreported() {
    return isUnreported;
  }

  public void setUnreported(boolean isUnreported) {
    this.isUnreported = isUnreported;
  }

  /** Sets whether the check belongs to an active/standby service. */
  public void setShowsRole(boolean showsRole) {
    this.showsRole = showsRole;
  }

  /** Restores the state that this node advertised to other nodes before the daemon started. */
  public void adopt(CheckResult announced, Instant time, long now) {
    record(announced, time, now);
    passedAt = null; // A restored state does not count as a successful run.
    hasSucceeded = false;
    startEnd = isUnreported ? startEnd : null;
    if (spec.isActive() && status == HealthStatus.PASSING) {
      output = ""; // Passing runs replace the output only if it is empty.
    }
    phase = Phase.SETTLED;
  }

  /**
   * Re-enters the startup phase and schedules an immediate run, because the service may have been
   * restarted. A passive check keeps its status and its deadline.
   */
  void restart(long now) {
    hasSucceeded = false;
    if (spec.isActive()) {
      phase = phase == Phase.PROVISIONAL ? phase : Phase.UNKNOWN;
      failures.clear();
      overload.clear();
      schedule.restart(now);
    }
  }

  /**
   * Restarts the check and discards its current status at the end of the next run, even if that run
   * yields no result.
   */
  public void invalidateStatus(long now) {
    phase = spec.isActive() ? Phase.PROVISIONAL : phase;
    restart(now);
  }

  /**
   * Returns whether the check has not succeeded since the service started. Always false for a
   * passive check.
   */
  boolean isStarting() {
    return phase != Phase.SETTLED && (problem.isEmpty() || hasNeverRun());
  }

  /** Returns for how much longer a failure counts as the start of the service; 0 if it does not. */
  long startRemaining(long now) {
    return startEnd == null || isAdded || hasNeverRun() ? 0 : Math.max(0, startEnd - now);
  }

  /** Returns whether the check is critical, and has not succeeded since the service started. */
  boolean failsBeforeFirstSuccess() {
    return !hasSucceeded && status() == HealthStatus.CRITICAL;
  }

  /**
   * Authorizes and records a status report. Over TCP, the daemon cannot tell which user's
   * application is reporting, even for a service defined in the settings. So while an identified
   * user keeps reporting, other unprivileged users cannot change the status.
   *
   * @throws NotAllowedException if the user may not change the status
   */
  public void authorizeReport(Owner by, HealthStatus next, long now) {
    if (lastReport == null
        || by.mayChange(lastReport.by)
        || now - lastReport.time > spec.period().toNanos()) {
      lastReport = new Report(by, now);
    } else if (next != status) {
      throw new NotAllowedException(
          "another user updates the check %s through api.socket; send the update to the socket as that user, or add your user to api.allow"
              .formatted(SafeText.quote(spec.id())));
    }
  }

  /**
   * Records the state of the service's port, and returns whether a change has made a run due. Has
   * no effect on a passive check, or if the user has set {@code fall}.
   */
  boolean seePort(boolean isOpen, long now) {
    if (!mayRunEarly() || !quickRuns.seePort(isOpen)) {
      return false;
    }
    if (isOpen && status == HealthStatus.CRITICAL) {
      quickRuns.recover(now);
    } else if (!isOpen && isSettledAndHealthy() && spec.kind() != CheckKind.RUN) {
      quickRuns.confirm(now);
    }
    return quickRuns.dueIn(now) == 0;
  }

  /** Returns to the regular schedule, because the port is no longer watched. */
  public void forgetPort() {
    quickRuns.forgetPort();
  }

  private boolean isSettledAndHealthy() {
    return phase == Phase.SETTLED && status.isHealthy();
  }

  /** Returns whether the check is critical only because the port has closed a moment ago. */
  public boolean mayBeRestarting() {
    return tolerance.reason() == Reason.RESTART;
  }

  /** Returns whether the check is critical, but regular runs alone would not have shown it yet. */
  public boolean mayBeTransient() {
    return tolerance.reason() != Reason.NONE;
  }

  /** Like {@link #mayBeTransient()}, for a caller that shortens the interval to this many ns. */
  public boolean mayBeTransient(long interval) {
    return mayBeRestarting()
        || (mayBeTransient() && times.failingNanos() < (spec.fall() - 1) * interval);
  }

  /**
   * Notes whether the failure of this alias's target may end soon, and returns whether that is new.
   *
   * @param target null if the target does not exist
   */
  public boolean seeTarget(@Nullable ServiceChecks target, long now) {
    Reason next =
        target == null || !target.mayBeTransient()
            ? Reason.NONE
            : target.mayBeRestarting() ? Reason.RESTART : Reason.TRANSIENT;
    boolean isChanged = next != tolerance.reason();
    tolerance.set(next, now);
    return isChanged;
  }

  /** Returns whether the check is critical only because it needs further successes. */
  public boolean isRecovering() {
    return status == HealthStatus.CRITICAL && oppositeResults > 0;
  }

  /** Returns when the last successful run began, or a success was reported; null if never. */
  public @Nullable Long passedAt() {
    return passedAt;
  }

  /** Records that the last failure was an expired TTL, and not a report. */
  public void expired() {
    wasUnreachable = true;
  }

  /** Returns whether the check fails because its service has stopped, as it does for a restart. */
  public boolean isServiceGone() {
    return wasUnreachable || (times.isFailing() && quickRuns.isPortClosed());
  }

  /** Returns whether the service used to report regularly, and has now missed a report. */
  public boolean isOverdue(long now) {
    return isTtl() && times.isOverdue(now);
  }

  /** Returns whether a report is overdue, or none has passed since the service was restarted. */
  public boolean isSilent(long now) {
    return isTtl() && (!hasSucceeded || isOverdue(now));
  }

  /** Returns whether this is a TTL check, whose status the service reports itself. */
  public boolean isTtl() {
    return spec.kind() == CheckKind.TTL;
  }

  /**
   * Extends the TTL and the deregistration deadline by a pause during which the service could not
   * report.
   */
  public void extend(long pause, long now) {
    changed += pause;
    if (isTtl()) {
      schedule.extendTtl(pause, now);
    }
  }

  /** Schedules the next run after a run has ended. */
  public void scheduleNextRun(long now) {
    if (!schedule.isExtraRun()) {
      schedule.advance(/* isStarting= */ phase != Phase.SETTLED, now);
      schedule.bringForward(pace(now), times.resultAt(), now);
    }
  }

  /**
   * Requests a run of a healthy check, at the earliest a quarter of the interval after the last
   * requested one. A check that has just recovered waits for its regular run, because frequent runs
   * would turn sporadic failures into {@code fall} consecutive ones.
   */
  public void request(long now) {
    schedule.request();
    schedule.bringForward(pace(now), times.resultAt(), now);
  }

  /** Runs the check now, and every second until its status changes, for at most 10 s. */
  public void expectSwitch(long now) {
    schedule.expectSwitch(now);
    schedule.bringForward(pace(now), times.resultAt(), now);
  }

  private Pace pace(long now) {
    if (!mayRunEarly() || !problem.isEmpty()) {
      return Pace.FIXED;
    }
    boolean isTransient = tolerance.reason() == Reason.TRANSIENT;
    if (isRecovering() && (isTransient || overload.hasSharedFailure(now))) {
      return Pace.CONFIRMING;
    } else if (isTransient) {
      return overload.hasTimedOutSince(times.resultAt()) ? Pace.REGULAR : Pace.WATCHING;
    } else if (!isSettledAndHealthy() || failures.hasJustRecovered() || isOverloaded(now)) {
      return Pace.REGULAR;
    }
    return oppositeResults > 0 ? Pace.CONFIRMING : Pace.ON_REQUEST;
  }

  private boolean isOverloaded(long now) {
    return mayRunEarly() && !wasUnreachable && overload.isOverloaded(now);
  }

  /** Returns whether the check fails, but is not critical yet because of an overload. */
  public boolean isFailingUnderLoad(long now) {
    return isSettledAndHealthy() && times.isFailing() && isOverloaded(now);
  }

  private boolean mayRunEarly() {
    return spec.isActive() && !spec.hasExplicitFall();
  }

  /** Returns the nanoseconds until the next run is due or the TTL expires. */
  public long dueIn(long now) {
    if (schedule.isRunning() || spec.kind() == CheckKind.ALIAS) {
      return WorkerThread.NEVER;
    }
    long extra = Math.min(quickRuns.dueIn(now), tolerance.dueIn(now));
    return Math.max(0, Math.min(schedule.dueIn(now), extra));
  }

  /**
   * Returns the nanoseconds until the check has failed long enough for its service to be
   * deregistered.
   */
  long removalIn(long now) {
    return status == HealthStatus.CRITICAL && !spec.removalAfter().isZero()
        ? Math.max(0, changed + spec.removalAfter().toNanos() - now)
        : WorkerThread.NEVER;
  }

  /**
   * Returns how much later the same check on another node may detect the same failure, in
   * nanoseconds: two intervals, plus those that an early failure has saved here, and the delay
   * during an overload. The observed interval applies if runs take longer than the configured one,
   * and for a TTL check, which detects any failure within its TTL.
   */
  public long detectionSpread() {
    long period = spec.period().toNanos();
    long deferral = isOverloaded(changed) ? OverloadSigns.MIN_FAILING_NANOS : 0;
    long saved = hasFailedEarly ? spec.fall() - 1 : 0;
    return isTtl()
        ? Math.max(Duration.ofSeconds(2).toNanos(), Math.min(period, 2 * times.resultGap()))
        : (2 + saved) * Math.max(period, times.resultGap()) + deferral;
  }

  public HealthStatus status() {
    return hasNeverRun() ? HealthStatus.CRITICAL : status;
  }

  /** Returns whether the check could not run, and has no earlier result. */
  private boolean hasNeverRun() {
    return status == HealthStatus.PENDING && !problem.isEmpty();
  }

  /** Returns the masked output of the last failure, if the check is healthy but fails most runs. */
  public Optional<String> instability() {
    return isSettledAndHealthy() ? failures.instability() : Optional.empty();
  }

  public CheckState state() {
    return new CheckState(
        spec, serviceId, status(), hasNeverRun() ? problem : output, since, problem);
  }

  /** Applies the result of a run or a report. */
  void record(CheckResult result, Instant time, long now) {
    wasUnreachable = result.fails() && (wasUnreachable || result.isRefused());
    boolean wasHealthy = isSettledAndHealthy();
    long healthyNanos = now - changed;
    if (wasHealthy && quickRuns.confirms(result, schedule.startedAt(), now)) {
      problem = "";
      failures.failed(result.output());
      set(HealthStatus.CRITICAL, result.output(), time, now);
      hasFailedEarly = true;
      tolerance.begin(Reason.RESTART, healthyNanos, now);
      return;
    }
    // Extra runs do not count towards fall.
    if (!(schedule.isExtraRun() && wasHealthy && result.fails())) {
      apply(result, time, now);
    }
    if (wasHealthy && status == HealthStatus.CRITICAL && failsEarly()) {
      hasFailedEarly = true;
      tolerance.begin(Reason.TRANSIENT, healthyNanos, now);
    } else if (spec.isActive()) {
      tolerance.update(status, result, now);
    }
    if (quickRuns.isWatching() && tolerance.reason() == Reason.TRANSIENT && result.isRefused()) {
      // An application may respond with errors while it shuts down for a restart.
      tolerance.set(Reason.RESTART, now);
      boolean unused = quickRuns.seePort(/* isOpen= */ false);
    }
    if (status == HealthStatus.CRITICAL) {
      quickRuns.stillCritical(result, now);
    } else if (!wasHealthy) {
      quickRuns.stop();
    }
  }

  private boolean failsEarly() {
    return mayRunEarly()
        && (showsRole || spec.period().toNanos() > CheckSchedule.QUICK_INTERVAL_NANOS);
  }

  private void apply(CheckResult result, Instant time, long now) {
    times.record(result, schedule.startedAt(), now);
    if (result.isTimeout()) {
      overload.seeTimeout(now);
    }
    problem = result.problem();
    if (phase == Phase.PROVISIONAL) {
      phase = Phase.UNKNOWN;
      status = HealthStatus.PENDING;
      output = "";
    }
    if (!problem.isEmpty()) {
      return;
    }
    boolean fails = result.fails();
    passedAt = fails ? passedAt : (Long) (spec.isActive() ? schedule.startedAt() : now);
    if (fails) {
      failures.failed(result.output());
    } else if (isSettledAndHealthy()) {
      failures.passedAfter(oppositeResults);
    }
    boolean isDeferred =
        isFailingUnderLoad(now) && times.failingNanos() < OverloadSigns.MIN_FAILING_NANOS;
    if (status == HealthStatus.PENDING
        || !spec.isActive()
        || phase != Phase.SETTLED
        || fails == (status == HealthStatus.CRITICAL)
        || (++oppositeResults >= threshold(fails) && !isDeferred)) {
      set(result.status(), result.output(), time, now);
    } else if (fails
        && status == HealthStatus.PASSING
        && spec.options().warnAfter() > 0
        && oppositeResults >= spec.options().warnAfter()) {
      int count = oppositeResults;
      set(HealthStatus.WARNING, result.output(), time, now);
      oppositeResults = count;
    }
    hasSucceeded |= !fails && status != HealthStatus.CRITICAL;
  }

  /** Returns how many consecutive failures or successes change the status. */
  private int threshold(boolean fails) {
    if (showsRole && !spec.hasExplicitFall() && (fails || spec.rise() == CheckSpec.DEFAULT_RISE)) {
      return 1;
    }
    return fails ? spec.fall() : spec.rise();
  }

  private void set(HealthStatus next, String reason, Instant time, long now) {
    oppositeResults = 0;
    startEnd = next.isHealthy() ? null : startEnd;
    // Keep the output while the check passes, because a program may print something different each
    // time.
    boolean isStill = next == status && next == HealthStatus.PASSING;
    if (!isStill || output.isEmpty() || !spec.isActive()) {
      output = reason;
    }
    if (status != next || phase == Phase.UNKNOWN) {
      status = next;
      since = time;
      changed = now;
      hasFailedEarly = false;
      schedule.endSwitch();
    }
    phase =
        phase != Phase.SETTLED && next == HealthStatus.CRITICAL ? Phase.STARTING : Phase.SETTLED;
  }
}
