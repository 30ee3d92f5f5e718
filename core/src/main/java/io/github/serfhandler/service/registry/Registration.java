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
 * A service of this node, with who has registered it and whether it works. Not thread-safe.
 *
 * <p>Without a token, any local user can have registered it, and can change it, unless somebody did
 * so over the Unix socket: then only the same user can.
 */
final class Registration {
  /** What is saved of it. */
  final RegistrationFile.Entry entry;

  /** As it was registered. */
  final LocalService service;

  final ServiceChecks checks;

  /** Whether it stands for the node itself. */
  final boolean isNode;

  /** The same service in its product, if that is known. */
  private LocalService resolved;

  private String place;
  private @Nullable String text;
  private RecordUsage.@Nullable Size size;

  /** The last result of {@link #metadata}, and its argument: each change needs all of a node. */
  private @Nullable InstanceMetadata metadata;

  private @Nullable InetAddress metadataAt;

  /** Whether the tags still named an earlier service at its place when it registered. */
  boolean followsEnded;

  /** The state that its {@link SharedAddress} keeps until one of the IDs has a check result. */
  TagPlan.State earlierState = TagPlan.State.PENDING;

  /** When the tags name a new service at the latest; null before that is planned. */
  @Nullable Long announcedFrom;

  Registration(RegistrationFile.Entry entry, LocalService resolved, ServiceChecks checks) {
    this.entry = entry;
    this.service = entry.service();
    this.checks = checks;
    this.isNode = service.isNode();
    this.resolved = resolved;
    this.place = resolved.toString();
  }

  /** Returns the same service with other data in the file. */
  Registration with(RegistrationFile.Entry next, LocalService inProduct) {
    Registration copy = new Registration(next, inProduct, checks);
    copy.announcedFrom = announcedFrom;
    return copy;
  }

  String id() {
    return service.id();
  }

  /** Takes the product of a service that was registered without one. */
  void resolve(LocalService inProduct) {
    resolved = inProduct;
    place = inProduct.toString();
  }

  LocalService resolved() {
    return resolved;
  }

  /** Returns it as in the tag {@code svc}. */
  String place() {
    return place;
  }

  /** Returns its name with the product, without a port. */
  String name() {
    return ServiceTags.withoutPort(place);
  }

  /** Returns its text in the file, which may be long. */
  String text() {
    String known = text == null ? RegistrationFile.text(entry) : text;
    text = known;
    return known;
  }

  /** Returns the bytes that it needs in the record of this node. */
  RecordUsage.Size size() {
    RecordUsage.Size known = size == null ? RecordUsage.Size.of(service) : size;
    size = known;
    return known;
  }

  ServiceRegistration inCatalog() {
    return resolved.inCatalog();
  }

  /**
   * Returns what other nodes may know of it beyond place and state.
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

  /** Returns whether its host name has no address yet, so that it is at no place. */
  boolean isUnresolved() {
    return service.details().isUnresolved();
  }

  boolean isWithoutToken() {
    return !owner().isTrusted();
  }

  /** Returns whether any local user can have registered it, and can change it. */
  boolean isOpen() {
    return owner().equals(Owner.ANYBODY);
  }

  /** Returns whether this user has registered it over the Unix socket. */
  boolean isOf(String user) {
    return !user.isEmpty() && owner().user().equals(user);
  }

  /**
   * Returns whether other nodes would take another service out of use with this one: that at the
   * same port, or at any if this one has none, and at the same address, unless one of both has
   * none.
   */
  boolean isAtPlaceOf(ServiceRegistration other) {
    ServiceRegistration own = inCatalog();
    return (own.port() == 0 || own.port() == other.port())
        && own.service().equals(other.service())
        && own.product().equals(other.product())
        && (own.addr() == null || other.addr() == null || own.addr().equals(other.addr()));
  }

  @Override
  public String toString() {
    return place;
  }
}
