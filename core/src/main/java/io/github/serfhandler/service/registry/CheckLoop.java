package io.github.serfhandler.service.registry;

import static java.util.Objects.requireNonNull;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The steps with which {@link ServiceMonitor} runs the checks: it {@linkplain #start starts} those
 * that are due, {@linkplain #finish applies} their results, and waits for the {@linkplain
 * #remaining remaining} time. Thread-safe.
 */
final class CheckLoop {

  /** The other fields are used only in its transactions. */
  private final LocalServices services;

  private final Registrations registrations;
  private final Drains drains;
  private final Announcer announcer;
  private final RoleWatch roles = new RoleWatch();

  /** Limits the calls of {@link #start} that requests of applications cause. */
  private final PassLimiter requestPasses;

  /** Whether a request has changed something since the last call of {@link #start}. */
  private boolean hasRequests;

  /** Whether {@link #remaining} has scheduled a call that handles all requests until then. */
  private boolean isBatching;

  private Runnable monitor = () -> {};

  CheckLoop(
      LocalServices services, Registrations registrations, Drains drains, Announcer announcer) {
    this.services = services;
    this.registrations = registrations;
    this.drains = drains;
    this.announcer = announcer;
    this.requestPasses = new PassLimiter(services::now);
  }

  /** Sets the task that wakes the monitor. Call it in a transaction. */
  void onWake(Runnable task) {
    monitor = task;
    isBatching = false;
  }

  /** Wakes the monitor, unless a request can wait for its batch. Call it in a transaction. */
  void wake(boolean isRequest) {
    hasRequests |= isRequest;
    if (!isRequest || !isBatching) {
      services.effects.add(monitor);
    }
  }

  /**
   * Returns the checks that are due and marks them as running until {@link #finish}. Also fails
   * expired TTL checks and deregisters services that have failed for too long.
   */
  List<CheckTracker> start() {
    return services.compute(this::startDue);
  }

  private List<CheckTracker> startDue() {
    requestPasses.begin();
    List<CheckTracker> due = new ArrayList<>();
    boolean isChanged = false;
    CheckScheduler checks = registrations.checks;
    checks.makeUpForPause();
    services.checkRequests().take().forEach(checks::request);
    roles.update(registrations.all(), announcer.failOpen::healthyPeers, services.now());
    // Only alias checks ask, so the drains of all services are not looked up for each check.
    Predicate<String> drained = drains::isDrained;
    for (Registration one : registrations.checked()) {
      isChanged |= checks.start(one, drained, due);
      if (checks.removalIn(one) == 0) {
        services.registrar().failed(one);
        services.effects.add(() -> services.update(() -> expire(one)));
      }
    }
    isChanged |= announcer.failOpen.update(services.now());
    for (Registration one : registrations.all()) {
      if (announcer.failOpen.sharesFailure(one)) {
        isChanged |= one.checks.isDelayed();
        one.checks.seeSharedFailure(services.now());
      }
    }
    if (isChanged) {
      services.changed();
    }
    endBatch();
    return due;
  }

  /** Runs in a transaction of its own, so that the listener learns of the failure first. */
  private void expire(Registration one) {
    if (one.equals(registrations.find(one.id())) && registrations.checks.removalIn(one) == 0) {
      reportExpiry(one);
      boolean unused = services.registrar().remove(one.id());
    }
  }

  private void reportExpiry(Registration one) {
    if (one.service.checks().stream().anyMatch(check -> check.kind() == CheckKind.UNUSABLE)) {
      // Its application may well be running, and nothing else would show that it is missing.
      String summary = one + " was deregistered, because its check is unusable";
      services.effects.log(
          Level.WARNING, Incident.loss(ProblemCode.CHECK_CANNOT_RUN, summary, summary));
    } else {
      services.effects.log(Level.INFO, one + " was unhealthy for too long and was deregistered");
    }
  }

  private void endBatch() {
    // A call that a check has caused early is not counted, or batches would get ever longer.
    if (hasRequests && requestPasses.remaining() == 0) {
      requestPasses.end(services.size());
    }
    if (hasRequests && isBatching) {
      services.effects.add(monitor);
    }
    hasRequests = false;
  }

  /** Applies the result of a run. If the result is null, the check runs again shortly. */
  void finish(CheckTracker check, @Nullable CheckResult result) {
    services.update(() -> {
      boolean wasHealthy = check.status().isHealthy();
      if (registrations.checks.finish(check, result)) {
        if (wasHealthy && check.status() == HealthStatus.CRITICAL) {
          announcer.failed();
        }
        services.changed();
      } else if (check.instability().isPresent() || check.isFailingUnderLoad(services.now())) {
        services.effects.add(services.changes::fire);
      }
    });
  }

  /** Returns the nanoseconds until {@link #start} has to be called again. */
  long remaining() {
    return services.compute(() -> {
      long next =
          Math.min(registrations.checks.remaining(), announcer.failOpen.remaining(services.now()));
      long batch = requestPasses.remaining();
      boolean isMissed = isBatching && hasRequests && batch == 0;
      isBatching = batch > 0 || isMissed;
      return isBatching ? Math.min(next, batch) : next;
    });
  }

  /** See {@link FailOpenPolicy#updateCluster}; returns whether {@link #start} has to be called. */
  boolean updateCluster(String self, Catalog catalog) {
    return announcer.failOpen.updateCluster(self, catalog) || roles.isWatching();
  }

  /**
   * Returns the advertised address and port of a check's service; null if the service has no port
   * or no address other than loopback.
   *
   * @param node the address of this node; null while it is unknown
   */
  @Nullable InetSocketAddress advertisedEndpoint(CheckTracker check, @Nullable InetAddress node) {
    LocalService one =
        services.definition(check.serviceId).map(RegistrationFile.Entry::service).orElse(null);
    InetAddress address = one == null || one.addr() == null ? node : one.addr();
    return one == null || one.port() == 0 || address == null || address.isLoopbackAddress()
        ? null
        : new InetSocketAddress(address, one.port());
  }

  /**
   * Returns the host name of a check's service in lower case, with the address that clients get.
   */
  Map<String, InetAddress> resolvedHosts(CheckTracker check) {
    LocalService one =
        services.definition(check.serviceId).map(RegistrationFile.Entry::service).orElse(null);
    return one == null || one.addr() == null
        ? Map.of()
        : Map.of(one.hostName().toLowerCase(Locale.ROOT), one.addr());
  }

  /**
   * Reruns all checks shortly, as after a restart of the services, and returns the current time.
   */
  long restartAll() {
    return services.compute(() -> {
      long now = services.now();
      registrations.checked().forEach(one -> one.checks.restart(now));
      services.changed();
      return now;
    });
  }

  /** Reruns the checks of a service shortly. Call it in the transaction that found the service. */
  void restart(String serviceId, long now) {
    requireNonNull(registrations.find(serviceId)).checks.restart(now);
    services.changed();
  }

  /** Brings the next run of a check forward. Call it in the transaction that found the check. */
  void runWithin(String serviceId, String checkId, long now, long nanos) {
    Registration service = requireNonNull(registrations.find(serviceId));
    requireNonNull(service.checks.find(checkId)).schedule.runWithin(now, nanos);
  }

  /** Records whether the port of a service accepts connections, and wakes the monitor if needed. */
  void seePort(Registration service, boolean isOpen) {
    services.update(() -> {
      if (service.checks.seePort(isOpen, services.now())) {
        services.effects.add(monitor);
      }
    });
  }
}
