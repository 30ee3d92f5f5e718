package io.github.serfhandler.network.dns;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.NameRules;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Looks up the DNS records of a product's services by the labels that precede {@code
 * service.PRODUCT.DOMAIN}: {@code web}, {@code TAG.web}, {@code _web._tcp} or {@code _web._TAG}
 * (RFC 2782). Lookups are case-insensitive. Not thread-safe while services are being added.
 *
 * <p>The records of a service are built on its first query, because every change in the cluster
 * creates a new zone and all queries wait while it is built.
 *
 * <p>There is no index of tags, because thousands of instances may have dozens each. A query with a
 * tag scans the distinct tag lists of its service, and most instances share one list. Service names
 * and tags may contain dots; if a name is ambiguous, the longer service name takes precedence.
 */
final class ServiceNames {
  /**
   * The records of one instance. Immutable.
   *
   * @param tags the tags that may prefix the service name in a query
   * @param srv the SRV record; null if this instance has no port although other instances do
   * @param hasLoad whether the instance's weight is above 0, which only an SRV record can express
   */
  record Entry(
      List<String> tags, DnsZone.Data address, DnsZone.@Nullable Data srv, boolean hasLoad) {}

  /**
   * The records of a service.
   *
   * @param tagged the records of the instances that have tags, grouped by tag list
   */
  private record Records(List<DnsZone.Data> all, Map<List<String>, List<DnsZone.Data>> tagged) {
    static final Records NONE = new Records(List.of(), Map.of());

    static Records of(List<Entry> instances) {
      Map<List<String>, List<Entry>> byTags = new LinkedHashMap<>();
      for (Entry entry : instances) {
        byTags.computeIfAbsent(entry.tags(), tags -> new ArrayList<>()).add(entry);
      }
      byTags.remove(List.of());
      Map<List<String>, List<DnsZone.Data>> tagged = new LinkedHashMap<>();
      byTags.forEach((tags, entries) -> tagged.put(tags, records(entries)));
      return new Records(records(instances), tagged);
    }

    Records with(Records other) {
      Map<List<String>, List<DnsZone.Data>> both = new LinkedHashMap<>(tagged);
      other.tagged.forEach((tags, list) -> both.merge(tags, list, ServiceNames::joined));
      return new Records(joined(all, other.all), both);
    }
  }

  /** A service whose records are built on the first query. Thread-safe. */
  private static final class Service {
    private final Supplier<Records> maker;

    @GuardedBy("this")
    private @Nullable Records made;

    Service(Supplier<Records> maker) {
      this.maker = maker;
    }

    synchronized Records records() {
      if (made == null) {
        made = maker.get();
      }
      return made;
    }

    Service with(Service other) {
      return new Service(() -> records().with(other.records()));
    }
  }

  /** The services by lower-case name. */
  private final Map<String, Service> services = new HashMap<>();

  /** The services with a zone preference, with the instances of all zones. */
  private final Map<String, Service> allZones = new HashMap<>();

  /**
   * Adds a service.
   *
   * @param instances called at most once, on the thread of the first query for the service
   */
  void add(String service, Supplier<List<Entry>> instances) {
    addTo(services, service, instances);
  }

  /** Adds the instances to search for a tag that no preferred instance has. */
  void addAllZones(String service, Supplier<List<Entry>> instances) {
    addTo(allZones, service, instances);
  }

  private static void addTo(
      Map<String, Service> all, String service, Supplier<List<Entry>> instances) {
    all.merge(
        service.toLowerCase(Locale.ROOT),
        new Service(() -> Records.of(instances.get())),
        Service::with);
  }

  /** Merges the services of two products whose names differ only in case. */
  ServiceNames with(ServiceNames other) {
    ServiceNames both = new ServiceNames();
    both.allZones.putAll(allZones);
    other.allZones.forEach((name, service) -> both.allZones.merge(name, service, Service::with));
    both.services.putAll(services);
    other.services.forEach((name, service) -> both.services.merge(name, service, Service::with));
    return both;
  }

  private Records of(String name) {
    Service service = services.get(name);
    return service == null ? Records.NONE : service.records();
  }

  private Records ofAllZones(String name) {
    Service service = allZones.get(name);
    return service == null ? of(name) : service.records();
  }

  private static List<DnsZone.Data> joined(List<DnsZone.Data> first, List<DnsZone.Data> second) {
    return joined(List.of(first, second));
  }

