package io.github.serfhandler.docker;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.Registrar;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Keeps the registered services in line with what is known about the containers. Not thread-safe.
 *
 * <p>The services are saved like those of the HTTP API, so they outlast a restart of the daemon
 * while Docker is unreachable.
 */
final class ContainerRegistry {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.docker");

  private static final int ENDED_BY_SIGTERM = 128 + Container.SIGTERM;

  /** A running container that asks to be registered. */
  private record Entry(
      Container container, List<Problem> problems, List<LocalService> registered) {}

  private final Registrar registrar;
  private final ContainerRuns runs;
  private final Map<String, Entry> entries = new TreeMap<>();

  /** The container that registered each service last. Two containers can have a name in turn. */
  private final Map<String, String> holders = new HashMap<>();

  ContainerRegistry(Registrar registrar, ContainerRuns runs) {
    this.registrar = registrar;
    this.runs = runs;
  }

  Set<String> ids() {
    return Set.copyOf(entries.keySet());
  }

  List<Problem> problems() {
    return entries.values().stream().flatMap(entry -> entry.problems.stream()).distinct().toList();
  }

  /** Applies the result of inspecting a running container. */
  void update(String id, Container container, ContainerServices wanted) {
    Entry old = entries.get(id);
    Entry next = new Entry(container, new ArrayList<>(), new ArrayList<>());
    boolean isSameRun = old != null && old.container.startedAt().equals(container.startedAt());
    boolean ownsPorts =
        !isSameRun && runs.of(id).isNew && !container.network().published().isEmpty();
    if (old != null && !isSameRun) {
      withdraw(id, old.registered); // It has restarted unnoticed, so its checks start again.
    }
    entries.put(id, next);
    next.problems.addAll(wanted.problems);
    if (attempt(next, () -> registrar.requireSpaceForContainer(wanted.services))) {
      wanted.services.forEach(one -> attempt(next, () -> register(id, next, one, ownsPorts)));
    }
    if (old != null) {
      Set<String> kept = next.registered.stream().map(LocalService::id).collect(Collectors.toSet());
      old.registered.forEach(one -> attempt(next, () -> registrar.passDrain(one.id(), kept)));
      withdraw(id, old.registered.stream().filter(one -> !kept.contains(one.id())).toList());
    }
    reportHealth(id, next);
    next.problems.stream()
        .filter(problem -> !problem.isNote() && (old == null || !old.problems.contains(problem)))
        .forEach(problem -> LOG.log(Level.WARNING, problem.toString()));
  }

  private void register(String id, Entry entry, LocalService service, boolean ownsPorts) {
    if (registrar.registerContainer(service, ownsPorts && service.port() > 0)) {
      LOG.log(Level.INFO, "registered the container %s as %s".formatted(runs.of(id).name, service));
    }
    holders.put(service.id(), id);
    entry.registered.add(service);
  }

  /** Runs a step of a registration. If it fails, adds a problem and returns false. */
  private static boolean attempt(Entry entry, Runnable step) {
    String name = entry.container.name();
    try {
      step.run();
      return true;
    } catch (IllegalArgumentException e) {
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
    entries.forEach(this::reportHealth);
  }

  private void reportHealth(String id, Entry entry) {
    String health = runs.of(id).health;
    if (health.isEmpty()) {
      return;
    }
    // The output of the check itself may contain secrets, and other nodes would receive it.
    String output =
        switch (health) {
          case "healthy" -> "";
          case "starting", "reset" -> "Docker's health check has not passed yet";
          default -> "Docker's health check fails; see docker inspect " + entry.container.name();
        };
    HealthStatus status = output.isEmpty() ? HealthStatus.PASSING : HealthStatus.CRITICAL;
    for (LocalService service : entry.registered) {
      boolean unused =
          registrar.report(
              ContainerServices.healthCheckId(service.id()), status, output, Owner.DOCKER);
    }
  }

  /** Removes a container that has ended with this exit status, or is stopping (status 0). */
  void ended(String id, int status) {
    Entry entry = entries.get(id);
    if (entry != null && isCrash(status)) {
      String reason =
          "the container %s has ended with status %d".formatted(entry.container.name(), status);
      entry.registered.forEach(service -> registrar.crashed(service.id(), reason));
    }
    remove(id);
  }

  /** Returns whether an exit status is a failure. Podman does not announce a stop signal. */
  static boolean isCrash(int status) {
    return status > 0 && status != ENDED_BY_SIGTERM;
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
