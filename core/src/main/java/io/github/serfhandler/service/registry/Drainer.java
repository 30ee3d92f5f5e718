package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.DrainRequest.Outcome;
import io.github.serfhandler.service.tags.ServiceTags;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Drains and undrains {@link LocalServices} for the commands and for the maintenance mode of the
 * HTTP API. This class authorizes the changes, and {@link Drains} stores them. Thread-safe.
 */
public final class Drainer {
  /** Leaves a command time for its response. A healthy disk needs a few milliseconds. */
  private static final Duration SAVE_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration LOAD_TIMEOUT = Duration.ofMillis(200);

  /** The other fields are used only in its transactions. */
  private final LocalServices services;

  private final Registrations registrations;
  private final Drains drains;
  private final AnnouncedTags tags;
  private final Announcer announcer;
  private final RegistryWriter writer;

  Drainer(
      LocalServices services,
      Registrations registrations,
      Drains drains,
      AnnouncedTags tags,
      Announcer announcer,
      RegistryWriter writer) {
    this.writer = writer;
    this.services = services;
    this.registrations = registrations;
    this.drains = drains;
    this.tags = tags;
    this.announcer = announcer;
  }

  /**
   * Loads the drains that a command has just written to the file, so that a request can end them.
   * The result completes within a moment even if the disk is stalled.
   */
  public CompletableFuture<@Nullable Void> loadChanges() {
    return writer.background.isBusy()
        ? CompletableFuture.completedFuture(null)
        : writer
            .saving(drains::reload)
            .completeOnTimeout(null, LOAD_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(unsaved -> null);
  }

  /**
   * Executes a request of the command {@code drain} or {@code undrain}. A node with a full or
   * stalled disk can be drained too, and the outcome then says why the change is not saved.
   *
   * @param isWanted tested under the lock; if it is false, nothing happens and the result is empty
   * @return fails with an {@link IllegalArgumentException} if the node does not have the service
   */
  public CompletableFuture<Optional<Outcome>> apply(
      DrainRequest request, BooleanSupplier isWanted) {
    List<Outcome> outcome = new ArrayList<>(1);
    Runnable change =
        () -> {
          if (isWanted.getAsBoolean()) {
            outcome.add(execute(request));
          }
        };
    return loadChanges()
        .thenCompose(loaded -> services.saving(change, SAVE_TIMEOUT))
        .thenApply(unsaved -> outcome.stream().findAny().map(one -> one.withUnsaved(unsaved)));
  }

  /**
   * Executes a request, and waits until it is saved.
   *
   * @throws IllegalArgumentException if the node does not have the service
   */
  public Outcome apply(DrainRequest request) {
    try {
      return apply(request, () -> true).join().orElseThrow();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  private Outcome execute(DrainRequest request) {
    drains.expectRestarts();
    services.changed();
    DrainTargetResolver.Target target =
        new DrainTargetResolver(announcer.report()).resolve(request);
    String service = target.service();
    boolean inUse = request.inUse();
    boolean isNamed = !target.entries().isEmpty();
    boolean isAll = service.equals(LocalServices.ALL);
    boolean isKept = request.isAutomatic() && drains.hasDrainOfUser(service);
    if (inUse && (isKept || (!isAll && isNodeDrained()))) {
      return new Outcome(service, /* isKept= */ true, List.of(), List.of(), "", List.of());
    }
    Map<String, String> before = drained();

    if (!inUse && request.isAutomatic()) {
      drains.addShutdown();
    } else if (!inUse) {
      List<String> added = new ArrayList<>(isNamed ? target.entries() : List.of(service));
      added.removeIf(entry -> request.keepsReason() && drains.isByOperator(entry));
      drains.add(added, request.reason(), announcer.report().known(), Owner.OPERATOR);
    } else if (isNamed) {
      undrainOnly(target.named(), target.entries());
    } else if (isAll) {
      undrainAll();
    } else {
      undrain(service);
    }

    Map<String, String> after = drained();
    Map<String, String> byId = inUse ? before : after;
    byId.keySet().removeAll((inUse ? after : before).keySet());
    Set<String> changed = new TreeSet<>(isNamed ? byId.keySet() : byId.values());
    changed.remove("");
    List<String> byHand = inUse ? announcer.report().downByHand() : List.of();
    return new Outcome(
        service,
        /* isKept= */ false,
        List.copyOf(changed),
        byHand.stream().filter(one -> isAll || ServiceTags.matches(one, service)).toList(),
        /* unsaved= */ "",
        isNamed ? awaited(target.named(), inUse) : List.of(service));
  }

  private void undrainOnly(List<Registration> named, List<String> entries) {
    DrainedServices rest = drains.now().without(entries::contains);
    for (Registration one : named) {
      if (rest.of(one.inCatalog(), one.owner(), registrations.products()).isPresent()) {
        throw new IllegalArgumentException(
            "the whole service is drained; run: serf-handler undrain " + one.name());
      }
    }
    drains.change(present -> present.without(entries::contains));
  }

  /** Returns the endpoints to wait for, without those that other IDs keep in rotation. */
  private List<String> awaited(List<Registration> named, boolean inUse) {
    List<String> endpoints = new ArrayList<>(named.stream().map(Registration::endpoint).toList());
    registrations.effective().stream()
        .filter(one -> !inUse && drains.of(one).isEmpty())
        .forEach(one -> endpoints.removeIf(one.endpoint()::equals));
    return endpoints.stream().distinct().toList();
  }

  /** Returns the endpoint of each drained ID; it is empty for a stopped container. */
  private Map<String, String> drained() {
    Map<String, String> drained = new HashMap<>();
    services.drainedWithoutChecks().keySet().forEach(one -> drained.put(one, one));
    drains.now().entries().stream()
        .filter(Drains::isOfId)
        .forEach(entry -> drained.put(Drains.idOf(entry), ""));
    for (ServiceState state : services.services()) {
      if (state.drained()) {
        drained.put(state.service().id(), state.service().toString());
      }
    }
    return drained;
  }

  /**
   * Takes a service out of rotation until {@link #undrain} is called. The drain survives a restart
   * of the node.
   *
   * @param service {@code shop/web:8080}, {@code shop/web} for all ports, {@code web} in the node's
   *     first product, or {@link LocalServices#ALL}
   * @param reason a text for operators, which may be empty
   * @throws NotAllowedException if the client may not change every matching instance
   */
  public void drain(String service, String reason, Owner by) {
    services.update(() -> {
      requireMayChange(service, by);
      drains.add(List.of(service), reason, announcer.report().known(), by);
    });
  }

  /**
   * Starts or ends Consul's maintenance mode for a service ID. Other IDs with the same name and
   * port stay in rotation.
   *
   * @throws IllegalArgumentException if the ID is unknown
   * @throws NotAllowedException if the sender may not change the service
   */
  public void setMaintenance(String id, boolean isEnabled, String reason, Owner by) {
    services.update(() -> {
      Registration found = registrations.find(id);
      if (found == null) {
        throw new IllegalArgumentException("unknown service " + SafeText.quote(id));
      }
      if (isEnabled) {
        requireMayChange(found.endpoint(), by);
        String entry =
            registrations.sharesAddress(found) ? Drains.entryOf(found) : found.endpoint();
        drains.add(List.of(entry), reason, announcer.report().known(), by);
      } else {
        // This also ends a drain of all ports, which may apply to instances of other owners.
        requireMayChange(drains.coversAllPorts(found) ? found.name() : found.endpoint(), by);
        drains.remove(found, by);
      }
    });
  }

  /**
   * Drains or undrains each registered service individually for a client without a token. A drain
   * of the whole node would also apply to services that other users add later.
   *
   * @throws NotAllowedException if the client may not change all of the services
   */
  public void drainEach(boolean isDrained, String reason, Owner by) {
    services.update(() -> {
      requireMayChange(LocalServices.ALL, by);
      List<String> entries = new ArrayList<>();
      registrations.effective().forEach(one -> entries.add(one.endpoint()));
      if (by.equals(Owner.ANYBODY)) {
        entries.add(LocalServices.APPLICATIONS);
      }
      if (isDrained) {
        drains.add(entries, reason, announcer.report().known(), by);
      } else {
        drains.remove(entries, by);
      }
    });
  }

  /**
   * Ends a {@link #drain} of the same service. Undraining {@link LocalServices#ALL} does not end
   * the drains of individual services, and vice versa.
   */
  public void undrain(String service) {
    undrain(service, Owner.OPERATOR);
  }

  /**
   * Undrains a service on behalf of an API client.
   *
   * @throws NotAllowedException if the client may not change every matching instance, or another
   *     user drained the service
   */
  public void undrain(String service, Owner by) {
    services.update(() -> {
      // This also ends drains that cover all ports.
      requireMayChange(ServiceTags.withoutPort(service), by);
      drains.remove(List.of(service), by);
    });
  }

  /** Ends the drain that a shutdown has left behind, and keeps those of operators. */
  public void endShutdown() {
    services.update(() -> {
      if (drains.now().entries().contains(LocalServices.SHUTDOWN)) {
        drains.change(present -> present.without(LocalServices.SHUTDOWN::equals));
      }
    });
  }

  /** Ends all drains, both of the node and of individual services. */
  public void undrainAll() {
    services.update(() -> drains.change(present -> DrainedServices.NONE));
  }

  /**
   * Returns whether an owner may change all services that match an entry.
   *
   * @param entry in the format of the tag {@code svc}
   */
  public boolean mayChange(String entry, Owner by) {
    return services.compute(() -> by.isTrusted() || tags.mayChange(entry, by));
  }

  private void requireMayChange(String entry, Owner by) {
    if (!entry.equals(LocalServices.APPLICATIONS) && !mayChange(entry, by)) {
      throw new NotAllowedException(
          "without api.token, requests cannot drain or undrain %s, because not all of its instances were registered through the API by this user; set api.token, and send it in the header X-Consul-Token, or run serf-handler drain or undrain"
              .formatted(entry));
    }
  }

  /**
   * Returns whether {@link LocalServices#ALL} is drained, in which case no single service can be
   * undrained.
   */
  public boolean isNodeDrained() {
    return services.compute(() -> drains.now().entries().contains(LocalServices.ALL));
  }

  /**
   * Returns when a command last drained or undrained a service, in {@link System#nanoTime} units.
   */
  public long drainedAt() {
    return services.compute(drains::commandedAt);
  }

  /**
   * Returns the maintenance check that represents a drain of the service itself rather than of the
   * whole node.
   */
  public Optional<Listing.Check> maintenance(LocalService service) {
    return services.compute(() -> {
      Registration found = registrations.find(service.id());
      if (found == null || isNodeDrained()) {
        return Optional.ofNullable(found).flatMap(drains::check);
      }
      return drains // For compatibility, this includes a drain of all applications.
          .of(found)
          .map(drain -> Listing.Check.ofMaintenance(service.id(), drain.reason(), drain.encoded()));
    });
  }

  /**
   * Returns the maintenance check that represents a drain of the node or of all its applications.
   */
  public Optional<Listing.Check> nodeMaintenance() {
    return services.compute(() -> drains.nodeCheck(/* withApplications= */ true));
  }
}
