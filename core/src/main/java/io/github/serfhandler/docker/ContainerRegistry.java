package io.github.serfhandler.docker;

import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.Registrar;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the registered services in line with what is known about the containers. Not thread-safe.
 *
 * <p>The services are saved like those of the HTTP API, so they outlast a restart of the daemon
 * while Docker is unreachable.
 */
final class ContainerRegistry {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.docker");

  /** How long a container stays deregistered after a stop signal that does not end it. */
  private static final long STOPPING_NANOS = Duration.ofMinutes(5).toNanos();

  private static final int ENDED_BY_SIGTERM = 128 + Container.SIGTERM;

  /** A running container that asks to be registered. */
  private static final class Entry {
    final Container container;
    final List<Problem> problems = new ArrayList<>();
    List<LocalService> registered = List.of();

    /** When the container got its stop signal; null if it has not. */
    @Nullable Long stoppingSince;

    Entry(Container container) {
      this.container = container;
    }
  }

  private final Registrar registrar;
  private final LongSupplier nanoTime;
  private final Map<String, Entry> entries = new TreeMap<>();

  /** The container that registered each service last. Two containers can have a name in turn. */
  private final Map<String, String> holders = new HashMap<>();

  ContainerRegistry(Registrar registrar, LongSupplier nanoTime) {
    this.registrar = registrar;
    this.nanoTime = nanoTime;
  }

  Set<String> ids() {
    return Set.copyOf(entries.keySet());
  }

  List<Problem> problems() {
    return entries.values().stream().flatMap(entry -> entry.problems.stream()).toList();
  }

  /** Applies the result of inspecting a running container. */
  void update(String id, Container container, ContainerServices wanted) {
    Entry old = entries.get(id);
    Entry next = new Entry(container);
    if (old != null && !old.container.startedAt().equals(container.startedAt())) {
      withdraw(id, old.registered); // It has restarted unnoticed, so its checks start again.
    } else if (old != null && old.stoppingSince != null) {
      boolean isStopping = nanoTime.getAsLong() - old.stoppingSince < STOPPING_NANOS;
      next.stoppingSince = isStopping ? old.stoppingSince : null;
    }
    entries.put(id, next);
    if (next.stoppingSince != null) {
      return;
    }
    next.problems.addAll(wanted.problems);
    next.registered = wanted.services.stream().filter(one -> register(id, next, one)).toList();
    if (old != null) {
      Set<String> kept = next.registered.stream().map(LocalService::id).collect(Collectors.toSet());
      withdraw(id, old.registered.stream().filter(one -> !kept.contains(one.id())).toList());
    }
    reportHealth(next);
    next.problems.stream()
        .filter(problem -> !problem.isNote() && (old == null || !old.problems.contains(problem)))
        .forEach(problem -> LOG.log(Level.WARNING, problem.toString()));
  }

  private boolean register(String id, Entry entry, LocalService service) {
    String name = entry.container.name();
    try {
      if (registrar.registerContainer(service)) {
        LOG.log(Level.INFO, "registered the container %s as %s".formatted(name, service));
      }
      holders.put(service.id(), id);
      return true;
    } catch (IllegalArgumentException | StoreException e) {
      entry.problems.add(
          Problem.warning(
                  ProblemCode.CONTAINER_NOT_REGISTERED,
                  "the container " + name + " cannot be registered")
              .because(String.valueOf(e.getMessage()))
              .fix("remove the cause; the registration is retried every 30 s")
              .naming(name));
      return false;
    }
  }

  /** Repeats the reports of Docker's health checks, because a rolling update needs recent ones. */
  void reportHealth() {
    entries.values().forEach(this::reportHealth);
  }

  private void reportHealth(Entry entry) {
    String health = entry.container.health();
    if (health.isEmpty()) {
      return;
    }
    // The output of the check itself may contain secrets, and other nodes would receive it.
    String output =
        switch (health) {
          case "healthy" -> "";
          case "starting" -> "Docker's health check has not passed yet";
          default -> "Docker's health check fails; see docker inspect " + entry.container.name();
        };
    HealthStatus status = output.isEmpty() ? HealthStatus.PASSING : HealthStatus.CRITICAL;
    for (LocalService service : entry.registered) {
      try {
        boolean unused =
            registrar.report(
                ContainerServices.healthCheckId(service.id()), status, output, Owner.DOCKER);
      } catch (StoreException e) {
        // The report applies, and the registry reports that it cannot save it.
      }
    }
  }

  /** Takes a container out of rotation if the signal asks it to stop. */
  void signalled(String id, int signal) {
    Entry entry = entries.get(id);
    if (entry != null
        && (signal == entry.container.stopSignal()
            || signal == Container.SIGTERM
            || signal == Container.SIGKILL)) {
      entry.stoppingSince = nanoTime.getAsLong();
      withdraw(id, entry.registered);
      entry.registered = List.of();
    }
  }

  /** Removes a container that has ended with this exit status. */
  void ended(String id, int status) {
    Entry entry = entries.get(id);
    // Podman does not announce a stop signal.
    if (entry != null && status > 0 && status != ENDED_BY_SIGTERM) {
      String reason =
          "the container %s has ended with status %d".formatted(entry.container.name(), status);
      entry.registered.forEach(service -> registrar.crashed(service.id(), reason));
    }
    remove(id);
  }

  /** Removes a container that is not running. */
  void remove(String id) {
    Entry entry = entries.remove(id);
    if (entry != null) {
      withdraw(id, entry.registered);
    }
  }

  private void withdraw(String id, List<LocalService> services) {
    for (LocalService service : services) {
      if (holders.remove(service.id(), id)) {
        deregister(service.id());
      }
    }
  }

  private void deregister(String serviceId) {
    if (registrar.deregisterContainer(serviceId)) {
      LOG.log(Level.INFO, "deregistered the container service " + serviceId);
    }
  }

  /**
   * Deregisters the services that belong to no known container, which an earlier process saved.
   *
   * @param unknown the beginnings of the IDs of the containers that were not inspected yet
   */
  void removeStale(Collection<String> unknown) {
    for (String serviceId : registrar.containerServices()) {
      if (!holders.containsKey(serviceId) && unknown.stream().noneMatch(serviceId::startsWith)) {
        deregister(serviceId);
      }
    }
  }
}
