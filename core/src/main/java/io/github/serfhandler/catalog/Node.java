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
 * A member of the cluster with what its tags describe. Immutable. Two nodes are equal if their
 * names, states, addresses, tags and services are.
 *
 * @param member the member
 * @param roles the roles of its tag, in the tag's order; any characters
 * @param products the legal names of its tag {@code products}, in the tag's order
 * @param services the services that it runs
 * @param problems the errors in its tags, at most {@value TagReader#MAX_PROBLEMS}
 * @param isRecorded whether its services come from its record. The tag {@link #RECORD} does not say
 *     so: the record may be on its way, or an older version runs there again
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

  /** The tag with the hash of the node's record. */
  public static final String RECORD = "record";

  /** The end of the tag {@code svc} after somebody has removed a service from it. */
  public static final String ENDED = ",";

  public Node {
    roles = List.copyOf(roles);
    products = List.copyOf(products);
    services = List.copyOf(services);
    problems = List.copyOf(problems);
  }

  /** Its name; any characters. */
  public String name() {
    return member.name();
  }

  /** Its address; null if the agent gave none. */
  public @Nullable InetAddress addr() {
    return member.addr();
  }

  public MemberStatus status() {
    return member.status();
  }

  /** All its tags. */
  public Map<String, String> tags() {
    return member.tags();
  }

  /** Returns whether a service that its tags do not have has ended: Serf has not forgotten it. */
  boolean hasRemoved() {
    return tags().containsKey(RECORD) || tags().getOrDefault("svc", "").endsWith(ENDED);
  }

  /** Returns its services that are out of service. */
  public List<ServiceRegistration> down() {
    return services.stream().filter(ServiceRegistration::down).toList();
  }

  /**
   * Returns whether consumers may probe one of its services over TCP: the service has a port, does
   * not use UDP, and its check is not {@code off}.
   */
  public boolean allowsTcpProbe(ServiceRegistration service) {
    return service.port() != 0
        && !service.check().equals(ServiceRegistration.CHECK_OFF)
        && !service.metadata().checks().isUdp()
        && !service.metadata().labels().tags().contains("udp")
        && !tags().getOrDefault("svc", "").contains(":" + service.port() + "/udp");
  }

  /** Returns the same node with other services. */
  public Node with(List<ServiceRegistration> others) {
    return new Node(member, roles, products, others, problems, isRecorded);
  }

  /** Returns the same node with the services of its record. */
  public Node withRecorded(List<ServiceRegistration> all) {
    return new Node(member, roles, products, all, problems, /* isRecorded= */ true);
  }

  /** Returns the node after a change of each service; this one if all stay the same object. */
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
   * Returns the same node with the services that other tags would describe. These may be longer
   * than Serf allows.
   */
  public Node withServicesOf(Map<String, String> other) {
    return with(TagReader.read(member, other).services());
  }

  /** Returns where one of its services can be reached. */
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

  /** Returns whether a member is in the same state and has the same tags. */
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
