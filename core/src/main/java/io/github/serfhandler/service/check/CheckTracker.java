package io.github.serfhandler.service.check;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The status of a check, from the results of its runs. Not thread-safe.
 *
 * <p>The first result counts at once. After that a check fails after {@code fall} failures in a row
 * and passes again after {@code rise} successes. What a service reports itself always counts at
 * once. A check that cannot run keeps its status. If it has no result yet, it is critical, because
 * nothing shows that the service is healthy.
 *
 * <p>A service that is new, or was restarted by hand, begins anew: all results count at once until
 * it works, and the check runs again after 1, 2, 4, … seconds, however long its interval is. So one
 * that registers a second before it listens is in use after its first success.
 */
public final class CheckTracker {
  private static final Duration MIN_PAUSE = Duration.ofSeconds(1);

  private enum Phase {
    /** The service is new or was restarted, and there is no result since. */
    UNKNOWN,
    /** It has only failed since. */
    STARTING,
    /** It has worked since. */
    SETTLED
  }

  public final CheckSpec spec;
  public final String serviceId;

  private HealthStatus status;
  private Instant since;
  private String output = "";
  private String problem = "";
  private int others;

  /** The time of {@link #dueIn}. */
  public long due;

  public boolean isRunning;

  /**
   * Whether its service worked already when it was added. Until its first result, the service stays
   * in use: applications register a service and its checks one after the other.
   */
  public boolean isAdded;

  /** Whether its service was there before without it, so that the tags say nothing about it. */
  public boolean isNew;

  /** Whether it fails only as its application, which has just registered, has not reported yet. */
  public boolean isUnreported;

  /** When the last run began. */
  private long startedAt;

  /** When the last run began that has passed; null before. */
  private @Nullable Long passedAt;

  /** Who has reported last, and when; null before the first report. */
  private @Nullable Owner reporter;

  private long reportedAt;

  /** The last problem in the log: one that comes and goes is logged once. */
  public String loggedProblem = "";

  /** Whether {@link WarningNotice} has logged its notice. */
  boolean hasLoggedWarning;

  private long changed;

  /** When the last result arrived; before the first one, when the check was created. */
  private long resultAt;

  /** The time between the last two results, in nanoseconds. */
  private long resultGap;

  /** Whether its status counts only until the end of its next run. */
  private boolean isDoubted;

  private Phase phase;

  private final Backoff pauses;

  public CheckTracker(
      CheckSpec spec, String serviceId, HealthStatus status, Instant time, long now) {
    this.spec = spec;
    this.serviceId = serviceId;
    this.status = status;
    this.since = time;
    this.changed = now;
    this.resultAt = now;
    this.phase =
        !spec.runs() || status.compareTo(HealthStatus.WARNING) <= 0
            ? Phase.SETTLED
            : status == HealthStatus.PENDING ? Phase.UNKNOWN : Phase.STARTING;
    this.pauses = new Backoff(MIN_PAUSE, spec.period());
  }

  /** Takes the state that other nodes know from before the start of this process. */
  public void adopt(CheckResult announced, Instant time, long now) {
    record(announced, time, now);
    passedAt = null; // It was no run.
    if (spec.runs() && status == HealthStatus.PASSING) {
      output = ""; // Else no run would replace it.
    }
    phase = Phase.SETTLED;
  }

  /** Runs it at once, since its service may have been restarted. Others are told the state. */
  void restart(long now) {
    if (spec.runs()) {
      phase = Phase.UNKNOWN;
      pauses.reset();
      due = now;
    }
  }

  /** Lets it begin anew with the end of its next run, even if that has no result. */
  public void doubt(long now) {
    isDoubted = spec.runs();
    restart(now);
  }

  /** Returns whether the service has not worked since its start. One that is told does not know. */
  boolean isStarting() {
    return phase != Phase.SETTLED && (problem.isEmpty() || hasNeverRun());
  }

  /**
   * Somebody reports for the service. Over TCP nobody knows whose application that is, also for a
   * service of the settings. So while somebody reports who has said who he is, nobody else changes
   * the status.
   *
   * @throws NotAllowedException if he may not
   */
  public void takeReport(Owner by, HealthStatus next, long now) {
    if (reporter == null || by.mayChange(reporter) || now - reportedAt > spec.period().toNanos()) {
      reporter = by;
      reportedAt = now;
    } else if (next != status) {
      throw new NotAllowedException(
          "another user reports for the check %s over api.socket; report there as this user, or add yours to api.allow"
              .formatted(SafeText.quote(spec.id())));
    }
  }

