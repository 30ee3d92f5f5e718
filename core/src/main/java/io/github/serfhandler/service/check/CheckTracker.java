package io.github.serfhandler.service.check;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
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
 * <p>If the service's port is {@linkplain #seePort watched}, a closed port makes the check critical
 * at once, see {@link QuickRuns}. Until {@code fall} regular runs would have failed, but at most
 * for 30 s, the service {@linkplain #mayBeRestarting may be restarting}. That does not apply from
 * the third time in a row that it fails within a minute of its recovery.
 *
 * <p>Unless the user has set {@code fall}, a suspicion brings the next run forward: a failure is
 * confirmed at intervals of one second, and a load balancer can {@linkplain #request request} a
 * run. For example, a check with the defaults that fails at 12:00:00 is critical at 12:00:02.
 * Regular runs would have overlooked an outage of less than 20 s. For that long, the failure
 * {@linkplain #mayBeTransient may be transient}, and the check runs every 2 s to notice its end.
 *
 * <p>The check of an active/standby service shows the role of its instance, so its first result
 * applies, unless the user has chosen other thresholds.
 */
public final class CheckTracker {
  private static final Duration MIN_PAUSE = Duration.ofSeconds(1);

  private static final long MAX_RESTART_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long STABLE_NANOS = Duration.ofMinutes(1).toNanos();
  private static final int MAX_QUICK_RESTARTS = 2;

  /** The minimum time from the start of a run to the start of one that is brought forward. */
  private static final long QUICK_INTERVAL_NANOS = MIN_PAUSE.toNanos();

  /** The minimum time from the end of a slow run to the start of one that is brought forward. */
  private static final long QUICK_PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  private static final long TRANSIENT_PAUSE_NANOS = Duration.ofSeconds(2).toNanos();

  /** The maximum number of runs per interval that requests can cause. */
  private static final int REQUESTED_RUNS = 4;

  /** How long an instance may take to follow the role change of another. */
  private static final long SWITCH_NANOS = Duration.ofSeconds(10).toNanos();

  /** The number of consecutive passing reports from which their rhythm is known. */
  private static final int REGULAR_REPORTS = 4;

  private enum Phase {
    /** The service is new or was restarted, and the check has had no result since. */
    UNKNOWN,
    /** The check has only failed since the service started. */
    STARTING,
    /** The check has succeeded at least once since the service started. */
    SETTLED
  }

  public final CheckSpec spec;
  public final String serviceId;

  private HealthStatus status;
  private Instant since;
  private String output = "";
  private String problem = "";
  private int oppositeResults;

  /** When the next run or report is due, in {@link System#nanoTime} units; see {@link #dueIn}. */
  public long due;

  public boolean isRunning;

  /**
   * Whether the check was added to a service that was already healthy. The service stays in
   * rotation until the first result, because applications register a service and its checks in
   * separate requests.
   */
  public boolean isAdded;

  /**
   * Whether the service existed before this check did, so that the Serf tags say nothing about this
   * check.
   */
  public boolean isNew;

  /** Whether the check fails only because its newly registered application has not reported yet. */
  public boolean isUnreported;

  /** Whether the check belongs to an active/standby service. */
  public boolean showsRole;

  /** Until when a change of the role is expected; null if it is not. */
  private @Nullable Long switchEnd;

  private final FailureHistory failures = new FailureHistory();

  /** When the last run began. */
  private long startedAt;

  /** Start time of the last successful run; null if there has been none. */
  private @Nullable Long passedAt;

  /**
   * Whether a run or report has made the check pass since the service started. Unlike the phase,
   * this ignores a restored or initial status, and applies to passive checks too.
   */
  private boolean hasSucceeded;

  /** The user who reported last; null before the first report. */
  private @Nullable Owner reporter;

  private long reportedAt;

  /** The last problem that was logged, so that an intermittent problem is logged only once. */
  public String loggedProblem = "";

  /** Whether {@link WarningNotice} has logged its notice. */
  boolean hasLoggedWarning;

  private long changed;

  /** When the last result arrived; before the first one, when the check was created. */
  private long resultAt;

  /** The time between the last two results, in nanoseconds. */
  private long resultGap;

  /** The number of consecutive successes, up to {@link #REGULAR_REPORTS}. */
  private int successes;

  /** The longest time between two of the consecutive successes, in nanoseconds. */
  private long longestGap;

  /** Whether a connection was refused, or the TTL has expired, since the last success. */
  private boolean wasUnreachable;

  /** Whether the current status expires at the end of the next run. */
  private boolean isStatusProvisional;

  private Phase phase;

  private final Backoff startupBackoff;

  /** Null while the port of the service is not watched. */
  private @Nullable QuickRuns quickRuns;

  private boolean isPortOpen;

  /** Whether the current or last run is an extra one, which does not count towards {@code fall}. */
  private boolean isQuickRun;

  /** Until when a closed port may be due to a restart; null if it is not closed, or no longer. */
  private @Nullable Long restartEnd;

  /** Whether the check has become critical before {@code fall} regular runs could fail. */
  private boolean hasFailedEarly;

  private int quickRestarts;
  private boolean isTargetRestarting;
  private boolean isTargetTransient;

  /** Until when an early failure may be transient; null if there is none, or no longer. */
  private @Nullable Long transientEnd;

  /** When the first of the current consecutive failed runs began; null after a success. */
  private @Nullable Long failingSince;

  /** The time from {@link #failingSince} to the start of the last failed run, in nanoseconds. */
  private long failingNanos;

  /** Whether a run has been requested since the last one began. */
  private boolean isRequested;

  /** Whether the current or last run was requested. */
  private boolean wasRequested;

  /** Whether the last result was a success after fewer than {@code fall} failures. */
  private boolean hasJustRecovered;

  public CheckTracker(
      CheckSpec spec, String serviceId, HealthStatus status, Instant time, long now) {
    this.spec = spec;
    this.serviceId = serviceId;
    this.status = status;
    this.since = time;
    this.changed = now;
    this.resultAt = now;
    this.startedAt = now;
    this.phase =
        !spec.isActive() || status.compareTo(HealthStatus.WARNING) <= 0
            ? Phase.SETTLED
            : status == HealthStatus.PENDING ? Phase.UNKNOWN : Phase.STARTING;
    this.startupBackoff = new Backoff(MIN_PAUSE, spec.period());
  }

  /** Restores the state that this node advertised to other nodes before the daemon started. */
  public void adopt(CheckResult announced, Instant time, long now) {
    record(announced, time, now);
    passedAt = null; // A restored state does not count as a successful run.
    hasSucceeded = false;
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
      phase = Phase.UNKNOWN;
      startupBackoff.reset();
      failures.clear();
      due = now;
    }
  }

  /**
   * Restarts the check and discards its current status at the end of the next run, even if that run
   * yields no result.
   */
  public void invalidateStatus(long now) {
    isStatusProvisional = spec.isActive();
    restart(now);
  }

  /**
   * Returns whether the check has not succeeded since the service started. Always false for a
   * passive check.
   */
  boolean isStarting() {
    return phase != Phase.SETTLED && (problem.isEmpty() || hasNeverRun());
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
    if (reporter == null || by.mayChange(reporter) || now - reportedAt > spec.period().toNanos()) {
      reporter = by;
      reportedAt = now;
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
    if (!spec.isActive() || spec.hasExplicitFall() || (quickRuns != null && isOpen == isPortOpen)) {
      return false;
    }
    QuickRuns runs = quickRuns == null ? new QuickRuns() : quickRuns;
    quickRuns = runs;
    isPortOpen = isOpen;
    if (isOpen && status == HealthStatus.CRITICAL) {
      runs.recover(now);
    } else if (!isOpen && isSettledAndHealthy() && spec.kind() != CheckKind.RUN) {
      runs.confirm(now);
    }
    return runs.dueIn(now) == 0;
  }

  /** Returns to the regular schedule, because the port is no longer watched. */
  public void forgetPort() {
    quickRuns = null;
  }

  private boolean isSettledAndHealthy() {
    return phase == Phase.SETTLED && status.compareTo(HealthStatus.WARNING) <= 0;
  }

  /** Returns whether the check is critical only because the port has closed a moment ago. */
  public boolean mayBeRestarting() {
    return restartEnd != null || isTargetRestarting;
  }

  /** Returns whether the check is critical, but regular runs alone would not have shown it yet. */
  public boolean mayBeTransient() {
    return mayBeRestarting() || transientEnd != null || isTargetTransient;
  }

  /** Like {@link #mayBeTransient()}, for a caller that shortens the interval to this many ns. */
  public boolean mayBeTransient(long interval) {
    return mayBeRestarting()
        || (transientEnd != null && failingNanos < (spec.fall() - 1) * interval);
  }

  /**
   * Notes whether the failure of this alias's target may end soon, and returns whether that is new.
   *
   * @param target null if the target does not exist
   */
  public boolean seeTarget(@Nullable ServiceChecks target) {
    boolean isRestarting = target != null && target.mayBeRestarting();
    boolean isTransient = target != null && target.mayBeTransient();
    boolean isChanged = isRestarting != isTargetRestarting || isTransient != isTargetTransient;
    isTargetTransient = isTransient;
    isTargetRestarting = isRestarting;
    return isChanged;
  }

  /** Records the start of a run. */
  public void start(long now) {
    isQuickRun = due - now > 0;
    wasRequested = isRequested;
    isRequested = false;
    isRunning = true;
    startedAt = now;
  }

  /** Returns whether a run that started at or after the given time has succeeded. */
  public boolean hasPassedSince(long time) {
    return passedAt != null && passedAt - time >= 0;
  }

  /** Returns whether the check is critical only because it needs further successes. */
  public boolean isRecovering() {
    return status == HealthStatus.CRITICAL && oppositeResults > 0;
  }

  /** Records that the last failure was an expired TTL, and not a report. */
  public void expired() {
    wasUnreachable = true;
  }

  /** Returns whether the check fails because its service has stopped, as it does for a restart. */
  public boolean isServiceGone() {
    return wasUnreachable || (failingSince != null && quickRuns != null && !isPortOpen);
  }

  /** Returns whether the service used to report regularly, and has now missed a report. */
  public boolean isOverdue(long now) {
    return isTtl()
        && successes == REGULAR_REPORTS
        && longestGap >= QUICK_PAUSE_NANOS
        && now - resultAt > longestGap + Math.max(longestGap / 2, TRANSIENT_PAUSE_NANOS);
  }

  /** Returns whether a report is overdue, or none has passed since the service was restarted. */
  public boolean isSilent(long now) {
    return isTtl() && (!hasSucceeded || isOverdue(now));
  }

  /**
   * Schedules the next run within the given number of nanoseconds, even if the interval is longer.
   */
  public void runWithin(long now, long within) {
    due = due - now > within ? now + within : due;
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
      // The report may have been due when the pause began, and may have been waiting since then.
      due = Math.max(due + pause, now + Math.min(pause, spec.period().toNanos()));
    }
  }

  /** Schedules the next run after a run has ended. */
  public void scheduleNextRun(long now) {
    if (isQuickRun) {
      return;
    }
    long next =
        phase != Phase.SETTLED
            ? now + startupBackoff.next().toNanos()
            : due + spec.period().toNanos();
    due = next - now > 0 ? next : now;
    bringForward(now);
  }

  /**
   * Requests a run of a healthy check, at the earliest a quarter of the interval after the last
   * requested one. A check that has just recovered waits for its regular run, because frequent runs
   * would turn sporadic failures into {@code fall} consecutive ones.
   */
  public void request(long now) {
    isRequested = true;
    bringForward(now);
  }

  /** Runs the check now, and every second until its status changes, for at most 10 s. */
  public void expectSwitch(long now) {
    switchEnd = now + SWITCH_NANOS;
    bringForward(now);
  }

  private void bringForward(long now) {
    if (isRunning || !spec.isActive() || spec.hasExplicitFall() || !problem.isEmpty()) {
      return;
    }
    boolean isHealthy = isSettledAndHealthy();
    boolean isSwitching = switchEnd != null && switchEnd - now > 0;
    if (isSwitching || (oppositeResults > 0 && (isHealthy || transientEnd != null))) {
      runAfter(QUICK_PAUSE_NANOS, now);
    } else if (transientEnd != null) {
      runAfter(TRANSIENT_PAUSE_NANOS, now);
    } else if (isRequested && isHealthy && !hasJustRecovered) {
      long pause = wasRequested ? spec.period().toNanos() / REQUESTED_RUNS : 0;
      runAfter(Math.max(QUICK_PAUSE_NANOS, pause), now);
    }
  }

  /** Schedules a run for the given nanoseconds after the last result, unless one is due sooner. */
  private void runAfter(long pause, long now) {
    long wait = Math.max(resultAt + pause - now, startedAt + QUICK_INTERVAL_NANOS - now);
    runWithin(now, Math.max(0, wait));
  }

  /** Returns the nanoseconds until the next run is due or the TTL expires. */
  public long dueIn(long now) {
    boolean isAlias = spec.kind() == CheckKind.ALIAS;
    if (isRunning || isAlias) {
      return WorkerThread.NEVER;
    }
    long next = quickRuns == null ? due - now : Math.min(due - now, quickRuns.dueIn(now));
    return Math.max(0, restartEnd == null ? next : Math.min(next, restartEnd - now));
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
   * nanoseconds: two intervals, plus those that an early failure has saved here. The observed
   * interval applies if runs take longer than the configured one, and for a TTL check, which
   * detects any failure within its TTL.
   */
  public long detectionSpread() {
    long period = spec.period().toNanos();
    long saved = hasFailedEarly ? spec.fall() - 1 : 0;
    return isTtl()
        ? Math.max(2 * MIN_PAUSE.toNanos(), Math.min(period, 2 * resultGap))
        : (2 + saved) * Math.max(period, resultGap);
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
    QuickRuns runs = quickRuns;
    if (runs != null && isSettledAndHealthy() && runs.confirms(result, startedAt, now)) {
      portClosed(result, time, now);
      return;
    }
    boolean wasHealthy = isSettledAndHealthy();
    long healthyNanos = now - changed;
    if (!(isQuickRun && wasHealthy && result.fails())) {
      apply(result, time, now);
    }
    if (wasHealthy && status == HealthStatus.CRITICAL && failsEarly()) {
      hasFailedEarly = true;
      transientEnd = toleranceEnd(healthyNanos, spec.fall() - 1, now);
    } else if (transientEnd != null
        && (status != HealthStatus.CRITICAL || (result.fails() && transientEnd - now <= 0))) {
      transientEnd = null;
    }
    if (runs != null && transientEnd != null && result.isRefused()) {
      // An application may respond with errors while it shuts down for a restart.
      transientEnd = null;
      restartEnd = now + toleranceNanos(spec.fall());
      isPortOpen = false;
    }
    if (runs != null && status == HealthStatus.CRITICAL) {
      runs.stillCritical(result, now);
    } else if (runs != null && !wasHealthy) {
      runs.stop();
    }
    if (restartEnd != null && (status != HealthStatus.CRITICAL || restartEnd - now <= 0)) {
      restartEnd = null;
    }
  }

  private boolean failsEarly() {
    return spec.isActive()
        && !spec.hasExplicitFall()
        && (showsRole || spec.period().toNanos() > QUICK_INTERVAL_NANOS);
  }

  /** Counts an early failure, and returns until when it is tolerated; null if it is not. */
  private @Nullable Long toleranceEnd(long healthyNanos, int intervals, long now) {
    quickRestarts = healthyNanos < STABLE_NANOS ? quickRestarts + 1 : 1;
    return quickRestarts > MAX_QUICK_RESTARTS ? null : (Long) (now + toleranceNanos(intervals));
  }

  private long toleranceNanos(int intervals) {
    return Math.min(MAX_RESTART_NANOS, intervals * spec.period().toNanos());
  }

  private void portClosed(CheckResult result, Instant time, long now) {
    restartEnd = toleranceEnd(now - changed, spec.fall(), now);
    isPortOpen = false; // The watch may have missed a short outage.
    problem = "";
    set(HealthStatus.CRITICAL, result.output(), time, now);
    hasFailedEarly = true;
  }

  private void apply(CheckResult result, Instant time, long now) {
    resultGap = now - resultAt;
    resultAt = now;
    boolean wasDoubted = isStatusProvisional;
    isStatusProvisional = false;
    problem = result.problem();
    if (!problem.isEmpty()) {
      status = wasDoubted ? HealthStatus.PENDING : status;
      output = wasDoubted ? "" : output;
      return;
    }
    boolean fails = result.status() == HealthStatus.CRITICAL;
    longestGap = fails || successes == 0 ? 0 : Math.max(longestGap, resultGap);
    successes = fails ? 0 : Math.min(REGULAR_REPORTS, successes + 1);
    passedAt = fails ? passedAt : (Long) (spec.isActive() ? startedAt : now);
    hasJustRecovered = !fails && oppositeResults > 0 && isSettledAndHealthy();
    if (fails) {
      failures.failed(result.output());
    } else if (isSettledAndHealthy()) {
      failures.passedAfter(oppositeResults);
    }
    long firstFailure = failingSince == null ? startedAt : failingSince;
    failingSince = fails ? (Long) firstFailure : null;
    failingNanos = fails ? startedAt - firstFailure : 0;
    if (status == HealthStatus.PENDING
        || !spec.isActive()
        || phase != Phase.SETTLED
        || fails == (status == HealthStatus.CRITICAL)
        || ++oppositeResults >= threshold(fails)) {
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
      switchEnd = null;
    }
    phase =
        phase != Phase.SETTLED && next == HealthStatus.CRITICAL ? Phase.STARTING : Phase.SETTLED;
  }
}
