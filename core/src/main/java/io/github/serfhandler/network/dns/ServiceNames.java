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
 * The services of a product, by what stands before {@code service.PRODUCT.DOMAIN} in a name: {@code
 * web}, {@code TAG.web}, {@code _web._tcp} or {@code _web._TAG} (RFC 2782), in any case. Not
 * thread-safe while services are added.
 *
 * <p>The records of a service are made when somebody asks for it: each change in the cluster brings
 * a new zone, and all questions wait while that is made.
 *
 * <p>There is no table of all tags, as thousands of instances may have dozens each. A question with
 * a tag goes through the lists of tags of its service; most instances have the same list. Services
 * and tags may have dots; where a name can be read in two ways, the longer name of a service
 * counts.
 */
final class ServiceNames {
  /**
   * The records of one instance. Immutable.
   *
   * @param tags what its names may begin with
   * @param srv null if it has no port, unlike other instances
   * @param hasLoad whether clients should use it, which only SRV records can tell
   */
  record Entry(
      List<String> tags, DnsZone.Data address, DnsZone.@Nullable Data srv, boolean hasLoad) {}

  /**
   * The records of a service.
   *
   * @param tagged those of its instances with tags, by their list of tags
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

  /** A service whose records are made for the first question. Thread-safe. */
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

  /** By their names in lower case. */
  private final Map<String, Service> services = new HashMap<>();

  /**
   * Adds a service.
   *
   * @param instances called once at most, on the thread of the first question for the service
   */
  void add(String service, Supplier<List<Entry>> instances) {
    services.merge(
        service.toLowerCase(Locale.ROOT),
        new Service(() -> Records.of(instances.get())),
        Service::with);
  }

  /** Returns both together, for products whose names differ only in case. */
  ServiceNames with(ServiceNames other) {
    ServiceNames both = new ServiceNames();
    both.services.putAll(services);
    other.services.forEach((name, service) -> both.services.merge(name, service, Service::with));
    return both;
  }

  private Records of(String name) {
    Service service = services.get(name);
    return service == null ? Records.NONE : service.records();
  }

  private static List<DnsZone.Data> joined(List<DnsZone.Data> first, List<DnsZone.Data> second) {
    return joined(List.of(first, second));
  }

  /** Returns all records, each once. */
  private static List<DnsZone.Data> joined(List<List<DnsZone.Data>> lists) {
    Set<DnsZone.Data> all = new LinkedHashSet<>();
    lists.forEach(all::addAll);
    return List.copyOf(all);
  }

  /**
   * Returns the addresses of the instances, each once, then their SRV records. An instance without
   * load has an address only if all are without.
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
      boolean isTcp = tag.equals("tcp"); // Not a tag, also if an instance has it, as in Consul.
      found = isTcp ? List.of() : find(service, tag);
      if (isTcp || (found.isEmpty() && tag.equals("udp"))) {
        found = of(service).all();
      }
      dot = lower.indexOf("._", dot + 1);
    }
    return found;
  }

  private List<DnsZone.Data> find(String service, String tag) {
    List<List<DnsZone.Data>> found = new ArrayList<>();
    of(service)
        .tagged()
        .forEach(
            (tags, instances) -> {
              if (hasTag(tags, tag, /* whole= */ true)) {
                found.add(instances);
              }
            });
    return found.size() == 1 ? found.get(0) : joined(found);
  }

  /**
   * Returns whether a name without records may have names below it (RFC 8020). Some resolvers ask
   * for these first (RFC 9156): for {@code _tcp}, or for {@code b.web} if a tag is {@code a.b}.
   */
  boolean isPart(String name) {
    String lower = name.toLowerCase(Locale.ROOT);
    int last = lower.lastIndexOf('.');
    if (lower.startsWith("_", last + 1) && (last < 0 || !lower.startsWith("_"))) {
      return true;
    }
    String end = "." + lower;
    boolean isPart = services.keySet().stream().anyMatch(service -> service.endsWith(end));
    for (int dot = lower.indexOf('.'); dot >= 0 && !isPart; dot = lower.indexOf('.', dot + 1)) {
      String tag = end.substring(0, dot + 1);
      isPart =
          of(lower.substring(dot + 1)).tagged().keySet().stream()
              .anyMatch(tags -> hasTag(tags, tag, /* whole= */ false));
    }
    return isPart;
  }

  /** Returns whether a text is one of the tags, or the end of a longer one. */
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
