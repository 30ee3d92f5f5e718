package io.github.serfhandler.service.registry;

import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.tags.ServiceTags;
import java.time.Clock;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;

/** Does the work of {@link ServiceMonitor} and {@link PortWatch} in virtual time. One thread. */
public final class SimulatedMonitor {
  private static final CheckResult PASSED = CheckResult.of(HealthStatus.PASSING, "200");
  private static final CheckResult REFUSED =
      new CheckResult(HealthStatus.CRITICAL, "connection refused", "", CheckResult.Cause.REFUSED);
  private static final CheckResult FAILED = CheckResult.of(HealthStatus.CRITICAL, "500");

  /** Whether the checks fail even if their port is open. */
  public boolean isFailing;

  public final LocalServices services;
  private ServiceTags tags;
  private boolean isChanged = true;

  /**
   * Starts a registry.
   *
   * @param restore adds the services that a daemon reads from its disk
   */
  public SimulatedMonitor(
      Clock clock,
      LongSupplier nanoTime,
      Map<String, String> tags,
      Consumer<LocalServices> restore) {
    this.tags = new ServiceTags(tags);
    services = new LocalServices(new Scheduler(clock, nanoTime));
    services.onChange(() -> isChanged = true, () -> isChanged = true);
    restore.accept(services);
    services.adopt(this.tags);
    services.registrar().startAcceptingReports();
  }

  /**
   * Runs the checks that are due, which pass if their port is open, and returns the node's tags.
   */
  public Map<String, String> step(IntPredicate isOpen) {
    for (Registration one : services.checked()) {
      if (one.service.checks().stream().anyMatch(check -> check.isActive())) {
        services.checkLoop().seePort(one, isOpen.test(one.service.port()));
      }
    }
    if (isChanged || services.checkLoop().remaining() <= 0) {
      for (CheckTracker check : services.checkLoop().start()) {
        int port = services.service(check.serviceId).orElseThrow().service().port();
        CheckResult response = isFailing ? FAILED : PASSED;
        services.checkLoop().finish(check, isOpen.test(port) ? response : REFUSED);
      }
    }
    if (isChanged || services.planIn() <= 0) {
      isChanged = false;
      tags = services.next(tags);
      services.adopt(tags);
    }
    return tags.all();
  }
}
