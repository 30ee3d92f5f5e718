package io.github.serfhandler.catalog;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A cluster member together with the roles, products and services that its tags describe.
 * Immutable. Two nodes are equal if their names, states, addresses, tags and services are equal.
 *
 * @param member the Serf member
 * @param roles the roles in the tag "role", in tag order; may contain any characters
 * @param products the legal names in the {@code products} tag, in tag order
 * @param services the services that the node runs
 * @param problems the errors in the node's tags, at most {@value TagReader#MAX_PROBLEMS}
 * @param isRecorded whether the services come from the node's service record. The tag {@link
 *     #RECORD} does not imply this: the record may not have arrived yet, or the node may have been
 *     downgraded to an older release
 */
public record Node(
    Member member,
    List<String> roles,
    List<String> products,
    List<ServiceRegistration> services,
    List<TagProblem> problems,
    boolean isRecorded)
    implements Comparable<Node> {
  /** Maximum encoded size of all tags of a node in bytes (MetaMaxSize in memberlist's net.go). */
  public static final int MAX_TAG_BYTES = 512;

  /** The tag that holds the hash of the node's service record. */
  public static final String RECORD = "record";

  /** The tag that names the node's site or availability zone. */
  public static final String ZONE_TAG = "zone";

  /** The tag whose value {@code true} marks a machine that is replaced instead of repaired. */
  public static final String EPHEMERAL_TAG = "ephemeral";

  /**
   * The suffix of the {@code svc} tag which marks that a service was removed from it on purpose.
   */
  public static final String ENDED = ",";

  public Node {
    roles = List.copyOf(roles);
    products = List.copyOf(products);
    services = List.copyOf(services);
    problems = List.copyOf(problems);
  }

  /** Returns the node's name, which may contain any characters. */
  public String name() {
    return member.name();
  }

  /** Returns the node's address; null if the Serf agent reported none. */
  public @Nullable InetAddress addr() {
    return member.addr();
  }

  public MemberStatus status() {
    return member.status();
  }

  /** Returns all Serf tags of the node. */
  public Map<String, String> tags() {
    return member.tags();
  }

  /** Returns whether a member is replaced instead of repaired, so that its failure is expected. */
  public static boolean isEphemeral(Member member) {
    return "true".equals(member.tags().get(EPHEMERAL_TAG));
  }

  public boolean isEphemeral() {
    return isEphemeral(member);
  }

  /** Returns the node's zone, which may contain any characters; empty if it has none. */
  public String zone() {
    return tags().getOrDefault(ZONE_TAG, "").strip();
  }

  /**
   * Returns whether a service that is missing from the tags was removed on purpose, rather than
   * lost by Serf.
   */
  boolean removesServicesExplicitly() {
    return tags().containsKey(RECORD) || tags().getOrDefault("svc", "").endsWith(ENDED);
  }

  /** Returns the node's services that are down. */
  public List<ServiceRegistration> down() {
    return services.stream().filter(ServiceRegistration::down).toList();
  }

  /**
   * Returns whether consumers may probe one of its services over TCP: the service has a port, does
   * not use UDP, and its check is not {@code off}.
   */
  public boolean allowsTcpProbe(ServiceRegistration service) {
    return service.allowsTcpProbe()
        && !tags().getOrDefault("svc", "").contains(":" + service.port() + "/udp");
  }

  /** Returns a copy with the given services. */
  public Node with(List<ServiceRegistration> others) {
    return new Node(member, roles, products, others, problems, isRecorded);
  }

  /** Returns a copy with the services from the node's service record. */
  public Node withRecorded(List<ServiceRegistration> all) {
    return new Node(member, roles, products, all, problems, /* isRecorded= */ true);
  }

  /**
   * Returns a copy with {@code change} applied to each service, or this node if {@code change}
   * returns every argument unchanged.
   */
  @SuppressWarnings("ReferenceEquality")
  public Node with(UnaryOperator<ServiceRegistration> change) {
    List<ServiceRegistration> changed = null;
    for (int i = 0; i < services.size(); i++) {
      ServiceRegistration next = change.apply(services.get(i));
      if (next != services.get(i)) {
        changed = changed == null ? new ArrayList<>(services) : changed;
        changed.set(i, next);
      }
    }
    return changed == null ? this : with(changed);
  }

  /**
   * Returns a copy with the services that the given tags describe. The tags may exceed Serf's size
   * limit.
   */
  public Node withServicesOf(Map<String, String> other) {
    return with(TagReader.read(member, other).services());
  }

  /** Returns the instance for one of this node's services. */
  public Instance instance(ServiceRegistration service) {
    InetAddress addr = service.addr() == null ? addr() : service.addr();
    return new Instance(name(), Objects.requireNonNull(addr), service.port(), service);
  }

  /**
   * Returns the encoded size of tags in bytes: a magic byte and a MessagePack map whose strings
   * have the old raw format (encodeTags in serf/serf.go, 0.9.4).
   */
  public static int encodedSize(Map<String, String> tags) {
    int size = 1 + (tags.size() < 16 ? 1 : 3);
    for (Map.Entry<String, String> tag : tags.entrySet()) {
      size += encodedSize(tag.getKey()) + encodedSize(tag.getValue());
    }
    return size;
  }

  private static int encodedSize(String text) {
    int length = text.getBytes(StandardCharsets.UTF_8).length;
    return length + (length < 32 ? 1 : 3);
  }

  /** Returns whether a member has the same name, address, port, status and tags as this node. */
  boolean matches(Member other) {
    return member.status() == other.status()
        && member.port() == other.port()
        && member.name().equals(other.name())
        && Objects.equals(member.addr(), other.addr())
        && member.tags().equals(other.tags());
  }

  /** Compares the names in natural order. */
  @Override
  public int compareTo(Node other) {
    return NaturalOrder.INSTANCE.compare(name(), other.name());
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Node that && matches(that.member) && services.equals(that.services);
  }

  @Override
  public int hashCode() {
    return name().hashCode();
  }
}
