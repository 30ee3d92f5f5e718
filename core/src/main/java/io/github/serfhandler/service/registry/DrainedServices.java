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
 * The services of this node that are out of use by hand. Immutable.
 *
 * @param drains by entry: {@code shop/web:8080}, {@code shop/web} for all ports, {@code web} of the
 *     node's first product, {@link LocalServices#ALL}, {@link LocalServices#APPLICATIONS}, or
 *     {@linkplain Drains#entryOf one service ID}
 */
public record DrainedServices(Map<String, Drain> drains) {
  /** None. */
  static final DrainedServices NONE = new DrainedServices(Map.of());

  /**
   * Since when, why and by whom. Immutable.
   *
   * @param reason for people; empty if there is none
   * @param owner it takes only services out of use that he may change
   */
  record Drain(Instant since, String reason, Owner owner) {
    /** Returns the same drain for a later reason, with the owner who may change more. */
    private Drain with(Drain next) {
      boolean isNext = next.owner.isTrusted() || !owner.isTrusted();
      return new Drain(since, next.reason, isNext ? next.owner : owner);
    }

    Reason asReason() {
      return Reason.since(Code.DRAINED, since, reason);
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

  /** Returns these and another one. If that is drained already, only its reason changes. */
  DrainedServices with(String entry, Drain drain) {
    return with(Set.of(entry), drain);
  }

  /** Returns these and others, which are drained together. */
  DrainedServices with(Set<String> entries, Drain drain) {
    Map<String, Drain> all = new TreeMap<>(drains);
    entries.forEach(entry -> all.merge(entry, drain, Drain::with));
    return new DrainedServices(all);
  }

  /** Returns the same with another name for an entry, if there is such an entry. */
  DrainedServices renamed(String entry, String name) {
    Drain drain = drains.get(entry);
    return drain == null ? this : without(entry::equals).with(name, drain);
  }

  DrainedServices without(Predicate<String> filter) {
    Map<String, Drain> all = new TreeMap<>(drains);
    all.keySet().removeIf(filter);
    return new DrainedServices(all);
  }

  /** Returns those that count for a service of somebody. */
  DrainedServices of(Owner service) {
    Map<String, Drain> all = new TreeMap<>(drains);
    return all.values().removeIf(drain -> !drain.owner.mayChange(service))
        ? new DrainedServices(all)
        : this;
  }

  /** Returns whether one of the entries is about a service. */
  public static boolean isAmong(
      Collection<String> entries, ServiceRegistration service, List<String> products) {
    return entriesOf(service, products).stream().anyMatch(entries::contains);
  }

  /** Returns all entries that would be about a service. */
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
   * Returns the drain of a service: the first one, with the first reason that people have given.
   *
   * @param owner of the service; only drains of those who may change it count
   * @param products those of the node; an entry without a product is about the first one
   */
  Optional<Drain> of(ServiceRegistration service, Owner owner, List<String> products) {
    return of(service, owner, products, (entry, drain) -> true);
  }

  /** Returns the drain of a service, of those that a filter selects by their entries. */
  Optional<Drain> of(
      ServiceRegistration service,
      Owner owner,
      List<String> products,
      BiPredicate<String, Drain> filter) {
    if (drains.isEmpty()) {
      return Optional.empty(); // Nearly always, and faster.
    }
    return entriesOf(service, products).stream()
        .sorted()
        .flatMap(
            entry ->
                Stream.ofNullable(drains.get(entry)).filter(drain -> filter.test(entry, drain)))
        .filter(drain -> drain.owner.mayChange(owner))
        .reduce(
            (one, other) ->
                new Drain(
                    one.since.isBefore(other.since) ? one.since : other.since,
                    one.reason.isEmpty() ? other.reason : one.reason,
                    one.owner));
  }

  /**
   * Returns the entries that are about none of these services, which have ended; the oldest first.
   *
   * @param by who must be allowed to change them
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
}
