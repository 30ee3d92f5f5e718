package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ManagedTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the tags of this node say about its services now, and which of their entries serf-handler
 * has added; a file keeps these. Used under the lock of {@link LocalServices}.
 *
 * <p>So it knows to whom a service belongs: to the settings, to the Serf agent whose tags announce
 * it, or to an application that has registered. Without a token, every local user can register,
 * which must not touch what belongs to others.
 */
final class AnnouncedTags {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  private final Registrations registrations;
  private final UnaryOperator<Node> recorded;

  private ManagedTags own = ManagedTags.NONE;
  private @Nullable StateFile file;

  /** The services in the last tags that were read or set; null before. */
  private @Nullable List<ServiceRegistration> announced;

  /** The same with those that have no space there. */
  private List<ServiceRegistration> known = List.of();

  /** The entries in the last snapshot, and those of them that serf-handler had added. */
  private List<String> seen = List.of();

  private final Set<String> withdrawn = new HashSet<>();

  /**
   * Creates it for tags that are not known yet.
   *
   * @param recorded adds the services that have no space in the tags
   */
  AnnouncedTags(Registrations registrations, UnaryOperator<Node> recorded) {
    this.registrations = registrations;
    this.recorded = recorded;
  }

  /** Reads what an earlier process has kept in a directory, and keeps changes there from now on. */
  void open(FileStore store, Path confDir) {
    boolean isFirst = file == null;
    StateFile next = new StateFile(store, confDir, "announced.json", LOG);
    file = next;
    if (isFirst) {
      own = next.read(ManagedTags.NONE, ManagedTags::parse);
    } else {
      save(); // It has moved with this process; what it finds there is older.
    }
  }

  /** Writes again what could not be written, and waits for the disk. */
  void retry() {
    if (file != null) {
      file.retry();
    }
  }

  private void save() {
    if (file != null) {
      file.writeUnsynced(own.json().indented() + "\n"); // The tags do not wait; see retry().
    }
  }

  private void keep(ManagedTags next) {
    if (!next.equals(own)) {
      own = next;
      save();
    }
  }

  /** Returns the entries that serf-handler has added, and not withdrawn yet. */
  ManagedTags own() {
    return own;
  }

  /** Returns the services in the tags; none while these are unknown. */
  List<ServiceRegistration> services() {
    return announced == null ? List.of() : announced;
  }

  /** Returns the same with those that only the record has. */
  List<ServiceRegistration> withUntagged() {
    return known;
  }

  /** Returns whether the tags have been read. */
  boolean isKnown() {
    return announced != null;
  }

  /** Withdraws a service at this place, also if others had announced it. */
  void withdraw(String place) {
    own = own.withService(place);
  }

  /**
   * Forgets that a service was down at a place. If it registers again before the tags change, that
   * would look like a failed check.
   */
  void forgetDown(String place) {
    known =
        known.stream()
            .filter(one -> !one.down() || !ManagedTags.entries(one).contains(place))
            .toList();
  }

  /**
   * Takes the tags that the node has now, with its last products if these are lost.
   *
   * @param keeps whether the file belongs to this process
   */
  void read(ServiceTags present, boolean keeps) {
    if (keeps) {
      keep(own.withProducts(present));
    }
    Node node = own.restoreProducts(present).node();
    setAnnounced(node);
    if (!node.products().isEmpty()) {
      registrations.setProducts(node.products(), own.services());
    }
  }

  /** Takes the tags of a snapshot, which can be older than those of Serf. */
  void see(ServiceTags snapshot) {
    seen = snapshot.entries(ServiceTags.SVC);
    withdrawn.retainAll(seen);
  }

  /** Returns the entries of serf-handler in any tags that a plan can be made of. */
  Set<String> ownOrWithdrawn() {
    Set<String> all = new HashSet<>(own.services());
    all.addAll(withdrawn);
    return all;
  }

  /** Remembers what is added, before the tags are set. */
  void set(TagPlan plan) {
    withdrawn.addAll(own.services());
    withdrawn.retainAll(seen);
    keep(plan.own());
    // Others may ask for reasons before the next pass.
    setAnnounced(plan.tags().node());
  }

