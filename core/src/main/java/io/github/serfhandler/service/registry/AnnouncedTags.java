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
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the services in this node's Serf tags and which of the entries serf-handler has added. The
 * added entries are persisted in a file. Used under the lock of {@link LocalServices}.
 *
 * <p>This determines who owns a service: the settings, the Serf agent whose tags announce it, or a
 * registered application. Without an API token any local user can register, and such a registration
 * must not affect the services of other owners.
 *
 * <p>After a crash, an entry that the file lacks would stay in the tags for good. An entry is
 * therefore saved before it enters the tags, and stays in the file until it has left them.
 */
final class AnnouncedTags implements RegistryWriter.Part {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  static final String FILE = "announced.json";

  private final Registrations registrations;
  private final UnaryOperator<Node> recorded;

  private ManagedTags own = ManagedTags.NONE;
  private final RegistryWriter writer;
  private @Nullable StateFile file;
  private boolean isUnsaved;

  private final LocalServices registry;

  /** The earlier entries, which the Serf agent may have until it confirms a change. */
  private ManagedTags unconfirmed = ManagedTags.NONE;

  /** What the file should contain, as of the last write. Confined to the writes. */
  private ManagedTags latest = ManagedTags.NONE;

  /** The file as this process last read or wrote it. Confined to the writes. */
  private FileFingerprint version = FileFingerprint.MISSING;

  /** The services that are in the file, and that the write in progress keeps there. */
  private final Set<String> saved = new HashSet<>();

  /** Whether new registrations stay out of the tags until the file has been written. */
  private boolean isWithholding;

  /** The services in the tags that were last read or set; null until then. */
  private @Nullable List<ServiceRegistration> announced;

  /** The services in the tags, plus those that do not fit and are only in the service record. */
  private final Set<ServiceRegistration> known = new LinkedHashSet<>();

  /** The services of {@link #known} under each of their {@link ManagedTags#entries}. */
  private final Map<String, List<ServiceRegistration>> knownAt = new HashMap<>();

  /** The {@code svc} entries in the snapshot from which the last plan was made. */
  private List<String> seen = List.of();

  /** The entries that serf-handler had added, and that a snapshot may still show. */
  private final Set<String> withdrawn = new HashSet<>();

  /**
   * Creates the tracker before the tags have been read.
   *
   * @param recorded adds to a node the services that do not fit into its tags
   */
  AnnouncedTags(
      Registrations registrations,
      UnaryOperator<Node> recorded,
      LocalServices registry,
      RegistryWriter writer) {
    this.registry = registry;
    this.writer = writer;
    this.registrations = registrations;
    this.recorded = recorded;
  }

  /** Reads the state that a previous process saved; see {@link Registrations#prepareOpen}. */
  Runnable prepareOpen(FileStore store, Path confDir) {
    StateFile next = new StateFile(store, confDir, FILE, LOG);
    version = next.fingerprint();
    ManagedTags found = file == null ? next.read(ManagedTags.NONE, ManagedTags::parse) : null;
    return () -> {
      file = next;
      if (found != null) {
        own = found;
        latest = own;
        saved.addAll(own.services());
      } else {
        save(); // This process has switched directories, so its state is newer than the file.
      }
    };
  }

  /** Writes a change without fsync, because a tag update waits for it. The next write syncs it. */
  @Override
  public Runnable prepareWrite() {
    StateFile target = file;
    return target == null ? () -> {} : () -> write(target);
  }

  private void write(StateFile target) {
    // A command that has found no daemon may still be setting the tags when the daemon starts.
    boolean isReplaced = !target.fingerprint().equals(version);
    ManagedTags found = isReplaced ? target.read(ManagedTags.NONE, ManagedTags::parse) : null;
    boolean isChanged = registry.compute(() -> beginWrite(target, found));
    if (isChanged) {
      target.writeUnsynced(latest.json().indented() + "\n");
      version = target.fingerprint();
    } else {
      target.retry();
    }
    if (target.isWritten()) {
      registry.update(this::written);
    } else {
      writer.failedWrites.fire();
    }
  }

  /**
   * Updates {@link #latest}, and returns whether it has to be written.
   *
   * @param found the content of the file if another process has replaced it
   */
  private boolean beginWrite(StateFile target, @Nullable ManagedTags found) {
    if (found != null) {
      own = own.including(found);
      target.invalidate();
      registry.changed();
    }
    boolean isChanged = isUnsaved || found != null || !target.isWritten();
    isUnsaved = false;
    latest = isChanged ? own.including(unconfirmed) : latest;
    saved.retainAll(latest.services());
    return isChanged;
  }

