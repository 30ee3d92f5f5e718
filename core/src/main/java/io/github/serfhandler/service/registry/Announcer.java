package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.check.CheckProfiles;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.ServiceDetails;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.service.replication.RecordExchange;
import io.github.serfhandler.service.replication.RecordedService;
import io.github.serfhandler.service.replication.RecordedService.State;
import io.github.serfhandler.service.tags.ManagedTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether each local service is announced, and whether it is in rotation. Used under the
 * lock of {@link LocalServices}.
 *
 * <p>{@link #stateOf} lists all criteria in order of precedence. The result goes into the service
 * record, which other nodes receive immediately, and into a {@link TagPlan}, which includes only
 * what fits into the Serf tags. {@link ServiceMonitor} applies the tags, subject to its rate limit.
 */
public final class Announcer {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /**
   * How long a computed service record stays valid, so that the thread that sets the tags can reuse
   * the result of the thread that sends the record.
   */
  private static final long RECORD_CACHE_NANOS = Duration.ofMillis(5).toNanos();

  /**
   * Bytes that services leave free in the tags while all nodes read service records. The space is
   * for the peer port tag and for tags set by operators.
   */
  private static final int SPARE_TAG_BYTES = 56;

  /** Maximum time that the announcement of a new service waits for its metadata to be published. */
  private static final long MAX_METADATA_NANOS = Duration.ofSeconds(1).toNanos();

  private final Registrations registrations;
  private final Drains drains;
  private final AnnouncedTags tags;
  private final BooleanSupplier hasPublisher;
  private final LongSupplier nanoTime;
  private final PassLimiter recordPasses;

  final FailOpenPolicy failOpen;

  /** The most recent tag plan. */
  private TagPlan plan = new TagPlan(new ServiceTags(Map.of()), ManagedTags.NONE, Set.of(), "");

  /** When the service record was last computed; null if something has changed since. */
  private @Nullable Long recordedAt;

  /** Whether the next update of the service record must not be postponed. */
  private boolean isUrgent;

  /** The hash of the last service record. */
  private String recordHash = "";

  /** Whether the service record has changed since the last call of {@link #hasRecordChanged}. */
  private boolean hasRecordChanged;

  /**
   * Whether the settings were replaced, so that a product used only by a removed service may be
   * dropped from the tags.
   */
  private boolean hasNewSettings;

  /** Whether a reload has ended replication, and the tags still name the last service record. */
  boolean withdrawsRecord;

  /**
   * Creates an announcer that has no plan yet.
   *
   * @param hasPublisher returns whether a publisher of service metadata is active
   */
  Announcer(
      Registrations registrations,
      Drains drains,
      AnnouncedTags tags,
      BooleanSupplier hasPublisher,
      LongSupplier nanoTime) {
    this.registrations = registrations;
    this.drains = drains;
    this.tags = tags;
    this.hasPublisher = hasPublisher;
    this.nanoTime = nanoTime;
    this.recordPasses = new PassLimiter(nanoTime);
    this.failOpen = new FailOpenPolicy(registrations);
  }

  /**
   * Returns the states of the services that have a resolved address and are not overridden by the
   * settings.
   */
  private Map<Registration, TagPlan.State> states(StateReport report) {
    Map<Registration, TagPlan.State> states = new LinkedHashMap<>();
    Predicate<Registration> isShadowed = tags.shadowed();
    for (Registration one : registrations.effective()) {
      if (!one.isUnresolved()) {
        states.put(one, stateOf(one, report, isShadowed));
      }
    }
    return states;
  }

  private Map<String, SharedAddress> addresses(Map<Registration, TagPlan.State> states) {
    return SharedAddress.byEndpoint(states, registrations.guests(), drains::isInMaintenance);
  }

  /**
   * Returns the registrations whose tags are left out of their shared address in its current state.
   */
  Set<Registration> undescribed() {
    Set<Registration> found = new HashSet<>();
    for (SharedAddress address : addresses(states(report())).values()) {
      found.addAll(address.all());
      address.described().forEach(found::remove);
    }
    return found;
  }

  /** Returns the state to announce for a service. Pending leaves the announced state unchanged. */
  private TagPlan.State stateOf(
      Registration one, StateReport report, Predicate<Registration> isShadowed) {
    HealthStatus status = one.checks.worst();
    if (status == HealthStatus.PENDING) {
      return TagPlan.State.PENDING;
    }
    boolean fails = status == HealthStatus.CRITICAL;
    boolean isOut = isOut(one, report);
    boolean isFlapping = one.checks.updateHoldDown(isOut, fails, report.now());
    if (!fails && !isOut && !isFlapping) {
      return TagPlan.State.HEALTHY;
    } else if (isShadowed.test(one)) {
      // A shadowed service must not take another owner's instance out of rotation.
      return TagPlan.State.PENDING;
    }
    return isOut || isFlapping ? TagPlan.State.OUT : TagPlan.State.FAILED;
  }

  /**
   * Returns whether a service is out of rotation regardless of its own checks: it is drained, it
   * has not been healthy since its drain, or a node check fails.
   */
  private boolean isOut(Registration one, StateReport report) {
    return drains.of(one).isPresent()
        || one.checks.isStartingAfterDrain()
        || report.nodeFailure(one.owner()).isPresent();
  }

  /**
   * Returns whether a service is a standby: it is active/standby, and only its own check keeps it
   * out of rotation. A check that cannot run says nothing about the role.
   */
  boolean isStandby(Registration one, StateReport report) {
    return one.service.isActiveStandby()
        && one.checks.worst() == HealthStatus.CRITICAL
        && one.checks.states().stream().allMatch(check -> check.problem().isEmpty())
        && drains.of(one).isEmpty()
        && report.nodeFailure(one.owner()).isEmpty();
  }

  /**
   * Returns the endpoints that are excluded from fail-open while they are down. If several IDs
   * share a port, the one that failed last decides. An entry for workers without a port is excluded
   * only if all of them are.
   */
  private Set<String> excluded(Map<Registration, TagPlan.State> states) {
    Set<Registration> guests = registrations.guests();
    Set<String> places = new HashSet<>();
    SharedAddress.byEndpoint(states, guests, drains::isInMaintenance)
        .forEach(
            (place, address) -> {
              Registration last = address.representative();
              List<Registration> deciding =
                  (last.service.port() == 0 ? address.all() : List.of(last))
                      .stream()
                          .filter(one -> states.get(one) != TagPlan.State.PENDING)
                          .filter(one -> !guests.contains(one))
                          .toList();
              if (!deciding.isEmpty() && deciding.stream().allMatch(failOpen::isExcluded)) {
                places.add(place);
              }
            });
    return places;
  }

  /**
   * Initializes checks that have no result with the state announced in the tags, so that neither a
   * daemon restart nor a repeated registration changes a tag.
   */
  void adopt(Registration one) {
    adopt(one, SavedStates.NONE);
  }

  /**
   * Restores the states of the node checks and of all services at daemon startup, from the saved
   * states and the tags.
   */
  void adoptAll(SavedStates last) {
    registrations
        .nodes()
        .forEach(node -> registrations.checks.restore(node, last, /* isAnnounced= */ true));
    registrations.all().forEach(one -> adopt(one, last));
  }

  private void adopt(Registration one, SavedStates last) {
    ServiceRegistration found =
        one.service.isNode() || one.isUnresolved() ? null : tags.find(one).orElse(null);
    boolean hasFailed =
        found != null && found.down() && drains.of(found).isEmpty() && drains.of(one).isEmpty();
    // If only the tags show a failure, the file may be stale, for example because the disk was
    // full.
    if (!hasFailed || last.hasFailure(one.id())) {
      registrations.checks.restore(one, last, /* isAnnounced= */ found != null);
    }
    if (found != null && registrations.sharesAddress(one)) {
      // The state of a shared address does not say which of its IDs is healthy.
      one.earlierState = hasFailed ? TagPlan.State.FAILED : TagPlan.State.HEALTHY;
    } else if (found != null) {
      registrations.checks.adopt(
          one,
          hasFailed
              ? CheckResult.of(HealthStatus.CRITICAL, "failed before serf-handler started")
              : CheckResult.of(HealthStatus.PASSING, ""));
    }
  }

  /**
   * Schedules the announcement of new services that the metadata publisher has processed. Without
   * the delay, other nodes could mistake a new replica for a primary until its metadata arrives.
   *
   * @param delays by service ID, the nanoseconds that the metadata needs to reach other nodes
   * @return whether any service is waiting to be announced
   */
  boolean announceAfter(Map<String, Long> delays) {
    long now = nanoTime.getAsLong();
    boolean isWaiting = false;
    for (Registration one : registrations.all()) {
      Long delay = delays.get(one.id());
      if (delay != null && !tags.have(one)) {
        Long before = one.announcedFrom;
        one.announcedFrom = before == null ? now + delay : Math.min(before, now + delay);
        isWaiting = true;
      }
    }
    return isWaiting;
  }

  /**
   * Returns the nanoseconds that a new service must still wait for its metadata, at most one
   * second.
   */
  private long announcedIn(Registration service) {
    if (!hasPublisher.getAsBoolean() || tags.have(service)) {
      return 0;
    }
    long now = nanoTime.getAsLong();
    Long from = service.announcedFrom;
    service.announcedFrom = from == null ? (Long) (now + MAX_METADATA_NANOS) : from;
    return Math.max(0, service.announcedFrom - now);
  }

  /** Returns the healthy services that have disappeared from this node's tags. */
  List<ServiceRegistration> missingIn(ServiceTags present) {
    if (tags.own().areIn(present)) {
      return List.of();
    }
    StateReport report = report();
    List<String> found = present.entries(ServiceTags.SVC);
    return registrations.effective().stream()
        .filter(
            one ->
                tags.own().services().contains(one.endpoint()) && !found.contains(one.endpoint()))
        .filter(one -> one.checks.worst() != HealthStatus.CRITICAL && !one.checks.isDelayed())
        .filter(one -> !isOut(one, report))
        .map(Registration::inCatalog)
        .toList();
  }

  /** Returns a report that describes the current states. */
  StateReport report() {
    return new StateReport(
        registrations, registrations.nodes(), drains, tags, plan.missing(), nanoTime.getAsLong());
  }

  /** Returns why a service cannot be announced, and how to fix it; empty if all can be. */
  String problem() {
    return plan.problem();
  }

  /** Invalidates the cached service record after a change. */
  void changed() {
    recordedAt = null;
  }

  /** Notes that a check has begun to fail, which other nodes must learn without delay. */
  void failed() {
    isUrgent = true;
  }

  /** Notes that the services defined in the settings were replaced. */
  void newSettings(boolean hasExchange) {
    boolean hasRecordTag = withdrawsRecord || plan.tags().all().containsKey(Node.RECORD);
    withdrawsRecord = hasRecordTag && !hasExchange;
    hasNewSettings = true;
  }

  /**
   * Updates this node's service record, which other nodes receive immediately. This works even
   * while the thread that sets the tags is waiting for the Serf agent.
   *
   * @param exchange null if services are announced only through the tags
   * @return the nanoseconds for which the update is postponed, to combine it with further changes
   */
  long record(@Nullable RecordExchange exchange) {
    // Until the first plan, the services that others have put in the tags are unknown.
    boolean isPlanned = !plan.tags().all().isEmpty();
    long now = nanoTime.getAsLong();
    boolean isCurrent = recordedAt != null && now - recordedAt < RECORD_CACHE_NANOS;
    if (exchange == null || !exchange.exists() || !isPlanned || isCurrent) {
      return 0;
    }
    long wait = isUrgent ? 0 : recordPasses.remaining();
    if (wait > 0) {
      return wait;
    }
    isUrgent = false;
    recordPasses.begin();
    recordedAt = now;
    StateReport report = report();
    String hash = exchange.update(recorded(report, plan, states(report), exchange));
    hasRecordChanged |= !hash.equals(recordHash);
    recordHash = hash;
    if (recordPasses.remaining() == 0) { // Urgent updates must not add up to a long delay.
      recordPasses.end(registrations.index().size());
    }
    return 0;
  }

  /** Returns whether the service record has changed since the last call. */
  boolean hasRecordChanged(@Nullable RecordExchange exchange) {
    long unused = record(exchange); // The passage of time alone may have changed a state.
    boolean had = hasRecordChanged;
    hasRecordChanged = false;
    return had;
  }

  /**
   * Computes the tags that the node should have, and updates the service record with all services.
   */
  TagPlan plan(ServiceTags present, @Nullable RecordExchange exchange) {
    StateReport report = report();
    Map<Registration, TagPlan.State> states = states(report);
    List<TagPlan.Candidate> services = new ArrayList<>();
    Map<String, SharedAddress> addresses = addresses(states);
    states.forEach(
        (one, own) -> {
          SharedAddress address = addresses.get(one.endpoint());
          TagPlan.State state =
              address != null && address.isShared() && address.all().contains(one)
                  ? address.state()
                  : own;
          services.add(
              new TagPlan.Candidate(
                  one.resolved(),
                  announcedIn(one) > 0 ? TagPlan.State.PENDING : state,
                  !one.isWithoutToken()));
        });
    Set<String> out = new HashSet<>(drains.now().of(Owner.OPERATOR).entries());
    if (report.nodeFailure(Owner.OPERATOR).isPresent()) {
      out.add(LocalServices.ALL);
    }
    Set<String> starting = new HashSet<>(tags.own().starting());
    starting.addAll(excluded(states));
    ManagedTags own = tags.own().withStarting(starting);
    TagPlan next = null;
    if (exchange != null) {
      TagPlan planned =
          TagPlan.of(
              present.with(Node.RECORD, NodeRecords.ANY_HASH),
              own,
              services,
              out,
              /* hasRecord= */ true,
              hasNewSettings,
              exchange.olderNodesIn() == 0 ? 0 : SPARE_TAG_BYTES);
      String hash =
          Node.encodedSize(planned.tags().all()) > Node.MAX_TAG_BYTES
              ? exchange.end()
              : exchange.update(recorded(report, planned, states, exchange));
      next = hash.isEmpty() ? null : planned.withRecord(hash);
    }
    if (next == null) {
      withdrawsRecord &= present.all().containsKey(Node.RECORD);
      ServiceTags found =
          exchange == null && !withdrawsRecord ? present : present.with(Node.RECORD, "");
      next =
          TagPlan.of(
              found, own, services, out, /* hasRecord= */ false, hasNewSettings, /* spare= */ 0);
    }
    if (!next.problem().isEmpty() && !next.problem().equals(plan.problem())) {
      LOG.log(Level.WARNING, next.problem());
    }
    plan = next;
    // If the tags are unchanged, no product had to be removed.
    hasNewSettings &= !next.tags().equals(present);
    return next;
  }

  /** Returns the tags to set now, after saving the entries that they add. */
  ServiceTags next(ServiceTags present, @Nullable RecordExchange exchange) {
    TagPlan next = plan(present, exchange);
    hasNewSettings = false;
    tags.set(next);
    return next.tags();
  }

  /** Returns the nanoseconds until the result of {@link #plan} may change through time alone. */
  long planIn() {
    long now = nanoTime.getAsLong();
    long next = WorkerThread.NEVER;
    for (Registration one : registrations.effective()) {
      long wait = announcedIn(one);
      next = Math.min(next, Math.min(one.checks.holdDownRemaining(now), wait > 0 ? wait : next));
    }
    return next;
  }

  /**
   * Builds the entries of this node's service record, for all services whether or not they are in
   * the tags.
   *
   * @param tagPlan the latest tag plan, which the Serf agent may not have yet
   * @param states the states of the registered services; a pending service is not added until it
   *     has a result
   * @param exchange provides the previous record
   */
  private SortedMap<String, RecordedService> recorded(
      StateReport report,
      TagPlan tagPlan,
      Map<Registration, TagPlan.State> states,
      RecordExchange exchange) {
    Map<String, ServiceRegistration> inTags = new HashMap<>();
    List<ServiceRegistration> announced = tagPlan.tags().node().services();
    for (ServiceRegistration one : announced) {
      ManagedTags.entries(one).forEach(entry -> inTags.putIfAbsent(entry, one));
    }
    Map<String, List<Registration>> registered =
        new LinkedHashMap<>(); // Several registrations can share an endpoint.
    Set<Registration> guests = registrations.guests();
    InetAddress address = exchange.address();
    Predicate<Registration> isShadowed = tags.shadowed();
    states.forEach(
        (service, state) -> {
          if (guests.contains(service) && service.service.port() > 0) {
            return;
          }
          ServiceRegistration found = inTags.get(service.endpoint());
          boolean hasProduct = !service.resolved().product().isEmpty();
          if (found != null || (hasProduct && state != TagPlan.State.PENDING)) {
            registered
                .computeIfAbsent(
                    found == null ? service.endpoint() : found.toString(),
                    place -> new ArrayList<>())
                .add(service);
          }
        });
    SortedMap<String, RecordedService> services = new TreeMap<>();
    Set<String> own = tags.ownOrWithdrawn();
    own.addAll(tagPlan.own().services());
    for (ServiceRegistration one : announced) {
      boolean isRemoved = ManagedTags.entries(one).stream().anyMatch(own::contains);
      if (!registered.containsKey(one.toString()) && !isRemoved) {
        services.put(one.toString(), recorded(report, one));
      }
    }
    Set<String> excluded = excluded(states);
    registered.forEach(
        (place, all) -> {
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
                  .reduce(Announcer::mergeMetadata)
                  .orElse(InstanceMetadata.NONE);
          boolean hasNotWorked =
              found == null
                  || found.starting()
                  || tagPlan.own().starting().contains(worst.endpoint());
          boolean isDrainedAndHealthy =
              drains.of(worst).isPresent()
                  && worst.checks.worst().compareTo(HealthStatus.WARNING) <= 0;
          boolean isStarting =
              (exchange.isStarting(place) && hasNotWorked && !isDrainedAndHealthy)
                  || isNew
                  || excluded.contains(worst.endpoint());
          List<Registration> listed =
              all.stream().filter(one -> !guests.contains(one) && !isShadowed.test(one)).toList();
          boolean isInMaintenance =
              isDown
                  && (listed.contains(worst)
                      ? drains.isInMaintenance(worst)
                      : drains.isInMaintenance(worst.inCatalog(), Owner.OPERATOR));
          Listing listing = new Listing(entries(report, listed, states), isInMaintenance);
          CheckProfile profile =
              CheckProfiles.of(
                  listed.stream().map(one -> one.service).toList(),
                  isDown && listed.contains(worst) && isStandby(worst, report));
          RecordedService service =
              recorded(
                  report.state(worst),
                  isDown,
                  isStarting,
                  found != null,
                  metadata.with(listing).with(profile));
          services.put(
              place, worst.isWithoutToken() ? service.of("user " + worst.owner().user()) : service);
        });
    return services;
  }

  /** Returns the entries of Consul's catalog for the registrations at one address. */
  private List<Listing.Entry> entries(
      StateReport report, List<Registration> listed, Map<Registration, TagPlan.State> states) {
    if (listed.stream().allMatch(one -> one.service.hasDerivedId())) {
      return List.of();
    } else if (listed.size() == 1) {
      return List.of(entry(report, listed.get(0), /* hasLabels= */ false));
    }
    return listed.stream()
        .map(
            one ->
                withState(
                    entry(report, one, /* hasLabels= */ true),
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
    checks.replaceAll(
        check ->
            isInRotation
                ? check.isCritical() ? check.with(Listing.Check.PASSING, "") : check
                : check.isOfNode() ? check : check.with(Listing.Check.CRITICAL, reason));
    return new Listing.Entry(
        entry.id(), entry.name(), entry.hasAddress(), checks, entry.unused(), entry.labels());
  }

  /** Builds the record entry for a service that is only in the tags and has no registration. */
  private RecordedService recorded(StateReport report, ServiceRegistration service) {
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
  private Listing.Entry entry(StateReport report, Registration one, boolean hasLabels) {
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
  public static InstanceMetadata mergeMetadata(InstanceMetadata one, InstanceMetadata other) {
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
