package io.github.serfhandler.service.registry;

import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What this node served before a change, for a {@link HealthGate}. Immutable.
 *
 * @param broken the checks that failed, and the services that had crashed recently
 * @param instances how many instances were in rotation, by {@code PRODUCT/SERVICE}
 * @param jobs the services that look like jobs, because they have no check or no other instance
 * @param time when the baseline was taken, in {@link System#nanoTime} units
 */
record HealthBaseline(
    Set<String> broken, Map<String, Integer> instances, Set<String> jobs, long time) {
  static HealthBaseline of(StateReport report, FailOpenPolicy peers) {
    Registrations registrations = report.registrations();
    Set<String> broken = new HashSet<>();
    registrations.checked().stream()
        .flatMap(one -> one.checks.all().stream())
        .filter(HealthBaseline::isBroken)
        .forEach(check -> broken.add(HealthView.name(check)));
    registrations.crashes.addRecent(broken, report.now());
    Map<String, Set<String>> serving = new HashMap<>();
    HealthView.onlyInTags(report).forEach((name, all) -> serving.put(name, new HashSet<>(all)));
    for (Registration one : registrations.effective()) {
      if (HealthView.isEligible(one, report)
          && (one.checks.worst().isHealthy()
              || one.checks.all().stream().noneMatch(HealthBaseline::isBroken))) {
        Set<String> addresses = serving.computeIfAbsent(one.name(), name -> new HashSet<>());
        // An earlier restart may have left a registration behind whose TTL has not expired yet.
        if (!HealthView.hasHeartbeat(one)
            || one.checks.all().stream().noneMatch(check -> check.isSilent(report.now()))) {
          addresses.add(HealthView.address(one));
        }
      }
    }
    Map<String, Integer> baseline = new HashMap<>();
    serving.forEach((name, addresses) -> baseline.put(name, Math.max(1, addresses.size())));
    Set<String> jobs =
        registrations.effective().stream()
            .filter(one -> one.checks.all().isEmpty() || !peers.hasHealthyPeer(one))
            .map(Registration::name)
            .collect(Collectors.toUnmodifiableSet());
    return new HealthBaseline(Set.copyOf(broken), Map.copyOf(baseline), jobs, report.now());
  }

  private static boolean isBroken(CheckTracker check) {
    return check.status().compareTo(HealthStatus.PENDING) >= 0 && !check.mayBeTransient();
  }
}
