package io.github.serfhandler.service.check;

import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.service.definition.LocalService;
import java.util.List;

/**
 * Derives the {@link CheckProfile} of an instance from the definitions of its checks. Stateless.
 */
public final class CheckProfiles {
  private CheckProfiles() {}

  /**
   * Returns the profile of an instance.
   *
   * @param services the services that are registered at its address and port
   */
  public static CheckProfile of(List<LocalService> services, boolean isStandby) {
    List<CheckSpec> checks = services.stream().flatMap(one -> one.checks().stream()).toList();
    return new CheckProfile(
        !services.isEmpty() && isUdp(checks, services.get(0).port()),
        detectionSeconds(checks),
        isStandby);
  }

  /**
   * Returns whether the checks of the service's port all use UDP. If no check names that port, as
   * with a container's mapped port, all network checks apply.
   */
  private static boolean isUdp(List<CheckSpec> checks, int port) {
    if (checks.stream().noneMatch(check -> check.kind() == CheckKind.UDP)) {
      return false;
    }
    List<CheckSpec> network =
        checks.stream().filter(check -> CheckKind.PROBING.contains(check.kind())).toList();
    List<CheckSpec> ofPort = network.stream().filter(check -> hasPort(check, port)).toList();
    return (ofPort.isEmpty() ? network : ofPort)
        .stream().allMatch(check -> check.kind() == CheckKind.UDP);
  }

  private static boolean hasPort(CheckSpec check, int port) {
    Probe probe = check.probe();
    return probe != null && probe.endpoint().getPort() == port;
  }

  /** Returns how long the slowest check needs to detect a failure, without its timeouts. */
  public static int detectionSeconds(List<CheckSpec> checks) {
    long seconds = 0;
    for (CheckSpec check : checks) {
      seconds =
          Math.max(seconds, check.period().toSeconds() * (check.isActive() ? check.fall() : 1));
    }
    return (int) Math.min(seconds, CheckProfile.MAX_DETECTION_SECONDS);
  }
}
