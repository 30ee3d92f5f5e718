package io.github.serfhandler.service.registry;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.check.WarningNotice;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.util.WorkerThread;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the checks of this node's services: when each one is due, and what its result changes. Not
 * thread-safe.
 *
 * <p>A service that reports its own state is late only if its reports could arrive: not while this
 * process was stopped or starts, and its API is closed.
 */
final class CheckScheduler {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** The time between the first runs of two checks. */
  private static final long START_NANOS = Duration.ofMillis(100).toNanos();

  /** The longest time between two runs while a change has to prove itself. */
  private static final long PROOF_NANOS = Duration.ofSeconds(3).toNanos();

  /** How long this process may need until it takes reports. */
  private static final long START_LIMIT = Duration.ofMinutes(1).toNanos();

  /** A delay of {@link #start} that the reports of services can have had, too. */
  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private final Registrations services;
  private final Clock clock;
  private final LongSupplier nanoTime;

  /** Since when an earlier process had seen services and checks in their states. */
  private Map<String, Instant> earlier = new HashMap<>();

  private boolean isMonitored;
  private long nextStart;

  /** When {@link #start} has to be called at the latest; null if that is not known. */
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

  /** Takes the times that an earlier process has left, by {@link SavedStates#key}. */
  void setEarlier(Map<String, Instant> times) {
    earlier = new HashMap<>(times);
  }

  /** Returns whether an earlier process has left times of services that are not here. */
  boolean hasEarlier() {
    return !earlier.isEmpty();
  }

  /** Returns since when a service or check has a status that it gets now. */
  private Instant since(String id, HealthStatus status) {
    Instant time = earlier.remove(SavedStates.key(id, status.word()));
    return time == null ? clock.instant() : time;
  }

  /**
   * Returns the checks of a service that registers. Equal ones keep their states.
   *
   * @param old the service with the same ID, or else the one whose place it takes; null for none
   * @param isRestored whether its checks have had results before, which the tags announce
   */
  ServiceChecks checks(LocalService service, @Nullable Registration old, boolean isRestored) {
    ServiceChecks same = old != null && old.id().equals(service.id()) ? old.checks : null;
    ServiceChecks checks =
        new ServiceChecks(
            same == null ? since(service.id(), HealthStatus.PASSING) : same.added,
            old == null ? null : old.checks,
            /* isDamped= */ service.configured() && !service.isActiveStandby());
    boolean works = same != null && same.worst().compareTo(HealthStatus.WARNING) <= 0;
    List<String> ids = service.checks().stream().map(CheckSpec::id).toList();
    for (CheckSpec spec : service.checks()) {
      CheckTracker known = same == null ? null : same.find(spec.id());
      if (known == null || !known.spec.equals(spec)) {
        boolean isNew =
            same != null
                && known == null
                && same.all().stream().allMatch(check -> ids.contains(check.spec.id()));
        CheckTracker next = create(spec, service.id(), isRestored);
        next.isAdded = works;
        next.isNew = isNew;
        if (next.isReport()
            && next.status() == HealthStatus.PENDING
            && !isRestored
            && !service.configured()
            && !service.isNode()
            && (known != null || !works)) {
          begin(next, known);
        }
        known = next;
      }
      checks.add(known);
    }
    return checks;
  }

