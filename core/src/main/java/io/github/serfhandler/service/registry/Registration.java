package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.service.check.ServiceChecks;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import java.net.InetAddress;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A local service together with its owner and the state of its checks. Not thread-safe.
 *
 * <p>Any local user can change a service that was registered without a token. If it was registered
 * over the Unix socket, however, the only unprivileged user who can change it is the one who
 * registered it.
 */
final class Registration {
  /** The persistent part of this registration. */
  final RegistrationFile.Entry entry;

  /** The service as it was registered. */
  final LocalService service;

  final ServiceChecks checks;

  /** Whether this is a pseudo-service that holds node checks. */
  final boolean isNode;

  /** The service with its product filled in, if the product is known. */
  private LocalService resolved;

  private String endpoint;
  private @Nullable String text;
  private RecordUsage.@Nullable Size size;

  /**
   * Cached result of {@link #metadata}, followed by its argument. Every change needs the metadata
   * of all services of the node.
   */
  private @Nullable InstanceMetadata metadata;

  private @Nullable InetAddress metadataAt;

  /** Whether the tags still listed a previous service at this endpoint when this one registered. */
  boolean hasStaleTagEntry;

  /** The state that its {@link SharedAddress} keeps until one of the IDs has a check result. */
  TagPlan.State earlierState = TagPlan.State.PENDING;

  /** When this service may be added to the tags; null until it has a check result. */
  @Nullable Long announcedFrom;

  Registration(RegistrationFile.Entry entry, LocalService resolved, ServiceChecks checks) {
    this.entry = entry;
    this.service = entry.service();
    this.checks = checks;
    this.isNode = service.isNode();
    this.resolved = resolved;
    this.endpoint = resolved.toString();
  }

  /** Returns a copy with another persistent entry and the same checks. */
  Registration with(RegistrationFile.Entry next, LocalService inProduct) {
    Registration copy = new Registration(next, inProduct, checks);
    copy.announcedFrom = announcedFrom;
    return copy;
  }

  String id() {
    return service.id();
  }

  /** Assigns the product to a service that was registered without one. */
  void resolve(LocalService inProduct) {
    resolved = inProduct;
    endpoint = inProduct.toString();
  }

  LocalService resolved() {
    return resolved;
  }

  /** Returns the service and its endpoint in the format of the tag {@code svc}. */
  String endpoint() {
    return endpoint;
  }

  /** Returns the product and service name, without a port. */
  String name() {
    return ServiceTags.withoutPort(endpoint);
  }

  /** Returns the serialized form for the registration file. It may be large and is cached. */
  String text() {
    String known = text == null ? RegistrationFile.text(entry) : text;
    text = known;
    return known;
  }

  /** Returns the bytes that this registration needs in the node's service record. */
  RecordUsage.Size size() {
    RecordUsage.Size known = size == null ? RecordUsage.Size.of(service) : size;
    size = known;
    return known;
  }

  ServiceRegistration inCatalog() {
    return resolved.inCatalog();
  }

  /**
   * Returns the metadata that may be replicated to other nodes in addition to the endpoint and
   * state.
   *
   * @param node the address of this node; null while it is unknown
   */
  InstanceMetadata metadata(@Nullable InetAddress node) {
    InstanceMetadata known = metadata;
    if (known == null || !Objects.equals(node, metadataAt)) {
      known = (isWithoutToken() ? resolved.withOwnAddresses(node) : resolved).metadata();
      metadata = known;
      metadataAt = node;
    }
    return known;
  }

  /**
   * Returns whether a registration that replaces this one inherits its checks and their states. It
   * does not if this owner could not change it: a local user could otherwise register first, and
   * decide the health of a service that root registers later.
   */
  boolean passesStateTo(Owner successor) {
    return owner().mayChange(successor);
  }

  Owner owner() {
    return entry.owner();
  }

  /**
   * Returns whether the host name has not been resolved yet, so that the service has no endpoint.
   */
  boolean isUnresolved() {
    return service.details().isUnresolved();
  }

  boolean isContainer() {
    return owner().equals(Owner.DOCKER);
  }

  boolean isWithoutToken() {
    return !owner().isTrusted();
  }

  /**
   * Returns whether the service was registered anonymously, so that any local user can change it.
   */
  boolean isAnonymous() {
    return owner().equals(Owner.ANYBODY);
  }

  /** Returns whether the given user registered the service over the Unix socket. */
  boolean isOf(String user) {
    return !user.isEmpty() && owner().user().equals(user);
  }

  /**
   * Returns whether marking this service as down would also take the other instance out of
   * rotation. That is the case if product and name are equal, the ports are equal or this service
   * has no port, and the addresses are equal or either one is missing.
   */
  boolean overlaps(ServiceRegistration other) {
    ServiceRegistration own = inCatalog();
    return (own.port() == 0 || own.port() == other.port())
        && own.service().equals(other.service())
        && own.product().equals(other.product())
        && (own.addr() == null || other.addr() == null || own.addr().equals(other.addr()));
  }

  @Override
  public String toString() {
    return endpoint;
  }
}
