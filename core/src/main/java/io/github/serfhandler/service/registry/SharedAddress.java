package io.github.serfhandler.service.registry;

import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.tags.TagPlan;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The registrations that share a service name, address and port, and the single instance that files
 * and load balancers list for them. Immutable; used under the lock of {@link LocalServices}.
 *
 * <p>The instance is in rotation while one of the registrations is healthy, and it has only the
 * tags of the healthy ones. For example, {@code pg-primary} and {@code pg-replica} each have a
 * check for their role. The address is listed once, with the tag of the current role. A port that
 * is registered for both TCP and UDP needs a healthy registration for each protocol, because a UDP
 * check says nothing about the TCP listener.
 *
 * <p>If the instance is out of rotation, it keeps the tags of the registration that failed last. A
 * service that fails open therefore never sends the clients of {@code primary} to a replica.
 *
 * @param all the registrations, oldest first
 * @param state the state of the instance
 * @param representative the registration that supplies the reason for that state
 * @param described the registrations whose tags and metadata the instance has
 */
record SharedAddress(
    List<Registration> all,
    TagPlan.State state,
    Registration representative,
    List<Registration> described) {

  /**
   * Groups registrations by service name, address and port.
   *
   * @param guests registrations at the endpoint of a service that their owner may not change; they
   *     are omitted, so that they cannot affect that service, unless they have no port
   */
  static Map<String, SharedAddress> byEndpoint(
      Map<Registration, TagPlan.State> states,
      Set<Registration> guests,
      Predicate<Registration> isInMaintenance) {
    Map<String, List<Registration>> groups = new LinkedHashMap<>();
    for (Registration one : states.keySet()) {
      if (one.service.port() == 0 || !guests.contains(one)) {
        groups.computeIfAbsent(one.endpoint(), endpoint -> new ArrayList<>(1)).add(one);
      }
    }
    Map<String, SharedAddress> addresses = new LinkedHashMap<>();
    groups.forEach((endpoint, all) -> addresses.put(endpoint, of(all, states, isInMaintenance)));
    return addresses;
  }

  /** Combines the states of one or more registrations. */
  static SharedAddress of(
      List<Registration> all,
      Map<Registration, TagPlan.State> states,
      Predicate<Registration> isInMaintenance) {
    if (all.size() == 1) {
      return new SharedAddress(all, stateOf(all.get(0), states), all.get(0), all);
    }
    List<Registration> healthy =
        all.stream().filter(one -> stateOf(one, states) == TagPlan.State.HEALTHY).toList();
    List<Registration> down =
        all.stream()
            .filter(one -> stateOf(one, states).isDown())
            .filter(one -> healthy.stream().noneMatch(other -> hasSameProtocol(one, other)))
            .toList();
    if (!down.isEmpty()) {
      Registration last =
          down.stream()
              .max(
                  Comparator.comparing(isInMaintenance::test)
                      .thenComparing(one -> one.checks.worst() != HealthStatus.CRITICAL)
                      .thenComparing(one -> !one.checks.isUnreported())
                      .thenComparing(SharedAddress::failingSince))
              .orElseThrow();
      List<Registration> described =
          all.stream()
              .filter(one ->
                  one.equals(last)
                      || one.checks.worst().isHealthy()
                      || failsTogether(one.service, last.service))
              .toList();
      return new SharedAddress(all, stateOf(last, states), last, described);
    }
    Registration oldest = all.get(0);
    return healthy.stream()
        .min(Comparator.comparing(one -> one.checks.worst()))
        .map(best -> new SharedAddress(all, TagPlan.State.HEALTHY, best, healthy))
        .orElseGet(() -> new SharedAddress(all, oldest.earlierState, oldest, List.of()));
  }

  private static TagPlan.State stateOf(Registration one, Map<Registration, TagPlan.State> states) {
    return states.getOrDefault(one, TagPlan.State.PENDING);
  }

  private static boolean hasSameProtocol(Registration one, Registration other) {
    return one.service.port() == 0 || one.service.isUdp() == other.service.isUdp();
  }

  private static Instant failingSince(Registration one) {
    return one.checks.states().stream()
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .map(CheckState::since)
        .min(Comparator.naturalOrder())
        .orElse(Instant.MAX);
  }

  /**
   * Returns whether both services run the same probes, so that the order in which they fail is
   * arbitrary.
   */
  private static boolean failsTogether(LocalService one, LocalService other) {
    return one.hasSameChecks(other)
        && one.checks().stream().allMatch(check -> check.isActive() && !check.options().separate());
  }

  /** Returns whether more than one registration uses the address. */
  boolean isShared() {
    return all.size() > 1;
  }
}