  /**
   * Gives a ttl check its first status, as Consul does: that of the one with the same ID which it
   * replaces, otherwise critical until the first report. One that is added to what works has no
   * status.
   */
  private void begin(CheckTracker check, @Nullable CheckTracker old) {
    CheckState before = old == null || !old.isReport() ? null : old.state();
    if (before == null || before.status() != HealthStatus.PENDING) {
      check.isUnreported = before == null || (old != null && old.isUnreported);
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
    if (spec.runs()) { // The first runs of many checks are spread, and so are the later ones.
      long delay = Math.max(0, nextStart - now);
      check.due = now + delay % interval;
      nextStart = now + delay + START_NANOS;
    } else {
      check.due = now + interval + (isRestored ? START_LIMIT : 0); // Until takeReports().
    }
    return check;
  }

  /**
   * Gives checks without a result the state that the tags announce, so that a restart of this
   * process, or a new registration of the same service, changes no tag.
   */
  void adopt(Registration service, CheckResult announced) {
    for (CheckTracker check : service.checks.all()) {
      if (check.status() == HealthStatus.PENDING && !check.isNew) {
        Instant since = since(check.spec.id(), announced.status());
        check.adopt(announced, since, nanoTime.getAsLong());
      }
    }
  }

  /**
   * Gives checks without a result those of an earlier process: the tags say neither which check has
   * failed, nor whether a drained service works.
   *
   * @param isAnnounced whether other nodes still have the service as that process left it. If not,
   *     only reports count, as the next one may be hours away, and a success only within its ttl
   */
  void restore(Registration service, SavedStates last, boolean isAnnounced) {
    long now = nanoTime.getAsLong();
    Duration away = Duration.between(last.stopped(), clock.instant());
    for (CheckTracker check : service.checks.all()) {
      CheckResult result = last.of(service.id()).get(check.spec.id());
      if (result == null || check.status() != HealthStatus.PENDING) {
        continue;
      }
      boolean fails = result.status() == HealthStatus.CRITICAL;
      if (isAnnounced || (check.isReport() && (fails || away.compareTo(check.spec.period()) < 0))) {
        check.adopt(result, since(check.spec.id(), result.status()), now);
        if (service.isNode && fails) { // It keeps all services out, and may have been corrected.
          check.doubt(now);
        }
      }
    }
  }

  /** Returns the checks that do not pass now. */
  Set<String> failing() {
    Set<String> failing = new HashSet<>();
    all()
        .filter(check -> check.status().compareTo(HealthStatus.PENDING) >= 0)
        .forEach(check -> failing.add(name(check)));
    return failing;
  }

  private static String name(CheckTracker check) {
    return check.serviceId + " " + check.spec.id();
  }

  /**
   * Returns what does not work since a moment, and runs the checks often from now on.
   *
   * @param except the checks that do not count, as {@link #failing} returns them
   */
  HealthGate.Result since(long time, Registration service, Set<String> except) {
    for (CheckTracker check : service.checks.all()) {
      // What an alias follows is in the list itself.
      if (!except.contains(name(check)) && check.spec.kind() != CheckKind.ALIAS) {
        boolean hasPassed = check.hasPassedSince(time);
        if (check.spec.runs()) {
          check.hurry(nanoTime.getAsLong(), PROOF_NANOS);
        }
        if (check.status() == HealthStatus.CRITICAL) {
          String output = check.state().output();
          return new HealthGate.Result(
              hasPassed, service + " is critical" + (output.isEmpty() ? "" : ": " + output));
        } else if (!hasPassed && check.state().problem().isEmpty()) {
          return new HealthGate.Result(
              false, "the check %s of %s has not passed yet".formatted(check.spec.id(), service));
        }
      }
    }
    return service.checks.isDelayed()
        ? new HealthGate.Result(false, service + " is still announced as down")
        : HealthGate.Result.WORKS;
  }

  /**
   * Takes the report of a service about itself.
   *
   * @return whether its state has changed
   * @throws IllegalArgumentException if it is no ttl check
   * @throws NotAllowedException if somebody else reports for it
   */
  boolean report(Registration service, String checkId, CheckResult result, Owner by) {
    CheckTracker check = service.checks.find(checkId);
    if (check == null) {
      return false;
    } else if (!check.isReport()) {
      throw new IllegalArgumentException(
          "CheckID %s does not have associated TTL, so it takes no reports"
              .formatted(SafeText.quote(checkId)));
    }
    long now = nanoTime.getAsLong();
    check.takeReport(by, result.status(), now);
    check.due = now + check.spec.period().toNanos();
    boolean isFirst = check.isUnreported;
    check.isUnreported = false;
    return record(check, result, service) || isFirst;
  }

  /** Services can report from now on, so that they have the full time for it. */
  void takeReports() {
    long now = nanoTime.getAsLong();
    all()
        .filter(CheckTracker::isReport)
        .forEach(check -> check.due = now + check.spec.period().toNanos());
  }

  /** Gives services the time that this process, and probably the whole machine, has lost. */
  void makeUpForPause() {
    long now = nanoTime.getAsLong();
    long pause = planned == null ? 0 : now - planned;
    planned = null;
    if (pause >= PAUSE_NANOS) {
      all().forEach(check -> check.extend(pause, now));
    }
  }

  /**
   * Adds the checks of a service that must run now; each one runs until {@link #finish}. Fails
   * those for which the service has not reported in time, and lets aliases follow their services.
   *
   * @param drained the IDs of the services that are out of use by hand
   * @return whether its state has changed
   */
  boolean start(Registration service, Set<String> drained, List<CheckTracker> due) {
    long now = nanoTime.getAsLong();
    boolean isChanged = false;
    boolean hasExpired = false;
    for (CheckTracker check : service.checks.all()) {
      boolean isDue = check.dueIn(now) == 0;
      if (check.spec.kind() == CheckKind.ALIAS) {
        isChanged |= follow(service, check, drained);
      } else if (isDue && check.isReport()) {
        Duration interval = check.spec.period();
        check.due = now + interval.toNanos();
        String reason = "no report for " + interval.toSeconds() + "s";
        isChanged |= record(check, CheckResult.of(HealthStatus.CRITICAL, reason), service);
        hasExpired = true;
      } else if (isDue) {
        check.start(now);
        due.add(check);
      }
    }
    if (hasExpired) {
      services.reports.trySave(service);
    }
    return isChanged;
  }

  private boolean follow(Registration service, CheckTracker alias, Set<String> drained) {
    String id = alias.spec.target().get(0);
    Registration other = services.find(id);
    if (drained.contains(id) || (other != null && other.checks.isRestarting())) {
      service.checks.expectRestart();
    }
    CheckResult result = followed(alias, drained, new HashSet<>(Set.of(service.id())));
    return result.status() != HealthStatus.PENDING && record(alias, result, service);
  }

  /** Returns the worst check of the service that an alias follows; each service counts once. */
  private CheckResult followed(CheckTracker alias, Set<String> drained, Set<String> seen) {
    String id = alias.spec.target().get(0);
    Registration other = services.find(id);
    if (other == null) {
      return CheckResult.of(HealthStatus.CRITICAL, "this node has no service with the ID " + id);
    } else if (drained.contains(id)) {
      return CheckResult.of(HealthStatus.CRITICAL, id + " is drained");
    }
    CheckResult worst =
        other.checks.isAwaited()
                && other.checks.status(nanoTime.getAsLong()) == HealthStatus.PENDING
            ? CheckResult.of(HealthStatus.PENDING, "")
            : CheckResult.of(HealthStatus.PASSING, id + " works");
    for (CheckTracker check : seen.add(id) ? other.checks.all() : List.<CheckTracker>of()) {
      CheckResult next =
          check.spec.kind() == CheckKind.ALIAS
              ? followed(check, drained, seen)
              : CheckResult.of(check.status(), id + ": " + check.state().unmaskedOutput());
      worst = next.status().compareTo(worst.status()) > 0 ? next : worst;
    }
    return worst;
  }

  /**
   * Takes the result of a check that ran; without one it runs again soon.
   *
   * @return whether the state of its service has changed
   */
  @SuppressWarnings("ReferenceEquality") // A new check may have the same ID.
  boolean finish(CheckTracker check, @Nullable CheckResult result) {
    long now = nanoTime.getAsLong();
    check.isRunning = false;
    if (result == null) {
      check.due = now + START_NANOS;
      return false;
    }
    Registration service = services.find(check.serviceId);
    boolean isChanged =
        service != null
            && service.checks.find(check.spec.id()) == check
            && record(check, result, service);
    check.plan(now);
    return isChanged;
  }

  /** Returns whether a {@link ServiceMonitor} runs the checks. */
  boolean isMonitored() {
    return isMonitored;
  }

  /** Forgets the runs of a monitor that was closed: one that hangs may never finish. */
  void startMonitoring() {
    isMonitored = true;
    all().forEach(check -> check.isRunning = false);
  }

  private boolean record(CheckTracker check, CheckResult found, Registration service) {
    boolean fails = check.spec.options().warningFails() && found.status() == HealthStatus.WARNING;
    CheckResult result =
        fails ? new CheckResult(HealthStatus.CRITICAL, found.output(), found.problem()) : found;
    WarningNotice.logOnce(service.resolved(), check, result, LOG);
    HealthStatus before = service.checks.worst();
    if (!service.checks.record(check, result, clock.instant(), nanoTime.getAsLong())) {
      return false;
    }
    String name = service + ", check " + check.spec.id();
    HealthStatus now = service.checks.worst();
    if (!result.problem().isEmpty() && !result.problem().equals(check.loggedProblem)) {
      check.loggedProblem = result.problem();
      LOG.log(
          Level.WARNING,
          "%s, cannot run and counts as %s: %s"
              .formatted(name, check.status().word(), result.problem()));
    } else if (before != now) {
      String output = result.output().isEmpty() ? "" : ", " + result.output();
      LOG.log(Level.INFO, name + ": " + now.word() + output);
    }
    return true;
  }

  /** Returns the nanoseconds until {@link #start} or {@link #removalIn} have something to do. */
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

  /** Returns the nanoseconds until a service has failed for too long. */
  long removalIn(Registration service) {
    return service.service.configured() || service.service.isNode()
        ? WorkerThread.NEVER
        : service.checks.removalIn(nanoTime.getAsLong());
  }
}
