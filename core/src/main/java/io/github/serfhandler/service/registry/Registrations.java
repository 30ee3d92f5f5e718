package io.github.serfhandler.service.registry;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.RegistrationFile.Entry;
import io.github.serfhandler.service.tags.ServiceTags;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This node's services by ID, with the states of their checks. They come from the settings and from
 * the HTTP API; the latter are persisted in a file. Not thread-safe.
 *
 * <p>Registrations with different IDs may share a name, port and address; see {@link
 * SharedAddress}. Some applications choose a new ID at each start, so a new ID replaces an older
 * one at the same address if both have the same tags and checks, and neither is a container.
 * Workers without a port are the same if they share a check ID. Two owners share an address only if
 * exactly one has the tag {@code udp}.
 *
 * <p>A configured service hides an API registration at the same address, although the application
 * can still register and report. The exception is a trusted registration that adds a tag to
 * definitions with explicit IDs.
 *
 * <p>Two containers of a service may have checks with the same ID. Both checks run, but a request
 * that names the ID refers to the newest registration of each service, because the older container
 * may have crashed.
 *
 * <p>A service without a product belongs to the node's first product. It stays in that product as
 * long as the node has it, even if another product becomes the first.
 */
final class Registrations {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final int MAX_SERVICES = 1000;
  private static final int NEARLY_FULL = 900;

  /**
   * Size at which {@link #assignedProducts} is pruned; a node cannot have more service names than
   * this.
   */
  private static final int MAX_ASSIGNED_PRODUCTS = 1000;

  /**
   * Maximum total size of the saved registrations, in characters. Several copies of that much text
   * fit into the memory of a small node.
   */
  private static final int MAX_LENGTH = 4 * 1024 * 1024;

  private final RegistrationIndex services = new RegistrationIndex();

  final Effects effects;

  /** The states of the checks. */
  final CheckScheduler checks;

  /** The states of the TTL checks on disk. */
  final SavedReports reports;

  Crashes crashes = Crashes.NONE;

  private List<String> products = List.of();
  private boolean areProductsAssumed;
  private boolean isSigning;

  /** The product assigned to each service that was registered without one, by service name. */
  private final Map<String, String> assignedProducts = new HashMap<>();

  /** Null until a directory is opened. */
  private @Nullable RegistrationStore saved;

  /** Whether the next write includes the registrations. */
  private boolean isDue;

  private final Runnable requestWrite;

  Registrations(Clock clock, LongSupplier nanoTime, LocalServices registry, Runnable requestWrite) {
    this.effects = registry.effects;
    this.requestWrite = requestWrite;
    this.checks = new CheckScheduler(this, clock, nanoTime);
    this.reports = new SavedReports(this, clock, nanoTime, registry);
  }

  /**
   * Reads the registrations that a previous process saved in a directory. Call it without the lock,
   * and not during a write.
   *
   * @return the transaction that applies them, and saves future changes in that directory
   */
  Runnable prepareOpen(FileStore store, Path confDir) {
    boolean isFirst = saved == null;
    RegistrationStore next = new RegistrationStore(services, store, confDir);
    List<Entry> found =
        isFirst ? next.read().stream().flatMap(Registrations::parse).toList() : List.of();
    return () -> {
      saved = next;
      for (Entry entry : found) {
        if (services.find(entry.service().id()) == null) {
          services.put(create(entry, null, /* isRestored= */ true));
        }
      }
      if (!isFirst) {
        // This process has switched directories, so its state is newer than the files.
        save(RegistrationStore::saveAll);
      }
      reports.open(store, confDir);
    };
  }

  /** See {@link RegistryWriter.Part#prepareWrite}. */
  Runnable prepareWrite() {
    Runnable write = saved == null || !isDue ? () -> {} : saved.prepareWrite();
    isDue = false;
    return write;
  }

  boolean hasUnsavedChanges() {
    return saved != null && saved.hasChanges();
  }

  /** Makes the next write save the changes that the last one could not. */
  void writeFailed() {
    Objects.requireNonNull(saved).saveAll();
    isDue = true;
  }

