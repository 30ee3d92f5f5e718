package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ManagedTags;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The health of this node's services at one moment, as a {@link HealthGate} evaluates it.
 * Immutable.
 *
 * @param now that moment, in {@link System#nanoTime} units
 * @param nodes the pseudo-services that hold the node checks
 * @param tagged see {@link #onlyInTags}
 */
record HealthView(
    long now,
    List<Entry> nodes,
    List<Entry> services,
    Map<String, Set<String>> tagged,
    Crashes crashes) {
  /**
   * The state of one registration.
   *
   * @param service {@code PRODUCT/SERVICE}; empty for the checks of the node
   * @param identity changes if an application deregisters and returns, but not if it repeats its
   *     registration
   * @param isServing whether its checks pass, and nothing else keeps it out of rotation
   * @param isStandby whether it is a standby while another instance is active
   * @param isDelayed whether it is still announced as unhealthy because it is flapping
   */
  record Entry(
      LocalService definition,
      String service,
      String address,
      String identity,
      Optional<Owner> drainedBy,
      boolean isServing,
      boolean isStandby,
      boolean isDelayed,
      boolean hasHeartbeat,
      List<Check> checks) {}

  /**
   * The state of one check.
   *
   * @param passedAt when its last successful run began; null if it has not passed
   * @param mayRecover whether a failure is ending, or may be transient
   * @param detectionSpread see {@link CheckTracker#detectionSpread}
   */
  record Check(
      String name,
      CheckState state,
      @Nullable Long passedAt,
      boolean isServiceGone,
      boolean isOverdue,
      boolean mayRecover,
      long detectionSpread) {
    boolean hasPassedSince(long time) {
      return passedAt != null && passedAt - time >= 0;
    }
  }

  static HealthView of(StateReport report, FailOpenPolicy peers) {
    return new HealthView(
        report.now(),
        report.nodes().stream().map(one -> entry(one, report, peers)).toList(),
        report.registrations().all().stream().map(one -> entry(one, report, peers)).toList(),
        onlyInTags(report),
        report.registrations().crashes);
  }

  private static Entry entry(Registration one, StateReport report, FailOpenPolicy peers) {
    return new Entry(
        one.resolved(),
        one.isNode ? "" : one.name(),
        address(one),
        one.id() + " " + one.endpoint() + " " + one.checks.added,
        report.drains().of(one).map(DrainedServices.Drain::owner),
        one.checks.worst().isHealthy() && isEligible(one, report),
        report.isStandby(one) && peers.hasHealthyPeer(one),
        one.checks.isDelayed(),
        hasHeartbeat(one),
        one.checks.all().stream().map(check -> check(check, report.now())).toList());
  }

  private static Check check(CheckTracker check, long now) {
    return new Check(
        name(check),
        check.state(),
        check.passedAt(),
        check.isServiceGone(),
        check.isOverdue(now),
        check.isRecovering() || check.mayBeTransient(HealthGate.INTERVAL_NANOS),
        check.detectionSpread());
  }

  /** Returns the instances in rotation that only the Serf agent's tags announce, by service. */
  static Map<String, Set<String>> onlyInTags(StateReport report) {
    Set<String> managed = report.tags().ownOrWithdrawn();
    report.registrations().all().forEach(one -> managed.add(one.endpoint()));
    Map<String, Set<String>> found = new HashMap<>();
    for (ServiceRegistration one : report.tags().services()) {
      if (!one.down()
          && report.drains().of(one).isEmpty()
          && ManagedTags.entries(one).stream().noneMatch(managed::contains)) {
        found.computeIfAbsent(one.path(), name -> new HashSet<>()).add(one.toString());
      }
    }
    found.replaceAll((name, addresses) -> Set.copyOf(addresses));
    return Map.copyOf(found);
  }

  /** Returns whether a registration is in rotation provided that its own checks pass. */
  static boolean isEligible(Registration one, StateReport report) {
    return !one.isUnresolved()
        && !one.resolved().product().isEmpty()
        && report.drains().of(one).isEmpty()
        && report.nodeFailure(one.owner()).isEmpty();
  }

  /** Returns whether the application reports its own status, so that its exit shows late. */
  static boolean hasHeartbeat(Registration one) {
    return !one.isContainer() && one.checks.all().stream().anyMatch(CheckTracker::isTtl);
  }

  /** Registrations with the same address are one instance. Workers without a port are not. */
  static String address(Registration one) {
    return one.service.port() == 0 ? one.id() : one.endpoint();
  }

  static String name(CheckTracker check) {
    return check.serviceId + " " + check.spec.id();
  }
}
