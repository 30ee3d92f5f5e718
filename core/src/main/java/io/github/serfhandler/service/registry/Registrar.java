package io.github.serfhandler.service.registry;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Handles the requests that applications send to {@link LocalServices} through the HTTP API:
 * registering and deregistering services and checks, and reporting their status. Thread-safe.
 *
 * <p>This class authorizes each request and decides which registration is evicted when a limit is
 * reached. Invalid calls throw an {@link IllegalArgumentException} with a one-line message for the
 * user.
 *
 * <p>No method waits for the disk. To learn when a change is saved, make the call within {@link
 * LocalServices#saving}. A change that cannot be saved stays in effect, and is saved later.
 */
public final class Registrar {

  /** The other fields are used only in its transactions. */
  private final LocalServices services;

  private final Registrations registrations;
  private final Drains drains;
  private final AnnouncedTags tags;
  private final Announcer announcer;

  private volatile Consumer<String> failures = service -> {};

  Registrar(
      LocalServices services,
      Registrations registrations,
      Drains drains,
      AnnouncedTags tags,
      Announcer announcer) {
    this.services = services;
    this.registrations = registrations;
    this.drains = drains;
    this.tags = tags;
    this.announcer = announcer;
  }

  /**
   * Registers a service for an API client. It replaces the service with the same ID, and any that
   * {@link Registrations} identifies as an earlier start of the same application. Unchanged checks
   * keep their state.
   *
   * @param by the client. Any local user can register without a token, so the tags and metadata of
   *     such a service are not signed, and its checks cannot take another owner's instance at the
   *     same endpoint out of rotation
   * @throws NotAllowedException if the service would replace one of another user
   */
  public void register(LocalService service, Owner by) {
    services.update(() -> register(service, by, check -> !check.options().separate()));
  }

  private void register(LocalService service, Owner by, Predicate<CheckSpec> isInRequest) {
    registrations.requireMayRegister(service, by);
    registrations.requireChangeable(service.id(), "change");
    List<Registration> leaving = new RecordAdmission(registrations, tags).admit(service, by);
    if (registrations.isFullFor(service, by)
        && registrations.isExactlyFull()
        && leaving.isEmpty()) {
      evictForCount(service, by);
    }
    registrations.requireFreeSlot(service, by, leaving.size());
    leaving.forEach(one -> evict(one.id(), service, "its owner uses the most space"));
    evictForSize(service, by);
    Optional<Registration> old = tags.announced(service.id());
    boolean isUnverified = !by.isTrusted() && ownProducts().isEmpty();
    String endpoint = registrations.resolved(service).toString();
    // The tags may still show the state of a deregistered service, or of another user's.
    boolean isLeftOver =
        tags.own().services().contains(endpoint)
            && (registrations.index().at(endpoint).isEmpty()
                || registrations.isTakeover(service, by));
    List<Registration> replaced = registrations.replacedBy(service, by);
    Registration added = registrations.register(service, by, isUnverified);
    added.hasStaleTagEntry = isLeftOver;
    if (!isLeftOver) {
      announcer.adopt(added);
    }
    registrations.checks.applyInitialStatus(added, isInRequest);
    if (tags.isShadowed(added) && !service.checks().isEmpty()) {
      services.effects.log(
          Level.WARNING,
          "the checks of %s are ignored: it was registered without a token, and the Serf agent's configuration already announces it; remove it from the tag svc there, add it to services in the settings, or set api.token"
              .formatted(added));
    }
    old.ifPresent(before -> drains.handOver(before.endpoint(), added.endpoint()));
    replaced.forEach(before -> drains.rename(before, added));
    if (added.isContainer()) {
      drains.resume(added);
    }
    services.changedByRequest();
    registrations.reports.save(added);
  }

  /** Requires that all services of one container fit into the containers' part of the record. */
  public void requireSpaceForContainer(List<LocalService> wanted) {
    services.update(() -> new RecordAdmission(registrations, tags).admitContainer(wanted));
  }

  /**
   * Registers the service of a container, and returns false if it was registered already. Checks
   * that were added through the API stay.
   *
   * @param ownsPort whether another container at this endpoint must have lost its port, as after a
   *     restart of the engine. That container is deregistered, and keeps its drain
   */
  public boolean registerContainer(LocalService wanted, boolean ownsPort) {
    return services.compute(() -> {
      LocalService service = withSeparateChecks(wanted, Owner.DOCKER);
      Registration old = registrations.find(service.id());
      if (old != null && old.isContainer() && old.service.equals(service)) {
        return false;
      }
      for (Registration other : registrations.at(registrations.resolved(service).toString())) {
        if (ownsPort && !other.equals(old) && other.service.isUdp() == service.isUdp()) {
          boolean unused = deregisterContainer(other.id());
        }
      }
      List<Registration> replaced = registrations.replacedBy(service, Owner.DOCKER);
      register(service, Owner.DOCKER);
      replaced.stream()
          .filter(one -> !one.isContainer())
          .forEach(one -> logEviction(one, service, "a container has the same ID or address"));
      return true;
    });
  }

  /** Passes the drain of a renamed container's service to its new ID, which is one of these. */
  public void passDrain(String id, Set<String> newIds) {
    services.update(() -> {
      Registration old = registrations.find(id);
      if (old != null && !newIds.contains(id)) {
        registrations.at(old.endpoint()).stream()
            .filter(one -> newIds.contains(one.id()) && one.service.isUdp() == old.service.isUdp())
            .forEach(one -> drains.rename(old, one));
      }
    });
  }

  /** Returns the IDs of the services of containers. */
  public List<String> containerServices() {
    return services.checked().stream()
        .filter(one -> one.isContainer() && !one.isNode)
        .map(Registration::id)
        .toList();
  }

  /** Removes the service of a container. Returns false if there is none with this ID. */
  public boolean deregisterContainer(String id) {
    return services.compute(() -> {
      Registration found = registrations.find(id);
      return found != null && found.isContainer() && remove(id);
    });
  }

  /** Removes the services of all containers. */
  public void deregisterContainers() {
    for (String id : containerServices()) {
      boolean unused = deregisterContainer(id);
    }
  }

  /**
   * Sets the listener for the services, such as {@code shop/web}, that lose an instance through a
   * crash or an expiry. It runs before the removal, and must not block.
   */
  public void onFailure(Consumer<String> listener) {
    failures = listener;
  }

  /** Tells the listener of {@link #onFailure} about a service. Call it in a transaction. */
  void failed(Registration one) {
    String name = one.name();
    services.effects.add(() -> failures.accept(name));
  }

  /** Notes that the container of a service has crashed, which fails a {@link HealthGate}. */
  public void crashed(String id, String reason) {
    services.update(() -> {
      Registration found = registrations.find(id);
      if (found != null && drains.of(found).isEmpty()) {
        failed(found);
        registrations.crashes = registrations.crashes.with(found.name(), reason, services.now());
      }
    });
  }

  /** Returns a service with the checks that were registered separately for the same ID. */
  public LocalService withSeparateChecks(LocalService service, Owner by) {
    return services.compute(() -> {
      Registration old = registrations.find(service.id());
      List<CheckSpec> checks = new ArrayList<>(service.checks());
      List<CheckSpec> inherited =
          old != null && old.passesStateTo(by) ? old.service.checks() : List.of();
      for (CheckSpec check : inherited) {
        if (check.options().separate() && !service.hasCheck(check.id())) {
          checks.add(check);
        }
      }
      return service.with(checks);
    });
  }

  /**
   * Evicts one registration when the number of services is at its limit. An application that keeps
   * crashing may leave a registration at a new port each time. Containers are exempt.
   */
  private void evictForCount(LocalService added, Owner by) {
    Optional<ServiceState> failed =
        by.equals(Owner.DOCKER) ? Optional.empty() : announcer.report().longestFailed(by);
    failed = failed.filter(one -> !ownerOf(one.service().id()).equals(Owner.DOCKER));
    if (failed.isPresent()) {
      String since = ServiceStatusFile.time(failed.get().since());
      evict(
          failed.get().service().id(), added, "it has been unhealthy the longest, since " + since);
    } else {
      registrations
          .newestOfHeaviestUser(by)
          .ifPresent(one -> evict(one.id(), added, "its owner has registered the most services"));
    }
  }

  /**
   * Evicts registrations until the new one fits the total size limit, so that no local user can use
   * up the space with large registrations.
   */
  private void evictForSize(LocalService added, Owner by) {
    Optional<Registration> leaving = registrations.evictionCandidate(added, by);
    while (leaving.isPresent()) {
      evict(leaving.get().id(), added, "its owner's registrations are the largest");
      leaving = registrations.evictionCandidate(added, by);
    }
  }

  private void evict(String id, LocalService added, String reason) {
    logEviction(registrations.find(id), added, reason);
    boolean unused = remove(id);
  }

  private void logEviction(@Nullable Registration old, LocalService added, String reason) {
    services.effects.log(
        Level.WARNING,
        Incident.loss(
            ProblemCode.SERVICE_EVICTED,
            "a service was deregistered to make room for another one",
            "%s was deregistered to make room for %s, because %s".formatted(old, added, reason)));
  }

  /**
   * Returns the products of this node, ignoring those of registrations without a token. Returns
   * empty if they are unknown because the Serf agent has not responded yet.
   */
  public Optional<Set<String>> ownProducts() {
    return services.compute(tags::products);
  }

  /**
   * Removes services that were registered for foreign products before the node's products were
   * known. Call it in a transaction.
   */
  void verify() {
    Set<String> products = ownProducts().orElse(Set.of());
    for (Registration one : registrations.all()) {
      String product = one.service.product();
      if (one.entry.isUnverified() && !product.isEmpty() && !products.contains(product)) {
        services.effects.log(
            Level.WARNING,
            Incident.loss(
                ProblemCode.SERVICE_NOT_ALLOWED,
                "a service was deregistered because this node is not in its product",
                "%s was deregistered: it was registered without a token, and this node does not belong to %s; set api.token, or add the product to the tag products"
                    .formatted(one, product)));
        boolean unused = remove(one.id());
      }
    }
    registrations.setVerified();
  }

  /**
   * Downgrades owners that can no longer authenticate because the Unix socket or the token was
   * disabled. Otherwise their applications could not change their own services.
   *
   * @param hasUsers whether the API listens on a Unix socket
   * @param hasToken whether the API has a token
   */
  public void forgetOwners(boolean hasUsers, boolean hasToken) {
    services.update(() -> registrations.forgetOwners(hasUsers, hasToken));
  }

  /**
   * Returns the services that have a host name instead of an IP address.
   *
   * @param configured true for those of definition files, false for those of the HTTP API
   */
  public List<LocalService> withHostNames(boolean configured) {
    return services.checked().stream()
        .map(one -> one.service)
        .filter(service -> service.configured() == configured && !service.hostName().isEmpty())
        .toList();
  }

  /** Returns the owner of a service; {@link Owner#ANYBODY} if the ID is unknown. */
  public Owner ownerOf(String id) {
    return services.definition(id).map(RegistrationFile.Entry::owner).orElse(Owner.ANYBODY);
  }

  /**
   * Updates the address of a service after its host name was resolved.
   *
   * @param address the resolved address; null for the node's address
   * @param isAllowed decides whether a service registered without a token may use the new address
   */
  public void move(
      String id, String host, @Nullable InetAddress address, Predicate<LocalService> isAllowed) {
    services.update(() -> {
      Registration old = registrations.find(id);
      if (old == null
          || !old.service.details().address().equals(host)
          || (!old.isUnresolved() && Objects.equals(old.service.addr(), address))) {
        return;
      }
      LocalService service = old.service.at(address);
      if (old.isWithoutToken() && !isAllowed.test(service)) {
        return;
      }
      Registration moved = registrations.move(old, service);
      services.effects.log(
          Level.INFO,
          old.isUnresolved()
              ? "resolved the host name of %s".formatted(moved)
              : "%s moved to %s, because its host name no longer has the earlier address, or that one accepts no connections"
                  .formatted(old, moved));
      drains.handOver(old.endpoint(), moved.endpoint());
      services.changed();
    });
  }

  /** Calls {@link #deregister(String, Owner)} as a trusted client. */
  public boolean deregister(String id) {
    return deregister(id, Owner.TRUSTED);
  }

  /**
   * Removes an API-registered service and its checks. A drain of exactly this port ends too,
   * because the restarted application would otherwise stay out of rotation. Returns false if the
   * service is unknown.
   *
   * @throws NotAllowedException if another user registered the service
   */
  public boolean deregister(String id, Owner by) {
    return services.compute(() -> {
      Registration found = registrations.find(id);
      if (found != null) {
        Registrations.requireMayChange(found, id, by);
      }
      boolean isKnown = remove(id);
      registrations.requireSaved();
      return isKnown;
    });
  }

  /** Removes a service, and returns false if it is unknown. Call it in a transaction. */
  boolean remove(String id) {
    boolean isAnnounced = tags.announced(id).isPresent();
    Registration removed = registrations.remove(id);
    if (removed == null) {
      return false;
    }
    String endpoint = removed.endpoint();
    if (removed.isContainer()) {
      drains.suspend(removed);
    } else {
      drains.forget(removed);
    }
    boolean isLast =
        registrations.at(endpoint).stream()
            .noneMatch(one -> one.owner().mayChange(removed.owner()));
    if (removed.service.port() > 0 && isAnnounced && isLast) {
      tags.forgetDown(endpoint);
      // A saved drain names the product, which is unknown until the Serf agent has responded.
      boolean lacksProduct = endpoint.indexOf('/') < 0 && !removed.isWithoutToken();
      Predicate<String> isOwn =
          entry ->
              entry.equals(endpoint)
                  || (lacksProduct
                      && entry.endsWith("/" + endpoint)
                      && registrations.at(entry).isEmpty());
      if (drains.now().entries().stream().anyMatch(isOwn)) {
        drains.change(now -> now.without(isOwn));
      }
    }
    services.changedByRequest();
    return true;
  }

  /**
   * Adds a check to an API-registered service, or replaces the check with the same ID.
   *
   * @param serviceId empty for a node check, whose failure takes all services out of rotation
   * @param by the client; its node checks affect only services that it may change
   * @throws NotAllowedException if another user registered the service
   */
  public void addCheck(String serviceId, CheckSpec check, Owner by) {
    services.update(() -> {
      LocalService node = LocalService.node(List.of(), by);
      Registration found = registrations.find(serviceId.isEmpty() ? node.id() : serviceId);
      if (found == null && !serviceId.isEmpty()) {
        throw new IllegalArgumentException("unknown service " + SafeText.quote(serviceId));
      } else if (found != null) {
        Registrations.requireMayChange(found, serviceId, by);
      }
      LocalService changed = found == null ? node : found.service;
      List<CheckSpec> specs = new ArrayList<>(changed.checks());
      specs.removeIf(spec -> spec.id().equals(check.id()));
      specs.add(check.asSeparate());
      register(changed.with(specs), found == null ? by : found.owner(), check.asSeparate()::equals);
    });
  }

  /**
   * Removes a check that was registered through the API.
   *
   * @return false if the check is unknown
   * @throws NotAllowedException if the check belongs to another user
   */
  public boolean removeCheck(String checkId, Owner by) {
    return services.compute(() -> {
      List<Registration> found = registrations.withCheck(checkId, by);
      for (Registration one : found) {
        List<CheckSpec> specs = new ArrayList<>(one.service.checks());
        specs.removeIf(spec -> spec.id().equals(checkId));
        if (one.service.isNode() && specs.isEmpty()) {
          boolean unused = deregister(one.id());
        } else {
          register(one.service.with(specs), one.owner(), any -> false);
        }
      }
      registrations.requireSaved();
      return !found.isEmpty();
    });
  }

  /**
   * Signals that the API has started to pass status reports to {@link #report}, which restarts all
   * TTLs.
   */
  public void startAcceptingReports() {
    services.update(() -> {
      registrations.checks.restartTtls();
      services.changed();
    });
  }

  /**
   * Sets the status of a ttl check whose application still reports to Consul. The TTL starts with
   * the next report or with {@link #startAcceptingReports}. Without either, the check expires after
   * a day.
   *
   * @return false if the check is unknown
   */
  public boolean suspendTtl(String checkId, HealthStatus status) {
    return services.compute(() -> {
      CheckResult result = CheckResult.reported(status, "the status was copied from Consul");
      List<Registration> owners = registrations.withCheck(checkId, Owner.OPERATOR);
      owners.forEach(
          one -> registrations.checks.suspendTtl(one, checkId, result, Duration.ofDays(1)));
      services.changedByRequest();
      owners.forEach(registrations.reports::save);
      return !owners.isEmpty();
    });
  }

  /**
   * Applies an API client's status report for a ttl check. The status takes effect immediately.
   *
   * @param output any text; it is reduced to one line of at most 500 characters
   * @return false if the check is unknown
   * @throws NotAllowedException if the check belongs to another user, or another user reports for
   *     it
   */
  public boolean report(String checkId, HealthStatus status, String output, Owner by) {
    return services.compute(() -> {
      boolean isChanged = false;
      List<Registration> owners = registrations.withCheck(checkId, by);
      if (owners.isEmpty()) {
        return false;
      }
      // Another service may have a check of another kind with this ID.
      List<Registration> reporting =
          owners.stream().filter(one -> one.service.hasTtlCheck(checkId)).toList();
      for (Registration one : reporting.isEmpty() ? owners : reporting) {
        isChanged |=
            registrations.checks.report(one, checkId, CheckResult.reported(status, output), by);
      }
      if (isChanged) {
        services.changedByRequest();
      }
      reporting.forEach(registrations.reports::save);
      return true;
    });
  }
}
