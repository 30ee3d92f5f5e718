package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.replication.LocalRecord;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.service.tags.ManagedTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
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
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether each local service is announced, and whether it is in rotation. Used under the
 * lock of {@link LocalServices}.
 *
 * <p>{@link #stateOf} lists all criteria in order of precedence. The result goes through {@link
 * RecordBuilder} into the service record, which other nodes receive immediately, and into a {@link
 * TagPlan}, which includes only what fits into the Serf tags. {@link ServiceMonitor} applies the
 * tags, subject to its rate limit.
 */
final class Announcer {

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

  /**
   * How long a new service stays out of the tags while some nodes read only the tags. They could
   * otherwise mistake a new replica for a primary until its metadata arrives as configuration.
   */
  private static final long METADATA_NANOS = Duration.ofSeconds(1).toNanos();

  /**
   * The pause between urgent updates of the service record on a large node, as a multiple of their
   * duration. Without it, each of many simultaneous failures would cause a pass over all services,
   * and the other checks would wait for the lock.
   */
  private static final int URGENT_PAUSE_FACTOR = 4;

  private final Registrations registrations;
  private final Drains drains;
  private final AnnouncedTags tags;
  private final LongSupplier nanoTime;
  private final PassLimiter recordPasses;

  final FailOpenPolicy failOpen;

  /** The most recent tag plan. */
  private TagPlan plan = new TagPlan(new ServiceTags(Map.of()), ManagedTags.NONE, Set.of(), "");

  /** When the service record was last computed; null if something has changed since. */
  private @Nullable Long recordedAt;

  /** Whether the next update of the service record must not be postponed. */
  private boolean isUrgent;

  /** The earliest time of the next urgent update. */
  private long nextUrgent;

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

  /** The address of this node; null while it is unknown. */
  volatile @Nullable InetAddress address;

  /**
   * Tags of other subsystems that are added if they are missing; see {@link
   * LocalServices#setOtherTags}.
   */
  volatile Map<String, String> otherTags = Map.of();