  /** Makes the next write recreate lost files, and merge the journal of a crashed process. */
  void repair() {
    isDue = true;
  }

  /** See {@link RegistrationStore#useJournal}. */
  void useJournal(boolean isAllowed) {
    save(store -> store.useJournal(isAllowed));
  }

  private void save(Consumer<RegistrationStore> action) {
    if (saved != null) {
      action.accept(saved);
      isDue = true;
      requestWrite.run();
    }
  }

  /** Makes the next write ensure that a restart cannot restore a removed service. */
  void requireSaved() {
    save(RegistrationStore::requireSaved);
  }

  /**
   * Sets the node's products. The first one is the default for new services without a product.
   *
   * @param announced the services that the node has announced before, in the format of the tag
   *     {@code svc}
   */
  void setProducts(List<String> names, Set<String> announced) {
    if (areProductsAssumed) {
      areProductsAssumed = false;
      products = List.of();
      assignedProducts.clear();
    }
    boolean isNew = !products.isEmpty() && !products.get(0).equals(names.get(0));
    products = List.copyOf(names);
    if (assignedProducts.size() >= MAX_ASSIGNED_PRODUCTS) {
      assignedProducts.keySet().retainAll(all().stream().map(one -> one.service.name()).toList());
    }
    boolean hasMoved = false;
    for (Registration one : services.all()) {
      if (one.service.product().isEmpty()) {
        if (!products.contains(assignedProducts.getOrDefault(one.service.name(), ""))) {
          assignedProducts.put(one.service.name(), assignedProduct(one.service, announced));
        }
        hasMoved |= !one.resolved().product().equals(assignedProduct(one.service.name()));
      }
    }
    if (hasMoved) {
      services.replaceAll(one -> {
        one.resolve(resolved(one.service));
        return one;
      });
    }
    List<String> elsewhere =
        all().stream()
            .filter(one -> one.service.product().isEmpty())
            .map(Registration::endpoint)
            .filter(endpoint -> !endpoint.startsWith(names.get(0) + "/"))
            .toList();
    if (isNew && !elsewhere.isEmpty()) {
      effects.log(
          Level.WARNING,
          "%s is now the first product of this node: existing registrations (%s) keep their product, but new services without a product belong to %s; specify the product of each service, or list the previous product first"
              .formatted(names.get(0), String.join(", ", elsewhere), names.get(0)));
    }
  }

  /** Like {@link #setProducts}, for saved products. The next call of that method starts afresh. */
  void assumeProducts(List<String> names, Set<String> announced) {
    setProducts(names, announced);
    areProductsAssumed = true;
  }

  /** Returns whether the Serf agent has confirmed the products. */
  boolean hasCurrentProducts() {
    return !products.isEmpty() && !areProductsAssumed;
  }

  private String assignedProduct(LocalService service, Set<String> announced) {
    return products.stream()
        .filter(product -> announced.contains(service.in(product).toString()))
        .findFirst()
        .orElse(products.get(0));
  }

  /** See {@link LocalServices#signs}. */
  void setSigning(boolean hasKey) {
    isSigning = hasKey;
  }

  /** Returns whether other nodes may get the tags and metadata of a service. */
  boolean mayDescribe(Registration service) {
    return !isSigning || !service.isWithoutToken();
  }

  List<String> products() {
    return products;
  }

  /** Returns a service with its product, if that is known. */
  LocalService resolved(LocalService service) {
    return service.product().isEmpty() && !products.isEmpty()
        ? service.in(assignedProduct(service.name()))
        : service;
  }

  /** Returns the product of a service that was registered without one. */
  private String assignedProduct(String entry) {
    String assignedProduct = assignedProducts.getOrDefault(ServiceTags.withoutPort(entry), "");
    return products.contains(assignedProduct) ? assignedProduct : products.get(0);
  }

  /** Adds the product, if it is known, to an entry of the tag {@code svc} or to a drain entry. */
  String full(String entry) {
    boolean isFull =
        entry.indexOf('/') >= 0 || entry.startsWith(LocalServices.ALL) || Drains.isOfId(entry);
    return isFull || products.isEmpty() ? entry : assignedProduct(entry) + "/" + entry;
  }

