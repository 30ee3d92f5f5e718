package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.DrainedServices.Drain;
import io.github.serfhandler.service.tags.ServiceTags;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks and persists which local services are drained, since when, and why. Used under the lock of
 * {@link LocalServices}, except for a {@link Write}. Other processes may change the file at the
 * same time, because each write applies only the differences since the last one.
 *
 * <p>A drain of one port follows its service to a new port or address. An undrained service returns
 * to rotation only after its next successful check, because it may have been restarted since the
 * last results.
 */
final class Drains {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** Maximum number of drains kept for services that are gone but may return. */
  private static final int MAX_STALE = 256;

  /** Precedes the service ID in the entry of a drain that applies to that ID alone. */
  private static final String ID_PREFIX = "#";

  private final Registrations registrations;
  private final Clock clock;
  private final LocalServices registry;

  private DrainedServices drained = DrainedServices.NONE;

  /** The drains at the end of the last write, as far as they were saved. */
  private DrainedServices saved = DrainedServices.NONE;

  /** Whether this process has made a change, or a command without effect, that is not saved. */
  private boolean isUnsaved;

  /** Whether the last write has failed. Confined to the writes. */
  private boolean isFailing;

  private final Runnable requestWrite;
  private @Nullable DrainFile file;
  private Instant opened = Instant.MIN;
  private long commandedAt;

  /**
   * Creates an empty set of drains.
   *
   * @param registry is notified of each change
   */
  Drains(Registrations registrations, Clock clock, LocalServices registry, Runnable requestWrite) {
    this.registry = registry;
    this.requestWrite = requestWrite;
    this.registrations = registrations;
    this.clock = clock;
    this.commandedAt = registry.now();
  }

  /**
   * Reads the drains that a previous process saved in a directory; see {@link
   * Registrations#prepareOpen}.
   *
   * <p>If this process used another directory before, its state moves to the new one. The content
   * found there is discarded as stale, except for drains by commands that already used the new
   * settings.
   */
  Runnable prepareOpen(FileStore store, Path confDir) {
    Instant now = clock.instant();
    DrainFile next = new DrainFile(store, confDir);
    DrainedServices found = next.changed().orElse(DrainedServices.NONE);
    return () -> open(next, found, now);
  }

  private void open(DrainFile next, DrainedServices found, Instant now) {
    if (file == null) {
      drained = found;
    } else {
      for (Map.Entry<String, Drain> one : found.drains().entrySet()) {
        if (!one.getValue().since().isBefore(opened)) {
          drained = drained.with(one.getKey(), one.getValue());
        }
      }
      if (!drained.equals(found)) {
        isUnsaved = true;
        requestWrite.run();
      }
    }
    saved = found;
    file = next;
    opened = now;
  }

  DrainedServices now() {
    return drained;
  }

  /** Returns the drain that applies to a service; empty if the service is not drained. */
  Optional<Drain> of(Registration service) {
    Optional<Drain> own =
        ofId(service)
            .or(() -> drained.of(service.inCatalog(), service.owner(), registrations.products()));
    return own.isPresent() || !service.isAnonymous()
        ? own
        : Optional.ofNullable(drained.drains().get(LocalServices.APPLICATIONS));
  }

  /** Returns the entry that drains one ID, but not the others at its address. */
  static String entryOf(Registration service) {
    return ID_PREFIX + service.id();
  }

  /** Returns whether an entry was created by {@link #entryOf}. */
  static boolean isOfId(String entry) {
    return entry.startsWith(ID_PREFIX);
  }

  static String idOf(String entry) {
    return entry.substring(ID_PREFIX.length());
  }

  private static boolean isOfContainer(String entry) {
    return isOfId(entry) && !Listing.nameOf(entry).equals(entry);
  }

  private Optional<Drain> ofId(Registration service) {
    return drained.entries().isEmpty()
        ? Optional.empty()
        : Optional.ofNullable(drained.drains().get(entryOf(service)))
            .filter(drain -> drain.owner().mayChange(service.owner()));
  }

  /** Returns the service whose ID an entry names; empty for other entries and for unknown IDs. */
  private Optional<Registration> named(String entry) {
    return isOfId(entry) ? Optional.ofNullable(registrations.find(idOf(entry))) : Optional.empty();
  }

  /** Returns whether a client of the HTTP API has drained this ID or its address. */
  boolean isInMaintenance(Registration service) {
    return ofId(service).filter(drain -> !drain.owner().equals(Owner.OPERATOR)).isPresent()
        || isInMaintenance(service.inCatalog(), service.owner());
  }