  Announcer(Registrations registrations, Drains drains, AnnouncedTags tags, LongSupplier nanoTime) {

    this.registrations = registrations;
    this.drains = drains;
    this.tags = tags;

    this.nanoTime = nanoTime;
    this.nextUrgent = nanoTime.getAsLong();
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

  /** Returns the state to announce for a service. Pending leaves the announced state unchanged. */
  private TagPlan.State stateOf(
      Registration one, StateReport report, Predicate<Registration> isShadowed) {
    HealthStatus status = one.checks.worst();
    if (status == HealthStatus.PENDING) {
      return TagPlan.State.PENDING;
    }
    boolean fails = status == HealthStatus.CRITICAL;
    boolean isOut = isOut(one, report);
    boolean isExpected = isOut || (fails && report.isActiveInAnotherRole(one));
    boolean isFlapping = one.checks.updateHoldDown(isExpected, fails, report.now());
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
   * Returns the endpoints that are excluded from fail-open while they are down. If several IDs
   * share a port, the one that failed last decides. An entry for workers without a port is excluded
   * only if all of them are.
   */
  private Set<String> excluded(Map<Registration, TagPlan.State> states) {
    Set<Registration> guests = registrations.guests();
    Set<String> endpoints = new HashSet<>();
    SharedAddress.byEndpoint(states, guests, drains::isInMaintenance)
        .forEach((endpoint, address) -> {
          Registration last = address.representative();
          List<Registration> deciding =
              (last.service.port() == 0 ? address.all() : List.of(last))
                  .stream()
                      .filter(one -> states.get(one) != TagPlan.State.PENDING)
                      .filter(one -> !guests.contains(one))
                      .toList();
          if (!deciding.isEmpty() && deciding.stream().allMatch(failOpen::isExcluded)) {
            endpoints.add(endpoint);
          }
        });
    return endpoints;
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

  /** Returns the nanoseconds that a new service must still wait for its metadata. */
  private long announcedIn(Registration service) {
    Long from = service.announcedFrom;
    return from == null ? 0 : Math.max(0, from - nanoTime.getAsLong());
  }

  /** Returns the healthy services that have disappeared from this node's tags. */
  List<ServiceRegistration> missingIn(ServiceTags present) {
    if (tags.own().areIn(present)) {
      return List.of();
    }
    StateReport report = report();
    List<String> found = present.entries(ServiceTags.SVC);
    return registrations.effective().stream()
        .filter(one ->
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
  void newSettings(boolean isReplicated) {
    boolean hasRecordTag = withdrawsRecord || plan.tags().all().containsKey(Node.RECORD);
    withdrawsRecord = hasRecordTag && !isReplicated;
    hasNewSettings = true;
  }

  /**
   * Updates this node's service record, which other nodes receive immediately. This works even
   * while the thread that sets the tags is waiting for the Serf agent.
   *
   * @param record null if services are announced only through the tags
   * @return the nanoseconds for which the update is postponed, to combine it with further changes
   */
  long record(@Nullable LocalRecord record) {
    // Until the first plan, the services that others have put in the tags are unknown.
    boolean isPlanned = !plan.tags().all().isEmpty();
    long now = nanoTime.getAsLong();
    boolean isCurrent = recordedAt != null && now - recordedAt < RECORD_CACHE_NANOS;
    if (record == null || !record.exists() || !isPlanned || isCurrent) {
      return 0;
    }
    long wait = isUrgent ? nextUrgent - now : recordPasses.remaining();
    if (wait > 0) {
      return wait;
    }
    recordPasses.begin();
    recordedAt = now;
    StateReport report = report();
    String hash = update(record, report, plan, states(report));
    hasRecordChanged |= !hash.equals(recordHash);
    recordHash = hash;
    if (isUrgent && registrations.index().size() >= PassLimiter.MIN_SERVICES) {
      long end = nanoTime.getAsLong();
      nextUrgent = end + URGENT_PAUSE_FACTOR * (end - now);
    }
    isUrgent = false;
    if (recordPasses.remaining() == 0) { // Urgent updates must not add up to a long delay.
      recordPasses.end(registrations.index().size());
    }
    return 0;
  }

  /** Returns whether the service record has changed since the last call. */
  boolean hasRecordChanged(@Nullable LocalRecord record) {
    long unused = record(record); // The passage of time alone may have changed a state.
    boolean had = hasRecordChanged;
    hasRecordChanged = false;
    return had;
  }

  /**
   * Computes the tags that the node should have, and updates the service record with all services.
   */
  TagPlan plan(ServiceTags actual, @Nullable LocalRecord record, boolean hasLegacyNodes) {
    ServiceTags present = withOtherTags(actual);
    StateReport report = report();
    Map<Registration, TagPlan.State> states = states(report);
    boolean usesRecord = record != null && record.isEnabled() && !hasLegacyNodes;
    List<TagPlan.Candidate> services = new ArrayList<>();
    Map<String, SharedAddress> addresses =
        SharedAddress.byEndpoint(states, registrations.guests(), drains::isInMaintenance);
    states.forEach((one, own) -> {
      SharedAddress address = addresses.get(one.endpoint());
      TagPlan.State state =
          address != null && address.isShared() && address.all().contains(one)
              ? address.state()
              : own;
      if (one.announcedFrom == null && state != TagPlan.State.PENDING) {
        one.announcedFrom = report.now() + (hasLegacyNodes && !tags.have(one) ? METADATA_NANOS : 0);
      }
      services.add(
          new TagPlan.Candidate(
              one.resolved(),
              announcedIn(one) > 0 || (usesRecord && tags.isWithheld(one, present))
                  ? TagPlan.State.PENDING
                  : state,
              !one.isWithoutToken()));
    });
    Set<String> out = new HashSet<>(drains.now().of(Owner.OPERATOR).entries());
    if (out.remove(LocalServices.SHUTDOWN) || report.nodeFailure(Owner.OPERATOR).isPresent()) {
      out.add(LocalServices.ALL);
    }
    Set<String> starting = new HashSet<>(tags.own().starting());
    starting.addAll(excluded(states));
    ManagedTags own = tags.own().withStarting(starting);
    TagPlan next = null;
    if (record != null) {
      TagPlan planned =
          TagPlan.of(
              present.with(Node.RECORD, NodeRecords.ANY_HASH),
              own,
              services,
              out,
              /* hasRecord= */ true,
              hasNewSettings,
              hasLegacyNodes ? 0 : SPARE_TAG_BYTES);
      String hash = update(record, report, planned, states);
      next = hash.isEmpty() ? null : planned.withRecord(hash);
    }
    if (next == null) {
      withdrawsRecord &= present.all().containsKey(Node.RECORD);
      ServiceTags found =
          record == null && !withdrawsRecord ? present : present.with(Node.RECORD, "");
      next =
          TagPlan.of(
              found, own, services, out, /* hasRecord= */ false, hasNewSettings, /* spare= */ 0);
    }
    if (!next.problem().isEmpty() && !next.problem().equals(plan.problem())) {
      registrations.effects.log(Level.WARNING, next.problem());
    }
    plan = next;
    // If the tags are unchanged, no product had to be removed.
    hasNewSettings &= !next.tags().equals(present);
    return next;
  }

  private ServiceTags withOtherTags(ServiceTags actual) {
    Map<String, String> all = new HashMap<>(otherTags);
    all.putAll(actual.all());
    return all.size() == actual.all().size() || Node.encodedSize(all) > Node.MAX_TAG_BYTES
        ? actual
        : new ServiceTags(all);
  }

  /** Builds and stores the service record, and returns its hash. */
  private String update(
      LocalRecord record,
      StateReport report,
      TagPlan tagPlan,
      Map<Registration, TagPlan.State> states) {
    RecordBuilder builder =
        new RecordBuilder(registrations, drains, tags, report, states, excluded(states));
    return record.update(
        builder.build(tagPlan, address, record::isStarting),
        Node.encodedSize(tagPlan.tags().all()) <= Node.MAX_TAG_BYTES,
        registrations.effects::add);
  }

  /** Returns the tags to set now, after saving the entries that they add. */
  ServiceTags next(ServiceTags present, @Nullable LocalRecord record, boolean hasLegacyNodes) {
    tags.finish(/* isConfirmed= */ false); // An update from before a reload may still hang.
    TagPlan next = plan(present, record, hasLegacyNodes);
    hasNewSettings = false;
    tags.set(present, next);
    return next.tags();
  }

  /** Returns the nanoseconds until the result of {@link #plan} may change through time alone. */
  long planIn() {
    long now = nanoTime.getAsLong();
    long next = WorkerThread.NEVER;
    for (Registration one : registrations.effective()) {
      next = Math.min(next, one.checks.holdDownRemaining(now));
      for (long wait : new long[] {announcedIn(one), one.checks.startRemaining(now)}) {
        next = wait > 0 ? Math.min(next, wait) : next;
      }
    }
    return next;
  }
}
