package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.TagSecrets;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The definition of a service that runs on this node. Immutable.
 *
 * @param id unique on this node
 * @param product the product; empty for the node's first product
 * @param name the service name, which must be legal
 * @param port the port; 0 if the service has none
 * @param addr the service's own address; null for the node's address
 * @param tags labels for clients, such as {@code traefik.enable=true}
 * @param meta key/value metadata for clients
 * @param checks the health checks; a service without checks is always healthy
 * @param configured whether the service comes from the settings rather than the API
 * @param details the remaining fields of the registration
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

  /** ID of the pseudo-service that holds the node checks registered by trusted API clients. */
  public static final String NODE = "_node";

  /** ID of the pseudo-service that holds the node checks defined in the settings. */
  public static final String CONFIGURED_NODE = "_node:settings";

  /**
   * ID prefix of the pseudo-services that hold the node checks of other users. The user name
   * follows; it is empty for anonymous local users.
   */
  private static final String USER_NODE_PREFIX = "_node@";

  public static final int MAX_ID = 255;
  private static final int MAX_CHECKS = 16;
  private static final int MAX_ENTRIES = 64;
  private static final int MAX_TAGS = 512;

  /** Maximum length of a tag, a metadata key or a metadata value, in characters. */
  public static final int MAX_ENTRY = 4096;

  /**
   * Validates the definition.
   *
   * @throws IllegalArgumentException with a one-line message that names the invalid value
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
      throw new IllegalArgumentException("the port of " + name + " must be between 1 and 65535");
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
    if (tags.size() > MAX_TAGS || meta.size() > MAX_ENTRIES) {
      throw new IllegalArgumentException(
          "%s has more than %d tags or more than %d metadata entries; remove some"
              .formatted(name, MAX_TAGS, MAX_ENTRIES));
    }
    for (String tag : tags) {
      requireShort(name, tag);
    }
    for (Map.Entry<String, String> entry : meta.entrySet()) {
      requireShort(name, entry.getKey());
      requireShort(name, entry.getValue());
    }
    if (meta.containsKey(DrainTimeout.KEY) && DrainTimeout.of(meta).isEmpty()) {
      throw new IllegalArgumentException(
          "%s of %s is %s; use a duration from 0s to 24h, such as 30s"
              .formatted(DrainTimeout.KEY, name, SafeText.quote(meta.get(DrainTimeout.KEY))));
    }
    if (new ServiceMetadata(tags, meta).isTooLong()) {
      throw new IllegalArgumentException(
          "the tags and metadata of %s have more than %d characters in total; remove some"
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
   * Returns the pseudo-service that holds one owner's node checks. It is never announced. While one
   * of the checks fails, all services on the node that the owner may change are out of rotation,
   * which is why each owner has a separate pseudo-service.
   */
  public static LocalService node(List<CheckSpec> checks, Owner owner) {
    boolean configured = owner.equals(Owner.OPERATOR);
    return new LocalService(
        configured
            ? CONFIGURED_NODE
            : owner.equals(Owner.TRUSTED) ? NODE : USER_NODE_PREFIX + owner.user(),
        "",
        "node",
        0,
        null,
        List.of(),
        Map.of(),
        checks,
        configured);
  }

  /** Returns whether this is a pseudo-service that holds node checks. */
  public boolean isNode() {
    return isNode(id);
  }

  /** Returns whether an ID is reserved for the pseudo-services created by {@link #node}. */
  public static boolean isNode(String id) {
    return id.equals(NODE) || id.equals(CONFIGURED_NODE) || id.startsWith(USER_NODE_PREFIX);
  }

  /**
   * Creates a service defined in the settings. Its ID and the IDs of its checks are derived from
   * its product, name, address and port.
   */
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
              .formatted(name, MAX_ENTRY, SafeText.quote(TagSecrets.masked(text))));
    }
  }

  /** Requires a text of at most 255 visible characters. */
  public static void requireText(String what, String text, int min) {
    if (text.length() < min || text.length() > MAX_ID || !SafeText.isSafe(text)) {
      throw new IllegalArgumentException(
          what
              + " must have "
              + min
              + " to "
              + MAX_ID
              + " printable characters, found "
              + SafeText.quote(text));
    }
  }

  /**
   * Returns whether this is an active/standby service, whose check passes on the active instance
   * and fails on every standby.
   */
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

  /** Returns whether the service has a TTL check with this ID. */
  public boolean hasTtlCheck(String checkId) {
    return checks.stream()
        .anyMatch(check -> check.kind() == CheckKind.TTL && check.id().equals(checkId));
  }

  /** Returns a copy that is marked as defined in the settings. */
  public LocalService asConfigured() {
    return new LocalService(
        id, product, name, port, addr, tags, meta, checks, /* configured= */ true, details);
  }

  /** Returns a copy that belongs to another product. */
  public LocalService in(String otherProduct) {
    return new LocalService(
        id, otherProduct, name, port, addr, tags, meta, checks, configured, details);
  }

  /** Returns a copy with other checks. */
  public LocalService with(List<CheckSpec> otherChecks) {
    return new LocalService(
        id, product, name, port, addr, tags, meta, otherChecks, configured, details);
  }

  /** Returns a copy with another address, where null means the node's address. */
  public LocalService at(@Nullable InetAddress address) {
    return copy(address, details.withUnresolved(false));
  }

  /** Returns a copy that is marked as having an unresolved host name. */
  public LocalService unresolved() {
    return copy(null, details.withUnresolved(true));
  }

  private LocalService copy(@Nullable InetAddress addr, ServiceDetails details) {
    return new LocalService(id, product, name, port, addr, tags, meta, checks, configured, details);
  }

  /**
   * Returns the name exactly as the application registered it, which may contain any printable
   * characters.
   */
  public String registeredName() {
    return details.name().isEmpty() ? name : details.name();
  }

  /**
   * Returns the address exactly as the application registered it. It may be a host name, or empty
   * if none was given.
   */
  public String registeredAddress() {
    return details.address().isEmpty() && addr != null ? Addresses.text(addr) : details.address();
  }

  /** Returns the host name from which the address is resolved; empty if there is none. */
  public String hostName() {
    String text = details.address();
    return Addresses.parse(text) != null || (configured && text.equals("localhost")) ? "" : text;
  }

  /** Returns whether the service is defined in the settings and has a generated ID. */
  public boolean hasDerivedId() {
    return configured && !id.equals(name) && id.equals(toString());
  }

  /**
   * Returns the metadata that is replicated to other nodes in addition to the endpoint and state.
   */
  public InstanceMetadata metadata() {
    return new InstanceMetadata(
        new ServiceMetadata(tags, meta),
        details.taggedAddresses(),
        details.weights(),
        /* isWarning= */ false);
  }

  /**
   * Returns a copy without the tagged addresses that point anywhere other than the service or its
   * node. This is applied to services that any local user could have registered.
   *
   * @param node the address of the node; null if it is unknown
   */
  public LocalService withOwnAddresses(@Nullable InetAddress node) {
    SortedMap<String, TaggedAddress> own = new TreeMap<>(details.taggedAddresses());
    own.values()
        .removeIf(one -> {
          InetAddress address = Addresses.parse(one.address());
          return !one.address().equals(details.address())
              && (address == null || !(address.equals(addr) || address.equals(node)));
        });
    return copy(addr, details.with(own));
  }

  /** Converts this service to its catalog representation. */
  public ServiceRegistration inCatalog() {
    return new ServiceRegistration(
        product,
        name,
        port,
        ServiceRegistration.DEFAULT_WEIGHT,
        ServiceRegistration.CHECK_TCP,
        addr);
  }

  /**
   * Returns the service in the format of the tag {@code svc}. The product is omitted if it is
   * empty.
   */
  @Override
  public String toString() {
    if (isNode()) {
      return "the node";
    }
    String text = inCatalog().toString();
    return product.isEmpty() ? text.substring(1) : text;
  }

  // Written out, because linking the generated method would slow down each start.
  @Override
  public int hashCode() {
    return Objects.hash(id, product, name, port);
  }
}