  /** Returns all registrations, including the pseudo-services for node checks. */
  List<Registration> checked() {
    return services.all();
  }

  /** Returns the pseudo-services that hold the node checks. */
  List<Registration> nodes() {
    return services.nodes();
  }

  /** Returns all services, in the order of their registration. */
  List<Registration> all() {
    return services.services();
  }

  /** Returns the lookups and totals of the registrations, which the caller must not change. */
  RegistrationIndex index() {
    return services;
  }

  /** Returns the effective services, which are those that no configured service hides. */
  List<Registration> effective() {
    return effective(services.all());
  }

  /** Returns the services among some registrations that no configured service hides. */
  static List<Registration> effective(Collection<Registration> all) {
    Map<String, List<Registration>> configured =
        all.stream()
            .filter(one -> one.service.configured() && !one.isUnresolved())
            .collect(Collectors.groupingBy(Registration::endpoint));
    return all.stream()
        .filter(one ->
            !one.isNode && !isHidden(one, configured.getOrDefault(one.endpoint(), List.of())))
        .toList();
  }

  /** Returns whether a registration is one of the {@link #effective()} services. */
  boolean isEffective(Registration one) {
    return effective(services.at(one.endpoint())).contains(one);
  }

  /** Returns whether the configured services at the address of a registration take precedence. */
  private static boolean isHidden(Registration one, List<Registration> configured) {
    if (configured.isEmpty() || one.service.configured() || one.isUnresolved()) {
      return false;
    }
    return one.isWithoutToken()
        || configured.stream()
            .map(other -> other.service)
            .anyMatch(
                other -> other.hasDerivedId() || other.tags().containsAll(one.service.tags()));
  }

  /**
   * Returns whether another registration that is not hidden has the same name, address and port.
   */
  boolean sharesAddress(Registration one) {
    List<Registration> same = at(one.endpoint());
    if (same.size() < 2) {
      return false;
    }
    List<Registration> configured =
        same.stream().filter(other -> other.service.configured()).toList();
    return same.stream()
        .anyMatch(other ->
            !other.equals(one)
                && !isHidden(other, configured)
                && other.owner().mayChange(one.owner()));
  }

  /** Returns the services at an entry of the tag {@code svc}. */
  List<Registration> at(String endpoint) {
    return services.at(endpoint).stream().filter(one -> !one.isUnresolved()).toList();
  }

  /**
   * Returns the services that share an endpoint with a service that their owner may not change, for
   * example by using the same port for UDP. Other nodes see one instance at that endpoint, and only
   * the more privileged owner describes it. Between two local users, the first to register does.
   */
  Set<Registration> guests() {
    Map<String, Owner> hosts = new HashMap<>();
    List<Registration> all = all().stream().filter(one -> !one.isUnresolved()).toList();
    for (Registration one : all) {
      hosts.merge(
          one.endpoint(), one.owner(), (first, next) -> next.mayChange(first) ? next : first);
    }
    return all.stream()
        .filter(one -> !one.owner().mayChange(hosts.getOrDefault(one.endpoint(), Owner.ANYBODY)))
        .collect(Collectors.toSet());
  }

  /** Returns the configured service that hides a registration, or else the registration itself. */
  Registration effectiveFor(Registration one) {
    List<Registration> configured =
        at(one.endpoint()).stream().filter(other -> other.service.configured()).toList();
    return isHidden(one, configured) ? configured.get(0) : one;
  }

  /**
   * Returns the services whose checks are ignored because the settings define the same service
   * without checks.
   */
  List<String> withIgnoredChecks() {
    Set<String> unchecked =
        services.all().stream()
            .filter(one -> one.service.configured() && one.service.checks().isEmpty())
            .map(Registration::endpoint)
            .collect(Collectors.toSet());
    return all().stream()
        .filter(one -> !one.service.checks().isEmpty() && unchecked.contains(one.endpoint()))
        .filter(one -> !effectiveFor(one).equals(one))
        .map(Registration::endpoint)
        .distinct()
        .toList();
  }