  private void written() {
    saved.addAll(latest.services());
    if (isWithholding && !isUnsaved) {
      isWithholding = false;
      registry.changed();
    }
  }

  /**
   * If an entry is not saved, discards the plan of {@link #set}, starts to withhold new
   * registrations, and returns true.
   */
  boolean withholdUnsaved() {
    boolean starts = file != null && !isWithholding && !saved.containsAll(own.services());
    if (starts) {
      isWithholding = true;
      finish(/* isConfirmed= */ false);
    }
    return starts;
  }

  /** Returns whether a service may only be in the service record until the disk has recovered. */
  boolean isWithheld(Registration one, ServiceTags present) {
    return isWithholding
        && !one.service.configured()
        && !saved.contains(one.endpoint())
        && !present.entries(ServiceTags.SVC).contains(one.endpoint());
  }

  /** Ends the change that {@link #set} began. Without a confirmation, either tags may apply. */
  void finish(boolean isConfirmed) {
    ManagedTags both = own.including(unconfirmed);
    if (!isConfirmed) {
      own = both;
    } else if (!isWithholding) {
      unconfirmed = ManagedTags.NONE;
      if (!both.equals(own)) {
        save();
      }
    }
  }

  private void save() {
    isUnsaved = true;
    writer.changed(this);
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

  /** Returns the services in the tags, or an empty list if the tags have not been read yet. */
  List<ServiceRegistration> services() {
    return announced == null ? List.of() : announced;
  }

  /** Returns the services in the tags, plus those that are only in the service record. */
  List<ServiceRegistration> withUntagged() {
    return List.copyOf(known);
  }

  /** Returns whether the tags have been read. */
  boolean isKnown() {
    return announced != null;
  }

  /**
   * Marks the entry for an endpoint as managed by serf-handler, so that it is withdrawn even if
   * someone else announced it.
   */
  void withdraw(String endpoint) {
    own = own.withService(endpoint);
  }

  /**
   * Forgets that the service at an endpoint was down. Otherwise, if it registered again before the
   * tags change, it would inherit a failed check.
   */
  void forgetDown(String endpoint) {
    knownAt.getOrDefault(endpoint, List.of()).stream()
        .filter(ServiceRegistration::down)
        .forEach(known::remove);
  }

  /**
   * Records the node's current tags. If they have lost the products, the last known products are
   * used.
   *
   * @param ownsFile whether this process owns the state file and may update it
   */
  void read(ServiceTags present, boolean ownsFile) {
    if (ownsFile) {
      keep(own.withProducts(present));
    }
    Node node = own.restoreProducts(present).node();
    setAnnounced(node);
    if (!node.products().isEmpty()) {
      registrations.setProducts(node.products(), own.services());
    }
  }

  /**
   * Applies the saved products until the tags have been read. A saved drain names its product, so
   * the API would otherwise not find it directly after a start.
   *
   * @param drained the saved drains, which name the products if a power failure has lost them
   */
  void assumeProducts(Set<String> drained) {
    boolean isSaved = !own.products().isEmpty();
    List<String> names = isSaved ? NameRules.names(own.products()) : productsIn(drained);
    if (!isKnown() && !names.isEmpty()) {
      registrations.assumeProducts(names, isSaved ? own.services() : drained);
    }
  }

  /** Returns the products in which the entries place the services that name none. */
  private List<String> productsIn(Set<String> entries) {
    Set<String> products = new TreeSet<>();
    for (String entry : entries) {
      String[] parts = ServiceTags.withoutPort(entry).split("/", 2);
      if (parts.length == 2
          && !Drains.isOfId(entry)
          && registrations.all().stream()
              .anyMatch(
                  one -> one.service.name().equals(parts[1]) && one.service.product().isEmpty())) {
        products.add(parts[0]);
      }
    }
    return List.copyOf(products);
  }

  /**
   * Records the tags from a snapshot, which may be older than those of the Serf agent. The caller
   * must replace its plan too, because the previous one may still contain a withdrawn entry.
   */
  void see(ServiceTags snapshot) {
    seen = snapshot.entries(ServiceTags.SVC);
    if (own.areIn(snapshot)) {
      withdrawn.retainAll(seen);
    }
  }

  /**
   * Returns the entries that serf-handler manages, including withdrawn ones that a plan may still
   * find in stale tags.
   */
  Set<String> ownOrWithdrawn() {
    Set<String> all = new HashSet<>(own.services());
    all.addAll(withdrawn);
    return all;
  }

  /** Saves the entries that a plan adds. Called before the tags are set. */
  void set(ServiceTags present, TagPlan plan) {
    withdrawn.retainAll(seen);
    withdrawn.addAll(own.services());
    unconfirmed = own.including(unconfirmed);
    keep(plan.own());
    if (!own.areIn(present)) {
      save(); // Another process may have withdrawn an entry, and removed it from the file.
    }
    // Other nodes may query down reasons before the next discovery pass.
    setAnnounced(plan.tags().node());
  }

  private void setAnnounced(Node node) {
    announced = node.services();
    known.clear();
    knownAt.clear();
    for (ServiceRegistration one : recorded.apply(node).services()) {
      known.add(one);
      for (String entry : ManagedTags.entries(one)) {
        knownAt.computeIfAbsent(entry, unused -> new ArrayList<>(2)).add(one);
      }
    }
  }

  /** Returns whether the tags contain a service, regardless of who added it. */
  boolean have(Registration service) {
    return own.services().contains(service.endpoint()) || find(service).isPresent();
  }

  /** Returns a registered service as other nodes currently see it. */
  Optional<ServiceRegistration> find(Registration service) {
    return knownAt.getOrDefault(service.endpoint(), List.of()).stream()
        .filter(known::contains)
        .findFirst();
  }

  /**
   * Returns the node's products, excluding those that were added only by a registration without a
   * token. Returns empty if they are not known yet.
   */
  Optional<Set<String>> products() {
    Set<String> products = new TreeSet<>(NameRules.names(own.products()));
    if (announced == null && products.isEmpty()) {
      return Optional.empty();
    }
    products.addAll(registrations.products());
    products.removeAll(own.added());
    products.addAll(registrations.index().trustedProducts());
    return Optional.of(products);
  }

  /**
   * Returns whether a service is shadowed: another owner announces an instance at the same
   * endpoint, and the service's owner may not change that instance. The checks of a shadowed
   * service are ignored.
   */
  boolean isShadowed(Registration service) {
    return shadowed().test(service);
  }

  /**
   * Returns a predicate that evaluates {@link #isShadowed} efficiently for many services. It is
   * valid until the next change.
   */
  Predicate<Registration> shadowed() {
    Map<String, List<Registration>> rivals = new HashMap<>();
    List<ServiceRegistration> unmanaged = unmanaged().toList();
    return service ->
        service.isWithoutToken()
            && !service.isNode
            && Stream.concat(
                    takingPrecedence(service, rivals.computeIfAbsent(service.name(), this::rivals)),
                    unmanaged.stream().filter(one -> service.name().equals(one.path())))
                .anyMatch(service::overlaps);
  }

  /** Returns the services with a name, or none if they all have the same owner. */
  private List<Registration> rivals(String name) {
    List<Registration> all = registrations.index().named(name);
    return all.stream().allMatch(one -> one.owner().equals(all.get(0).owner())) ? List.of() : all;
  }

  /**
   * Returns the registrations that take precedence over a service because its owner may not change
   * them. Between two local users, the earlier registration wins; otherwise each could disable the
   * other's checks by registering a duplicate.
   */
  private static Stream<ServiceRegistration> takingPrecedence(
      Registration service, List<Registration> all) {
    Owner owner = service.owner();
    int index = all.indexOf(service);
    return IntStream.range(0, all.size())
        .filter(i -> i < index || all.get(i).owner().mayChange(owner))
        .mapToObj(all::get)
        .filter(other -> !owner.mayChange(other.owner()))
        .map(Registration::inCatalog);
  }

  /** Returns the shadowed services that have checks. Those checks are ignored. */
  List<String> shadowedWithChecks() {
    Predicate<Registration> isShadowed = shadowed();
    return registrations.effective().stream()
        .filter(one -> !one.service.checks().isEmpty() && isShadowed.test(one))
        .map(Registration::endpoint)
        .toList();
  }

  /** Returns the registration with this ID if it is effective and not shadowed. */
  Optional<Registration> announced(String id) {
    return Optional.ofNullable(registrations.find(id))
        .filter(one -> registrations.isEffective(one) && !isShadowed(one));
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
        unmanaged());
  }

  /** Returns the entries of the tag {@code svc} that serf-handler has not added. */
  List<String> unmanagedEntries() {
    return unmanaged().map(ServiceRegistration::toString).toList();
  }

  /** Returns the services in the tags that serf-handler has not added. */
  private Stream<ServiceRegistration> unmanaged() {
    Set<String> added = ownOrWithdrawn();
    return services().stream()
        .filter(one -> ManagedTags.entries(one).stream().noneMatch(added::contains));
  }
}