  private void setAnnounced(Node node) {
    announced = node.services();
    known = recorded.apply(node).services();
  }

  /** Returns whether the tags name a service, whoever has added it. */
  boolean have(Registration service) {
    return own.services().contains(service.place()) || find(service).isPresent();
  }

  /** Returns what other nodes know of a registered service. */
  Optional<ServiceRegistration> find(Registration service) {
    return known.stream()
        .filter(one -> ManagedTags.entries(one).contains(service.place()))
        .findFirst();
  }

  /** Returns the products of the node without those that only came with a registration. */
  Optional<Set<String>> products() {
    Set<String> products = new TreeSet<>(NameRules.names(own.products()));
    products.addAll(registrations.products());
    if (announced == null && products.isEmpty()) {
      return Optional.empty();
    }
    products.removeAll(own.added());
    for (Registration one : registrations.all()) {
      if (!one.isWithoutToken() && !one.service.product().isEmpty()) {
        products.add(one.service.product());
      }
    }
    return Optional.of(products);
  }

  /**
   * Returns whether somebody else announces an instance at the place of a service, whose owner may
   * not change that one. Then its checks do not count.
   */
  boolean isShadowed(Registration service) {
    return shadowed().test(service);
  }

  /** Returns {@link #isShadowed} for many services, as long as nothing changes. */
  Predicate<Registration> shadowed() {
    Map<String, List<Registration>> byName =
        registrations.all().stream().collect(Collectors.groupingBy(Registration::name));
    List<ServiceRegistration> ofAgent = ofAgent().toList();
    return service ->
        service.isWithoutToken()
            && !service.isNode
            && Stream.concat(
                    before(service, byName.getOrDefault(service.name(), List.of())),
                    ofAgent.stream()
                        .filter(one -> service.name().equals(one.product() + "/" + one.service())))
                .anyMatch(service::isAtPlaceOf);
  }

  /**
   * Returns the registrations that come before one, as its owner may not change them. Of two local
   * users, the first one does: else each could turn off the checks of the other by a twin.
   */
  private static Stream<ServiceRegistration> before(Registration service, List<Registration> all) {
    Owner owner = service.owner();
    int place = all.indexOf(service);
    return IntStream.range(0, all.size())
        .filter(i -> i < place || all.get(i).owner().mayChange(owner))
        .mapToObj(all::get)
        .filter(other -> !owner.mayChange(other.owner()))
        .map(Registration::inCatalog);
  }

  /** Returns the services whose checks do not count, since others announce them in the tags. */
  List<String> withoutCountingChecks() {
    Predicate<Registration> isShadowed = shadowed();
    return registrations.counted().stream()
        .filter(one -> !one.service.checks().isEmpty() && isShadowed.test(one))
        .map(Registration::place)
        .toList();
  }

  /** Returns a registered service that counts and that nobody else announces. */
  Optional<Registration> announced(String id) {
    Predicate<Registration> isShadowed = shadowed();
    return registrations.counted().stream()
        .filter(one -> one.id().equals(id) && !isShadowed.test(one))
        .findFirst();
  }

  /** See {@link Drainer#mayChange}. */
  boolean mayChange(String entry, Owner by) {
    return notChangeable(by)
        .noneMatch(one -> DrainedServices.isAmong(Set.of(entry), one, registrations.products()));
  }

  private Stream<ServiceRegistration> notChangeable(Owner by) {
    return Stream.concat(
        registrations.all().stream()
            .filter(one -> !by.mayChange(one.owner()))
            .map(Registration::inCatalog),
        ofAgent());
  }

  /** Returns the entries of the tag {@code svc} that serf-handler has not added. */
  List<String> placesOfAgent() {
    return ofAgent().map(ServiceRegistration::toString).toList();
  }

  /** Returns the services in the tags that serf-handler has not added. */
  private Stream<ServiceRegistration> ofAgent() {
    Set<String> added = own.services();
    return services().stream()
        .filter(one -> ManagedTags.entries(one).stream().noneMatch(added::contains));
  }
}