  @Nullable Registration find(String id) {
    return services.find(id);
  }

  /**
   * Requires that a client may change every registration that a service would replace.
   *
   * @throws NotAllowedException if the client may not
   */
  void requireMayRegister(LocalService service, Owner by) {
    for (Registration old : replacedBy(service, by)) {
      requireMayChange(old, service.id(), by);
    }
  }

  /**
   * Requires that a client may change a service. The error message quotes the ID that the client
   * used.
   */
  static void requireMayChange(Registration service, String id, Owner by) {
    if (!service.service.configured() && !by.mayChange(service.owner())) {
      throw new NotAllowedException(
          (service.isContainer()
                  ? "cannot change %s: a container has that ID or address; use another one"
                  : "another user has registered %s through api.socket; send the request to the socket as that user, or add your user to api.allow")
              .formatted(SafeText.quote(id)));
    }
  }

  /** See {@link Registrar#forgetOwners}. */
  void forgetOwners(boolean hasUsers, boolean hasToken) {
    services.replaceAll(one -> {
      Owner old = one.owner();
      String user = hasUsers ? old.user() : "";
      Owner owner = new Owner(old.isTrusted() && (hasToken || !user.isEmpty()), user);
      return one.service.configured() || one.isContainer() || owner.equals(old)
          ? one
          : one.with(new Entry(one.service, owner), one.resolved());
    });
    save(RegistrationStore::invalidate);
  }

  /** Marks the products of all services as verified. */
  void setVerified() {
    if (services.all().stream().anyMatch(one -> one.entry.isUnverified())) {
      services.replaceAll(one -> one.with(new Entry(one.service, one.owner()), one.resolved()));
      save(RegistrationStore::saveAll);
    }
  }

  /** Replaces a registration with a copy at another address. */
  Registration move(Registration one, LocalService moved) {
    Registration next =
        one.with(new Entry(moved, one.owner(), one.entry.isUnverified()), resolved(moved));
    services.put(next);
    save(RegistrationStore::saveAll);
    return next;
  }

  /**
   * Returns the services to which a client's check ID refers: the newest one of each name. If the
   * user has registered matching services over the Unix socket, only those are considered, because
   * another user may have chosen the same check ID on purpose.
   *
   * @throws NotAllowedException if all checks with this ID belong to other users
   */
  List<Registration> withCheck(String checkId, Owner by) {
    List<Registration> found = services.withCheck(checkId);
    boolean hasOwn = found.stream().anyMatch(one -> one.isOf(by.user()));
    Map<String, Registration> newest = new LinkedHashMap<>();
    for (Registration one : found) {
      boolean isChangeable = one.service.configured() || by.mayChange(one.owner());
      if (hasOwn ? one.isOf(by.user()) : isChangeable) {
        newest.put(one.name(), one);
      }
    }
    if (newest.isEmpty() && !found.isEmpty()) {
      requireMayChange(found.get(0), checkId, by);
    }
    return List.copyOf(newest.values());
  }

  /**
   * Replaces the services defined in the settings. Unchanged services keep their state.
   *
   * @return the old endpoints of the services that have moved to another port, in the format of the
   *     tag {@code svc}
   */
  List<String> configure(List<LocalService> configured) {
    List<Registration> before = checked().stream().filter(one -> one.service.configured()).toList();
    Set<String> names = new HashSet<>();
    for (LocalService service : configured) {
      Registration old = services.find(service.id());
      if (old == null || !old.service.equals(service)) {
        Registration next =
            create(new Entry(service, Owner.OPERATOR), old, /* isRestored= */ false);
        services.put(next);
        if (saved != null) {
          // It may have replaced a registration. This causes no write, because a command must not
          // overwrite the daemon's file.
          saved.invalidate();
        }
        if (old == null) {
          names.add(next.name());
        }
      }
    }
    Set<String> ids = configured.stream().map(LocalService::id).collect(Collectors.toSet());
    List<Registration> gone = before.stream().filter(one -> !ids.contains(one.id())).toList();
    gone.forEach(one -> services.remove(one.id()));
    gone.forEach(one -> reports.delete(one.id()));
    return gone.stream()
        .filter(one -> names.contains(one.name()))
        .map(Registration::endpoint)
        .toList();
  }

