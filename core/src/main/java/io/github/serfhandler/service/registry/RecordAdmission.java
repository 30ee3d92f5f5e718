package io.github.serfhandler.service.registry;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.RegistrationFile.Entry;
import io.github.serfhandler.service.replication.RecordLimits;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Decides whether a registration or new settings fit into this node's service record together with
 * the services from all other sources. This class changes no state. Used under the lock of {@link
 * LocalServices}.
 */
record RecordAdmission(Registrations registrations, AnnouncedTags tags) {
  private static final int LARGE_CONTAINER_BYTES = 16 * 1024;

  /**
   * Returns the registrations that must be evicted so that a new one fits; usually none. The newest
   * registrations of the local user who uses the most space are evicted, so that no user can
   * monopolize the service record.
   *
   * @throws IllegalArgumentException if the service does not fit even then
   */
  List<Registration> admit(LocalService service, Owner by) {
    List<String> inTags = tags.unmanagedEntries();
    Registration added = candidate(service, by);
    if (fitsWithoutRemoval(added, inTags)) {
      return List.of();
    }
    RecordUsage before = RecordUsage.of(registrations.checked(), inTags);
    List<Registration> others = new ArrayList<>(registrations.checked());
    others.removeAll(registrations.replacedBy(service, by));
    List<Registration> leaving = new ArrayList<>();
    RecordUsage asked = usage(others, added, inTags);
    RecordUsage next = asked;
    while (next.excess(before).isPresent()) {
      Optional<Registration> newest =
          Registrations.newestOfHeaviestUser(
              others, by, RecordAdmission::bytes, bytes(List.of(added)));
      if (newest.isEmpty() || !next.isTooLarge(before)) {
        String name = service.isNode() ? "a check of the node" : SafeText.quote(service.id());
        throw new IllegalArgumentException(
            "cannot register %s: %s".formatted(name, asked.excess(before).orElseThrow()));
      }
      others.remove(newest.get());
      leaving.add(newest.get());
      next = usage(others, added, inTags);
    }
    return leaving;
  }

  /**
   * Returns whether a service fits even if it replaces nothing. This is the usual case, and needs
   * only the services at the same endpoint.
   */
  private boolean fitsWithoutRemoval(Registration added, List<String> inTags) {
    if (added.isNode) {
      return false;
    }
    RegistrationIndex index = registrations.index();
    RecordUsage atEndpoint = index.usageAt(added.endpoint(), List.of(added));
    long elsewhere = index.recordBytes() - index.usageAt(added.endpoint(), List.of()).bytes();
    RecordUsage upperBound =
        new RecordUsage(
            index.size() + inTags.size() + 1,
            atEndpoint.mostIds(),
            elsewhere + atEndpoint.bytes() + RecordUsage.of(List.of(), inTags).bytes());
    return upperBound.excess(new RecordUsage(0, 0, 0)).isEmpty();
  }

  /**
   * Requires that the services of one container fit. Containers are never evicted, so they must
   * leave a quarter of the record to other services. A large container must leave half of it, so
   * that ordinary containers still fit. A container that does not grow always fits.
   */
  void admitContainer(List<LocalService> wanted) {
    Set<String> ids = wanted.stream().map(LocalService::id).collect(Collectors.toSet());
    List<Registration> all =
        registrations.all().stream().filter(Registration::isContainer).toList();
    long others = bytes(all.stream().filter(one -> !ids.contains(one.id())).toList());
    long own = bytes(wanted.stream().map(one -> candidate(one, Owner.DOCKER)).toList());
    int limit = RecordLimits.MAX_BYTES / 4 * (own > LARGE_CONTAINER_BYTES ? 2 : 3);
    if (others + own > Math.max(limit, bytes(all))) {
      throw new IllegalArgumentException(
          "it needs %d bytes and the other containers use %d, but the limit is %d; shorten the labels, or register fewer ports"
              .formatted(own, others, limit));
    }
  }

  /** Returns why the services of new settings do not fit; empty if they do. */
  Optional<String> excess(List<LocalService> configured) {
    Set<String> ids = configured.stream().map(LocalService::id).collect(Collectors.toSet());
    List<Registration> next = new ArrayList<>(registrations.checked());
    next.removeIf(one -> one.service.configured() || ids.contains(one.id()));
    long registered = next.stream().filter(one -> !one.isNode).count();
    configured.forEach(service -> next.add(candidate(service, Owner.OPERATOR)));
    List<String> inTags = tags.unmanagedEntries();
    String sources =
        registered == 0
            ? ""
            : "with the %d services that are registered through the API, ".formatted(registered);
    return RecordUsage.of(next, inTags)
        .excess(RecordUsage.of(registrations.checked(), inTags))
        .map(excess -> sources + excess);
  }

  /**
   * Returns the problems of an incomplete service record. Admission control cannot always prevent
   * this, because any settings are accepted at startup, and down reasons and maintenance entries
   * also need space.
   */
  static List<Problem> problems(RecordLimits.Omitted omitted) {
    List<Problem> found = new ArrayList<>();
    if (omitted.instances() > 0) {
      found.add(
          Problem.critical(
                  ProblemCode.TOO_MANY_INSTANCES, "some services of this node are not announced")
              .because(
                  "it has %d service instances, but the limit is %d"
                      .formatted(
                          RecordLimits.MAX_INSTANCES + omitted.instances(),
                          RecordLimits.MAX_INSTANCES))
              .fix("remove some, or move them to another node"));
    }
    if (omitted.reasons()) {
      Problem problem =
          omitted.metadata()
              ? Problem.critical(
                  ProblemCode.METADATA_OMITTED,
                  "some services of this node are announced without tags and metadata")
              : Problem.warning(
                  ProblemCode.CHECK_REASONS_OMITTED,
                  "other nodes cannot see why this node's checks fail");
      found.add(
          problem
              .because("its services need more than " + RecordLimits.MAX_BYTES + " bytes")
              .fix("shorten their tags and metadata, or remove some services"));
    }
    return found;
  }

  private static RecordUsage usage(
      List<Registration> others, Registration added, List<String> inTags) {
    List<Registration> all = new ArrayList<>(others);
    all.add(added);
    return RecordUsage.of(all, inTags);
  }

  private static long bytes(List<Registration> all) {
    return all.stream().mapToLong(one -> one.size().alone()).sum();
  }

  private Registration candidate(LocalService service, Owner owner) {
    return new Registration(
        new Entry(service, owner),
        registrations.resolved(service),
        new ServiceChecks(Instant.EPOCH, null, /* isDamped= */ false));
  }
}
