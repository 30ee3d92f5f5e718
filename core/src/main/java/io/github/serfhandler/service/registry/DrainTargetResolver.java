package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * Resolves the argument of {@code drain} or {@code undrain}. The name {@code web} means a service
 * if this node has such a service, else a container or a service ID, and else the service of the
 * only other product that has one. The caller must hold the lock of {@link LocalServices}.
 */
final class DrainTargetResolver {
  private static final int MAX_LISTED = 10;

  /**
   * What a request refers to.
   *
   * @param service the full name of the service, or the container name or service ID as typed
   * @param named the registrations with that container name or service ID
   * @param entries their drain entries; empty if the request refers to a service or the whole node
   */
  record Target(String service, List<Registration> named, List<String> entries) {}

  private final StateReport report;
  private final Registrations registrations;
  private final Drains drains;

  DrainTargetResolver(StateReport report) {
    this.report = report;
    this.registrations = report.registrations();
    this.drains = report.drains();
  }

  /**
   * Returns the target, or throws {@link IllegalArgumentException} if a required service is
   * missing.
   */
  Target resolve(DrainRequest request) {
    String typed = Objects.requireNonNullElse(request.typed(), LocalServices.ALL);
    List<Registration> named = named(typed);
    List<String> entries = isService(typed) ? List.of() : entries(typed, named);
    boolean isNamed = !entries.isEmpty();
    String service =
        isNamed || request.typed() == null ? typed : find(qualified(typed), request.mustExist());
    return new Target(service, named, entries);
  }

  private boolean isService(String name) {
    String service = find(name, /* mustExist= */ false);
    return name.startsWith(LocalServices.ALL)
        || report.known().stream().anyMatch(one -> ServiceTags.matches(one.toString(), service));
  }

  /** Adds the product to a name that the first product lacks and exactly one other has. */
  private String qualified(String name) {
    Set<String> found = new TreeSet<>();
    report.known().forEach(one -> found.add(one.product() + "/" + name));
    found.removeIf(one -> name.contains("/") || !isService(one));
    boolean isExact = isService(name) || drains.isByOperator(registrations.full(name));
    return found.size() == 1 && !isExact ? found.iterator().next() : name;
  }

  /** Returns the services of the container with this name, or else the service with this ID. */
  private List<Registration> named(String name) {
    List<Registration> all = new ArrayList<>(registrations.all());
    all.removeIf(one -> !Listing.isNamed(one.id(), name));
    List<Registration> containers = all.stream().filter(Registration::isContainer).toList();
    return containers.isEmpty() ? all : containers;
  }

  /**
   * Returns the drain entries for a name: endpoints, or IDs where an endpoint covers others too.
   */
  private List<String> entries(String name, List<Registration> named) {
    List<String> entries = new ArrayList<>(drains.now().entries()); // Finds stopped containers.
    entries.removeIf(one -> !Drains.isOfId(one) || !Listing.isNamed(Drains.idOf(one), name));
    for (Registration one : named) {
      boolean isAlone =
          one.service.port() > 0 && named.containsAll(registrations.at(one.endpoint()));
      entries.add(isAlone ? one.endpoint() : Drains.entryOf(registrations.effectiveFor(one)));
    }
    return entries;
  }

  /**
   * Resolves a service name as typed: adds the product, and substitutes the legal name if the
   * service registered an illegal one.
   */
  private String find(String name, boolean mustExist) {
    Set<String> known = new TreeSet<>();
    report.services().forEach(state -> known.add(state.service().toString()));
    String legal = registrations.full(NameRules.withLegalService(name));
    String service =
        known.stream().anyMatch(one -> ServiceTags.withoutPort(one).equals(legal))
            ? legal
            : registrations.full(name);
    report.tags().services().forEach(one -> known.add(one.toString()));
    if (mustExist && known.stream().noneMatch(one -> ServiceTags.matches(one, service))) {
      throw new IllegalArgumentException(
          "this node has no service %s; it has %s"
              .formatted(
                  SafeText.quote(service),
                  known.isEmpty() ? "none" : Names.of(known, ", ", MAX_LISTED)));
    }
    return service;
  }
}
