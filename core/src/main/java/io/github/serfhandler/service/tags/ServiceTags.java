package io.github.serfhandler.service.tags;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The Serf tags of a node, with operations on the services that they describe. The tags are parsed
 * by the catalog, so they have the same meaning here as everywhere else. Immutable.
 *
 * @param all all tags of the node
 */
public record ServiceTags(Map<String, String> all) {
  /** The tag with the services in short form. */
  public static final String SVC = "svc";

  /** The tag with the products of the node. */
  public static final String PRODUCTS = "products";

  /** The tag with the services that are out of service. */
  public static final String DOWN = "down";

  /**
   * The tag with those services in {@link #DOWN} that are excluded from fail-open, for example
   * because they have not been healthy since they registered.
   */
  public static final String STARTING = "starting";

  public ServiceTags {
    all = Map.copyOf(all);
  }

  /** Returns the node as the catalog sees it. */
  public Node node() {
    return read(all);
  }

  /** Returns the services that the tag {@code svc} describes. */
  public List<ServiceRegistration> inShortForm() {
    return read(with(PRODUCTS, "").all).services();
  }

  /**
   * Returns the service of an entry of {@code svc}.
   *
   * @throws IllegalArgumentException if the catalog would ignore the entry
   */
  public static ServiceRegistration parse(String entry) {
    Node alone = read(Map.of(SVC, entry));
    if (alone.services().size() != 1) {
      String reason = alone.problems().isEmpty() ? "no service" : alone.problems().get(0).reason();
      throw new IllegalArgumentException(
          SafeText.quote(entry) + ": " + reason + "; use a value such as shop/web:8080");
    }
    return alone.services().get(0);
  }

  /**
   * Adds a service unless it exists, and its product to those of the node.
   *
   * @throws IllegalArgumentException if the catalog would ignore the entry
   */
  public ServiceTags add(String entry) {
    ServiceRegistration added = parse(entry);
    Node node = node();
    ServiceTags result = this;
    if (!entries(SVC).contains(added.toString())
        && node.services().stream().noneMatch(one -> one.toString().equals(added.toString()))) {
      result = result.append(SVC, ",", added.toString());
    }
    return node.products().contains(added.product())
        ? result
        : result.append(PRODUCTS, ":", added.product());
  }

  /**
   * Removes a service from the tag {@code svc}; an entry without a port removes all its ports. The
   * product and services described by other tags are kept.
   */
  public ServiceTags remove(String entry) {
    String wanted = normalized(entry);
    return removeIf(SVC, part -> matches(part, wanted));
  }

  /**
   * Removes the entries that match a filter from a tag that lists services. The filter receives
   * normalized entries. A trailing comma in {@code svc} tells other nodes that the services were
   * removed on purpose, as opposed to a restart of the Serf agent, which resets the list to its
   * configuration.
   */
  ServiceTags removeIf(String tag, Predicate<String> filter) {
    List<String> kept = new ArrayList<>(parts(tag));
    return kept.removeIf(part -> filter.test(normalized(part)))
        ? with(tag, String.join(",", kept) + (tag.equals(SVC) ? Node.ENDED : ""))
        : this;
  }

  /** Returns the services that match an entry; an entry without a port matches all ports. */
  public List<ServiceRegistration> services(String entry) {
    String wanted = normalized(entry);
    return node().services().stream().filter(one -> matches(one.toString(), wanted)).toList();
  }

  /** Returns the normalized entries of the services that are not {@link #DOWN down}. */
  public Set<String> inRotation() {
    return node().services().stream()
        .filter(service -> !service.down())
        .map(ServiceRegistration::toString)
        .collect(Collectors.toSet());
  }

  /** Returns the entries of {@code svc} that the other tags do not have. */
  public List<String> entriesWithout(ServiceTags other) {
    List<String> entries = new ArrayList<>(entries(SVC));
    entries.removeAll(other.entries(SVC));
    return entries;
  }

  /** Returns the entries of {@code svc} for the service of this entry, whatever their ports. */
  public List<String> entriesOf(String entry) {
    return entries(SVC).stream()
        .filter(text -> withoutPort(text).equals(withoutPort(entry)))
        .toList();
  }

  /** Returns advice on how to make the tags shorter. */
  public String spaceRemedy() {
    List<ServiceRegistration> longForm = new ArrayList<>(node().services());
    longForm.removeAll(inShortForm());
    return longForm.isEmpty()
        ? "remove unused tags, or use shorter names"
        : "replace the tags %s... by svc=%s"
            .formatted(
                longTag(longForm.get(0)),
                longForm.stream().map(Object::toString).collect(Collectors.joining(",")));
  }

  /** Returns the tag that describes a service in long form. */
  public static String longTag(ServiceRegistration service) {
    return service.product() + "." + service.service() + ".service_port";
  }

  /** Returns the entries of a tag that lists services, in normalized form. */
  public List<String> entries(String tag) {
    return parts(tag).stream().map(ServiceTags::normalized).toList();
  }

  /** Returns the entries of a tag that lists services, without normalizing them. */
  private List<String> parts(String tag) {
    return ServiceRegistration.entries(all.getOrDefault(tag, ""));
  }

  /** Returns an entry in the catalog's notation. An invalid entry is returned unchanged. */
  private static String normalized(String entry) {
    List<ServiceRegistration> services = read(Map.of(SVC, entry.strip())).services();
    return services.size() == 1 ? services.get(0).toString() : entry.strip();
  }

  /** Returns the product and the name of an entry: {@code shop/web}. */
  public static String withoutPort(String entry) {
    return entry.split(":", 2)[0];
  }

  ServiceTags append(String tag, String separator, String text) {
    String old = all.getOrDefault(tag, "");
    String kept = old.endsWith(separator) ? old.substring(0, old.length() - 1) : old;
    return with(tag, kept.isEmpty() ? text : kept + separator + text);
  }

  /** Returns a copy with one tag changed. An empty value removes the tag. */
  public ServiceTags with(String tag, String value) {
    Map<String, String> tags = new HashMap<>(all);
    if (value.isEmpty()) {
      tags.remove(tag);
    } else {
      tags.put(tag, value);
    }
    return new ServiceTags(tags);
  }

  private static Node read(Map<String, String> tags) {
    InetAddress any = InetAddress.getLoopbackAddress();
    Member member = new Member("this node", any, 0, tags, MemberStatus.ALIVE);
    return Catalog.of(List.of(member)).nodes().get(0);
  }

  /** Returns whether an instance matches a service name that was given with or without a port. */
  public static boolean matches(String instance, String named) {
    return instance.equals(named) || withoutPort(instance).equals(named);
  }
}