  /** Returns the drain of a service that exists only in the Serf agent's tags. */
  Optional<Drain> of(ServiceRegistration service) {
    return drained.of(service, Owner.OPERATOR, registrations.products());
  }

  /**
   * Returns whether a client of the HTTP API has drained a service, which is Consul's maintenance
   * mode.
   *
   * @param owner the owner of the service
   */
  boolean isInMaintenance(ServiceRegistration service, Owner owner) {
    if (drained.entries().isEmpty()) {
      return false; // Fast path for the usual case.
    }
    return (owner.equals(Owner.ANYBODY) && drained.entries().contains(LocalServices.APPLICATIONS))
        || drained
            .of(
                service,
                owner,
                registrations.products(),
                (entry, drain) -> !drain.owner().equals(Owner.OPERATOR))
            .isPresent();
  }

  /**
   * Returns the maintenance check that represents a drain of the service itself rather than of its
   * node.
   */
  Optional<Listing.Check> check(Registration service) {
    // A drain of all applications also adds an entry for each service.
    Drain ofApplications = drained.drains().get(LocalServices.APPLICATIONS);
    return drained
        .of(
            service.inCatalog(),
            service.owner(),
            registrations.products(),
            (entry, drain) -> !entry.equals(LocalServices.ALL) && !drain.equals(ofApplications))
        .or(() -> ofId(service))
        .map(drain -> Listing.Check.ofMaintenance(service.id(), drain.reason(), drain.encoded()));
  }

  /** Returns the maintenance check that represents a drain of the node. */
  Optional<Listing.Check> nodeCheck(boolean withApplications) {
    return drained
        .ofNode()
        .or(() ->
            Optional.ofNullable(
                withApplications ? drained.drains().get(LocalServices.APPLICATIONS) : null))
        .map(drain -> Listing.Check.ofNodeMaintenance(drain.reason(), drain.encoded()));
  }

  /** Returns whether a drain covers all ports of a service. */
  boolean coversAllPorts(Registration service) {
    return drained.entries().stream().map(registrations::full).anyMatch(service.name()::equals);
  }

  boolean isByOperator(String entry) {
    Drain drain = drained.drains().get(entry);
    return drain != null && drain.owner().equals(Owner.OPERATOR);
  }

  /** Returns whether the service with this ID exists and is drained. */
  boolean isDrained(String id) {
    Registration service = registrations.find(id);
    return service != null && !service.isNode && of(service).isPresent();
  }

  /** Returns the IDs of the drained services. */
  private Set<String> ids() {
    return registrations.all().stream()
        .filter(one -> of(one).isPresent())
        .map(Registration::id)
        .collect(Collectors.toSet());
  }

  private void set(DrainedServices next) {
    Set<String> before = ids();
    drained = next;
    Set<String> after = ids();
    for (Registration one : registrations.all()) {
      if (registrations.checks.isMonitored()
          && before.contains(one.id())
          && !after.contains(one.id())) {
        one.checks.endDrain(registry.now());
      }
    }
  }

  /**
   * Reruns failing checks immediately. Called for each drain or undrain command, because these
   * commands usually surround a service restart.
   */
  void expectRestarts() {
    commandedAt = registry.now();
    registrations.all().forEach(one -> one.checks.retry(commandedAt));
  }

  /**
   * Returns when a command last drained or undrained a service, in {@link System#nanoTime} units.
   */
  long commandedAt() {
    return commandedAt;
  }

  /** Makes the next write load the changes of other processes. */
  void reload() {
    requestWrite.run();
  }

  Write prepareWrite() {
    Write write = new Write();
    isUnsaved = false;
    return write;
  }

  /**
   * Saves the changes of this process, and loads those of other processes. Also recreates the file
   * if it was deleted. Confined to the writing thread.
   */
  final class Write {
    private final @Nullable DrainFile target = file;
    private final boolean isChanged = isUnsaved;
    private DrainedServices base = saved;
    private DrainedServices own = drained;

    Stream<String> added() {
      return own.entries().stream().filter(entry -> !base.entries().contains(entry));
    }

    Stream<String> removed() {
      return base.entries().stream().filter(entry -> !own.entries().contains(entry));
    }

    /** Saves the new and changed drains, and leaves those that have ended in the file. */
    void saveAdditions() {
      if (target != null) {
        DrainedServices both = base.withChanges(DrainedServices.NONE, own);
        base = write(target, base, both, /* isChanged= */ false);
        own = base.withChanges(both, own);
      }
    }

