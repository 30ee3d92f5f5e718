package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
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
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Which services of this node are out of use by hand, since when and why, with the file that keeps
 * it. Used under the lock of {@link LocalServices}, and safe beside other processes.
 *
 * <p>A drain of one port follows its service to a new port or address. A service that is drained no
 * more comes back after its next successful check: it may have been restarted, and the last results
 * are older than that.
 */
final class Drains {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** How many drains are kept whose services have ended: these may return. */
  private static final int MAX_ENDED = 256;

  /** Precedes the service ID in the entry of a drain that applies to that ID alone. */
  private static final String OF_ID = "#";

  private final Registrations registrations;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final Runnable changed;

  private DrainedServices drained = DrainedServices.NONE;
  private @Nullable DrainFile file;
  private Instant opened = Instant.MIN;
  private long commandedAt;

  /**
   * Creates it for a node without drained services.
   *
   * @param changed is run after each change by this process
   */
  Drains(Registrations registrations, Clock clock, LongSupplier nanoTime, Runnable changed) {
    this.registrations = registrations;
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.changed = changed;
    this.commandedAt = nanoTime.getAsLong();
  }

  /**
   * Reads what an earlier process has kept in a directory, and keeps changes there from now on.
   *
   * <p>If this process has used another one, its state moves along: what the new directory has is
   * older, except drains by commands that knew the new settings already.
   */
  void open(FileStore store, Path confDir) {
    boolean isFirst = file == null;
    Instant now = clock.instant();
    DrainFile next = new DrainFile(store, confDir);
    DrainedServices found = next.changed().orElse(DrainedServices.NONE);
    if (isFirst) {
      drained = found;
    } else {
      for (Map.Entry<String, Drain> one : found.drains().entrySet()) {
        if (!one.getValue().since().isBefore(opened)) {
          drained = drained.with(one.getKey(), one.getValue());
        }
      }
      if (!drained.equals(found)) {
        keep(next, "drained services may return after a restart: ", Level.WARNING);
      }
    }
    file = next;
    opened = now;
  }

  /** Writes what this process knows, whatever the file has. Returns whether that was possible. */
  private boolean keep(DrainFile to, String otherwise, Level level) {
    DrainedServices known = drained;
    try {
      drained = to.change(known, present -> known);
      return true;
    } catch (StoreException e) {
      LOG.log(level, otherwise + e.getMessage());
      return false;
    }
  }

  DrainedServices now() {
    return drained;
  }

  /** Returns why a service is out of use by hand; empty if it is not. */
  Optional<Drain> of(Registration service) {
    Optional<Drain> own = of(service.inCatalog(), service.owner()).or(() -> ofId(service));
    return own.isPresent() || !service.isOpen()
        ? own
        : Optional.ofNullable(drained.drains().get(LocalServices.APPLICATIONS));
  }

  /** Returns the entry that drains one ID, but not the others at its address. */
  static String entryOf(Registration service) {
    return OF_ID + service.id();
  }

  /** Returns whether an entry is one of {@link #entryOf}. */
  static boolean isOfId(String entry) {
    return entry.startsWith(OF_ID);
  }

  private Optional<Drain> ofId(Registration service) {
    return drained.entries().isEmpty()
        ? Optional.empty()
        : Optional.ofNullable(drained.drains().get(entryOf(service)))
            .filter(drain -> drain.owner().mayChange(service.owner()));
  }

  /** Returns the service whose ID an entry names; empty for other entries and for unknown IDs. */
  private Optional<Registration> named(String entry) {
    return isOfId(entry)
        ? Optional.ofNullable(registrations.find(entry.substring(OF_ID.length())))
        : Optional.empty();
  }

  /** Returns whether a client of the HTTP API has drained this ID or its address. */
  boolean isInMaintenance(Registration service) {
    return ofId(service).isPresent() || isInMaintenance(service.inCatalog(), service.owner());
  }

  /** Returns the same for a service that only the tags of the Serf agent have. */
  Optional<Drain> of(ServiceRegistration service) {
    return of(service, Owner.OPERATOR);
  }