  private Registration create(Entry entry, @Nullable Registration old, boolean isRestored) {
    LocalService service = entry.service();
    Registration predecessor = old != null && old.passesStateTo(entry.owner()) ? old : null;
    return new Registration(
        entry, resolved(service), checks.checks(service, predecessor, isRestored));
  }

  /** Returns whether a service would replace a registration whose state it must not inherit. */
  boolean isTakeover(LocalService service, Owner by) {
    return replacedBy(service, by).stream().anyMatch(old -> !old.passesStateTo(by));
  }

  /**
   * Adds a service registered through the API.
   *
   * @param by the client, which becomes the owner regardless of who owned the replaced registration
   * @param isUnverified whether the node's products are not known yet
   * @throws IllegalArgumentException if there are too many services, or the ID belongs to a
   *     configured service
   */
  Registration register(LocalService service, Owner by, boolean isUnverified) {
    requireChangeable(service.id(), "change");
    requireFreeSlot(service, by, 0);
    List<Registration> replaced = replacedBy(service, by);
    Entry entry = new Entry(service, by, isUnverified);
    Registration old = services.find(service.id());
    if (old == null && !replaced.isEmpty()) {
      old = replaced.get(0);
    }
    Registration added = create(entry, old, /* isRestored= */ false);
    long length = services.length() - RegistrationIndex.length(replaced) + added.text().length();
    requireSpace(length);
    save(store -> store.add(added, replaced));
    services.put(added);
    for (Registration one : replaced) {
      if (!one.id().equals(service.id())) {
        services.remove(one.id());
        reports.delete(one.id());
      }
    }
    if (replaced.isEmpty() && services.size() == NEARLY_FULL && !service.isNode()) {
      effects.log(
          Level.WARNING,
          "this node has %d services, and the limit is %d; deregister those that no longer run, or make applications register with DeregisterCriticalServiceAfter"
              .formatted(NEARLY_FULL, MAX_SERVICES));
    }
    return added;
  }

  /**
   * Requires that the new set of services is within the size limit, or no larger than the current
   * set.
   */
  private void requireSpace(long next) {
    if (isTooLong(next)) {
      throw new IllegalArgumentException(
          "the registrations of this node would have more than %d characters; use shorter checks, tags and metadata, or deregister some services"
              .formatted(MAX_LENGTH));
    }
  }

  private boolean isTooLong(long next) {
    return next > MAX_LENGTH && next > services.length();
  }

  /** Returns the next service to evict if a new registration would exceed the total size limit. */
  Optional<Registration> evictionCandidate(LocalService service, Owner by) {
    long present = services.length();
    if (present < MAX_LENGTH / 2) {
      return Optional.empty(); // Fast path for the usual case.
    }
    long added =
        RegistrationFile.text(new Entry(service, by)).length()
            - RegistrationIndex.length(replacedBy(service, by));
    return isTooLong(present + added)
        ? newestOfHeaviestUser(all(), by, RegistrationIndex::length, added)
        : Optional.empty();
  }

  /** Returns the registrations that a new one replaces. */
  List<Registration> replacedBy(LocalService service, Owner by) {
    String endpoint = resolved(service).toString();
    Registration known = services.find(service.id());
    boolean isUpdate = known != null && known.endpoint().equals(endpoint);
    List<Registration> replaced = new ArrayList<>();
    for (Registration other : services.at(endpoint)) {
      boolean isAtSameAddress =
          !other.service.configured()
              && unresolvedHost(other.service).equals(unresolvedHost(service))
              && other.service.isUdp() == service.isUdp();
      if (!other.equals(known) && isAtSameAddress && !canShare(other, service, by, isUpdate)) {
        replaced.add(other);
      }
    }
    if (known != null) {
      replaced.add(known);
      replaced.sort(services.order());
    }
    return replaced;
  }