  /** Concatenates lists of records and removes duplicates. */
  private static List<DnsZone.Data> joined(List<List<DnsZone.Data>> lists) {
    Set<DnsZone.Data> all = new LinkedHashSet<>();
    lists.forEach(all::addAll);
    return List.copyOf(all);
  }

  /**
   * Returns the distinct address records of the instances, followed by their SRV records. An
   * instance with weight 0 gets an address record only if all instances have weight 0.
   */
  private static List<DnsZone.Data> records(List<Entry> instances) {
    Set<DnsZone.Data> found = new LinkedHashSet<>();
    boolean isIdle = instances.stream().noneMatch(Entry::hasLoad);
    for (Entry entry : instances) {
      if (isIdle || entry.hasLoad()) {
        found.add(entry.address());
      }
    }
    for (Entry entry : instances) {
      if (entry.srv() != null) {
        found.add(entry.srv());
      }
    }
    return List.copyOf(found);
  }

  /** Returns the records of a name; empty if it has none. */
  List<DnsZone.Data> find(String name) {
    String lower = name.toLowerCase(Locale.ROOT);
    List<DnsZone.Data> found = of(lower).all();
    for (int dot = lower.indexOf('.'); dot >= 0 && found.isEmpty(); ) {
      found = find(lower.substring(dot + 1), lower.substring(0, dot));
      dot = lower.indexOf('.', dot + 1);
    }
    found = found.isEmpty() ? findByProtocol(lower) : found;
    return found.isEmpty() ? of(NameRules.legalFor(lower)).all() : found;
  }

  /** Returns the records of a name in the form of RFC 2782; empty if it has none. */
  List<DnsZone.Data> findByProtocol(String name) {
    String lower = name.toLowerCase(Locale.ROOT);
    List<DnsZone.Data> found = List.of();
    for (int dot = lower.startsWith("_") ? lower.indexOf("._") : -1;
        dot >= 0 && found.isEmpty(); ) {
      String service = lower.substring(1, dot);
      String tag = lower.substring(dot + 2);
      // As in Consul, "tcp" is the protocol and not a tag, even if an instance has such a tag.
      boolean isTcp = tag.equals("tcp");
      found = isTcp ? List.of() : find(service, tag);
      if (isTcp || (found.isEmpty() && tag.equals("udp"))) {
        found = of(service).all();
      }
      dot = lower.indexOf("._", dot + 1);
    }
    return found;
  }

  private List<DnsZone.Data> find(String service, String tag) {
    List<DnsZone.Data> preferred = tagged(of(service), tag);
    return preferred.isEmpty() && allZones.containsKey(service)
        ? tagged(ofAllZones(service), tag)
        : preferred;
  }

  private static List<DnsZone.Data> tagged(Records service, String tag) {
    List<List<DnsZone.Data>> found = new ArrayList<>();
    service
        .tagged()
        .forEach((tags, instances) -> {
          if (hasTag(tags, tag, /* whole= */ true)) {
            found.add(instances);
          }
        });
    return found.size() == 1 ? found.get(0) : joined(found);
  }

  /**
   * Returns whether a name without records may be an empty non-terminal (RFC 8020). Resolvers that
   * use QNAME minimisation (RFC 9156) query such names first, for example {@code _tcp}, or {@code
   * b.web} for the tag {@code a.b}.
   */
  boolean isEmptyNonTerminal(String name) {
    String lower = name.toLowerCase(Locale.ROOT);
    int last = lower.lastIndexOf('.');
    if (lower.startsWith("_", last + 1) && (last < 0 || !lower.startsWith("_"))) {
      return true;
    }
    String end = "." + lower;
    boolean isEmptyNonTerminal =
        services.keySet().stream().anyMatch(service -> service.endsWith(end));
    for (int dot = lower.indexOf('.');
        dot >= 0 && !isEmptyNonTerminal;
        dot = lower.indexOf('.', dot + 1)) {
      String tag = end.substring(0, dot + 1);
      isEmptyNonTerminal =
          ofAllZones(lower.substring(dot + 1)).tagged().keySet().stream()
              .anyMatch(tags -> hasTag(tags, tag, /* whole= */ false));
    }
    return isEmptyNonTerminal;
  }

  /**
   * Returns whether a text equals one of the tags or, if {@code whole} is false, is a proper suffix
   * of one. Ignores case.
   */
  private static boolean hasTag(List<String> tags, String text, boolean whole) {
    for (String tag : tags) {
      int start = tag.length() - text.length();
      if ((whole ? start == 0 : start > 0)
          && tag.regionMatches(/* ignoreCase= */ true, start, text, 0, text.length())) {
        return true;
      }
    }
    return false;
  }
}