  private Optional<Drain> of(ServiceRegistration service, Owner owner) {
    return drained.of(service, owner, registrations.products());
  }

  /**
   * Returns whether a client of the HTTP API has drained a service: Consul's maintenance mode.
   *
   * @param owner of the service
   */
  boolean isInMaintenance(ServiceRegistration service, Owner owner) {
    if (drained.entries().isEmpty()) {
      return false; // Nearly always, and faster.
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

  /** Returns the check that stands for a drain of a service itself, and not of its node. */
  Optional<Listing.Check> check(Registration service) {
    Drain ofApplications = drained.drains().get(LocalServices.APPLICATIONS); // Also names each one.
    return drained
        .of(
            service.inCatalog(),
            service.owner(),
            registrations.products(),
            (entry, drain) -> !entry.equals(LocalServices.ALL) && !drain.equals(ofApplications))
        .or(() -> ofId(service))
        .map(drain -> Listing.Check.ofMaintenance(service.id(), drain.reason(), drain.encoded()));
  }

  /** Returns the check that stands for a drain of the node. */
  Optional<Listing.Check> nodeCheck(boolean withApplications) {
    Map<String, Drain> all = drained.drains();
    return Optional.ofNullable(
            all.getOrDefault(
                LocalServices.ALL, withApplications ? all.get(LocalServices.APPLICATIONS) : null))
        .map(drain -> Listing.Check.ofNodeMaintenance(drain.reason(), drain.encoded()));
  }

  /** Returns the IDs of the services that are out of use by hand. */
  Set<String> ids() {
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
        one.checks.await(nanoTime.getAsLong());
      }
    }
  }

  /** A command runs, as it does around the restart of a service: failed checks run at once. */
  void expectRestarts() {
    commandedAt = nanoTime.getAsLong();
    registrations.all().forEach(one -> one.checks.retry(commandedAt));
  }

  /** Returns when a command has last drained a service or brought it back. */
  long commandedAt() {
    return commandedAt;
  }

  /**
   * Reads what another process has changed, and returns whether there is something. Also writes
   * again what was removed.
   */
  boolean refresh() {
    if (file == null
        || (file.isLost() && !keep(file, "drained services are not saved: ", Level.DEBUG))) {
      return false;
    }
    Optional<DrainedServices> found = file.changed();
    if (found.isPresent()) {
      // Written without a change: undrain, after the restart of a service that was not drained.
      expectRestarts();
      set(found.get());
    }
    return found.isPresent();
  }

  /**
   * Changes which services are drained.
   *
   * @throws StoreException if it is changed, but cannot be saved
   */
  void change(UnaryOperator<DrainedServices> change) {
    try {
      boolean unused = refresh(); // Another process may have changed it.
      DrainedServices before = drained;
      set(change.apply(before));
      if (file != null) {
        set(file.change(before, change));
      }
    } finally {
      changed.run();
    }
  }

  /**
   * Drains services, or changes the reason.
   *
   * @param reason for people; empty if there is none
   * @param known the services of the node
   */
  void add(List<String> services, String reason, List<ServiceRegistration> known, Owner by) {
    Set<String> entries = services.stream().map(registrations::full).collect(Collectors.toSet());
    Instant now = clock.instant().truncatedTo(ChronoUnit.SECONDS);
    Drain drain = new Drain(now, CheckResult.of(HealthStatus.CRITICAL, reason).output(), by);
    change(
        present -> {
          requireMayChange(present, entries::contains, by);
          return withoutOldest(present, known, by).with(entries, drain);
        });
  }

  /** Ends the drains of services, and those of their ports and IDs. */
  void remove(List<String> services, Owner by) {
    remove(services, /* withIds= */ true, by);
  }

  /** Ends the drains of one ID and of its address. Other IDs keep their own drains. */
  void remove(Registration service, Owner by) {
    remove(List.of(service.place(), entryOf(service)), /* withIds= */ false, by);
  }

