package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ManagedTags;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Verifies that what this node served before a change, such as a configuration update, is served
 * again. Thread-safe.
 *
 * <p>The baseline is the number of instances of each service that were in rotation. The gate passes
 * when as many are in rotation again, and each check has passed since the change. For example, if
 * shop/web ran on port 8080 and registers on port 8081 after its restart, the gate waits for the
 * checks of 8081, and then ignores a registration that was left behind on 8080.
 *
 * <ul>
 *   <li>A check that fails after it has passed fails the gate, with a grace period if the
 *       application still runs. A crashed container fails it too, as does a service that goes down
 *       more than twice per instance.
 *   <li>An application may restart some seconds after the change. If it stops within the first 30
 *       s, the gate waits for its return.
 *   <li>A drained instance is missing, because units drain their service for a restart. An
 *       operator's drain is accepted if it begins after those 30 s and the checks still pass.
 *   <li>A standby counts as long as another instance is active.
 *   <li>Checks that failed before the change, and services that it is meant to stop, are ignored.
 * </ul>
 */
public final class HealthGate {
  /** Maximum interval between the runs of a check while the gate is polled. */
  private static final long INTERVAL_NANOS = Duration.ofSeconds(3).toNanos();

  private static final long RESTART_WINDOW_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long MAX_GRACE_NANOS = Duration.ofSeconds(30).toNanos();
  private static final int MAX_OUTAGES_PER_INSTANCE = 2;

  /** Also the lock that guards all other fields. */
  private final LocalServices services;

  private final Registrations registrations;
  private final Set<String> brokenBefore;
  private final Map<String, Integer> baseline;
  private final Map<String, Service> observed = new HashMap<>();

  /** The services that look like jobs, because they have no check or no other instance. */
  private final Set<String> jobs = new HashSet<>();

  private Set<String> stopped = Set.of();
  private boolean hasBegun;
  private boolean isRollback;
  private boolean isChecked;

  /** When the change or its rollback took effect. */
  private long begunAt;

  /** When the change or its rollback began. A container can crash before it has taken effect. */
  private long changeStart;

  /**
   * The current result of the gate. Immutable.
   *
   * @param isFailure whether the change has failed, rather than not being complete yet
   * @param reason one line that says what is unhealthy and contains no configuration data; empty if
   *     everything is healthy
   * @param service the service that the reason is about, as {@code PRODUCT/SERVICE}; may be empty
   * @param graceNanos how much later other nodes would report the failure if it had a shared cause;
   *     0 if there is no point in waiting
   */
  public record Result(boolean isFailure, String reason, String service, long graceNanos) {
    static final Result HEALTHY = new Result(false, "", "");

    Result(boolean isFailure, String reason, String service) {
      this(isFailure, reason, service, 0);
    }

    private boolean isHealthy() {
      return reason.isEmpty();
    }

    /** Returns the worse result, or this one if they are equally bad. */
    private Result and(Result other) {
      return isHealthy() || (other.isFailure && (!isFailure || other.graceNanos < graceNanos))
          ? other
          : this;
    }
  }

  /** Resumes a gate after a restart of the daemon, with what it knew before the change. */
  public HealthGate(
      LocalServices services, Set<String> brokenBefore, Map<String, Integer> baseline) {
    this.services = services;
    this.registrations = services.report().registrations();
    this.brokenBefore = Set.copyOf(brokenBefore);
    this.baseline = Map.copyOf(baseline);
    this.changeStart = services.now();
  }

  /** Creates a gate for a change that is about to be applied. */
  public static HealthGate ofCurrentState(LocalServices services) {
    synchronized (services) {
      StateReport report = services.report();
      Registrations registrations = report.registrations();
      Set<String> broken = new HashSet<>();
      registrations.checked().stream()
          .flatMap(one -> one.checks.all().stream())
          .filter(HealthGate::isBroken)
          .forEach(check -> broken.add(name(check)));
      registrations.crashes.addRecent(broken, services.now());
      Map<String, Set<String>> serving = onlyInTags(report);
      for (Registration one : registrations.effective()) {
        if (isEligible(one, report)
            && (passes(one) || one.checks.all().stream().noneMatch(HealthGate::isBroken))) {
          Set<String> addresses = serving.computeIfAbsent(one.name(), name -> new HashSet<>());
          // An earlier restart may have left a registration behind whose TTL has not expired yet.
          if (!hasHeartbeat(one)
              || one.checks.all().stream().noneMatch(check -> check.isSilent(report.now()))) {
            addresses.add(address(one));
          }
        }
      }
      Map<String, Integer> baseline = new HashMap<>();
      serving.forEach((name, addresses) -> baseline.put(name, Math.max(1, addresses.size())));
      HealthGate gate = new HealthGate(services, broken, baseline);
      registrations.effective().stream()
          .filter(one -> one.checks.all().isEmpty() || !services.checkLoop().hasHealthyPeer(one))
          .forEach(one -> gate.jobs.add(one.name()));
      return gate;
    }
  }

