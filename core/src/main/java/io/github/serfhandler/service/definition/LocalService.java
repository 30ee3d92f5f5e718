package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A service that this node runs. Immutable.
 *
 * @param id unique on this node
 * @param product its product; empty for the first product of the node
 * @param name its name, a legal one
 * @param port its port; 0 if it has none
 * @param addr its own address; null for the node's
 * @param tags labels for clients, as {@code traefik.enable=true}
 * @param meta values by name for clients
 * @param checks a service without checks always works
 * @param configured whether it comes from the settings, not from the API
 * @param details what else its application has registered
 */
public record LocalService(
    String id,
    String product,
    String name,
    int port,
    @Nullable InetAddress addr,
    List<String> tags,
    Map<String, String> meta,
    List<CheckSpec> checks,
    boolean configured,
    ServiceDetails details) {

  /** The ID of the entry with the checks of the node that clients of the API have registered. */
  public static final String NODE = "_node";

  /** The same for those of the settings. */
  public static final String CONFIGURED_NODE = "_node:settings";

  /** Before the user who has registered them; nobody for those of any local user. */
  private static final String NODE_OF = "_node@";

  public static final int MAX_ID = 255;
  private static final int MAX_CHECKS = 16;
  private static final int MAX_ENTRIES = 64;

  /** The longest tag, or name or value of the metadata, in characters. */
  public static final int MAX_ENTRY = 4096;

  /**
   * Checks the values.
   *
   * @throws IllegalArgumentException with one line that names the wrong value
   */
  public LocalService {
    tags = List.copyOf(tags);
    meta = Map.copyOf(meta);
    checks = List.copyOf(checks);
    requireText("the ID of the service", id, 1);
    if (!product.isEmpty()) {
      String unused = NameRules.requireLegal("product", product);
    }
    String ignored = NameRules.requireLegal("service", name);
    if (port < 0 || port > Addresses.MAX_PORT) {
      throw new IllegalArgumentException("the port of " + name + " is not from 1 to 65535");
    }
    if (addr != null && !Addresses.isUsable(addr)) {
      throw new IllegalArgumentException(
          "no client can connect to the address " + Addresses.text(addr) + " of " + name);
    }
    if (checks.size() > MAX_CHECKS) {
      throw new IllegalArgumentException(
          name
              + " has more than "
              + MAX_CHECKS
              + " checks; remove some, or register with ?replace-existing-checks");
    }
    if (tags.size() > MAX_ENTRIES || meta.size() > MAX_ENTRIES) {
      throw new IllegalArgumentException(
          name + " has more than " + MAX_ENTRIES + " tags or metadata entries; remove some");
    }
    for (String tag : tags) {
      requireShort(name, tag);
    }
    for (Map.Entry<String, String> entry : meta.entrySet()) {
      requireShort(name, entry.getKey());
      requireShort(name, entry.getValue());
    }
    if (new ServiceMetadata(tags, meta).isTooLong()) {
      throw new IllegalArgumentException(
          "the tags and metadata of %s have more than %d characters together; remove some"
              .formatted(name, ServiceMetadata.MAX_CHARACTERS));
    }
  }

  /** Creates a service without {@link ServiceDetails}. */
  public LocalService(
      String id,
      String product,
      String name,
      int port,
      @Nullable InetAddress addr,
      List<String> tags,
      Map<String, String> meta,
      List<CheckSpec> checks,
      boolean configured) {
    this(id, product, name, port, addr, tags, meta, checks, configured, ServiceDetails.NONE);
  }

  /**
   * Returns the checks of the node itself, in the place of a service that nobody announces. While
   * one of them fails, all services of the node are out of use that their owner may change. So each
   * owner has an entry of his own.
   */
  public static LocalService node(List<CheckSpec> checks, Owner owner) {
    boolean configured = owner.equals(Owner.OPERATOR);
    return new LocalService(
        configured ? CONFIGURED_NODE : owner.equals(Owner.TRUSTED) ? NODE : NODE_OF + owner.user(),
        "",
        "node",
        0,
        null,
        List.of(),
        Map.of(),
        checks,
        configured);
  }

  /** Returns whether this stands for the node itself. */
  public boolean isNode() {
    return isNode(id);
  }

  /** Returns whether only {@link #node} can have this ID. */
  public static boolean isNode(String id) {
    return id.equals(NODE) || id.equals(CONFIGURED_NODE) || id.startsWith(NODE_OF);
  }

  /** Returns a service of the settings. Its ID and those of its checks follow from its place. */
  public static LocalService configured(
      String product,
      String name,
      int port,
      @Nullable InetAddress addr,
      List<String> tags,
      Map<String, String> meta,
      List<CheckSpec> checks) {
    InetAddress own = addr != null && addr.isLoopbackAddress() ? null : addr;
    String id =
        new LocalService("id", product, name, port, own, tags, meta, List.of(), true).toString();
    List<CheckSpec> named = new ArrayList<>();
    for (CheckSpec check : checks) {
      String number = checks.size() == 1 ? "" : ":" + (named.size() + 1);
      named.add(check.withId("service:" + id + number));
    }
    return new LocalService(id, product, name, port, own, tags, meta, named, true);
  }

  private static void requireShort(String name, String text) {
    if (text.length() > MAX_ENTRY) {
      throw new IllegalArgumentException(
          "a tag or metadata entry of %s has more than %d characters: %s"
              .formatted(name, MAX_ENTRY, SafeText.quote(text)));
    }
  }

  /** Requires a text of at most 255 visible characters. */
  public static void requireText(String what, String text, int min) {
    if (text.length() < min || text.length() > MAX_ID || !SafeText.isSafe(text)) {
      throw new IllegalArgumentException(
          what
              + " has "
              + min
              + " to "
              + MAX_ID
              + " visible characters, unlike "
              + SafeText.quote(text));
    }
  }

  /** Returns whether its check passes on the active instance only, and fails on each standby. */
  public boolean isActiveStandby() {
    return ServiceMetadata.isActiveStandby(meta);
  }

  public boolean hasCheck(String checkId) {
    return checks.stream().anyMatch(check -> check.id().equals(checkId));
  }

  /** Returns whether the service has the tag {@code udp}. */
  public boolean isUdp() {
    return tags.contains("udp");
  }

  /**
   * Returns whether both definitions check the same targets in the same way. Check IDs, intervals
   * and checks that were registered separately are ignored.
   */
  public boolean hasSameChecks(LocalService other) {
    return checkTargets().equals(other.checkTargets());
  }

  private Set<Map.Entry<CheckKind, List<String>>> checkTargets() {
    return checks.stream()
        .filter(check -> !check.options().separate())
        .map(check -> Map.entry(check.kind(), check.target()))
        .collect(Collectors.toSet());
  }

  /** Returns whether its application reports the state of a check. */
  public boolean takesReports(String checkId) {
    return checks.stream()
        .anyMatch(check -> check.kind() == CheckKind.TTL && check.id().equals(checkId));
  }

  /** Returns the same service as one of the settings. */
  public LocalService asConfigured() {
    return new LocalService(
        id, product, name, port, addr, tags, meta, checks, /* configured= */ true, details);
  }

  /** Returns the same service in this product. */
  public LocalService in(String otherProduct) {
    return new LocalService(
        id, otherProduct, name, port, addr, tags, meta, checks, configured, details);
  }

  /** Returns the same service with these checks. */
  public LocalService with(List<CheckSpec> otherChecks) {
    return new LocalService(
        id, product, name, port, addr, tags, meta, otherChecks, configured, details);
  }

  /** Returns the same service at another address; null for the node's. */
  public LocalService at(@Nullable InetAddress address) {
    return new LocalService(
        id,
        product,
        name,
        port,
        address,
        tags,
        meta,
        checks,
        configured,
        details.withUnresolved(false));
  }

  /** Returns the same service while its host name has no address. */
  public LocalService unresolved() {
    return new LocalService(
        id,
        product,
        name,
        port,
        null,
        tags,
        meta,
        checks,
        configured,
        details.withUnresolved(true));
  }

  /** Returns its name as its application has sent it; any visible characters. */
  public String registeredName() {
    return details.name().isEmpty() ? name : details.name();
  }

  /** Returns its address as its application has sent it, maybe a host name; empty for none. */
  public String registeredAddress() {
    return details.address().isEmpty() && addr != null ? Addresses.text(addr) : details.address();
  }

  /** Returns whether the settings describe it, so that nobody has chosen its ID. */
  public boolean hasDerivedId() {
    return configured && !id.equals(name) && id.equals(toString());
  }

  /** Returns what other nodes know about it, beyond its place and state. */
  public InstanceMetadata metadata() {
    return new InstanceMetadata(
        new ServiceMetadata(tags, meta),
        details.taggedAddresses(),
        details.weights(),
        /* isWarning= */ false);
  }

  /**
   * Returns the same with only those tagged addresses that lead to the service itself, for one that
   * any local user can have registered.
   *
   * @param node the address of the node; null if it is unknown
   */
  public LocalService withOwnAddresses(@Nullable InetAddress node) {
    SortedMap<String, TaggedAddress> own = new TreeMap<>(details.taggedAddresses());
    own.values()
        .removeIf(
            one -> {
              InetAddress address = Addresses.parse(one.address());
              return !one.address().equals(details.address())
                  && (address == null || !(address.equals(addr) || address.equals(node)));
            });
    return new LocalService(
        id, product, name, port, addr, tags, meta, checks, configured, details.with(own));
  }

  /** Returns the service as the catalog sees it. */
  public ServiceRegistration inCatalog() {
    return new ServiceRegistration(
        product,
        name,
        port,
        ServiceRegistration.DEFAULT_WEIGHT,
        ServiceRegistration.CHECK_TCP,
        addr);
  }

  /** Returns the service as in the tag {@code svc}; without a product only its name and port. */
  @Override
  public String toString() {
    if (isNode()) {
      return "the node";
    }
    String text = inCatalog().toString();
    return product.isEmpty() ? text.substring(1) : text;
  }
}
