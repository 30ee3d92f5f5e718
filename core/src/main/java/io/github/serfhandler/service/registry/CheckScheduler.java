package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Schedules the checks of this node's services and applies their results. Not thread-safe.
 *
 * <p>A TTL runs only while reports can arrive. Time during which the daemon is suspended, or is
 * starting and its API is closed, does not count.
 */
final class CheckScheduler {

  /** Stagger between the first runs of two checks. */
  private static final long STAGGER_NANOS = Duration.ofMillis(100).toNanos();

  /** Time allowed for the daemon to start accepting TTL reports, in nanoseconds. */
  private static final long STARTUP_GRACE_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * If {@link #start} is late by at least this much, TTL reports are assumed to have been delayed
   * too.
   */
  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private final Registrations services;
  private final Clock clock;
  private final LongSupplier nanoTime;

  /** When each service and check entered its status, as saved by the previous process. */
  private Map<String, Instant> savedTimes = new HashMap<>();

  private boolean isMonitored;
  private long nextStart;

  /** The deadline for the next call of {@link #start}; null if unknown. */
  private @Nullable Long planned;

  CheckScheduler(Registrations services, Clock clock, LongSupplier nanoTime) {
    this.services = services;
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.nextStart = nanoTime.getAsLong();
  }

  private Stream<CheckTracker> all() {
    return services.checked().stream().flatMap(one -> one.checks.all().stream());
  }

  /** Sets the status timestamps saved by the previous process, keyed by {@link SavedStates#key}. */
  void setSavedTimes(Map<String, Instant> times) {
    savedTimes = new HashMap<>(times);
  }

  /** Returns whether any saved timestamps have not been claimed by a service or check yet. */
  boolean hasSavedTimes() {
    return !savedTimes.isEmpty();
  }

  /**
   * Returns the timestamp for a status that a service or check is entering: the saved one if there
   * is one, and otherwise the current time.
   */
  private Instant since(String id, HealthStatus status) {
    Instant time = savedTimes.remove(SavedStates.key(id, status.word()));
    return time == null ? clock.instant() : time;
  }

  /**
   * Creates the checks of a service that is being registered. Unchanged checks keep their state.
   *
   * @param old the service with the same ID, or else the one being replaced; null for none
   * @param isRestored whether the checks had earlier results, which the tags still announce
   */
  ServiceChecks checks(LocalService service, @Nullable Registration old, boolean isRestored) {
    ServiceChecks same = old != null && old.id().equals(service.id()) ? old.checks : null;
    ServiceChecks checks =
        new ServiceChecks(
            same == null ? since(service.id(), HealthStatus.PASSING) : same.added,
            old == null ? null : old.checks,
            /* isDamped= */ service.configured() && !service.isActiveStandby());
    boolean isPassing = same != null && same.worst().isHealthy();
    List<String> ids = service.checks().stream().map(CheckSpec::id).toList();
    for (CheckSpec spec : service.checks()) {
      CheckTracker known = same == null ? null : same.find(spec.id());
      if (known == null || !known.spec.equals(spec)) {
        boolean isNew =
            same != null
                && known == null
                && same.all().stream().allMatch(check -> ids.contains(check.spec.id()));
        CheckTracker next = create(spec, service.id(), isRestored);
        next.setAdded(isPassing);
        next.setNew(isNew);
        if (next.isTtl()
            && next.status() == HealthStatus.PENDING
            && !isRestored
            && !service.configured()
            && !service.isNode()
            && (known != null || !isPassing)) {
          begin(next, known);
        }
        known = next;
      }
      known.setShowsRole(service.isActiveStandby());
      checks.add(known);
    }
    if (same != null && !service.configured()) {
      checks.continueFrom(same, clock.instant());
    }
    return checks;
  }

  /**
   * Sets the initial status of a ttl check as Consul does: it inherits the status of the check with
   * the same ID that it replaces, or else is critical until the first report. This does not apply
   * to a check added to a healthy service, which stays pending.
   */
  private void begin(CheckTracker check, @Nullable CheckTracker old) {
    CheckState before = old == null || !old.isTtl() ? null : old.state();
    if (before == null || before.status() != HealthStatus.PENDING) {
      check.setUnreported(before == null || (old != null && old.isUnreported()));
      check.adopt(
          before == null
              ? CheckResult.of(HealthStatus.CRITICAL, "")
              : CheckResult.of(before.status(), before.unmaskedOutput()),
          before == null ? clock.instant() : before.since(),
          nanoTime.getAsLong());
    }
  }

  private CheckTracker create(CheckSpec spec, String serviceId, boolean isRestored) {
    long now = nanoTime.getAsLong();
    HealthStatus first = isRestored ? HealthStatus.PENDING : spec.first();
    CheckTracker check = new CheckTracker(spec, serviceId, first, clock.instant(), now);
    long interval = spec.period().toNanos();
    if (spec.isActive()) { // Stagger the first runs, which also staggers the later ones.
      long delay = Math.max(0, nextStart - now);
      check.schedule.setDue(now + delay % interval);
      nextStart = now + delay + STAGGER_NANOS;
    } else {
      // The extra time applies until restartTtls() is called.
      check.schedule.setDue(now + interval + (isRestored ? STARTUP_GRACE_NANOS : 0));
    }
    return check;
  }

  /**
   * Initializes checks that have no result with the state announced in the tags, so that neither a
   * daemon restart nor a repeated registration changes a tag.
   */
  void adopt(Registration service, CheckResult announced) {
    for (CheckTracker check : service.checks.all()) {
      if (check.status() == HealthStatus.PENDING && !check.isNew()) {
        Instant since = since(check.spec.id(), announced.status());
        check.adopt(announced, since, nanoTime.getAsLong());
      }
    }
  }

  /**
   * Initializes checks that have no result with the results saved by the previous process. The tags
   * show neither which check failed nor whether a drained service is healthy.
   *
   * @param isAnnounced whether other nodes still see the service as that process left it. If not,
   *     only TTL checks are restored, because their next report may be hours away, and a success
   *     only within its TTL
   */
  void restore(Registration service, SavedStates last, boolean isAnnounced) {
    long now = nanoTime.getAsLong();
    Duration downtime = Duration.between(last.stopped(), clock.instant());
    for (CheckTracker check : service.checks.all()) {
      CheckResult result = last.of(service.id()).get(check.spec.id());
      if (result == null || check.status() != HealthStatus.PENDING) {
        continue;
      }
      boolean fails = result.status() == HealthStatus.CRITICAL;
      if (isAnnounced
          || (check.isTtl() && (fails || downtime.compareTo(check.spec.period()) < 0))) {
        check.adopt(result, since(check.spec.id(), result.status()), now);
        // A failed node check keeps all services out of rotation, and may have been fixed since.
        if (service.isNode && fails) {
          check.invalidateStatus(now);
        }
      }
    }
  }

  /**
   * Gives the selected TTL checks the initial status from their definitions, if they have no
   * status. A check has none after a reboot, or after a crash between saving its definition and its
   * state.
   */
  void applyInitialStatus(Registration service, Predicate<CheckSpec> isSelected) {
    for (CheckTracker check : service.checks.all()) {
      boolean isLost =
          check.status() == HealthStatus.PENDING && check.spec.first() != HealthStatus.PENDING;
      if (isLost && check.isTtl() && isSelected.test(check.spec)) {
        check.adopt(CheckResult.of(check.spec.first(), ""), clock.instant(), nanoTime.getAsLong());
      }
    }
  }

  /** Requests a run of the checks of an instance; see {@link CheckTracker#request}. */
  void request(ServiceRegistration instance) {
    long now = nanoTime.getAsLong();
    for (Registration one : services.index().named(instance.path())) {
      if (one.overlaps(instance)) {
        one.checks.all().forEach(check -> check.request(now));
      }
    }
  }

  /**
   * Applies a status report for a ttl check.
   *
   * @return whether the state of the service has changed
   * @throws IllegalArgumentException if the check is not a ttl check
   * @throws NotAllowedException if another user reports for the check
   */
  boolean report(Registration service, String checkId, CheckResult result, Owner by) {
    CheckTracker check = service.checks.find(checkId);
    if (check == null) {
      return false;
    } else if (!check.isTtl()) {
      throw new IllegalArgumentException(
          "CheckID %s does not have associated TTL, so its status cannot be updated"
              .formatted(SafeText.quote(checkId)));
    }
    long now = nanoTime.getAsLong();
    check.authorizeReport(by, result.status(), now);
    check.schedule.setDue(now + check.spec.period().toNanos());
    boolean isFirst = check.isUnreported();
    check.setUnreported(false);
    return record(check, result, service) || isFirst;
  }

  /** See {@link Registrar#suspendTtl}. */
  void suspendTtl(Registration service, String checkId, CheckResult result, Duration limit) {
    CheckTracker check = service.checks.find(checkId);
    if (check != null && check.isTtl()) {
      check.schedule.setDue(nanoTime.getAsLong() + limit.toNanos());
      check.setUnreported(false);
      boolean unused = record(check, result, service);
    }
  }

  /**
   * Restarts all TTLs when the API starts accepting reports, so that services get their full TTL.
   */
  void restartTtls() {
    long now = nanoTime.getAsLong();
    all()
        .filter(CheckTracker::isTtl)
        .forEach(check -> check.schedule.setDue(now + check.spec.period().toNanos()));
  }

  /**
   * Extends the deadlines of all checks after this process, and probably the whole machine, was
   * stalled.
   */
  void makeUpForPause() {
    long now = nanoTime.getAsLong();
    long pause = planned == null ? 0 : now - planned;
    planned = null;
    if (pause >= PAUSE_NANOS) {
      all().forEach(check -> check.extend(pause, now));
    }
  }

  /**
   * Adds the due checks of a service to {@code due} and marks them as running until {@link
   * #finish}. Also fails expired TTL checks and updates alias checks.
   *
   * @param drained the IDs of the drained services
   * @return whether the state of the service has changed
   */
  boolean start(Registration service, Predicate<String> drained, List<CheckTracker> due) {
    long now = nanoTime.getAsLong();
    boolean isChanged = false;
    boolean hasExpired = false;
    for (CheckTracker check : service.checks.all()) {
      boolean isDue = check.dueIn(now) == 0;
      if (check.spec.kind() == CheckKind.ALIAS) {
        isChanged |= updateAlias(service, check, drained);
      } else if (isDue && check.isTtl()) {
        Duration interval = check.spec.period();
        check.schedule.setDue(now + interval.toNanos());
        String reason = "no report for " + interval.toSeconds() + "s";
        isChanged |= record(check, CheckResult.of(HealthStatus.CRITICAL, reason), service);
        check.expired();
        hasExpired = true;
      } else if (isDue) {
        check.schedule.start(now);
        due.add(check);
      }
    }
    if (hasExpired) {
      services.reports.save(service);
    }
    return isChanged;
  }

  private boolean updateAlias(Registration service, CheckTracker alias, Predicate<String> drained) {
    String id = alias.spec.target().get(0);
    Registration other = services.find(id);
    if (drained.test(id) || (other != null && other.checks.isRestarting())) {
      service.checks.expectRestart();
    }
    CheckResult result = aliasedResult(alias, drained, new HashSet<>(Set.of(service.id())));
    boolean isChanged = alias.seeTarget(other == null ? null : other.checks, nanoTime.getAsLong());
    return (result.status() != HealthStatus.PENDING && record(alias, result, service)) || isChanged;
  }

  /** Returns the worst check result of the aliased service. Each service is visited only once. */
  private CheckResult aliasedResult(
      CheckTracker alias, Predicate<String> drained, Set<String> seen) {
    String id = alias.spec.target().get(0);
    Registration other = services.find(id);
    if (other == null) {
      return CheckResult.of(HealthStatus.CRITICAL, "this node has no service with the ID " + id);
    } else if (drained.test(id)) {
      return CheckResult.of(HealthStatus.CRITICAL, id + " is drained");
    }
    CheckResult worst =
        other.checks.isStartingAfterDrain()
                && other.checks.status(nanoTime.getAsLong()) == HealthStatus.PENDING
            ? CheckResult.of(HealthStatus.PENDING, "")
            : CheckResult.of(HealthStatus.PASSING, id + " is healthy");
    for (CheckTracker check : seen.add(id) ? other.checks.all() : List.<CheckTracker>of()) {
      CheckResult next =
          check.spec.kind() == CheckKind.ALIAS
              ? aliasedResult(check, drained, seen)
              : CheckResult.of(check.status(), id + ": " + check.state().unmaskedOutput());
      worst = next.status().compareTo(worst.status()) > 0 ? next : worst;
    }
    return worst;
  }

  /**
   * Applies the result of a run. If the result is null, the check runs again shortly.
   *
   * @return whether the state of the service has changed
   */
  @SuppressWarnings("ReferenceEquality") // A new check may have the same ID.
  boolean finish(CheckTracker check, @Nullable CheckResult result) {
    long now = nanoTime.getAsLong();
    check.schedule.stop();
    if (result == null) {
      check.schedule.setDue(now + STAGGER_NANOS);
      return false;
    }
    Registration service = services.find(check.serviceId);
    boolean isChanged =
        service != null
            && service.checks.find(check.spec.id()) == check
            && record(check, result, service);
    check.scheduleNextRun(now);
    return isChanged;
  }

  /** Returns whether a {@link ServiceMonitor} runs the checks. */
  boolean isMonitored() {
    return isMonitored;
  }

  /**
   * Marks the checks as monitored, and discards the runs of a previous monitor, because a hanging
   * run may never finish.
   */
  void startMonitoring() {
    isMonitored = true;
    all().forEach(check -> check.schedule.stop());
    all().forEach(CheckTracker::forgetPort);
  }

  private boolean record(CheckTracker check, CheckResult found, Registration service) {
    boolean fails = check.spec.options().warningFails() && found.status() == HealthStatus.WARNING;
    CheckResult result =
        fails ? new CheckResult(HealthStatus.CRITICAL, found.output(), found.problem()) : found;
    check.log.warnOnce(service.resolved(), check.spec, result, services.effects::log);
    HealthStatus before = service.checks.worst();
    if (!service.checks.record(check, result, clock.instant(), nanoTime.getAsLong())) {
      return false;
    }
    String name = service + ", check " + check.spec.id();
    HealthStatus now = service.checks.worst();
    if (check.log.isNewProblem(result.problem())) {
      services.effects.log(
          Level.WARNING,
          "%s, cannot run and is treated as %s: %s"
              .formatted(name, check.status().word(), result.problem()));
    } else if (before != now) {
      String output = result.output().isEmpty() ? "" : ", " + result.output();
      services.effects.log(Level.INFO, name + ": " + now.word() + output);
    }
    return true;
  }

  /**
   * Returns the nanoseconds until {@link #start} has work to do or {@link #removalIn} reaches zero.
   */
  long remaining() {
    long now = nanoTime.getAsLong();
    long next = WorkerThread.NEVER;
    for (Registration service : services.checked()) {
      next = Math.min(next, removalIn(service));
      for (CheckTracker check : service.checks.all()) {
        next = Math.min(next, check.dueIn(now));
      }
    }
    planned = next == WorkerThread.NEVER ? null : (Long) (now + next);
    return next;
  }

  /** Returns the nanoseconds until a failing service is deregistered automatically. */
  long removalIn(Registration service) {
    return service.service.configured() || service.service.isNode()
        ? WorkerThread.NEVER
        : service.checks.removalIn(nanoTime.getAsLong());
  }
}