    void saveAll() {
      if (target != null) {
        base = write(target, base, own, isChanged);
      }
    }
  }

  private DrainedServices write(
      DrainFile target, DrainedServices base, DrainedServices own, boolean isChanged) {
    boolean isLost = target.isLost();
    Optional<DrainedServices> found = isLost ? Optional.empty() : target.changed();
    DrainedServices present = found.orElse(base);
    DrainedServices next = present.withChanges(base, own);
    try {
      if (isChanged || isLost || !next.equals(present)) {
        next = target.change(present, now -> isLost ? own : now.withChanges(base, own));
        present = next;
      }
      isFailing = false;
      return next;
    } catch (StoreException e) {
      LOG.log(
          isFailing ? Level.DEBUG : Level.WARNING,
          "cannot save the drains, which a restart would lose; retrying: " + e.getMessage());
      isFailing = true;
      throw e;
    } finally {
      written(own, next, present, /* isReloaded= */ found.isPresent());
    }
  }

  /** Applies what a write has found in the file, and keeps the changes that were made meanwhile. */
  private void written(
      DrainedServices own, DrainedServices next, DrainedServices inFile, boolean isReloaded) {
    registry.update(() -> {
      saved = inFile;
      if (isReloaded) {
        // The file may be touched without a change: undrain does so after the restart of a
        // service that was not drained.
        expectRestarts();
      }
      if (isReloaded || !next.equals(own)) {
        set(next.withChanges(own, drained));
        registry.changed();
      }
    });
  }

  /** Changes which services are drained. The change applies even if it cannot be saved. */
  void change(UnaryOperator<DrainedServices> change) {
    set(change.apply(drained));
    isUnsaved = true;
    requestWrite.run();
    registry.changed();
  }

  /**
   * Drains services, or updates the reason of an existing drain.
   *
   * @param reason free text for operators; may be empty
   * @param known the services of the node
   */
  void add(List<String> services, String reason, List<ServiceRegistration> known, Owner by) {
    Set<String> entries = services.stream().map(registrations::full).collect(Collectors.toSet());
    Instant now = clock.instant().truncatedTo(ChronoUnit.SECONDS);
    Drain drain = new Drain(now, CheckResult.of(HealthStatus.CRITICAL, reason).output(), by);
    change(present -> {
      requireMayChange(present, entries::contains, by);
      return withoutOldest(present, known, by).with(entries, drain);
    });
  }

  /** Drains the node until the next daemon starts. */
  void addShutdown() {
    Instant now = clock.instant().truncatedTo(ChronoUnit.SECONDS);
    String entry = LocalServices.SHUTDOWN;
    change(present -> present.with(entry, Drain.of(entry, now, "", Owner.OPERATOR)));
  }

  /** Ends the drains of services, and those of their ports and IDs. */
  void remove(List<String> services, Owner by) {
    remove(services, /* withIds= */ true, by);
  }

  /** Ends the drains of one ID and of its address. Other IDs keep their own drains. */
  void remove(Registration service, Owner by) {
    remove(List.of(service.endpoint(), entryOf(service)), /* withIds= */ false, by);
  }

  /** Returns whether someone other than its unit has drained a service, or any for {@code ALL}. */
  boolean hasDrainOfUser(String service) {
    Predicate<String> same = entriesOf(List.of(service), /* withIds= */ true);
    return drained.drains().entrySet().stream()
        .filter(one -> service.equals(LocalServices.ALL) || same.test(one.getKey()))
        .map(Map.Entry::getValue)
        .anyMatch(one -> one.code() == Code.DRAINED && !one.reason().startsWith(DrainRequest.UNIT));
  }

  private Predicate<String> entriesOf(List<String> services, boolean withIds) {
    Map<String, List<String>> byName =
        services.stream()
            .map(registrations::full)
            .collect(Collectors.groupingBy(ServiceTags::withoutPort));
    return old -> {
      if (isOfId(old) && !withIds) {
        return services.contains(old);
      }
      String full = registrations.full(named(old).map(Registration::endpoint).orElse(old));
      return byName.getOrDefault(ServiceTags.withoutPort(full), List.of()).stream()
          .anyMatch(one -> isSame(full, one));
    };
  }

  private void remove(List<String> services, boolean withIds, Owner by) {
    Predicate<String> same = entriesOf(services, withIds);
    change(present -> {
      requireMayChange(present, same, by);
      return present.without(same);
    });
  }