  /** Returns the checks that are ignored because they failed before the change. */
  public Set<String> brokenBefore() {
    return brokenBefore;
  }

  /** Returns how many instances were in rotation before the change, by {@code PRODUCT/SERVICE}. */
  public Map<String, Integer> baseline() {
    return baseline;
  }

  /** Ignores the services that the change is meant to stop, given as {@code PRODUCT/SERVICE}. */
  public void acceptStopped(Set<String> names) {
    synchronized (services) {
      stopped = Set.copyOf(names);
    }
  }

  /** Records that the change was rolled back. The gate then waits for the whole baseline. */
  public void rolledBack() {
    synchronized (services) {
      isRollback = true;
      stopped = Set.of();
    }
  }

  /**
   * Starts the evaluation once the change or its rollback has taken effect. All checks are rerun
   * shortly, and only the new results apply.
   */
  public void begin() {
    synchronized (services) {
      begunAt = services.now();
      changeStart = isRollback ? begunAt : changeStart;
      hasBegun = true;
      observed.clear();
      registrations.checked().forEach(one -> one.checks.restart(begunAt));
      services.changed();
    }
  }

  /** Returns whether the last {@link #result} saw a service's check that has passed. */
  public boolean isChecked() {
    synchronized (services) {
      return isChecked;
    }
  }

  /**
   * Returns the result since {@link #begin}. The caller should poll this method every second. All
   * checks then run every few seconds.
   */
  public Result result() {
    return result(/* isUsed= */ true);
  }

  /** Like {@link #result()}, but a job may end unless something on this node uses the change. */
  public Result result(boolean isUsed) {
    synchronized (services) {
      if (!hasBegun) {
        return Result.HEALTHY;
      }
      isChecked = false;
      StateReport report = services.report();
      Result result = Result.HEALTHY;
      for (Map.Entry<String, String> crash :
          registrations.crashes.since(changeStart, brokenBefore).entrySet()) {
        if (!stopped.contains(crash.getKey())) {
          result = result.and(new Result(true, crash.getValue(), crash.getKey()));
        }
      }
      for (Registration node : registrations.nodes()) {
        if (report.drains().of(node).isEmpty()) {
          result = result.and(checksSince(begunAt, node, report.now()));
        }
      }
      Map<String, Set<String>> tagged = onlyInTags(report);
      Map<String, List<Registration>> registered =
          registrations.all().stream().collect(Collectors.groupingBy(Registration::name));
      Set<String> names = new TreeSet<>(baseline.keySet());
      names.removeIf(name -> !isUsed && jobs.contains(name));
      names.addAll(registered.keySet());
      names.removeAll(stopped);
      observed.keySet().retainAll(names);
      for (String name : names) {
        Service service = observed.computeIfAbsent(name, Service::new);
        List<Registration> all = registered.getOrDefault(name, List.of());
        result = result.and(service.evaluate(all, tagged.getOrDefault(name, Set.of()), report));
      }
      return result;
    }
  }

  /** What the gate has observed of one registration. */
  private static final class Instance {
    /** Only checks that have passed since this time apply. */
    long since;

    /** Whether it was in rotation after the time in which the change may restart it. */
    boolean isSettled;

    boolean isDrained;

    Instance(long since) {
      this.since = since;
    }
  }

  /** What the gate has observed of one service. */
  private final class Service {
    private final String name;
    private final int expected;

    /** The registrations by their {@link HealthGate#identity}. */
    private final Map<String, Instance> instances = new HashMap<>();

    /** The addresses that an operator has drained, and may since have stopped. */
    private final Set<String> inMaintenance = new HashSet<>();

