package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.ServiceDetails;
import io.github.serfhandler.service.replication.RecordLimits;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The space that a set of services needs in the node's service record. Immutable.
 *
 * <p>The size is computed from the definitions alone, so whether a service is accepted does not
 * depend on its health. It excludes reasons and check output, which are dropped first when the
 * record is full.
 *
 * @param instances the number of distinct combinations of name, address and port
 * @param mostIds the largest number of service IDs that share one instance
 */
record RecordUsage(int instances, int mostIds, long bytes) {
  /** Bytes for each instance, for the fields that the node adds to a definition. */
  private static final int RESERVE = 32;

  /**
   * The bytes that one registration needs. Immutable.
   *
   * @param alone the size if no other ID has the same address
   * @param shared the size if the address is shared, in which case the tags and metadata appear
   *     twice
   * @param checks for a node pseudo-service, the size of its checks, which are repeated for each
   *     service ID
   */
  record Size(int alone, int shared, int checks) {
    static Size of(LocalService service) {
      List<Listing.Check> checks = service.checks().stream().map(Size::listed).toList();
      InstanceMetadata metadata = service.metadata();
      int alone = bytes(service, checks, ServiceMetadata.NONE);
      return new Size(
          service.hasDerivedId() ? RecordLimits.size("", metadata) : alone,
          bytes(service, checks, metadata.labels()),
          service.isNode() ? alone - bytes(service, List.of(), ServiceMetadata.NONE) : 0);
    }

    private static Listing.Check listed(CheckSpec check) {
      String notes = SafeText.shorten(check.options().notes(), Listing.MAX_NOTE);
      return new CheckState(check, LocalService.NODE, HealthStatus.CRITICAL, "", Instant.EPOCH, "")
          .listed(notes, "");
    }

    private static int bytes(
        LocalService service, List<Listing.Check> checks, ServiceMetadata labels) {
      ServiceDetails details = service.details();
      Listing.Entry entry =
          new Listing.Entry(
              service.id(),
              details.name(),
              !details.address().isEmpty(),
              checks,
              details.unused(),
              labels);
      return RecordLimits.size("", service.metadata().with(new Listing(List.of(entry), false)));
    }
  }

  /**
   * Adds up the usage of registrations.
   *
   * @param all the services and the entries with the checks of the node
   * @param inTags the instances that only the configuration of the Serf agent names
   */
  static RecordUsage of(List<Registration> all, Collection<String> inTags) {
    List<Registration> nodes = all.stream().filter(one -> one.isNode).toList();
    List<Registration> services = Registrations.effective(all);
    Map<String, Integer> ids = new HashMap<>();
    services.forEach(one -> ids.merge(one.endpoint(), 1, Integer::sum));
    long bytes = 0;
    for (Registration one : services) {
      boolean isShared = ids.getOrDefault(one.endpoint(), 0) > 1;
      bytes += one.endpoint().length() + RESERVE;
      bytes += isShared ? one.size().shared() : one.size().alone();
      for (Registration node : nodes) {
        boolean isListed = !one.service.hasDerivedId() && node.owner().mayChange(one.owner());
        bytes += isListed ? node.size().checks() : 0;
      }
    }
    for (String endpoint : inTags) {
      if (ids.putIfAbsent(endpoint, 1) == null) {
        bytes += RecordLimits.size(endpoint, InstanceMetadata.NONE);
      }
    }
    return new RecordUsage(ids.size(), ids.values().stream().reduce(0, Math::max), bytes);
  }

  /** Returns whether the size exceeds its limit and is larger than before. */
  boolean isTooLarge(RecordUsage before) {
    return bytes > Math.max(RecordLimits.MAX_BYTES, before.bytes);
  }

  /**
   * Returns the limit that a change would exceed, with the remedy; empty if the change fits. A node
   * that already exceeds a limit accepts changes that do not make it worse.
   */
  Optional<String> excess(RecordUsage before) {
    if (instances > Math.max(RecordLimits.MAX_INSTANCES, before.instances)) {
      return Optional.of(
          "this node would have %d service instances, but the limit is %d; remove some, or move them to another node"
              .formatted(instances, RecordLimits.MAX_INSTANCES));
    } else if (mostIds > Math.max(Listing.MAX_ENTRIES, before.mostIds)) {
      return Optional.of(
          "%d service IDs would share one name and port, but the limit is %d; remove some"
              .formatted(mostIds, Listing.MAX_ENTRIES));
    } else if (isTooLarge(before)) {
      return Optional.of(
          "the services of this node would need %d bytes with their tags, metadata and checks, but the limit is %d; shorten those, or remove some services"
              .formatted(bytes, RecordLimits.MAX_BYTES));
    }
    return Optional.empty();
  }
}
