package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The steps with which {@link ServiceMonitor} runs the checks: it {@linkplain #start starts} those
 * that are due, {@linkplain #finish applies} their results, and waits for the {@linkplain
 * #remaining remaining} time. Thread-safe.
 */
final class CheckLoop {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** Also the lock that guards all other fields. */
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
    this.requestPasses = services.newPassLimiter();
  }

  /** Sets the task that wakes the monitor. The caller must hold the lock. */
  void onWake(Runnable task) {
    monitor = task;
    isBatching = false;
  }

  /** Wakes the monitor, unless a request can wait for its batch. The caller must hold the lock. */
  void wake(boolean isRequest) {
    hasRequests |= isRequest;
    if (!isRequest || !isBatching) {
      monitor.run();
    }
  }

  /**
   * Returns the checks that are due and marks them as running until {@link #finish}. Also fails
   * expired TTL checks and deregisters services that have failed for too long.
   */
  List<CheckTracker> start() {
    synchronized (services) {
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
          reportExpiry(one);
          boolean unused = services.registrar().remove(one.id());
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
  }

  private static void reportExpiry(Registration one) {
    if (one.service.checks().stream().anyMatch(check -> check.kind() == CheckKind.UNUSABLE)) {
      // Its application may well be running, and nothing else would show that it is missing.
      String summary = one + " was deregistered, because its check is unusable";
      LOG.log(Level.WARNING, Incident.loss(ProblemCode.CHECK_CANNOT_RUN, summary, summary));
    } else {
      LOG.log(Level.INFO, one + " was unhealthy for too long and was deregistered");
    }
  }

  private void endBatch() {
    // A call that a check has caused early is not counted, or batches would get ever longer.
    if (hasRequests && requestPasses.remaining() == 0) {
      requestPasses.end(services.size());
    }
    if (hasRequests && isBatching) {
      monitor.run();
    }
    hasRequests = false;
  }

  /** Applies the result of a run. If the result is null, the check runs again shortly. */
  void finish(CheckTracker check, @Nullable CheckResult result) {
    synchronized (services) {
      boolean wasHealthy = check.status().compareTo(HealthStatus.WARNING) <= 0;
      if (registrations.checks.finish(check, result)) {
        if (wasHealthy && check.status() == HealthStatus.CRITICAL) {
          announcer.failed();
        }
        services.changed();
      } else if (check.instability().isPresent() || check.isFailingUnderLoad(services.now())) {
        services.changes.fire();
      }
    }
  }

  /** Returns the nanoseconds until {@link #start} has to be called again. */
  long remaining() {
    synchronized (services) {
      long next =
          Math.min(registrations.checks.remaining(), announcer.failOpen.remaining(services.now()));
      long batch = requestPasses.remaining();
      boolean isMissed = isBatching && hasRequests && batch == 0;
      isBatching = batch > 0 || isMissed;
      return isBatching ? Math.min(next, batch) : next;
    }
  }

  /** See {@link FailOpenPolicy#updateCluster}; returns whether {@link #start} has to be called. */
  boolean updateCluster(String self, Catalog catalog) {
    return announcer.failOpen.updateCluster(self, catalog) || roles.isWatching();
  }

  /** See {@link FailOpenPolicy#hasHealthyPeer}. The caller must hold the lock. */
  boolean hasHealthyPeer(Registration service) {
    return announcer.failOpen.hasHealthyPeer(service);
  }

  /**
   * Returns the advertised address and port of a check's service; null if the service has no port
   * or no address other than loopback.
   *
   * @param node the address of this node; null while it is unknown
   */
  @Nullable InetSocketAddress advertisedEndpoint(CheckTracker check, @Nullable InetAddress node) {
    synchronized (services) {
      Registration one = registrations.find(check.serviceId);
      InetAddress address = one == null || one.service.addr() == null ? node : one.service.addr();
      return one == null
              || one.service.port() == 0
              || address == null
              || address.isLoopbackAddress()
          ? null
          : new InetSocketAddress(address, one.service.port());
    }
  }

  /** Records whether the port of a service accepts connections, and wakes the monitor if needed. */
  void seePort(Registration service, boolean isOpen) {
    synchronized (services) {
      if (service.checks.seePort(isOpen, services.now())) {
        monitor.run();
      }
    }
  }
}