    private Set<String> lastServing = Set.of();
    private int outages;

    Service(String name) {
      this.name = name;
      this.expected = baseline.getOrDefault(name, 0);
    }

    Result evaluate(List<Registration> all, Set<String> tagged, StateReport report) {
      track(all, report.now());
      Map<String, String> serving = new HashMap<>(); // The addresses, by identity.
      tagged.forEach(address -> serving.put(address, address));
      Map<Integer, Result> unhealthy = new TreeMap<>();
      int replacedBefore = isRollback ? all.size() : 0;
      for (int i = 0; i < all.size(); i++) {
        Registration one = all.get(i);
        Result result = observe(one, report, serving);
        if (!result.isHealthy()) {
          unhealthy.put(i, result);
        } else if (serving.containsKey(identity(one))) {
          // An application may also return to a registration that it had left behind.
          boolean isRevived =
              one.checks.all().stream().anyMatch(check -> brokenBefore.contains(name(check)));
          replacedBefore = Math.max(replacedBefore, isRevived ? all.size() : i);
        }
      }
      Set<String> addresses = new HashSet<>(serving.values());
      addresses.addAll(inMaintenance);
      if (expected == 0 && !addresses.isEmpty() && !brokenBefore.isEmpty()) {
        return Result.HEALTHY; // One instance is better than the outage before the change.
      }
      boolean isComplete = addresses.size() >= expected;
      Result result = Result.HEALTHY;
      for (Map.Entry<Integer, Result> one : unhealthy.entrySet()) {
        boolean isLeftBehind =
            isComplete
                && one.getKey() < replacedBefore
                && (isRollback || !all.get(one.getKey()).service.configured());
        result = isLeftBehind ? result : result.and(one.getValue());
      }
      if (!isComplete) {
        boolean isDrained = instances.values().stream().anyMatch(one -> one.isDrained);
        String reason =
            "%s has %d of %d instances in rotation%s"
                .formatted(name, addresses.size(), expected, isDrained ? " and is drained" : "");
        result = result.and(new Result(false, reason, name));
      }
      return result.and(countOutages(serving.keySet()));
    }

    /** Forgets removed registrations, and doubts those that a new one may have replaced. */
    private void track(List<Registration> all, long now) {
      Set<String> present = all.stream().map(HealthGate::identity).collect(Collectors.toSet());
      instances.keySet().retainAll(present);
      if (present.size() > Math.max(expected, instances.size())) {
        for (Registration one : all) {
          Instance known = instances.get(identity(one));
          if (known != null && hasHeartbeat(one)) {
            known.since = now;
          }
        }
      }
    }

    /** Returns the result of a registration's checks, and adds it to those serving if it counts. */
    private Result observe(Registration one, StateReport report, Map<String, String> serving) {
      long now = report.now();
      Instance instance = instances.computeIfAbsent(identity(one), any -> new Instance(begunAt));
      Optional<Owner> drainedBy = report.drains().of(one).map(drain -> drain.owner());
      boolean mayRestart = now - begunAt < RESTART_WINDOW_NANOS;
      if (instance.isDrained != drainedBy.isPresent()) {
        instance.isDrained = drainedBy.isPresent();
        instance.since = now;
        one.checks.restart(now);
        services.changed();
      } else if (mayRestart
          && one.checks.all().stream()
              .anyMatch(check -> check.isServiceGone() || check.isOverdue(now))) {
        instance.since = now;
      }
      Result result = checksSince(instance.since, one, now);
      if (drainedBy.isPresent()) {
        if (instance.isSettled && result.isHealthy() && drainedBy.get().equals(Owner.OPERATOR)) {
          inMaintenance.add(address(one));
        }
        return Result.HEALTHY;
      }
      inMaintenance.remove(address(one));
      if (report.isStandby(one) && services.checkLoop().hasHealthyPeer(one)) {
        serving.put(identity(one), address(one));
        return Result.HEALTHY;
      }
      boolean serves = result.isHealthy() && passes(one) && isEligible(one, report);
      instance.isSettled = serves && !mayRestart;
      if (serves) {
        serving.put(identity(one), address(one));
        isChecked |= one.checks.all().stream().anyMatch(check -> check.hasPassedSince(begunAt));
      }
      return result;
    }