  private void remove(List<String> services, boolean withIds, Owner by) {
    Map<String, List<String>> byName =
        services.stream()
            .map(registrations::full)
            .collect(Collectors.groupingBy(ServiceTags::withoutPort));
    Predicate<String> same =
        old -> {
          if (isOfId(old) && !withIds) {
            return services.contains(old);
          }
          String full = registrations.full(named(old).map(Registration::place).orElse(old));
          return byName.getOrDefault(ServiceTags.withoutPort(full), List.of()).stream()
              .anyMatch(one -> isSame(full, one));
        };
    change(
        present -> {
          requireMayChange(present, same, by);
          return present.without(same);
        });
  }

  private void requireMayChange(DrainedServices present, Predicate<String> filter, Owner by) {
    present
        .drains()
        .forEach(
            (entry, drain) -> {
              // Earlier versions have not kept who it was.
              boolean isKnown = !drain.owner().equals(Owner.TRUSTED);
              if (filter.test(entry) && isKnown && !by.mayChange(drain.owner())) {
                String name = named(entry).map(Registration::place).orElse(entry);
                throw new NotAllowedException(
                    "somebody else has drained %s; as root, run: serf-handler undrain %s"
                        .formatted(name, name.startsWith(LocalServices.ALL) ? "" : name)
                        .strip());
              }
            });
  }

  /** Lets a drain of exactly this port follow the service to its new port or address. */
  void move(String before, Registration after) {
    Drain drain = drained.drains().get(before);
    if (drain == null || registrations.at(before).isEmpty()) {
      move(before, after.place());
    } else if (!before.equals(after.place())) { // The IDs that stay behind stay drained.
      change(present -> present.with(after.place(), drain));
    }
  }

  /** Passes the drain of an ID on to the registration that replaces it. */
  void rename(Registration before, Registration after) {
    move(entryOf(before), entryOf(after));
  }

  /** Ends the drain of an ID that was deregistered. */
  void forget(Registration removed) {
    if (drained.entries().contains(entryOf(removed))) {
      change(present -> present.without(entryOf(removed)::equals));
    }
  }

  private void move(String before, String place) {
    if (!before.equals(place) && drained.entries().contains(before)) {
      change(present -> present.renamed(before, place));
    }
  }

  /**
   * Does the same for services of the settings. What the tags announced last shows that one has
   * moved, also if this process was restarted to read the new settings.
   */
  void moveConfigured(Set<String> announced) {
    if (!registrations.checks.isMonitored() || registrations.products().isEmpty()) {
      return; // A command may know newer settings than the process that announces the services.
    }
    List<Registration> all = registrations.all();
    for (String entry : Set.copyOf(drained.entries())) {
      String name = ServiceTags.withoutPort(entry);
      if (!entry.equals(name)
          && announced.contains(entry)
          && all.stream().noneMatch(one -> one.place().equals(entry))) {
        List<Registration> next =
            all.stream()
                .filter(one -> one.service.configured() && one.name().equals(name))
                .filter(one -> !announced.contains(one.place()))
                .toList();
        if (next.size() == 1) {
          move(entry, next.get(0).place());
        }
      }
    }
  }

  /**
   * Forgets the oldest drains of services that have ended, if there are many. Those of the known
   * services always have space, so nobody can keep others from a drain.
   */
  private DrainedServices withoutOldest(
      DrainedServices present, List<ServiceRegistration> known, Owner by) {
    if (present.entries().size() < MAX_ENDED) {
      return present;
    }
    List<String> ended =
        present.ended(known, registrations.products(), by).stream()
            .filter(entry -> named(entry).isEmpty())
            .toList();
    int surplus = Math.max(0, ended.size() + 1 - MAX_ENDED);
    return present.without(Set.copyOf(ended.subList(0, surplus))::contains);
  }

  /** Returns whether two entries are about the same service, and not about different ports. */
  private static boolean isSame(String one, String other) {
    String name = ServiceTags.withoutPort(one);
    return name.equals(ServiceTags.withoutPort(other))
        && (one.equals(other) || one.equals(name) || other.equals(name));
  }
}
