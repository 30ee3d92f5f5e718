package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.check.CheckProfiles;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.ServiceDetails;
import io.github.serfhandler.service.replication.RecordedService;
import io.github.serfhandler.service.replication.RecordedService.State;
import io.github.serfhandler.service.tags.ManagedTags;
import io.github.serfhandler.service.tags.TagPlan;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Builds the entries of this node's service record from the state of the registry, and changes
 * nothing. Used once, under the lock of {@link LocalServices}.
 *
 * @param states the states of the registered services; a pending service is not added until it has
 *     a result
 * @param excluded the endpoints that are excluded from fail-open
 */
record RecordBuilder(
    Registrations registrations,
    Drains drains,
    AnnouncedTags tags,
    StateReport report,
    Map<Registration, TagPlan.State> states,
    Set<String> excluded) {
  /**
   * Returns the entries of all services, whether or not they are in the tags.
   *
   * @param tagPlan the latest tag plan, which the Serf agent may not have yet
   * @param address the address of this node; null while it is unknown
   * @param wasStarting whether the previous record lacks an entry or has it as starting
   */
  SortedMap<String, RecordedService> build(
      TagPlan tagPlan, @Nullable InetAddress address, Predicate<String> wasStarting) {
    Map<String, ServiceRegistration> inTags = new HashMap<>();
    List<ServiceRegistration> announced = tagPlan.tags().node().services();
    for (ServiceRegistration one : announced) {
      ManagedTags.entries(one).forEach(entry -> inTags.putIfAbsent(entry, one));
    }
    Map<String, List<Registration>> registered =
        new LinkedHashMap<>(); // Several registrations can share an endpoint.
    Set<Registration> guests = registrations.guests();

    Predicate<Registration> isShadowed = tags.shadowed();
    states.forEach((service, state) -> {
      if (guests.contains(service) && service.service.port() > 0) {
        return;
      }
      ServiceRegistration found = inTags.get(service.endpoint());
      boolean hasProduct = !service.resolved().product().isEmpty();
      if (found != null || (hasProduct && state != TagPlan.State.PENDING)) {
        registered
            .computeIfAbsent(
                found == null ? service.endpoint() : found.toString(),
                endpoint -> new ArrayList<>())
            .add(service);
      }
    });
    SortedMap<String, RecordedService> services = new TreeMap<>();
    Set<String> own = tags.ownOrWithdrawn();
    own.addAll(tagPlan.own().services());
    for (ServiceRegistration one : announced) {
      boolean isRemoved = ManagedTags.entries(one).stream().anyMatch(own::contains);
      if (!registered.containsKey(one.toString()) && !isRemoved) {
        services.put(one.toString(), recorded(one));
      }
    }

    registered.forEach((endpoint, all) -> {
      SharedAddress shared = SharedAddress.of(all, states, drains::isInMaintenance);
      Registration worst = shared.representative();
      ServiceRegistration found = inTags.get(worst.endpoint());
      boolean isPending = shared.state() == TagPlan.State.PENDING;
      boolean isNew = worst.checks.isUnreported() || (isPending && worst.hasStaleTagEntry);
      boolean isDown =
          isPending ? isNew || (found != null && found.down()) : shared.state().isDown();
      InstanceMetadata metadata =
          shared.described().stream()
              .filter(one -> !guests.contains(one) && registrations.mayDescribe(one))
              .map(one -> one.metadata(address))
              .reduce(RecordBuilder::mergeMetadata)
              .orElse(InstanceMetadata.NONE);
      boolean hasNotWorked =
          found == null || found.starting() || tagPlan.own().starting().contains(worst.endpoint());
      boolean isDrainedAndHealthy =
          drains.of(worst).isPresent() && worst.checks.worst().isHealthy();
      boolean isStarting =
          (wasStarting.test(endpoint) && hasNotWorked && !isDrainedAndHealthy)
              || isNew
              || excluded.contains(worst.endpoint());
      List<Registration> listed =
          all.stream().filter(one -> !guests.contains(one) && !isShadowed.test(one)).toList();
      boolean isInMaintenance =
          isDown
              && (listed.contains(worst)
                  ? drains.isInMaintenance(worst)
                  : drains.isInMaintenance(worst.inCatalog(), Owner.OPERATOR));
      // Workers of several owners share the entry, and each needs its own health.
      List<Registration> ids = worst.service.port() == 0 && !listed.isEmpty() ? all : listed;
      Listing listing = new Listing(entries(ids, guests), isInMaintenance);
      CheckProfile profile =
          CheckProfiles.of(
              listed.stream().map(one -> one.service).toList(),
              isDown && listed.contains(worst) && report.isStandby(worst));
      RecordedService service =
          recorded(
              report.state(worst),
              isDown,
              isStarting,
              found != null,
              metadata.with(listing).with(profile));
      services.put(
          endpoint, worst.isWithoutToken() ? service.of("user " + worst.owner().user()) : service);
    });
    return Collections.unmodifiableSortedMap(services);
  }

  /** Returns the entries of Consul's catalog for the registrations at one address. */
  private List<Listing.Entry> entries(List<Registration> listed, Set<Registration> guests) {
    if (listed.stream().allMatch(one -> one.service.hasDerivedId())) {
      return List.of();
    } else if (listed.size() == 1) {
      return List.of(entry(listed.get(0), /* hasLabels= */ false));
    }
    return listed.stream()
        .map(one ->
            withState(
                entry(one, /* hasLabels= */ !guests.contains(one)),
                states.get(one) == TagPlan.State.HEALTHY,
                report.state(one)))
        .toList();
  }

  /**
   * Returns an entry that has a critical check exactly if it is out of rotation. Other nodes have
   * no other way to tell apart the IDs of an instance. The checks alone can disagree: one may have
   * no result yet, or all may pass while a flapping service is held back.
   */
  private static Listing.Entry withState(
      Listing.Entry entry, boolean isInRotation, ServiceState state) {
    if (isInRotation != entry.checks().stream().anyMatch(Listing.Check::isCritical)) {
      return entry;
    }
    String reason =
        SafeText.shorten(LegacyReasons.write(StateReport.downReason(state)), Listing.MAX_NOTE);
    List<Listing.Check> checks = new ArrayList<>(entry.checks());
    checks.replaceAll(check ->
        isInRotation
            ? check.isCritical() ? check.with(Listing.Check.PASSING, "") : check
            : check.isOfNode() ? check : check.with(Listing.Check.CRITICAL, reason));
    return new Listing.Entry(
        entry.id(), entry.name(), entry.hasAddress(), checks, entry.unused(), entry.labels());
  }

  /** Builds the record entry for a service that is only in the tags and has no registration. */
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
        state.isDown() ? LegacyReasons.write(report.downReason(service)) : "",
        0,
        InstanceMetadata.NONE.with(listing));
  }

  /**
   * Returns the entry that other nodes list in their catalog for a service, with all checks that
   * apply to it.
   */
  private Listing.Entry entry(Registration one, boolean hasLabels) {
    List<Listing.Check> checks = new ArrayList<>();
    drains.nodeCheck(/* withApplications= */ one.isAnonymous()).ifPresent(checks::add);
    for (Registration node : report.nodes()) {
      if (node.owner().mayChange(one.owner())) {
        node.checks.states().forEach(check -> checks.add(listed(check)));
      }
    }
    drains.check(one).ifPresent(checks::add);
    one.checks.states().forEach(check -> checks.add(listed(check)));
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

  private static Listing.Check listed(CheckState check) {
    return check.listed(
        SafeText.shorten(check.check().options().notes(), Listing.MAX_NOTE),
        check.status() == HealthStatus.PASSING
            ? ""
            : SafeText.shorten(check.output(), Listing.MAX_NOTE));
  }

  private static RecordedService recorded(
      ServiceState known,
      boolean isDown,
      boolean isStarting,
      boolean isInTags,
      InstanceMetadata metadata) {
    boolean warns = !isDown && known.status() == HealthStatus.WARNING;
    Reason reason =
        isDown ? StateReport.downReason(known) : warns ? known.maskedReason() : Reason.NONE;
    return new RecordedService(
        warns
            ? State.WARNS
            : !isDown
                ? State.WORKS
                : isStarting ? State.STARTING : known.drained() ? State.DRAINED : State.FAILS,
        isInTags,
        SafeText.shorten(LegacyReasons.write(reason), RecordedService.MAX_REASON),
        reason.equals(Reason.NONE) ? 0 : known.since().getEpochSecond(),
        metadata);
  }

  /** Returns the combined metadata of two services that share an address. */
  private static InstanceMetadata mergeMetadata(InstanceMetadata one, InstanceMetadata other) {
    List<String> tags = new ArrayList<>(one.labels().tags());
    tags.addAll(other.labels().tags());
    Map<String, String> meta = new HashMap<>(one.labels().meta());
    meta.putAll(other.labels().meta());
    ServiceMetadata labels = new ServiceMetadata(tags, meta);
    return new InstanceMetadata(
        labels.isTooLong() ? other.labels() : labels,
        other.taggedAddresses(),
        other.weights(),
        one.isWarning() || other.isWarning());
  }
}
