package io.github.serfhandler.service.registry;

import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.HealthView.Check;
import io.github.serfhandler.service.registry.HealthView.Entry;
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
 * again. Confined to the thread that observes the change.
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
  static final long INTERVAL_NANOS = Duration.ofSeconds(3).toNanos();

  private static final long RESTART_WINDOW_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long MAX_GRACE_NANOS = Duration.ofSeconds(30).toNanos();
  private static final int MAX_OUTAGES_PER_INSTANCE = 2;

  private final LocalServices services;
  private final HealthBaseline before;

  private final Map<String, Service> observed = new HashMap<>();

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
    this(
        services,
        new HealthBaseline(
            Set.copyOf(brokenBefore), Map.copyOf(baseline), Set.of(), services.now()));
  }

  private HealthGate(LocalServices services, HealthBaseline before) {
    this.services = services;
    this.before = before;
    this.changeStart = before.time();
  }

  /** Creates a gate for a change that is about to be applied. */
  public static HealthGate ofCurrentState(LocalServices services) {
    return new HealthGate(services, services.baseline());
  }

  /** Returns the checks that are ignored because they failed before the change. */
  public Set<String> brokenBefore() {
    return before.broken();
  }

  /** Returns how many instances were in rotation before the change, by {@code PRODUCT/SERVICE}. */
  public Map<String, Integer> baseline() {
    return before.instances();
  }

  /** Ignores the services that the change is meant to stop, given as {@code PRODUCT/SERVICE}. */
  public void acceptStopped(Set<String> names) {
    stopped = Set.copyOf(names);
  }

  /** Records that the change was rolled back. The gate then waits for the whole baseline. */
  public void rolledBack() {
    isRollback = true;
    stopped = Set.of();
  }

  /**
   * Starts the evaluation once the change or its rollback has taken effect. All checks are rerun
   * shortly, and only the new results apply.
   */
  public void begin() {
    begunAt = services.checkLoop().restartAll();
    changeStart = isRollback ? begunAt : changeStart;
    hasBegun = true;
    observed.clear();
  }

  /** Returns whether the last {@link #result} saw a service's check that has passed. */
  public boolean isChecked() {
    return isChecked;
  }

  /**
   * Returns the result since {@link #begin}. The caller should poll this method every second. All
   * checks then run every few seconds.
   *
   * @param isUsed whether something on this node uses the change; if not, a job may end
   */
  public Result result(boolean isUsed) {
    // No check result may arrive between the view and the restarts that it leads to.
    return hasBegun ? services.compute(() -> evaluate(services.health(), isUsed)) : Result.HEALTHY;
  }

  private Result evaluate(HealthView view, boolean isUsed) {
    isChecked = false;
    Result result = Result.HEALTHY;
    for (Map.Entry<String, String> crash :
        view.crashes().since(changeStart, before.broken()).entrySet()) {
      if (!stopped.contains(crash.getKey())) {
        result = result.and(new Result(true, crash.getValue(), crash.getKey()));
      }
    }
    for (Entry node : view.nodes()) {
      if (node.drainedBy().isEmpty()) {
        result = result.and(checksSince(begunAt, node, node.isDelayed(), view.now()));
      }
    }
    Map<String, List<Entry>> registered =
        view.services().stream().collect(Collectors.groupingBy(Entry::service));
    Set<String> names = new TreeSet<>(before.instances().keySet());
    names.removeIf(name -> !isUsed && before.jobs().contains(name));
    names.addAll(registered.keySet());
    names.removeAll(stopped);
    observed.keySet().retainAll(names);
    for (String name : names) {
      Service service = observed.computeIfAbsent(name, Service::new);
      List<Entry> all = registered.getOrDefault(name, List.of());
      result =
          result.and(service.evaluate(all, view.tagged().getOrDefault(name, Set.of()), view.now()));
    }
    return result;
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

    /** The registrations by their {@link Entry#identity}. */
    private final Map<String, Instance> instances = new HashMap<>();

    /** The addresses that an operator has drained, and may since have stopped. */
    private final Set<String> inMaintenance = new HashSet<>();

    private Set<String> lastServing = Set.of();
    private int outages;

    Service(String name) {
      this.name = name;
      this.expected = before.instances().getOrDefault(name, 0);
    }

    Result evaluate(List<Entry> all, Set<String> tagged, long now) {
      track(all, now);
      Map<String, String> serving = new HashMap<>(); // The addresses, by identity.
      tagged.forEach(address -> serving.put(address, address));
      Map<Integer, Result> unhealthy = new TreeMap<>();
      int replacedBefore = isRollback ? all.size() : 0;
      for (int i = 0; i < all.size(); i++) {
        Entry one = all.get(i);
        Result result = observe(one, now, serving);
        if (!result.isHealthy()) {
          unhealthy.put(i, result);
        } else if (serving.containsKey(one.identity())) {
          // An application may also return to a registration that it had left behind.
          boolean isRevived =
              one.checks().stream().anyMatch(check -> before.broken().contains(check.name()));
          replacedBefore = Math.max(replacedBefore, isRevived ? all.size() : i);
        }
      }
      Set<String> addresses = new HashSet<>(serving.values());
      addresses.addAll(inMaintenance);
      if (expected == 0 && !addresses.isEmpty() && !before.broken().isEmpty()) {
        return Result.HEALTHY; // One instance is better than the outage before the change.
      }
      boolean isComplete = addresses.size() >= expected;
      Result result = Result.HEALTHY;
      for (Map.Entry<Integer, Result> one : unhealthy.entrySet()) {
        boolean isLeftBehind =
            isComplete
                && one.getKey() < replacedBefore
                && (isRollback || !all.get(one.getKey()).definition().configured());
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
    private void track(List<Entry> all, long now) {
      Set<String> present = all.stream().map(Entry::identity).collect(Collectors.toSet());
      instances.keySet().retainAll(present);
      if (present.size() > Math.max(expected, instances.size())) {
        for (Entry one : all) {
          Instance known = instances.get(one.identity());
          if (known != null && one.hasHeartbeat()) {
            known.since = now;
          }
        }
      }
    }

    /** Returns the result of a registration's checks, and adds it to those serving if it counts. */
    private Result observe(Entry one, long now, Map<String, String> serving) {
      Instance instance = instances.computeIfAbsent(one.identity(), any -> new Instance(begunAt));
      Optional<Owner> drainedBy = one.drainedBy();
      boolean isDelayed = one.isDelayed();
      boolean mayRestart = now - begunAt < RESTART_WINDOW_NANOS;
      if (instance.isDrained != drainedBy.isPresent()) {
        instance.isDrained = drainedBy.isPresent();
        instance.since = now;
        services.checkLoop().restart(one.definition().id(), now);
        isDelayed = false; // The restart ends the delay.
      } else if (mayRestart
          && one.checks().stream().anyMatch(check -> check.isServiceGone() || check.isOverdue())) {
        instance.since = now;
      }
      Result result = checksSince(instance.since, one, isDelayed, now);
      if (drainedBy.isPresent()) {
        if (instance.isSettled && result.isHealthy() && drainedBy.get().equals(Owner.OPERATOR)) {
          inMaintenance.add(one.address());
        }
        return Result.HEALTHY;
      }
      inMaintenance.remove(one.address());
      if (one.isStandby()) {
        serving.put(one.identity(), one.address());
        return Result.HEALTHY;
      }
      boolean serves = result.isHealthy() && one.isServing();
      instance.isSettled = serves && !mayRestart;
      if (serves) {
        serving.put(one.identity(), one.address());
        isChecked |= one.checks().stream().anyMatch(check -> check.hasPassedSince(begunAt));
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
  private Result checksSince(long time, Entry one, boolean isDelayed, long now) {
    String service = one.service();
    LocalService subject = one.definition();
    Result result = Result.HEALTHY;
    for (Check check : one.checks()) {
      CheckSpec spec = check.state().check();
      // The target of an alias is evaluated separately.
      if (before.broken().contains(check.name()) || spec.kind() == CheckKind.ALIAS) {
        continue;
      }
      boolean hasPassed = check.hasPassedSince(time);
      if (spec.isActive()) {
        services.checkLoop().runWithin(subject.id(), spec.id(), now, INTERVAL_NANOS);
      }
      if (check.state().status() == HealthStatus.CRITICAL) {
        String output = check.state().output();
        String reason = subject + " is unhealthy" + (output.isEmpty() ? "" : ": " + output);
        boolean isFailure = hasPassed && !check.mayRecover();
        boolean mayBeShared = isFailure && !check.isServiceGone() && !check.isOverdue();
        long grace = mayBeShared ? Math.min(check.detectionSpread(), MAX_GRACE_NANOS) : 0;
        result = result.and(new Result(isFailure, reason, service, grace));
      } else if (!hasPassed && check.state().problem().isEmpty()) {
        String reason = "the check %s of %s has not passed yet".formatted(spec.id(), subject);
        result = result.and(new Result(false, reason, service));
      } else if (one.hasHeartbeat() && check.isOverdue()) {
        result =
            result.and(new Result(false, subject + " has stopped reporting its status", service));
      }
    }
    return isDelayed
        ? result.and(new Result(false, subject + " is still announced as unhealthy", service))
        : result;
  }
}