  /** A run begins. */
  public void start(long now) {
    isRunning = true;
    startedAt = now;
  }

  /** Returns whether a run has passed that began since this time. */
  public boolean hasPassedSince(long time) {
    return passedAt != null && passedAt - time >= 0;
  }

  /** Runs it within this time, even if its interval is longer. */
  public void hurry(long now, long within) {
    due = due - now > within ? now + within : due;
  }

  /** Returns whether the service reports its state itself. */
  public boolean isReport() {
    return spec.kind() == CheckKind.TTL;
  }

  /** Gives the service time that it could not use: for its report, and until it is removed. */
  public void extend(long pause, long now) {
    changed += pause;
    if (isReport()) {
      // It may have been due when the pause began; the report waits since then.
      due = Math.max(due + pause, now + Math.min(pause, spec.period().toNanos()));
    }
  }

  /** Takes the end of a run, and plans the next one. */
  public void plan(long now) {
    long next =
        phase != Phase.SETTLED ? now + pauses.next().toNanos() : due + spec.period().toNanos();
    due = next - now > 0 ? next : now;
  }

  /** Returns the nanoseconds until it runs, or until the report of its service is overdue. */
  public long dueIn(long now) {
    boolean isAlias = spec.kind() == CheckKind.ALIAS;
    return isRunning || isAlias ? WorkerThread.NEVER : Math.max(0, due - now);
  }

  /** Returns the nanoseconds until it has failed for so long that its service is removed. */
  long removalIn(long now) {
    return status == HealthStatus.CRITICAL && !spec.removalAfter().isZero()
        ? Math.max(0, changed + spec.removalAfter().toNanos() - now)
        : WorkerThread.NEVER;
  }

  /**
   * Returns how much later the same check on another node may detect the same failure, in
   * nanoseconds: two intervals. The observed interval applies if runs take longer than the
   * configured one, and for a TTL check, which detects any failure within its TTL.
   */
  public long detectionSpread() {
    long period = spec.period().toNanos();
    return isReport()
        ? Math.max(2 * MIN_PAUSE.toNanos(), Math.min(period, 2 * resultGap))
        : 2 * Math.max(period, resultGap);
  }

  public HealthStatus status() {
    return hasNeverRun() ? HealthStatus.CRITICAL : status;
  }

  /** Returns whether the check could not run, and has no earlier result. */
  private boolean hasNeverRun() {
    return status == HealthStatus.PENDING && !problem.isEmpty();
  }

  public CheckState state() {
    return new CheckState(
        spec, serviceId, status(), hasNeverRun() ? problem : output, since, problem);
  }

  /** Takes a result. */
  void record(CheckResult result, Instant time, long now) {
    resultGap = now - resultAt;
    resultAt = now;
    boolean wasDoubted = isDoubted;
    isDoubted = false;
    problem = result.problem();
    if (!problem.isEmpty()) {
      status = wasDoubted ? HealthStatus.PENDING : status;
      output = wasDoubted ? "" : output;
      return;
    }
    boolean fails = result.status() == HealthStatus.CRITICAL;
    passedAt = fails ? passedAt : (Long) (spec.runs() ? startedAt : now);
    if (status == HealthStatus.PENDING
        || !spec.runs()
        || phase != Phase.SETTLED
        || fails == (status == HealthStatus.CRITICAL)
        || ++others >= (fails ? spec.fall() : spec.rise())) {
      set(result.status(), result.output(), time, now);
    } else if (fails
        && status == HealthStatus.PASSING
        && spec.options().warnAfter() > 0
        && others >= spec.options().warnAfter()) {
      int failures = others;
      set(HealthStatus.WARNING, result.output(), time, now);
      others = failures;
    }
  }

  private void set(HealthStatus next, String reason, Instant time, long now) {
    others = 0;
    // What a program prints while all is well may differ each time.
    boolean isStill = next == status && next == HealthStatus.PASSING;
    if (!isStill || output.isEmpty() || !spec.runs()) {
      output = reason;
    }
    if (status != next || phase == Phase.UNKNOWN) {
      status = next;
      since = time;
      changed = now;
    }
    phase =
        phase != Phase.SETTLED && next == HealthStatus.CRITICAL ? Phase.STARTING : Phase.SETTLED;
  }
}
