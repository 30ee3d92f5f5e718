package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.definition.Owner;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The drained services of this node. Immutable.
 *
 * @param drains the drains by entry. An entry is {@code shop/web:8080}, {@code shop/web} for all
 *     ports, {@code web} in the node's first product, {@link LocalServices#ALL}, {@link
 *     LocalServices#APPLICATIONS}, {@link LocalServices#SHUTDOWN}, or {@linkplain Drains#entryOf
 *     one service ID}
 */
public record DrainedServices(Map<String, Drain> drains) {
  static final DrainedServices NONE = new DrainedServices(Map.of());

  /**
   * The start time, reason and owner of a drain. Immutable.
   *
   * @param reason free text for operators; may be empty
   * @param owner the drain applies only to services that this owner may change
   */
  record Drain(Instant since, Code code, String reason, Owner owner) {
    Drain(Instant since, String reason, Owner owner) {
      this(since, Code.DRAINED, reason, owner);
    }

    /** Returns the drain of an entry. */
    static Drain of(String entry, Instant since, String reason, Owner owner) {
      return entry.equals(LocalServices.SHUTDOWN)
          ? new Drain(since, Code.SHUTDOWN, LegacyReasons.SHUTDOWN, owner)
          : new Drain(since, reason, owner);
    }

    /**
     * Merges a later drain into this one: the start time is kept, the reason is replaced, and the
     * more privileged owner applies.
     */
    private Drain with(Drain next) {
      boolean isNext = next.owner.isTrusted() || !owner.isTrusted();
      return new Drain(since, code, next.reason, isNext ? next.owner : owner);
    }

    Reason asReason() {
      return Reason.since(code, since, reason);
    }

    /** Returns the reason in the form that other nodes receive. */
    String encoded() {
      return LegacyReasons.write(asReason());
    }
  }

  public DrainedServices {
    drains = Map.copyOf(drains);
  }

  Set<String> entries() {
    return drains.keySet();
  }

  /**
   * Returns a copy with one more drained entry. An entry that is already drained keeps its start
   * time and gets the new reason.
   */
  DrainedServices with(String entry, Drain drain) {
    return with(Set.of(entry), drain);
  }

  /** Returns a copy in which several entries are drained together. */
  DrainedServices with(Set<String> entries, Drain drain) {
    Map<String, Drain> all = new TreeMap<>(drains);
    entries.forEach(entry -> all.merge(entry, drain, Drain::with));
    return new DrainedServices(all);
  }

  /** Returns a copy with an entry renamed, if the entry exists. */
  DrainedServices renamed(String entry, String name) {
    Drain drain = drains.get(entry);
    return drain == null ? this : without(entry::equals).with(name, drain);
  }

  DrainedServices without(Predicate<String> filter) {
    Map<String, Drain> all = new TreeMap<>(drains);
    all.keySet().removeIf(filter);
    return new DrainedServices(all);
  }

  /** Returns the drain of all services of the node; empty if there is none. */
  Optional<Drain> ofNode() {
    return Optional.ofNullable(
        drains.getOrDefault(LocalServices.ALL, drains.get(LocalServices.SHUTDOWN)));
  }

  /** Returns the drains that apply to services of the given owner. */
  DrainedServices of(Owner service) {
    Map<String, Drain> all = new TreeMap<>(drains);
    return all.values().removeIf(drain -> !drain.owner.mayChange(service))
        ? new DrainedServices(all)
        : this;
  }

  /** Returns whether any of the entries matches a service. */
  public static boolean isAmong(
      Collection<String> entries, ServiceRegistration service, List<String> products) {
    return entriesOf(service, products).stream().anyMatch(entries::contains);
  }

  /** Returns all possible entries that match a service. */
  private static List<String> entriesOf(ServiceRegistration service, List<String> products) {
    String name = service.product() + "/" + service.service();
    String port = ":" + service.port();
    boolean isFirst =
        service.product().isEmpty()
            || (!products.isEmpty() && products.get(0).equals(service.product()));
    List<String> entries =
        new ArrayList<>(List.of(LocalServices.ALL, name, name + port, service.toString()));
    if (isFirst) {
      entries.addAll(List.of(service.service(), service.service() + port));
    }
    return entries;
  }

  /**
   * Returns the drain of a service. If several apply, the result has the earliest start time and
   * the last non-empty reason, so that a drain of the node does not hide that of a service. A
   * shutdown applies only if no other drain does.
   *
   * @param owner the owner of the service; only drains by owners that may change it apply
   * @param products the node's products; an entry without a product refers to the first one
   */
  Optional<Drain> of(ServiceRegistration service, Owner owner, List<String> products) {
    return of(service, owner, products, (entry, drain) -> true);
  }

  /** Returns the drain of a service, considering only the drains that a filter accepts. */
  Optional<Drain> of(
      ServiceRegistration service,
      Owner owner,
      List<String> products,
      BiPredicate<String, Drain> filter) {
    if (drains.isEmpty()) {
      return Optional.empty(); // Fast path for the usual case.
    }
    return entriesOf(service, products).stream()
        .sorted()
        .flatMap(entry ->
            Stream.ofNullable(drains.get(entry)).filter(drain -> filter.test(entry, drain)))
        .filter(drain -> drain.owner.mayChange(owner))
        .reduce((one, other) ->
            new Drain(
                one.since.isBefore(other.since) ? one.since : other.since,
                other.reason.isEmpty() ? one.reason : other.reason,
                one.owner))
        .or(() ->
            Optional.ofNullable(drains.get(LocalServices.SHUTDOWN))
                .filter(drain -> filter.test(LocalServices.ALL, drain)));
  }

  /**
   * Returns the stale entries, which match none of the given services, oldest first.
   *
   * @param by only entries that this owner may change are returned
   */
  List<String> ended(List<ServiceRegistration> services, List<String> products, Owner by) {
    Set<String> needed = new HashSet<>();
    services.forEach(one -> needed.addAll(entriesOf(one, products)));
    return drains.entrySet().stream()
        .filter(entry -> !needed.contains(entry.getKey()) && by.mayChange(entry.getValue().owner))
        .filter(entry -> !entry.getKey().startsWith(LocalServices.ALL))
        .sorted(Map.Entry.comparingByValue(Comparator.comparing(Drain::since)))
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Returns these drains with the changes that lead from one other set of drains to another. */
  DrainedServices withChanges(DrainedServices from, DrainedServices to) {
    Map<String, Drain> merged = new TreeMap<>(drains);
    from.drains.keySet().stream()
        .filter(entry -> !to.drains.containsKey(entry))
        .forEach(merged::remove);
    to.drains.forEach((entry, drain) -> {
      if (!drain.equals(from.drains.get(entry))) {
        merged.put(entry, drain);
      }
    });
    return new DrainedServices(merged);
  }
}