  private void requireMayChange(DrainedServices present, Predicate<String> filter, Owner by) {
    for (Map.Entry<String, Drain> one : present.drains().entrySet()) {
      String entry = one.getKey();
      Owner owner = one.getValue().owner();
      // Older releases did not store the owner.
      boolean isKnown = !owner.equals(Owner.TRUSTED) || isOfContainer(entry);
      if (filter.test(entry) && isKnown && !by.mayChange(owner)) {
        String name = named(entry).map(Registration::endpoint).orElse(entry);
        throw new NotAllowedException(
            "another user has drained %s; as root, run: serf-handler undrain %s"
                .formatted(name, name.startsWith(LocalServices.ALL) ? "" : name)
                .strip());
      }
    }
  }

  /** Lets a drain of exactly this port follow the service to its new port, address or ID. */
  void handOver(String endpoint, String entry) {
    Drain drain = drained.drains().get(endpoint);
    if (drain == null || registrations.at(endpoint).isEmpty()) {
      move(endpoint, entry);
    } else if (!endpoint.equals(entry)) {
      // The IDs that remain at the old endpoint stay drained.
      change(present -> present.with(entry, drain));
    }
  }

  /** Passes the drain of an ID on to the registration that replaces it. */
  void rename(Registration before, Registration after) {
    if (ownsDrain(before)) {
      move(entryOf(before), entryOf(after));
    }
  }

  /** Keeps the drain of a stopped container's port under its ID, because the port may change. */
  void suspend(Registration removed) {
    // Without a port, the endpoint names the whole service.
    if (removed.service.port() > 0) {
      handOver(removed.endpoint(), entryOf(removed));
    }
  }

  /** Undoes {@link #suspend} for the container's new port. */
  void resume(Registration added) {
    if (added.service.port() > 0 && !registrations.sharesAddress(added)) {
      move(entryOf(added), added.endpoint());
    }
  }

  /** Ends the drain of an ID that was deregistered. */
  void forget(Registration removed) {
    if (ownsDrain(removed)) {
      change(present -> present.without(entryOf(removed)::equals));
    }
  }

  /** Any user can register the ID of a stopped container, which must not end its drain. */
  private boolean ownsDrain(Registration service) {
    Drain drain = drained.drains().get(entryOf(service));
    return drain != null
        && (service.owner().mayChange(drain.owner()) || !isOfContainer(entryOf(service)));
  }

  private void move(String before, String endpoint) {
    if (!before.equals(endpoint) && drained.entries().contains(before)) {
      change(present -> present.renamed(before, endpoint));
    }
  }

  /**
   * Moves the drains of services whose endpoint has changed in the settings. A move is detected by
   * comparison with the last announced tags, which works even if the daemon was restarted to load
   * the new settings.
   */
  void moveConfigured(Set<String> announced) {
    if (!registrations.checks.isMonitored() || !registrations.hasCurrentProducts()) {
      return; // A command may have newer settings than the daemon that announces the services.
    }
    List<Registration> all = registrations.all();
    for (String entry : Set.copyOf(drained.entries())) {
      String name = ServiceTags.withoutPort(entry);
      if (!entry.equals(name)
          && announced.contains(entry)
          && all.stream().noneMatch(one -> one.endpoint().equals(entry))) {
        List<Registration> next =
            all.stream()
                .filter(one -> one.service.configured() && one.name().equals(name))
                .filter(one -> !announced.contains(one.endpoint()))
                .toList();
        if (next.size() == 1) {
          move(entry, next.get(0).endpoint());
        }
      }
    }
  }

  /**
   * Evicts the oldest drains of services that are gone once there are too many. Drains of known
   * services are never evicted or refused, so no user can prevent others from draining.
   */
  private DrainedServices withoutOldest(
      DrainedServices present, List<ServiceRegistration> known, Owner by) {
    if (present.entries().size() < MAX_STALE) {
      return present;
    }
    List<String> ended =
        present.ended(known, registrations.products(), by).stream()
            .filter(entry -> named(entry).isEmpty())
            .toList();
    int surplus = Math.max(0, ended.size() + 1 - MAX_STALE);
    return present.without(Set.copyOf(ended.subList(0, surplus))::contains);
  }

  /** Returns whether two entries name the same service and do not specify different ports. */
  private static boolean isSame(String one, String other) {
    String name = ServiceTags.withoutPort(one);
    return name.equals(ServiceTags.withoutPort(other))
        && (one.equals(other) || one.equals(name) || other.equals(name));
  }
}
