package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The limits of a node's record. Other nodes, including those of released versions, reject the
 * whole record if it exceeds one of them. Stateless.
 */
public final class RecordLimits {
  /** The maximum number of instances. Service IDs that share an address are one instance. */
  public static final int MAX_INSTANCES = NodeRecord.MAX_SERVICES;

  /** The maximum size of all instances together, in bytes. */
  public static final int MAX_BYTES = NodeRecord.MAX_SIZE;

  /**
   * What the record of this node leaves out to stay within the limits. Immutable.
   *
   * @param instances the number of instances that are missing
   * @param reasons whether the reasons for failures and the output of checks are missing
   * @param metadata whether some instances lack their tags, metadata and IDs
   */
  public record Omitted(int instances, boolean reasons, boolean metadata) {
    /** A complete record. */
    public static final Omitted NOTHING = new Omitted(0, false, false);
  }

  private RecordLimits() {}

  /** Returns the bytes that an instance needs in any state, without the reason for that state. */
  public static int size(String endpoint, InstanceMetadata metadata) {
    RecordedService longest =
        new RecordedService(RecordedService.State.STARTING, true, "", 0, metadata);
    return (endpoint + longest.text()).getBytes(UTF_8).length;
  }

  /**
   * Returns at most {@link #MAX_INSTANCES} services. Those in the Serf tags come first, and those
   * of local users last.
   */
  static SortedMap<String, RecordedService> limited(SortedMap<String, RecordedService> services) {
    if (services.size() <= MAX_INSTANCES) {
      return services;
    }
    SortedMap<String, RecordedService> kept = new TreeMap<>();
    services.entrySet().stream()
        .sorted(
            Map.Entry.comparingByValue(
                Comparator.comparing((RecordedService one) -> !one.isInTags())
                    .thenComparing(one -> !one.share().isEmpty())))
        .limit(MAX_INSTANCES)
        .forEach(one -> kept.put(one.getKey(), one.getValue()));
    return kept;
  }

  /** Returns a service without the reason for its state and without the output of its checks. */
  static RecordedService withoutReasons(RecordedService service) {
    Listing listing = service.metadata().listing();
    List<Listing.Entry> entries =
        listing.entries().stream().map(RecordLimits::withoutOutput).toList();
    InstanceMetadata metadata =
        service.metadata().with(Listing.NONE).with(new Listing(entries, listing.isInMaintenance()));
    return new RecordedService(
        service.state(), service.isInTags(), "", 0, metadata, service.share());
  }

  private static Listing.Entry withoutOutput(Listing.Entry entry) {
    List<Listing.Check> checks =
        entry.checks().stream().map(check -> check.with(check.status(), "")).toList();
    return new Listing.Entry(
        entry.id(), entry.name(), entry.hasAddress(), checks, entry.unused(), entry.labels());
  }
}
