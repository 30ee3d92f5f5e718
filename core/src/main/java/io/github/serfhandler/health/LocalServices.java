package io.github.serfhandler.health;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.record.RecordExchange;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The services of this node, from the settings and from the HTTP API, with the states of their
 * checks. Thread-safe. Only {@link #announce} waits for the Serf agent; {@link ServiceMonitor} runs
 * the checks.
 *
 * <p>It lives as long as the process, also when the settings are read again. {@link Registrations}
 * has the services with the states of their checks, {@link Drains} which ones are out of use by
 * hand, {@link AnnouncedTags} what other nodes see now. From these three, {@link Announcer} decides
 * what other nodes are told, and {@link StateReport} explains it. This class is their lock, and the
 * way to them for the API and the commands.
 *
 * <p>Invalid calls throw an {@link IllegalArgumentException} with one line for the user.
 */
public final class LocalServices {
  /** Drains all services of the node. */
  public static final String ALL = "*";

  /**
   * Drains what has registered without a token, and will. Every local user can do so, which must
   * not touch what others add to the node later.
   */
  public static final String APPLICATIONS = "*applications";

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  private final LongSupplier nanoTime;

  @GuardedBy("this")
  private final Registrations registrations;

  @GuardedBy("this")
  private final Drains drains;

  @GuardedBy("this")
  private final AnnouncedTags tags;

  @GuardedBy("this")
  private final Announcer announcer;

  /** Where changes are kept; null before {@link #open}. */
  @GuardedBy("this")
  private @Nullable Path directory;

  /** Whether the first tags are from before a start of the machine, and of all its services. */
  @GuardedBy("this")
  private boolean hasRebooted;

  /** Tells the other nodes of all services; null where only the tags do. */
  private volatile @Nullable RecordExchange records;

  private volatile Runnable monitor = () -> {};
  private volatile @Nullable Runnable publisher;

  /** Creates one without services, which keeps nothing until {@link #open}. */
  public LocalServices(Clock clock) {
    this(clock, System::nanoTime);
  }

  LocalServices(Clock clock, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.registrations = new Registrations(clock, nanoTime);
    this.drains = new Drains(registrations, clock, nanoTime, this::changed);
    this.tags =
        new AnnouncedTags(
            registrations,
            () -> publisher != null && olderNodesIn() == 0,
            this::withUntagged,
            nanoTime);
    this.announcer = new Announcer(registrations, drains, tags, nanoTime);
  }

  /**
   * Reads what an earlier process has kept in a configuration directory, and keeps changes there
   * from now on. Does nothing if it is the same directory as before. If this process has used
   * another one, its state moves along.
   */
  public synchronized void open(FileStore store, Path confDir) {
    Path old = directory;
    if (confDir.equals(old)) {
      return;
    }
    directory = confDir;
    if (old == null) {
      registrations.checks.setEarlier(ServiceFiles.times(store, confDir));
      hasRebooted = ServiceFiles.areOfEarlierBoot(store, confDir);
    }
    registrations.open(store, confDir);
    drains.open(store, confDir);
    tags.open(store, confDir);
  }

  /**
   * Reads again which services are drained, if another process has changed that. Also writes again
   * what could not be written, or was removed.
   */
  public synchronized void refresh() {
    registrations.retry();
    tags.retry();
    if (drains.refresh()) {
      changed();
    }
  }

  /** Sets who tells the other nodes of all services; null if only the tags do. */
  public void tell(@Nullable RecordExchange exchange) {
    records = exchange;
    if (exchange != null) {
      exchange.follow(this::record);
    }
  }

  /**
   * Returns the nanoseconds until nodes count as older ones, which know no records; 0 if there are
   * some, {@link WorkerThread#NEVER} if there are none.
   */
  long olderNodesIn() {
    RecordExchange exchange = records;
    return exchange == null ? 0 : exchange.olderNodesIn();
  }

  /** Returns a catalog with the services that other nodes have told, and the tags do not name. */
  public Catalog complete(Catalog members) {
    RecordExchange exchange = records;
    return exchange == null ? members : exchange.complete(members);
  }

  private Node withUntagged(Node node) {
    RecordExchange exchange = records;
    return exchange == null ? node : exchange.withUntagged(node);
  }

  /** Returns what people are told now. */
  @GuardedBy("this")
  private StateReport report() {
    return announcer.report();
  }

  /** Returns whether it keeps this directory and has read the tags, so that it can answer. */
  public synchronized boolean isCurrentFor(Path confDir) throws IOException {
    return directory != null && tags.isKnown() && Files.isSameFile(directory, confDir);
  }

  /**
   * Returns what the status file would have now.
   *
   * @param hasValues whether the reader may see the values in the answers of applications
   */
  public String status(boolean hasValues) {
    return ServiceFiles.status(this, hasValues ? text -> text : CheckSecrets::withoutValues);
  }

  /** Returns the instances that the tags name. */
  synchronized List<String> inTags() {
    return tags.services().stream().map(ServiceRegistration::toString).toList();
  }

  /** A {@link DrainOrder} has come; another command may have changed the file a moment ago. */
  synchronized void beginOrder() {
    boolean unused = drains.refresh();
    drains.expectRestarts();
    changed();
  }

  /** Returns when a command has last drained a service or brought it back. */
  public synchronized long drainedAt() {
    return drains.commandedAt();
  }

  /** Sets what the monitor does after each change. It must not wait. */
  synchronized void onChange(Runnable task) {
    registrations.checks.startMonitoring();
    monitor = task;
  }

  /**
   * Sets what the {@link MetadataPublisher} does after each change; null without one. It must not
   * wait.
   */
  void onMetadata(@Nullable Runnable task) {
    publisher = task;
  }

  /** Tells the record, the monitor and the publisher of a change. */
  private synchronized void changed() {
    announcer.changed();
    RecordExchange exchange = records;
    if (exchange != null) {
      exchange.wake();
    }
    monitor.run();
    Runnable published = publisher;
    if (published != null) {
      published.run();
    }
  }

  /** See {@link AnnouncedTags#announceAfter}. */
  synchronized void announceAfter(Map<String, Long> delays) {
    if (tags.announceAfter(delays)) {
      monitor.run();
    }
  }

  /**
   * Returns whether there is nothing to check, to announce or to withdraw, and the status file of
   * an earlier process names no service.
   */
  synchronized boolean isIdle() {
    return registrations.checked().isEmpty()
        && drains.now().entries().isEmpty()
        && tags.own().services().isEmpty()
        && tags.own().down().isEmpty()
        && !registrations.checks.hasEarlier();
  }

  /**
   * Replaces the services of the settings; equal checks keep their states. One that has moved to
   * another port is withdrawn at the old one, also if others had announced it there.
   */
  public synchronized void configure(List<LocalService> configured) {
    List<Registration> before = registrations.checked();
    registrations.configure(configured).forEach(tags::withdraw);
    announcer.newSettings();
    for (Registration one : registrations.checked()) {
      if (!before.contains(one)) {
        adopt(one);
      }
    }
    drains.moveConfigured(tags.own().services());
    changed();
  }

  /**
   * Adds a service of the API. It replaces the one with the same ID, and another one of the API
   * with the same name, port and address; without a port, only if both have a check with the same
   * ID. Equal checks keep their states.
   */
  public void register(LocalService service) {
    register(service, Owner.TRUSTED);
  }

  /** Returns a service with the checks that were registered separately for the same ID. */
  public synchronized LocalService withSeparateChecks(LocalService service) {
    Registration old = registrations.find(service.id());
    List<CheckSpec> checks = new ArrayList<>(service.checks());
    for (CheckSpec check : old == null ? List.<CheckSpec>of() : old.service.checks()) {
      if (check.options().separate() && !service.hasCheck(check.id())) {
        checks.add(check);
      }
    }
    return service.with(checks);
  }

  /**
   * Adds a service of the API.
   *
   * @param by who does so. Without a token, every local user can: then its tags and metadata are
   *     not signed, and its checks do not take out of use what others announce at the same place
   * @throws NotAllowedException if it would replace one of another user
   * @throws io.github.serfhandler.files.StoreException if it would be lost with this process; then
   *     nothing has changed
   */
  public synchronized void register(LocalService service, Owner by) {
    registrations.requireMayRegister(service, by);
    if (registrations.isFullFor(service)) {
      makePlace(service, by);
    }
    makeSpace(service, by);
    Optional<Registration> old = tags.announced(service.id());
    boolean isUnverified = !by.isTrusted() && ownProducts().isEmpty();
    String place = registrations.resolved(service).toString();
    // What the tags still say of a service that has deregistered is no state of a new one.
    boolean isLeftOver =
        tags.own().services().contains(place)
            && registrations.all().stream().noneMatch(one -> one.place().equals(place));
    Registration added = registrations.register(service, by, isUnverified);
    added.followsEnded = isLeftOver;
    if (!isLeftOver) {
      adopt(added);
    }
    if (tags.isShadowed(added) && !service.checks().isEmpty()) {
      LOG.log(
          Level.WARNING,
          "the checks of %s do not count: it registered without a token, and the configuration of the Serf agent announces it already; remove it from the tag svc there, add it to services in the settings, or set api.token"
              .formatted(added));
    }
    old.ifPresent(before -> drains.move(before.place(), added));
    changed();
  }

  /** Returns the host names that services have instead of an address, by ID. */
  public synchronized Map<String, String> hostNames() {
    Map<String, String> names = new TreeMap<>();
    for (Registration one : registrations.all()) {
      String host = one.service.details().address();
      if (!host.isEmpty() && Addresses.parse(host) == null) {
        names.put(one.id(), host);
      }
    }
    return names;
  }

  /**
   * Takes the present address of a host name.
   *
   * @param address null if others reach the service at the address of the node
   * @param isAllowed whether a service that was registered without a token may have its address
   */
  public synchronized void move(
      String id, String host, @Nullable InetAddress address, Predicate<LocalService> isAllowed) {
    Registration old = registrations.find(id);
    if (old == null
        || !old.service.details().address().equals(host)
        || (!old.isUnresolved() && Objects.equals(old.service.addr(), address))) {
      return;
    }
    LocalService service = old.service.at(address);
    if (old.isWithoutToken() && !isAllowed.test(service)) {
      return;
    }
    Registration moved = registrations.move(old, service);
    LOG.log(
        Level.INFO,
        old.isUnresolved()
            ? "%s has the address of its host name now".formatted(moved)
            : "%s moves to %s, as its host name does".formatted(old, moved));
    drains.move(old.place(), moved);
    changed();
  }

  /** Applications that crash may leave a registration each time, at another port. */
  @GuardedBy("this")
  private void makePlace(LocalService added, Owner by) {
    Optional<ServiceState> failed = report().longestFailed(by);
    Optional<Registration> newest = registrations.newestOfMost(by);
    String reason;
    if (failed.isPresent()) {
      reason =
          "it has failed for the longest time: since " + ServiceFiles.time(failed.get().since());
    } else if (newest.isPresent()) {
      reason = "nobody has registered more services";
    } else {
      return;
    }
    String id = failed.map(one -> one.service().id()).orElseGet(() -> newest.orElseThrow().id());
    giveWay(id, added, reason);
  }

  /** No local user can fill the memory for registrations with long ones. */
  @GuardedBy("this")
  private void makeSpace(LocalService added, Owner by) {
    Optional<Registration> leaving = registrations.givingSpaceTo(added, by);
    while (leaving.isPresent()) {
      giveWay(leaving.get().id(), added, "nobody has registered more text");
      leaving = registrations.givingSpaceTo(added, by);
    }
  }

  @GuardedBy("this")
  private void giveWay(String id, LocalService added, String reason) {
    LOG.log(
        Level.WARNING,
        "%s is deregistered, as there is no space for %s, and %s"
            .formatted(registrations.find(id), added, reason));
    boolean unused = remove(id);
  }

  /**
   * Returns the products to which this node belongs, whatever applications have registered without
   * a token; empty while nobody knows, as no Serf agent has answered yet.
   */
  public synchronized Optional<Set<String>> ownProducts() {
    return tags.products();
  }

  /** Removes what was registered for other products before those of the node were known. */
  @GuardedBy("this")
  private void verify() {
    Set<String> products = ownProducts().orElse(Set.of());
    for (Registration one : registrations.all()) {
      String product = one.service.product();
      if (one.entry.isUnverified() && !product.isEmpty() && !products.contains(product)) {
        LOG.log(
            Level.WARNING,
            "%s is removed: it registered without a token, and this node does not belong to %s; set api.token, or add the product to the tag products"
                .formatted(one, product));
        boolean unused = remove(one.id());
      }
    }
    registrations.setVerified();
  }

  /**
   * Forgets who has registered where applications cannot say it any more: they could not change
   * their services.
   *
   * @param hasUsers whether there is a Unix socket
   * @param hasToken whether the API has a token
   */
  public synchronized void forgetOwners(boolean hasUsers, boolean hasToken) {
    registrations.forgetOwners(hasUsers, hasToken);
  }

  /**
   * Returns all services for the {@link MetadataPublisher}, as of one moment: who has registered
   * one must not be asked after it has left.
   *
   * @param node the address of this node; null while it is unknown
   */
  synchronized List<MetadataPublisher.Source> sources(@Nullable InetAddress node) {
    Set<Registration> guests = registrations.guests();
    StateReport report = report();
    List<MetadataPublisher.Source> sources = new ArrayList<>();
    for (Registration one : registrations.counted()) {
      boolean warns = report.state(one).status() == HealthStatus.WARNING;
      boolean isShown = !guests.contains(one) && !one.isUnresolved();
      sources.add(
          new MetadataPublisher.Source(
              one.resolved(),
              isShown ? one.metadata(node).withWarning(warns) : null,
              one.isWithoutToken()));
    }
    return sources;
  }

  /**
   * Sets whether this node signs what it publishes. Then other nodes get no tags and metadata that
   * any local user can have registered.
   */
  synchronized void signs(boolean hasKey) {
    registrations.setSigning(hasKey);
    changed();
  }

  /**
   * Returns whether somebody may change all services that an entry is about.
   *
   * @param entry as in the tag {@code svc}
   */
  public synchronized boolean mayChange(String entry, Owner by) {
    return by.isTrusted() || tags.mayChange(entry, by);
  }

  /** The same as {@link #deregister(String, Owner)} for who may change everything. */
  public boolean deregister(String id) {
    return deregister(id, Owner.TRUSTED);
  }

  /**
   * Removes a service of the API with its checks, and ends a drain of exactly this port: otherwise
   * the restarted application would stay out of use. Returns false if the service is unknown.
   *
   * @throws NotAllowedException if another user has registered it
   * @throws io.github.serfhandler.files.StoreException if it is removed, but a restart of this
   *     process would bring it back, as nothing can be written now
   */
  public synchronized boolean deregister(String id, Owner by) {
    Registration found = registrations.find(id);
    if (found != null) {
      Registrations.requireMayChange(found, id, by);
    }
    boolean isKnown = remove(id);
    registrations.requireSaved();
    return isKnown;
  }

  /** The same if nobody waits for the result: what cannot be saved is saved later. */
  private synchronized boolean remove(String id) {
    boolean isAnnounced = tags.announced(id).isPresent();
    Registration removed = registrations.remove(id);
    if (removed == null) {
      return false;
    }
    String place = removed.place();
    if (removed.service.port() > 0 && isAnnounced) {
      tags.forgetDown(place);
      if (drains.now().entries().contains(place)) {
        drains.change(now -> now.without(place::equals));
      }
    }
    changed();
    return true;
  }

  /**
   * Adds a check to a service of the API, or replaces the one with the same ID.
   *
   * @param serviceId empty for a check of the node, which takes all services out of use if it fails
   * @param by who does so; a check of the node takes only services out of use that he may change
   * @throws NotAllowedException if another user has registered the service
   */
  public synchronized void addCheck(String serviceId, CheckSpec check, Owner by) {
    LocalService node = LocalService.node(List.of(), by);
    Registration found = registrations.find(serviceId.isEmpty() ? node.id() : serviceId);
    if (found == null && !serviceId.isEmpty()) {
      throw new IllegalArgumentException("unknown service " + SafeText.quote(serviceId));
    } else if (found != null) {
      Registrations.requireMayChange(found, serviceId, by);
    }
    LocalService changed = found == null ? node : found.service;
    List<CheckSpec> specs = new ArrayList<>(changed.checks());
    specs.removeIf(spec -> spec.id().equals(check.id()));
    specs.add(check.asSeparate());
    register(changed.with(specs), found == null ? by : found.owner());
  }

  /**
   * Removes a check of the API.
   *
   * @return false if it is unknown
   * @throws NotAllowedException if it belongs to another user
   */
  public synchronized boolean removeCheck(String checkId, Owner by) {
    List<Registration> found = registrations.withCheck(checkId, by);
    for (Registration one : found) {
      List<CheckSpec> specs = new ArrayList<>(one.service.checks());
      specs.removeIf(spec -> spec.id().equals(checkId));
      if (one.service.isNode() && specs.isEmpty()) {
        boolean unused = deregister(one.id());
      } else {
        register(one.service.with(specs), one.owner());
      }
    }
    return !found.isEmpty();
  }

  /** From now on, {@link #report} is called for what services send. */
  public synchronized void takeReports() {
    registrations.checks.takeReports();
    changed();
  }

  /**
   * Takes the report of a service about itself, for a ttl check. It counts at once.
   *
   * @param output any text; one line of 500 characters is kept
   * @return false if the check is unknown
   */
  public boolean report(String checkId, HealthStatus status, String output) {
    return report(checkId, status, output, Owner.TRUSTED);
  }

  /**
   * The same from a client.
   *
   * @throws NotAllowedException if the check belongs to another user, or he reports for it
   */
  public synchronized boolean report(String checkId, HealthStatus status, String output, Owner by) {
    boolean isChanged = false;
    List<Registration> owners = registrations.withCheck(checkId, by);
    if (owners.isEmpty()) {
      return false;
    }
    // Another service may have a check of another kind with this ID.
    List<Registration> reporting =
        owners.stream().filter(one -> one.service.takesReports(checkId)).toList();
    for (Registration one : reporting.isEmpty() ? owners : reporting) {
      isChanged |= registrations.checks.report(one, checkId, CheckResult.of(status, output), by);
    }
    if (isChanged) {
      changed();
    }
    return true;
  }

  /**
   * Returns the checks that must run now; each one runs until {@link #finish}. Fails those whose
   * service has not reported in time, and removes services that failed for too long.
   */
  synchronized List<CheckTracker> start() {
    List<CheckTracker> due = new ArrayList<>();
    boolean isChanged = false;
    CheckStates checks = registrations.checks;
    checks.makeUpForPause();
    Set<String> drained = drains.ids();
    for (Registration one : registrations.checked()) {
      isChanged |= checks.start(one, drained, due);
      if (checks.removalIn(one) == 0) {
        LOG.log(Level.INFO, one + " failed for too long and was deregistered");
        boolean unused = remove(one.id());
      }
    }
    if (isChanged) {
      changed();
    }
    return due;
  }

  /**
   * Returns where others look for the service of a check; null if it has no port or address.
   *
   * @param node the address of this node; null while it is unknown
   */
  synchronized @Nullable InetSocketAddress placeOf(CheckTracker check, @Nullable InetAddress node) {
    Registration one = registrations.find(check.serviceId);
    InetAddress address = one == null || one.service.addr() == null ? node : one.service.addr();
    return one == null || one.service.port() == 0 || address == null || address.isLoopbackAddress()
        ? null
        : new InetSocketAddress(address, one.service.port());
  }

  /** Takes the result of a check that ran; without one it runs again soon. */
  synchronized void finish(CheckTracker check, @Nullable CheckResult result) {
    if (registrations.checks.finish(check, result)) {
      changed();
    }
  }

  /** Returns the nanoseconds until {@link #start} has to be called again. */
  synchronized long remaining() {
    return registrations.checks.remaining();
  }

  /**
   * Takes a service out of use, until {@link #undrain}; also after a restart of the node.
   *
   * @param service {@code shop/web:8080}, {@code shop/web} for all its ports, {@code web} of the
   *     node's first product, or {@link #ALL}
   */
  public void drain(String service) {
    drain(service, "");
  }

  /** The same with a reason for people; an empty one if there is none. */
  public void drain(String service, String reason) {
    drain(service, reason, Owner.OPERATOR);
  }

  /**
   * The same for a client.
   *
   * @throws NotAllowedException if he may not change all of it
   */
  public synchronized void drain(String service, String reason, Owner by) {
    requireMayChange(service, by);
    drains.add(List.of(service), reason, report().known(), by);
  }

  /**
   * Drains each registered service for a client without a token, or brings them back: a drain of
   * the node would count for services that others add later.
   *
   * @throws NotAllowedException if he may not change all of them
   */
  public synchronized void drainEach(boolean isDrained, String reason, Owner by) {
    requireMayChange(ALL, by);
    List<String> entries = new ArrayList<>();
    registrations.counted().forEach(one -> entries.add(one.place()));
    if (by.equals(Owner.ANYBODY)) {
      entries.add(APPLICATIONS);
    }
    if (isDrained) {
      drains.add(entries, reason, report().known(), by);
    } else {
      drains.remove(entries, by);
    }
  }

  @GuardedBy("this")
  private void requireMayChange(String entry, Owner by) {
    if (!entry.equals(APPLICATIONS) && !mayChange(entry, by)) {
      throw new NotAllowedException(
          "without api.token, requests cannot drain %s or bring it back, since not all of it has registered over the API as this user; set api.token, and send it in the header X-Consul-Token, or run serf-handler drain or undrain"
              .formatted(entry));
    }
  }

  /**
   * Ends a {@link #drain} of the same service. {@link #ALL} leaves the services drained that were
   * drained one by one, and the other way round.
   */
  public void undrain(String service) {
    undrain(service, Owner.OPERATOR);
  }

  /**
   * The same for a client.
   *
   * @throws NotAllowedException if he may not change all of it, or somebody else has drained it
   */
  public synchronized void undrain(String service, Owner by) {
    requireMayChange(ServiceTags.withoutPort(service), by); // It also ends drains of all ports.
    drains.remove(List.of(service), by);
  }

  /** Returns whether {@link #ALL} is drained, so that no service can be brought back alone. */
  public synchronized boolean isNodeDrained() {
    return drains.now().entries().contains(ALL);
  }

  /** Returns the check that stands for a drain of a service, and not of its whole node. */
  public synchronized Optional<Listing.Check> maintenance(LocalService service) {
    Registration found = registrations.find(service.id());
    if (found == null || isNodeDrained()) {
      return Optional.ofNullable(found).flatMap(drains::check);
    }
    return drains // Also that of all applications, as in earlier versions.
        .of(found)
        .map(drain -> Listing.Check.ofMaintenance(service.id(), drain.reason(), drain.toString()));
  }

  /** Returns the check that stands for a drain of the node, or of all its applications. */
  public synchronized Optional<Listing.Check> nodeMaintenance() {
    return drains.nodeCheck(/* withApplications= */ true);
  }

  /** Brings all services back, however they were drained. */
  public synchronized void undrainAll() {
    drains.change(present -> DrainedServices.NONE);
  }

  /** Returns an entry with its product. */
  public synchronized String full(String entry) {
    return registrations.full(entry);
  }

  /**
   * Takes the tags that the node has now, with its last products if these are lost. They are the
   * states of checks without a result.
   */
  public synchronized void adopt(ServiceTags present) {
    tags.see(present);
    read(present);
  }

  @GuardedBy("this")
  private void read(ServiceTags present) {
    boolean isFirst = !tags.isKnown();
    // Without a monitor, the file may be that of another process.
    tags.read(present, /* keeps= */ registrations.checks.isMonitored());
    if (isFirst) {
      verify();
    }
    drains.moveConfigured(tags.own().services());
    if (isFirst && !hasRebooted) {
      registrations.all().forEach(this::adopt);
    }
  }

  /**
   * Gives checks without a result the state that the tags announce, so that a restart of this
   * process, or a new registration of the same service, changes no tag.
   */
  @GuardedBy("this")
  private void adopt(Registration one) {
    if (!one.service.isNode() && !one.isUnresolved()) {
      report().announcedState(one).ifPresent(state -> registrations.checks.adopt(one, state));
    }
  }

  /** See {@link Announcer#record}. */
  private synchronized void record() {
    announcer.record(records);
  }

  /** Returns whether others were told anything new since the last call. */
  synchronized boolean hasNews() {
    return announcer.hasNews(records);
  }

  /** Returns the tags that the node should have; the record has all services by then. */
  synchronized TagPlan plan(ServiceTags present) {
    return announcer.plan(present, records);
  }

  /** Returns the nanoseconds until {@link #plan} may return something else without a change. */
  synchronized long planIn() {
    return announcer.planIn();
  }

  /**
   * Sets the tags of the local agent as the services need them.
   *
   * @throws io.github.serfhandler.client.SerfException if the agent does not answer
   */
  public LocalTags.Change announce(SerfClient client) throws IOException, InterruptedException {
    Path confDir;
    synchronized (this) {
      confDir = directory;
    }
    return LocalTags.change(
        client, confDir, this::next, warning -> LOG.log(Level.WARNING, warning));
  }

  /** Returns the next tags, and remembers first what will be added. */
  synchronized ServiceTags next(ServiceTags present) {
    read(present);
    return announcer.next(present, records);
  }

  /** Returns whether the tags have lost entries: Serf forgets them when it reads its settings. */
  synchronized boolean hasLostTags(ServiceTags present) {
    return !tags.own().areIn(present);
  }

  /** Returns whether a service that was announced before has no result of its checks yet. */
  synchronized boolean isStarting() {
    return report().isStarting();
  }

  /**
   * Returns the services that work, and that the tags of this node have lost: Serf forgets them
   * when it restarts or reads its settings. They return within seconds.
   */
  public synchronized List<ServiceRegistration> missingIn(Node self) {
    return announcer.missingIn(new ServiceTags(self.tags()));
  }

  /** Returns why a service cannot be announced, and how to fix it; empty if all can be. */
  synchronized String problem() {
    return announcer.problem();
  }

  /** Returns the services whose checks do not count, since others announce them in the tags. */
  synchronized List<String> shadowed() {
    return tags.withoutCountingChecks();
  }

  /** Returns the services that are not announced as their host names have no address. */
  synchronized List<String> unresolved() {
    return registrations.all().stream()
        .filter(Registration::isUnresolved)
        .map(one -> one.name() + " at " + one.service.details().address())
        .toList();
  }

  /** Returns the services whose checks do not count, since the settings name them without any. */
  synchronized List<String> withoutTheirChecks() {
    return registrations.withoutTheirChecks();
  }

  /** Returns a service by its ID, or that of the settings that replaces it. */
  public synchronized Optional<ServiceState> service(String id) {
    return Optional.ofNullable(registrations.find(id))
        .filter(one -> !one.service.isNode())
        .map(one -> report().state(registrations.counting(one)));
  }

  /** Returns the number of services. */
  synchronized int size() {
    return registrations.all().size();
  }

  /** Returns the services in the order of their registration. */
  public synchronized List<ServiceState> services() {
    return report().services();
  }

  /**
   * Returns the answer to {@link DownReasons#QUERY}, also if no service is down: who asks waits.
   */
  public synchronized byte[] downReasons() {
    return DownReasons.answer(report().downReasons());
  }

  /** Returns the services that others have taken out of service in the tag {@code down}. */
  public synchronized List<String> downByHand() {
    return report().downByHand();
  }

  /** Returns the drained services that only the tags of the Serf agent name, with the reason. */
  public synchronized Map<String, String> drainedWithoutChecks() {
    return report().drainedWithoutChecks();
  }

  /** Returns whether the services work after a change that follows now. */
  public synchronized ServiceProof proof() {
    return new ServiceProof(this, registrations.checks.failing());
  }

  /** The same after a restart of this process, see {@link ServiceProof#brokenBefore}. */
  public ServiceProof proof(Set<String> brokenBefore) {
    return new ServiceProof(this, brokenBefore);
  }

  /** Runs all checks again, as after a restart of the services, and returns the time. */
  synchronized long checkAgain() {
    long now = nanoTime.getAsLong();
    registrations.checked().forEach(one -> one.checks.restart(now));
    changed();
    return now;
  }

  /** See {@link ServiceProof#result}. */
  synchronized ServiceProof.Result since(long time, Set<String> except) {
    for (Registration one : registrations.checked()) {
      if (drains.of(one).isPresent()) {
        continue;
      }
      ServiceProof.Result result = registrations.checks.since(time, one, except);
      if (!result.reason().isEmpty()) {
        return result;
      }
    }
    return ServiceProof.Result.WORKS;
  }

  /** Returns the checks of the node itself. */
  public synchronized List<CheckState> nodeChecks() {
    return registrations.nodes().stream().flatMap(one -> one.checks.states().stream()).toList();
  }

  /** Returns the checks of all services, and those of the node. */
  public synchronized List<CheckState> checks() {
    List<CheckState> states = new ArrayList<>(nodeChecks());
    registrations.counted().forEach(one -> states.addAll(one.checks.states()));
    return states;
  }
}
