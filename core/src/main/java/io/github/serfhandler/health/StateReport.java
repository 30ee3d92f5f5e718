package io.github.serfhandler.health;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.health.DrainedServices.Drain;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.record.RecordExchange;
import io.github.serfhandler.record.RecordedService;
import io.github.serfhandler.record.RecordedService.State;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What people and other nodes are told about the services of this node: the state of each one, and
 * why it is out of use. Made anew for each question, and used under the lock of {@link
 * LocalServices}.
 *
 * <p>A service that is drained shows that first. Then come a failed check of the node, the worst of
 * its own checks, and what keeps a working service from being announced.
 *
 * @param nodes the entries with the checks of the node itself
 * @param missing the services for which the tags have no space
 * @param now the time, as of {@link System#nanoTime}
 */
record StateReport(
    Registrations registrations,
    List<Registration> nodes,
    Drains drains,
    AnnouncedTags tags,
    Set<String> missing,
    long now) {
  private static final String RETURNS = "works again, announced within seconds";
  private static final String BY_HAND = "set by hand in the tag down";

  /** There is no space in an answer for all of a node whose tags are full. */
  private static final int MAX_UNANNOUNCED = 5;

  /** Returns whether a service is out of use, whatever its own checks say. */
  boolean isOut(Registration service) {
    return drains.of(service).isPresent() || nodeFailure(service.owner()).isPresent();
  }

  /**
   * Returns a failed check of the node that takes the services of somebody out of use.
   *
   * @param owner of the services; {@link Owner#OPERATOR} for all others in the tags
   */
  Optional<CheckState> nodeFailure(Owner owner) {
    return nodes.stream()
        .filter(node -> node.owner().mayChange(owner))
        .flatMap(node -> node.checks.states().stream())
        .filter(check -> check.status() == HealthStatus.CRITICAL)
        .findFirst();
  }

  /** Returns the services that the tags announce or that are registered. */
  List<ServiceRegistration> known() {
    List<ServiceRegistration> known = new ArrayList<>(tags.services());
    registrations.all().forEach(service -> known.add(service.inCatalog()));
    return known;
  }

  /** Returns the state that the tags announce; empty if they do not announce a service. */
  Optional<CheckResult> announcedState(Registration service) {
    return tags.find(service)
        .map(
            one ->
                one.down() && drains.of(one).isEmpty() && drains.of(service).isEmpty()
                    ? CheckResult.of(
                        HealthStatus.CRITICAL, "failed before the start of serf-handler")
                    : CheckResult.of(HealthStatus.PASSING, ""));
  }

  /** Returns whether a service that was announced before has no result of its checks yet. */
  boolean isStarting() {
    return registrations.counted().stream()
        .anyMatch(
            service ->
                tags.own().services().contains(service.place())
                    && service.checks.worst() == HealthStatus.PENDING);
  }

  /** Returns the services that work, and that the tags of this node have lost. */
  List<ServiceRegistration> missingIn(ServiceTags present) {
    if (tags.own().areIn(present)) {
      return List.of();
    }
    List<String> found = present.entries(ServiceTags.SVC);
    return registrations.counted().stream()
        .filter(one -> tags.own().services().contains(one.place()) && !found.contains(one.place()))
        .filter(one -> one.checks.isInUse() && !isOut(one))
        .map(Registration::inCatalog)
        .toList();
  }

  /** Returns the services in the order of their registration. */
  List<ServiceState> services() {
    return registrations.counted().stream().map(this::state).toList();
  }

  ServiceState state(Registration registered) {
    LocalService service = registered.resolved();
    ServiceChecks checks = registered.checks;
    HealthStatus status = checks.status(now);
    Optional<Drain> drain = drains.of(registered);
    if (drain.isPresent()) {
      return new ServiceState(
          service, status, drain.get().toString(), drain.get().since(), /* drained= */ true);
    }
    Optional<CheckState> failure = nodeFailure(registered.owner());
    if (failure.isPresent()) {
      return new ServiceState(
          service,
          HealthStatus.CRITICAL,
          "the check %s of the node fails: ".formatted(failure.get().check())
              + failure.get().output(),
          failure.get().since(),
          /* drained= */ false);
    }
    String reason =
        checks.isDelayed() ? "announced as down for some more time, as it failed often" : "";
    Instant since = checks.added;
    for (CheckState check : checks.states()) {
      if (check.status() == status) {
        reason = status == HealthStatus.PASSING ? reason : check.output();
        since = check.since();
      }
    }
    if (registered.isUnresolved()) {
      reason = "not announced: cannot resolve " + service.details().address();
    } else if (reason.isEmpty() && checks.isUnreported()) {
      reason = "no report yet";
    } else if (status != HealthStatus.CRITICAL && service.product().isEmpty()) {
      reason = "not announced: this node has no product";
    } else if (status != HealthStatus.CRITICAL && missing.contains(service.toString())) {
      reason = "not announced: no space is left in the tags of this node";
    }
    if (checks.isAwaited() && status != HealthStatus.CRITICAL) {
      reason = "returns after the next successful check, as it was drained";
    }
    return new ServiceState(service, status, reason, since, /* drained= */ false);
  }

  /**
   * Returns the service of the API that has failed for the longest time; empty if all work.
   *
   * @param by who must be allowed to change it
   */
  Optional<ServiceState> longestFailed(Owner by) {
    return registrations.all().stream()
        .filter(one -> !one.service.configured() && by.mayChange(one.owner()))
        .filter(one -> one.checks.status(now) == HealthStatus.CRITICAL)
        .map(this::state)
        .min(Comparator.comparing(ServiceState::since));
  }

  /**
   * Returns the reason of each service that the tags announce as down, and of some that other nodes
   * do not know at all. The record has those of the rest.
   */
  Map<String, String> downReasons() {
    Map<String, String> reasons = new TreeMap<>();
    Set<String> known = new HashSet<>();
    tags.withUntagged().forEach(service -> known.addAll(OwnTags.entries(service)));
    for (ServiceRegistration service : tags.services()) {
      if (service.down()) {
        reasons.put(DownReasons.key(service), downReason(service));
      }
    }
    registrations.counted().stream()
        .filter(one -> !known.contains(one.place()) && !one.resolved().product().isEmpty())
        .limit(MAX_UNANNOUNCED)
        .forEach(
            one -> {
              String reason = CheckSecrets.withoutValues(state(one).reason());
              reasons.putIfAbsent(
                  DownReasons.key(one.inCatalog()),
                  reason.isEmpty() ? "not announced: its checks have no result yet" : reason);
            });
    return reasons;
  }

  private String downReason(ServiceRegistration service) {
    Optional<Drain> drain = drains.of(service);
    if (drain.isPresent()) {
      return drain.get().toString();
    }
    ServiceState state = registered(service);
    if (state == null) {
      return DrainedServices.isAmong(tags.own().down(), service, registrations.products())
          ? RETURNS
          : BY_HAND;
    }
    return downReason(state);
  }

  private static String downReason(ServiceState state) {
    if (state.status() == HealthStatus.CRITICAL && !state.drained()) {
      return "check failed at %s: %s"
          .formatted(ServiceFiles.time(state.since()), CheckSecrets.withoutValues(state.reason()));
    }
    return state.reason().isEmpty() ? RETURNS : state.reason();
  }

  /**
   * Returns all services of this node for its record: those that the tags name, and the others.
   *
   * @param named the last plan of the tags, which Serf may not have yet
   * @param states of the registered services; pending ones are not told before they have a result
   * @param exchange knows the record before
   */
  SortedMap<String, RecordedService> recorded(
      TagPlan named, Map<Registration, TagPlan.State> states, RecordExchange exchange) {
    Map<String, ServiceRegistration> inTags = new HashMap<>();
    List<ServiceRegistration> announced = named.tags().node().services();
    for (ServiceRegistration one : announced) {
      OwnTags.entries(one).forEach(entry -> inTags.putIfAbsent(entry, one));
    }
    Map<String, List<Registration>> registered =
        new LinkedHashMap<>(); // Several can be at a place.
    Set<Registration> guests = registrations.guests();
    InetAddress address = exchange.address();
    Predicate<Registration> isShadowed = tags.shadowed();
    states.forEach(
        (service, state) -> {
          if (guests.contains(service) && service.service.port() > 0) {
            return;
          }
          ServiceRegistration found = inTags.get(service.place());
          boolean hasProduct = !service.resolved().product().isEmpty();
          if (found != null || (hasProduct && state != TagPlan.State.PENDING)) {
            registered
                .computeIfAbsent(
                    found == null ? service.place() : found.toString(), place -> new ArrayList<>())
                .add(service);
          }
        });
    SortedMap<String, RecordedService> services = new TreeMap<>();
    Set<String> own = tags.ownOrWithdrawn();
    own.addAll(named.own().services());
    for (ServiceRegistration one : announced) {
      boolean isRemoved = OwnTags.entries(one).stream().anyMatch(own::contains);
      if (!registered.containsKey(one.toString()) && !isRemoved) {
        services.put(one.toString(), recorded(one));
      }
    }
    registered.forEach(
        (place, all) -> {
          Registration worst = all.get(0);
          for (Registration other : all) {
            // Of workers without a port, one that works is enough.
            boolean counts =
                worst.service.port() == 0 ? !isDown(states, other) : isDown(states, other);
            worst = counts ? other : worst;
          }
          ServiceRegistration found = inTags.get(worst.place());
          boolean isPending = states.get(worst) == TagPlan.State.PENDING;
          boolean isNew = worst.checks.isUnreported() || (isPending && worst.followsEnded);
          boolean isDown =
              isPending ? isNew || (found != null && found.down()) : isDown(states, worst);
          InstanceMetadata metadata =
              all.stream()
                  .filter(one -> !guests.contains(one) && registrations.mayDescribe(one))
                  .map(one -> one.metadata(address))
                  .reduce(MetadataPublisher::both)
                  .orElse(InstanceMetadata.NONE);
          boolean hasNotWorked = found == null || found.starting();
          boolean isStarting = (exchange.isStarting(place) && hasNotWorked) || isNew;
          List<Registration> listed =
              all.stream().filter(one -> !guests.contains(one) && !isShadowed.test(one)).toList();
          Owner owner = listed.contains(worst) ? worst.owner() : Owner.OPERATOR;
          Listing listing =
              new Listing(
                  listed.stream()
                      .filter(one -> !one.service.hasDerivedId())
                      .map(one -> entry(one, /* hasLabels= */ listed.size() > 1))
                      .toList(),
                  isDown && drains.isInMaintenance(worst.inCatalog(), owner));
          RecordedService service =
              recorded(state(worst), isDown, isStarting, found != null, metadata.with(listing));
          services.put(
              place, worst.isWithoutToken() ? service.of("user " + worst.owner().user()) : service);
        });
    return services;
  }

  private static boolean isDown(Map<Registration, TagPlan.State> states, Registration service) {
    TagPlan.State state = states.get(service);
    return state == TagPlan.State.OUT || state == TagPlan.State.FAILED;
  }

  /** Returns one that only the tags name. */
  private RecordedService recorded(ServiceRegistration service) {
    boolean isDrained = drains.of(service).isPresent();
    State state =
        isDrained
            ? State.DRAINED
            : !service.down() ? State.WORKS : service.starting() ? State.STARTING : State.FAILS;
    Listing listing = new Listing(List.of(), drains.isInMaintenance(service, Owner.OPERATOR));
    return new RecordedService(
        state,
        true,
        state.isDown() ? downReason(service) : "",
        0,
        InstanceMetadata.NONE.with(listing));
  }

  /**
   * Returns a service with all checks that count for it, as the catalog of other nodes lists it.
   */
  private Listing.Entry entry(Registration one, boolean hasLabels) {
    List<Listing.Check> checks = new ArrayList<>();
    drains.nodeCheck(/* withApplications= */ one.isOpen()).ifPresent(checks::add);
    for (Registration node : nodes) {
      if (node.owner().mayChange(one.owner())) {
        node.checks.states().forEach(check -> checks.add(listed(check, /* isOfNode= */ true)));
      }
    }
    drains.check(one).ifPresent(checks::add);
    one.checks.states().forEach(check -> checks.add(listed(check, /* isOfNode= */ false)));
    ServiceDetails details = one.service.details();
    boolean mayDescribe = registrations.mayDescribe(one);
    return new Listing.Entry(
        one.id(),
        details.name(),
        Addresses.parse(details.address()) != null,
        checks,
        mayDescribe ? details.unused() : JsonObject.EMPTY,
        mayDescribe && hasLabels
            ? new ServiceMetadata(one.service.tags(), one.service.meta())
            : ServiceMetadata.NONE);
  }

  private static Listing.Check listed(CheckState state, boolean isOfNode) {
    CheckSpec check = state.check();
    HealthStatus status =
        state.status() == HealthStatus.PENDING ? HealthStatus.CRITICAL : state.status();
    return new Listing.Check(
        check.id(),
        check.name(),
        check.kind().type(),
        status.word(),
        SafeText.shorten(check.options().notes(), Listing.MAX_NOTE),
        status == HealthStatus.PASSING
            ? ""
            : SafeText.shorten(state.publicOutput(), Listing.MAX_NOTE),
        isOfNode);
  }

  private static RecordedService recorded(
      ServiceState known,
      boolean isDown,
      boolean isStarting,
      boolean isInTags,
      InstanceMetadata metadata) {
    boolean warns = !isDown && known.status() == HealthStatus.WARNING;
    String reason =
        isDown ? downReason(known) : warns ? CheckSecrets.withoutValues(known.reason()) : "";
    return new RecordedService(
        warns
            ? State.WARNS
            : !isDown
                ? State.WORKS
                : known.drained() ? State.DRAINED : isStarting ? State.STARTING : State.FAILS,
        isInTags,
        SafeText.shorten(reason, RecordedService.MAX_REASON),
        reason.isEmpty() ? 0 : known.since().getEpochSecond(),
        metadata);
  }

  /** Returns the registered service that an entry of the tags describes; null if there is none. */
  private @Nullable ServiceState registered(ServiceRegistration service) {
    List<String> places = OwnTags.entries(service);
    return registrations.counted().stream()
        .filter(one -> places.contains(one.place()))
        .findFirst()
        .map(this::state)
        .orElse(null);
  }

  /** Returns the services that others have taken out of service in the tag {@code down}. */
  List<String> downByHand() {
    return tags.services().stream()
        .filter(service -> service.down() && downReason(service).equals(BY_HAND))
        .map(ServiceRegistration::toString)
        .toList();
  }

  /** Returns the drained services that only the tags of the Serf agent name, with the reason. */
  Map<String, String> drainedWithoutChecks() {
    Set<String> known = new HashSet<>();
    registrations.all().forEach(one -> known.add(one.place()));
    Map<String, String> found = new LinkedHashMap<>();
    for (ServiceRegistration service : tags.services()) {
      if (OwnTags.entries(service).stream().noneMatch(known::contains)) {
        drains.of(service).ifPresent(drain -> found.put(service.toString(), drain.toString()));
      }
    }
    return found;
  }
}
