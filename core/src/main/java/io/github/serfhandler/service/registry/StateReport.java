package io.github.serfhandler.service.registry;

import static java.time.temporal.ChronoUnit.SECONDS;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.DrainedServices.Drain;
import io.github.serfhandler.service.tags.ManagedTags;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Describes the state of each local service and why it is out of rotation, which explains the
 * decisions of {@link Announcer}. Created for each request, and used under the lock of {@link
 * LocalServices}.
 *
 * <p>The reason is chosen in this order: a drain, a failed node check, the worst of the service's
 * own checks, and whatever keeps a healthy service from being announced.
 *
 * @param nodes the pseudo-services that hold the node checks
 * @param missing the services that do not fit into the tags
 * @param now the current {@link System#nanoTime} value
 */
record StateReport(
    Registrations registrations,
    List<Registration> nodes,
    Drains drains,
    AnnouncedTags tags,
    Set<String> missing,
    long now) {
  /**
   * Maximum number of unannounced services in a query response, which has no room for all of them
   * if the node's tags are full.
   */
  private static final int MAX_UNANNOUNCED = 5;

  /**
   * Returns a failed node check that takes an owner's services out of rotation.
   *
   * @param owner the owner of the services; {@link Owner#OPERATOR} for services that are only in
   *     the tags
   */
  Optional<CheckState> nodeFailure(Owner owner) {
    return nodes.stream()
        .filter(node -> node.owner().mayChange(owner))
        .flatMap(node -> node.checks.states().stream())
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .findFirst();
  }

  /** Returns the services that the tags announce or that are registered. */
  List<ServiceRegistration> known() {
    List<ServiceRegistration> known = new ArrayList<>(tags.services());
    registrations.all().forEach(service -> known.add(service.inCatalog()));
    return known;
  }

  /** Returns whether a previously announced service has no check result yet. */
  boolean isStarting() {
    return registrations.effective().stream()
        .anyMatch(service ->
            tags.own().services().contains(service.endpoint())
                && service.checks.worst() == HealthStatus.PENDING);
  }

  /**
   * Returns whether a service is a standby: its check tests a role, and only that check keeps it
   * out of rotation. A check that cannot run says nothing about the role.
   */
  boolean isStandby(Registration one) {
    return one.checks.worst() == HealthStatus.CRITICAL
        && (one.service.isActiveStandby() || isActiveInAnotherRole(one))
        && one.checks.states().stream().allMatch(check -> check.problem().isEmpty())
        && drains.of(one).isEmpty()
        && nodeFailure(one.owner()).isEmpty();
  }

  /** For example, the service of a database's replicas fails on the port of its primary. */
  boolean isActiveInAnotherRole(Registration one) {
    LocalService service = one.service;
    return service.port() != 0
        && registrations.all().stream()
            .filter(other -> other.service.port() == service.port())
            .filter(other -> Objects.equals(other.service.addr(), service.addr()))
            .filter(
                other -> other.service.isActiveStandby() && other.owner().mayChange(one.owner()))
            .anyMatch(other -> other.checks.worst().isHealthy());
  }

  /** Returns one warning for each healthy service whose check fails mostly, or under load. */
  List<Problem> unstableChecks() {
    Map<String, Problem> found = new TreeMap<>();
    for (Registration one : registrations.checked()) {
      for (CheckTracker check : one.checks.all()) {
        Optional<String> output = check.instability();
        if ((output.isEmpty() && !check.isFailingUnderLoad(now))
            || one.checks.worst() == HealthStatus.CRITICAL
            || (!one.isNode && (!registrations.isEffective(one) || drains.of(one).isPresent()))) {
          continue;
        }
        String name = one.isNode ? "the node" : one.name();
        if (output.isEmpty()) {
          found.putIfAbsent(
              name,
              Problem.warning(ProblemCode.CHECK_OVERLOADED, name + " seems to be overloaded")
                  .because(
                      "the check %s fails, but the instance stays in rotation for now, because it recently timed out and other instances failed too"
                          .formatted(check.spec.id()))
                  .fix("add instances, or reduce the load")
                  .naming(name));
        } else {
          found.putIfAbsent(
              name,
              Problem.warning(ProblemCode.CHECK_UNSTABLE, "a check of " + name + " is unstable")
                  .because(
                      "the check %s fails most of its runs, but not %d in a row; last failure: %s"
                          .formatted(check.spec.id(), check.spec.fall(), output.get()))
                  .fix("see the application's log; to make each failure critical, set fall: 1")
                  .naming(one.isNode ? "" : name));
        }
      }
    }
    return List.copyOf(found.values());
  }

  /** Returns the services in the order of their registration. */
  List<ServiceState> services() {
    return registrations.effective().stream().map(this::state).toList();
  }

  ServiceState state(Registration registered) {
    LocalService service = registered.resolved();
    ServiceChecks checks = registered.checks;
    HealthStatus status = checks.status(now);
    Optional<Drain> drain = drains.of(registered);
    if (drain.isPresent()) {
      return new ServiceState(
          service, status, drain.get().asReason(), drain.get().since(), /* drained= */ true);
    }
    Optional<CheckState> failure = nodeFailure(registered.owner());
    if (failure.isPresent()) {
      return new ServiceState(
          service,
          HealthStatus.CRITICAL,
          Reason.other(
              "the check %s of the node fails: ".formatted(failure.get().check())
                  + failure.get().unmaskedOutput()),
          failure.get().since(),
          /* drained= */ false);
    }
    String reason =
        checks.isDelayed()
            ? "announced as unhealthy for a while longer, because it is flapping"
            : "";
    Instant since = checks.added;
    for (CheckState check : checks.states()) {
      if (check.status() == status) {
        reason = status == HealthStatus.PASSING ? reason : check.unmaskedOutput();
        since = check.since();
      }
    }
    if (registered.isUnresolved()) {
      reason = "not announced: cannot resolve " + service.details().address();
    } else if (reason.isEmpty() && checks.isUnreported()) {
      reason = "no report yet";
    } else if (status != HealthStatus.CRITICAL && service.product().isEmpty()) {
      reason = "not announced: this node has no product";
    } else if (status != HealthStatus.CRITICAL && missing.contains(service.toString())) {
      reason = "not announced: no space is left in the tags of this node";
    }
    boolean isAwaited = checks.isStartingAfterDrain() && status != HealthStatus.CRITICAL;
    Reason why = isAwaited ? Reason.of(Code.AWAITING_CHECK) : Reason.other(reason);
    Code kind =
        checks.mayBeRestarting()
            ? Code.PORT_CLOSED
            : checks.startRemaining(now) > 0 && !isStandby(registered)
                ? Code.STARTING
                : Code.CHECK_FAILED;
    return new ServiceState(service, status, why, since, /* drained= */ false, kind);
  }

  /**
   * Returns the API-registered service that has been failing for the longest time; empty if none is
   * failing.
   *
   * @param by only services that this owner may change are considered
   */
  Optional<ServiceState> longestFailed(Owner by) {
    return registrations.all().stream()
        .filter(one -> !one.service.configured() && by.mayChange(one.owner()))
        .filter(one -> one.checks.status(now) == HealthStatus.CRITICAL)
        .map(this::state)
        .min(Comparator.comparing(ServiceState::since));
  }

  /**
   * Returns the reason for each service that the tags announce as down, and for a few services that
   * are not announced at all. The reasons for the remaining services are in the service record.
   */
  Map<String, Reason> downReasons() {
    Map<String, Reason> reasons = new TreeMap<>();
    Set<String> known = new HashSet<>();
    tags.withUntagged().forEach(service -> known.addAll(ManagedTags.entries(service)));
    for (ServiceRegistration service : tags.services()) {
      if (service.down()) {
        reasons.put(DownReasons.key(service), downReason(service));
      }
    }
    List<Registration> unannounced =
        registrations.effective().stream()
            .filter(one -> !known.contains(one.endpoint()) && !one.resolved().product().isEmpty())
            .toList();
    if (unannounced.size() > MAX_UNANNOUNCED) {
      reasons.putAll(DownReasons.TRUNCATED);
    }
    unannounced.stream()
        .limit(MAX_UNANNOUNCED)
        .forEach(one -> {
          Reason reason = state(one).maskedReason();
          reasons.putIfAbsent(
              DownReasons.key(one.inCatalog()),
              reason.equals(Reason.NONE)
                  ? Reason.other("not announced: its checks have no result yet")
                  : reason);
        });
    return reasons;
  }

  Reason downReason(ServiceRegistration service) {
    Optional<Drain> drain = drains.of(service);
    if (drain.isPresent()) {
      return drain.get().asReason();
    }
    ServiceState state = registered(service);
    if (state == null) {
      boolean isOwn = DrainedServices.isAmong(tags.own().down(), service, registrations.products());
      return Reason.of(isOwn ? Code.RETURNING : Code.SET_BY_HAND);
    }
    return downReason(state);
  }

  static Reason downReason(ServiceState state) {
    if (state.status() == HealthStatus.CRITICAL && !state.drained()) {
      return Reason.since(state.failure(), state.since().truncatedTo(SECONDS), state.reason());
    }
    return state.reason().isEmpty() ? Reason.of(Code.RETURNING) : state.maskedReason();
  }

  /** Returns the registered service that an entry of the tags describes; null if there is none. */
  private @Nullable ServiceState registered(ServiceRegistration service) {
    List<String> endpoints = ManagedTags.entries(service);
    return registrations.effective().stream()
        .filter(one -> endpoints.contains(one.endpoint()))
        .map(this::state)
        .max(Comparator.comparing(ServiceState::drained).thenComparing(ServiceState::status))
        .orElse(null);
  }

  /**
   * Returns the services that were taken out of rotation by editing the tag {@code down} manually.
   */
  List<String> downByHand() {
    return tags.services().stream()
        .filter(service -> service.down() && downReason(service).code() == Code.SET_BY_HAND)
        .map(ServiceRegistration::toString)
        .toList();
  }

  /**
   * Returns the drained services that exist only in the Serf agent's tags, each with its reason.
   */
  Map<String, String> drainedWithoutChecks() {
    Set<String> known = new HashSet<>();
    registrations.all().forEach(one -> known.add(one.endpoint()));
    Map<String, String> found = new LinkedHashMap<>();
    for (ServiceRegistration service : tags.services()) {
      if (ManagedTags.entries(service).stream().noneMatch(known::contains)) {
        drains
            .of(service)
            .ifPresent(drain -> found.put(service.toString(), drain.asReason().text()));
      }
    }
    return found;
  }
}