    /** Detects a crash loop, even if each new instance is healthy by the next poll. */
    private Result countOutages(Set<String> serving) {
      long survivors = lastServing.stream().filter(serving::contains).count();
      boolean isOutage =
          survivors < lastServing.size() && survivors + inMaintenance.size() < expected;
      lastServing = Set.copyOf(serving);
      outages += isOutage ? 1 : 0;
      if (!isRollback && outages > MAX_OUTAGES_PER_INSTANCE * expected) {
        return new Result(
            true, "%s has gone down %d times since the change".formatted(name, outages), name);
      }
      return isOutage ? new Result(false, name + " has just restarted", name) : Result.HEALTHY;
    }
  }

  /** Evaluates the checks of a registration, and shortens their intervals. */
  private Result checksSince(long time, Registration one, long now) {
    String service = one.isNode ? "" : one.name();
    Result result = Result.HEALTHY;
    for (CheckTracker check : one.checks.all()) {
      // The target of an alias is evaluated separately.
      if (brokenBefore.contains(name(check)) || check.spec.kind() == CheckKind.ALIAS) {
        continue;
      }
      boolean hasPassed = check.hasPassedSince(time);
      if (check.spec.isActive()) {
        check.schedule.runWithin(now, INTERVAL_NANOS);
      }
      if (check.status() == HealthStatus.CRITICAL) {
        String output = check.state().output();
        String reason = one + " is unhealthy" + (output.isEmpty() ? "" : ": " + output);
        boolean isFailure =
            hasPassed && !check.isRecovering() && !check.mayBeTransient(INTERVAL_NANOS);
        boolean mayBeShared = isFailure && !check.isServiceGone() && !check.isOverdue(now);
        long grace = mayBeShared ? Math.min(check.detectionSpread(), MAX_GRACE_NANOS) : 0;
        result = result.and(new Result(isFailure, reason, service, grace));
      } else if (!hasPassed && check.state().problem().isEmpty()) {
        String reason = "the check %s of %s has not passed yet".formatted(check.spec.id(), one);
        result = result.and(new Result(false, reason, service));
      } else if (hasHeartbeat(one) && check.isOverdue(now)) {
        result = result.and(new Result(false, one + " has stopped reporting its status", service));
      }
    }
    return one.checks.isDelayed()
        ? result.and(new Result(false, one + " is still announced as unhealthy", service))
        : result;
  }

  /** Returns the instances in rotation that only the Serf agent's tags announce, by service. */
  private static Map<String, Set<String>> onlyInTags(StateReport report) {
    Set<String> managed = report.tags().ownOrWithdrawn();
    report.registrations().all().forEach(one -> managed.add(one.endpoint()));
    Map<String, Set<String>> found = new HashMap<>();
    for (ServiceRegistration one : report.tags().services()) {
      if (!one.down()
          && report.drains().of(one).isEmpty()
          && ManagedTags.entries(one).stream().noneMatch(managed::contains)) {
        found
            .computeIfAbsent(one.product() + "/" + one.service(), name -> new HashSet<>())
            .add(one.toString());
      }
    }
    return found;
  }

  /** Returns whether a registration is in rotation provided that its own checks pass. */
  private static boolean isEligible(Registration one, StateReport report) {
    return !one.isUnresolved()
        && !one.resolved().product().isEmpty()
        && report.drains().of(one).isEmpty()
        && report.nodeFailure(one.owner()).isEmpty();
  }

  private static boolean passes(Registration one) {
    return one.checks.worst().compareTo(HealthStatus.WARNING) <= 0;
  }

  private static boolean isBroken(CheckTracker check) {
    return check.status().compareTo(HealthStatus.PENDING) >= 0 && !check.mayBeTransient();
  }

  /** Returns whether the application reports its own status, so that its exit shows late. */
  private static boolean hasHeartbeat(Registration one) {
    return !one.isContainer() && one.checks.all().stream().anyMatch(CheckTracker::isTtl);
  }

  /** Registrations with the same address are one instance. Workers without a port are not. */
  private static String address(Registration one) {
    return one.service.port() == 0 ? one.id() : one.endpoint();
  }

  /** Changes if an application deregisters and returns, but not if it repeats its registration. */
  private static String identity(Registration one) {
    return one.id() + " " + one.endpoint() + " " + one.checks.added;
  }

  private static String name(CheckTracker check) {
    return check.serviceId + " " + check.spec.id();
  }
}