  /**
   * Returns whether a service can coexist with a registration that has another ID and the same
   * address.
   *
   * @param isUpdate whether the service's own ID is already registered there, so that this is not a
   *     restart
   */
  private static boolean canShare(
      Registration other, LocalService service, Owner by, boolean isUpdate) {
    if (service.port() == 0) {
      return service.checks().stream().noneMatch(check -> other.service.hasCheck(check.id()));
    }
    boolean isRestart =
        !isUpdate
            && !other.isContainer()
            && !by.equals(Owner.DOCKER)
            && Set.copyOf(service.tags()).equals(Set.copyOf(other.service.tags()))
            && service.hasSameChecks(other.service);
    return !isRestart && by.mayChange(other.owner()) && other.owner().mayChange(by);
  }

  private static String unresolvedHost(LocalService service) {
    return service.details().isUnresolved() ? service.details().address() : "";
  }

  /** Returns whether another service must be evicted before this one can register. */
  boolean isFullFor(LocalService service, Owner by) {
    return services.size() >= MAX_SERVICES
        && !service.isNode()
        && replacedBy(service, by).isEmpty();
  }

  /**
   * Requires that the number of services allows a registration.
   *
   * @param leaving how many services are removed first
   */
  void requireFreeSlot(LocalService service, Owner by, int leaving) {
    if (isFullFor(service, by) && services.size() - leaving >= MAX_SERVICES) {
      throw new IllegalArgumentException(
          "cannot register %s: this node has %d services, and the API adds services only up to %d; deregister some of them"
              .formatted(SafeText.quote(service.id()), services.size(), MAX_SERVICES));
    }
  }

  /** Returns whether removing one service would make room for a new one. */
  boolean isExactlyFull() {
    return services.size() == MAX_SERVICES;
  }

  /**
   * Returns the newest service of the local user with the most registrations, if the client would
   * still have fewer than that user. This keeps one user from taking all slots. The settings and
   * token holders always take precedence. All containers together claim one share.
   */
  Optional<Registration> newestOfHeaviestUser(Owner by) {
    return newestOfHeaviestUser(all(), by, List::size, 1);
  }

  /**
   * Returns the newest service of the local user with the largest usage, as measured by {@code
   * amount}, if the client's usage including {@code added} would still be smaller.
   */
  static Optional<Registration> newestOfHeaviestUser(
      List<Registration> all, Owner by, ToLongFunction<List<Registration>> amount, long added) {
    Map<Owner, List<Registration>> shares =
        all.stream()
            .filter(one -> !one.isNode && one.isWithoutToken())
            .collect(Collectors.groupingBy(Registration::owner));
    List<Registration> owned =
        all.stream().filter(one -> !one.isNode && one.owner().equals(by)).toList();
    long own = by.isTrusted() && !by.equals(Owner.DOCKER) ? 0 : amount.applyAsLong(owned) + added;
    return shares.values().stream()
        .max(Comparator.comparingLong(amount))
        .filter(most -> amount.applyAsLong(most) > own)
        .map(most -> most.get(most.size() - 1));
  }

  /** Requires that an ID is not that of a configured service. */
  void requireChangeable(String id, String verb) {
    Registration old = services.find(id);
    if (old != null && old.service.configured()) {
      throw new IllegalArgumentException(
          "the service %s is defined in the settings; %s it there"
              .formatted(SafeText.quote(id), verb));
    }
  }

  /** Removes an API-registered service and returns it; null if the ID is unknown. */
  @Nullable Registration remove(String id) {
    requireChangeable(id, "remove");
    Registration removed = services.remove(id);
    if (removed != null) {
      save(store -> store.removed(removed));
      reports.delete(id);
    }
    return removed;
  }

  /** Parses a saved registration. An invalid one is skipped without affecting the others. */
  private static Stream<Entry> parse(JsonValue saved) {
    try {
      return Stream.of(RegistrationFile.read(saved.asObject()));
    } catch (IllegalArgumentException | JsonException e) {
      LOG.log(
          Level.WARNING,
          Incident.loss(
              ProblemCode.REGISTRATION_LOST,
              "a saved registration could not be restored",
              "ignoring a saved registration: " + e.getMessage()));
      return Stream.empty();
    }
  }
}
