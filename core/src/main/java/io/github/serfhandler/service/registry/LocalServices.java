package io.github.serfhandler.service.registry;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.replication.LocalRecord;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The registry of this node's services, from the settings and from the HTTP API, with the states of
 * their checks. Thread-safe. Only {@link #announce} blocks on the Serf agent; {@link
 * ServiceMonitor} runs the checks through the {@link CheckLoop}. While it does, no file is touched
 * under the lock of this class; see {@link RegistryWriter}.
 *
 * <p>The registry lives as long as the process and survives a reload of the settings. Each part of
 * its state has one owner:
 *
 * <ul>
 *   <li>{@link Registrations}: the services and the states of their checks
 *   <li>{@link Drains}: which services are drained
 *   <li>{@link AnnouncedTags}: what other nodes currently see
 *   <li>{@link Announcer}: what to announce, derived from the other three; {@link StateReport}
 *       explains the result
 * </ul>
 *
 * <p>Only this class takes the lock for those objects. Other classes read immutable views, or pass
 * a transaction to {@link #update} or {@link #compute}. Each change is a transaction, which
 * collects its {@link Effects} and runs them without the lock. This class also passes the settings
 * and the Serf tags to the objects, and notifies listeners of each change. External requests go to
 * its {@link #registrar} and its {@link #drainer}.
 */
public final class LocalServices {
  /** The drain entry that matches all services of the node. */
  public static final String ALL = "*";

  /**
   * The drain entry that matches all current and future services registered anonymously without a
   * token. Any local user can set it, so it must not affect services that other owners add later.
   */
  public static final String APPLICATIONS = "*applications";

  /**
   * Like {@link #ALL}, for the shutdown of the machine. The next daemon ends this drain, and keeps
   * all others.
   */
  public static final String SHUTDOWN = "*shutdown";

  /** The result of {@link #saving} if the disk has not responded in time. */
  public static final String STALLED =
      "the disk does not respond; the change applies, and is saved as soon as the disk responds";

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** The files that {@link #refresh} reloads, syncs or recreates. */
  private static final List<String> FILES =
      List.of(
          DrainFile.NAME,
          AnnouncedTags.FILE,
          RegistrationStore.FILE,
          RegistrationStore.JOURNAL,
          RegistrationStore.NODE_FILE);

  private final Scheduler scheduler;

  /** Fires after each change that can start a problem. */
  final Trigger changes = new Trigger();

  private final Registrar registrar;
  private final Drainer drainer;
  private final CheckLoop checkLoop;
  private final CheckRequests checkRequests;
  final RegistryWriter writer;
  private final RegistryCommit commit;

  /** The configuration directory in which state is saved; null before {@link #open}. */
  private volatile @Nullable Path directory;

  // The lock guards the following objects, and the fields that are not volatile.
  final Effects effects = new Effects();
  private final Registrations registrations;
  private final Drains drains;
  private final AnnouncedTags tags;
  private final Announcer announcer;

  /** The states saved by the previous process, kept until the tags are first read. */
  private SavedStates last = SavedStates.NONE;

  /**
   * Where the service record is stored. Immutable.
   *
   * @param copies the records of all nodes
   * @param hasLegacyNodes returns whether a member has shown that it cannot read service records
   */
  public record Records(LocalRecord own, NodeRecords copies, BooleanSupplier hasLegacyNodes) {}

  /** The tags in the last snapshot; null before the first. */
  private @Nullable ServiceTags seen;

  /** Null if services are announced only through the tags. */
  private volatile @Nullable Records records;

  /** Whether {@link #publish(Runnable)} holds back the notification of the monitor. */
  private boolean isPublishing;

  private boolean hasHeldChange;

  private volatile String self = "";

  private Runnable recorder = () -> {};

  /** Creates an empty registry, which saves nothing until {@link #open} is called. */
  public LocalServices(Scheduler scheduler) {
    this.scheduler = scheduler;
    this.writer = new RegistryWriter(scheduler, this);
    this.checkRequests = new CheckRequests(scheduler::nanoTime);
    this.registrations =
        new Registrations(scheduler.clock(), scheduler::nanoTime, this, this::requestCommit);
    this.drains = new Drains(registrations, scheduler.clock(), this, this::requestCommit);
    this.commit = new RegistryCommit(this, registrations, drains);
    this.tags = new AnnouncedTags(registrations, this::withUntagged, this, writer);
    this.announcer = new Announcer(registrations, drains, tags, scheduler::nanoTime);
    this.checkLoop = new CheckLoop(this, registrations, drains, announcer);
    this.registrar = new Registrar(this, registrations, drains, tags, announcer);
    this.drainer = new Drainer(this, registrations, drains, tags, announcer, writer);
  }

  /**
   * Returns the entry point for registering and deregistering services and for reporting their
   * status.
   */
  public Registrar registrar() {
    return registrar;
  }

  /** Returns the entry point for draining and undraining services. */
  public Drainer drainer() {
    return drainer;
  }

  CheckLoop checkLoop() {
    return checkLoop;
  }

  /** Returns the entry point for asking any node, including this one, to check an instance. */
  public CheckRequests checkRequests() {
    return checkRequests;
  }

  /**
   * Loads the state that a previous process saved in a configuration directory, and saves future
   * changes there. Does nothing if the directory is already open. If another directory was open,
   * the current state moves to the new one.
   */
  public void open(FileStore store, Path confDir) {
    writer.background.exclusively(() -> load(store, confDir));
    writer.flush();
  }

  private void load(FileStore store, Path confDir) {
    if (confDir.equals(directory)) {
      return;
    }
    SavedStates found = directory == null ? SavedStates.read(store, confDir) : null;
    List<Runnable> parts =
        List.of(
            registrations.prepareOpen(store, confDir),
            drains.prepareOpen(store, confDir),
            tags.prepareOpen(store, confDir));
    commit.open(store, confDir);
    update(() -> {
      directory = confDir;
      if (found != null) {
        last = found;
        registrations.checks.setSavedTimes(found.times());
      }
      parts.forEach(Runnable::run);
      tags.assumeProducts(drains.now().entries());
      if (found != null && found.isOfEarlierBoot()) {
        // Otherwise they would stay for as long as Docker is down.
        registrar.deregisterContainers();
      }
    });
  }

  /**
   * Runs a transaction: no other thread sees or changes the state meanwhile. It must not block. A
   * nested transaction is part of the outer one.
   */
  void update(Runnable transaction) {
    boolean unused =
        compute(() -> {
          transaction.run();
          return true;
        });
  }

  /** Like {@link #update}, for a transaction with a result. */
  <T> T compute(Supplier<T> transaction) {
    if (Thread.holdsLock(this)) {
      return transaction.get();
    }
    Queue<Runnable> collected = new ArrayDeque<>();
    try {
      synchronized (this) {
        effects.pending = collected;
        try {
          return transaction.get();
        } finally {
          effects.pending = null;
        }
      }
    } finally {
      Effects.run(collected);
    }
  }

  /** Runs an action after this thread's transaction, or at once if there is none. */
  public void afterTransaction(Runnable action) {
    update(() -> effects.add(action));
  }

  /** Call it in a transaction. */
  HealthView health() {
    return HealthView.of(announcer.report(), announcer.failOpen);
  }

  synchronized HealthBaseline baseline() {
    return HealthBaseline.of(announcer.report(), announcer.failOpen);
  }

  /** Returns the current warnings. The calling task runs again after a write has failed. */
  synchronized RegistryWarnings warnings() {
    return RegistryWarnings.of(announcer.report(), announcer.address);
  }

  /** Returns the definition and the owner of the registration with this ID. */
  synchronized Optional<RegistrationFile.Entry> definition(String id) {
    return Optional.ofNullable(registrations.find(id)).map(one -> one.entry);
  }

  private void requestCommit() {
    writer.changed(commit);
  }

  long now() {
    return scheduler.nanoTime();
  }

  /** Returns whether a configuration directory has registrations that this user can read. */
  public static boolean hasReadableRegistrations(Path confDir) {
    return Files.isReadable(confDir.resolve(StateFile.FOLDER).resolve(RegistrationStore.FILE));
  }

  /**
   * Reloads the drains if another process has changed them. Also retries failed writes and
   * recreates deleted files. This waits for the disk, but does not hold the lock meanwhile. As a
   * task of {@link Reactions}, it runs when one of the files changes or a write fails.
   */
  public void refresh() {
    writer.failedWrites.track();
    update(() -> {
      registrations.reports.retry();
      registrations.repair();
    });
    Path confDir = directory;
    if (confDir != null) {
      Path folder = confDir.resolve(StateFile.FOLDER);
      FileEvents.track(folder);
      FILES.forEach(name -> FileEvents.track(folder.resolve(name)));
    }
    writer.flush(commit, tags);
  }

  /** Saves all changes so far, and waits for the disk. Failures are logged, and retried later. */
  public void save() {
    writer.flush();
  }

  /**
   * Applies a change through the {@link #registrar} or the {@link #drainer} at once, and saves it
   * in the background. Exceptions of the change reach the caller.
   *
   * @return completes when the change is saved, with an empty string; or else with the reason why
   *     it is not, at the latest after the timeout. A stalled disk saves the change when it returns
   */
  public CompletableFuture<String> saving(Runnable change, Duration timeout) {
    CompletableFuture<@Nullable Void> saved = writer.saving(change);
    return (saved.isDone() ? saved : saved.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS))
        .handle((done, error) ->
            error == null
                ? ""
                : error instanceof TimeoutException ? STALLED : String.valueOf(error.getMessage()));
  }

  /**
   * Makes this process the one that runs the checks, and restores the states of the TTL checks.
   *
   * @param task runs after a change or, on a large node, after a batch of changes; must not block
   * @param recordTask runs after each change, so that the monitor calls {@link #record}; must not
   *     block
   */
  void startMonitoring(Runnable task, Runnable recordTask) {
    writer.background.exclusively(() -> {
      commit.recover();
      onChange(task, recordTask);
      useJournal(true);
    });
    DiskAccess.forbidUnder(this);
  }

  /** See {@link RegistrationStore#useJournal}. */
  void useJournal(boolean isAllowed) {
    update(() -> registrations.useJournal(isAllowed));
  }

  /** Returns whether the registry has loaded a directory. */
  public boolean isOpen() {
    return directory != null;
  }

  /** Saves later changes in the background, without a call of {@link #save}. */
  public void saveInBackground() {
    writer.start();
  }

  /** Saves the last changes, and ends {@link #saveInBackground}. */
  public void close() {
    writer.background.close();
  }

  /** Ends {@link #startMonitoring}, and merges the journal, which an older release cannot read. */
  void stopMonitoring() {
    DiskAccess.allowUnder(this);
    onChange(() -> {}, () -> {});
    useJournal(false);
    writer.flush();
  }

  /**
   * Sets where the service record is stored, or null to announce services only through the tags.
   */
  public void attach(@Nullable Records next) {
    records = next;
  }

  /** Returns whether the registry maintains a service record. */
  public boolean isAttached() {
    return records != null;
  }

  private @Nullable LocalRecord ownRecord() {
    Records now = records;
    return now == null ? null : now.own();
  }

  /** Returns whether a member has shown that it reads only the tags. */
  boolean hasLegacyNodes() {
    Records now = records;
    return now != null && now.hasLegacyNodes().getAsBoolean();
  }

  /** Returns whether other nodes can receive a service record from this node. */
  boolean isReplicated() {
    LocalRecord own = ownRecord();
    return own != null && own.isEnabled();
  }

  /** Sets the name and the advertised address of this node. */
  void setNode(String name, @Nullable InetAddress address) {
    self = name;
    announcer.address = address;
  }

  /**
   * Sets tags that are added along with those of the services, so that a booting node updates its
   * tags only once. This has no effect while the registry {@linkplain #isIdle is idle}.
   */
  public void setOtherTags(Map<String, String> others) {
    announcer.otherTags = others;
  }

  /**
   * Adds to a catalog the services that are in the nodes' service records but not in their tags.
   */
  public Catalog complete(Catalog members) {
    Records now = records;
    return now == null ? members : now.copies().complete(members);
  }

  private Node withUntagged(Node node) {
    Records now = records;
    return now == null ? node : now.copies().withUntagged(self, node);
  }

  /**
   * Returns whether the registry uses this directory and has read the tags, so that it can serve
   * requests for it.
   */
  public boolean isCurrentFor(Path confDir) throws IOException {
    Path own;
    synchronized (this) {
      own = tags.isKnown() ? directory : null;
    }
    return own != null && (own.toAbsolutePath().equals(confDir) || Files.isSameFile(own, confDir));
  }

  /**
   * Returns the current content for the status file.
   *
   * @param hasValues whether the reader may see unmasked values in check output
   */
  public String status(boolean hasValues) {
    return ServiceStatusFile.status(this, hasValues);
  }

  /** Returns the content for the status file when the monitor stops. */
  String lastStatus() {
    return ServiceStatusFile.last(this, scheduler.clock().instant());
  }

  /**
   * Starts monitoring and sets the callbacks that wake the monitor. They must not block.
   *
   * @param task runs after a change or, on a large node, after a batch of changes
   * @param recordTask runs after each change, so that the monitor calls {@link #record}
   */
  void onChange(Runnable task, Runnable recordTask) {
    update(() -> {
      registrations.checks.startMonitoring();
      registrations.reports.start();
      checkLoop.onWake(task);
      recorder = recordTask;
    });
  }

  /** Notifies the monitor of a change. Call it in a transaction. */
  void changed() {
    changed(/* isRequest= */ false);
  }

  /**
   * Like {@link #changed()}, for a registration, deregistration or report. On a large node, the
   * monitor handles a series of these in batches.
   */
  void changedByRequest() {
    changed(/* isRequest= */ true);
  }

  private void changed(boolean isRequest) {
    announcer.changed();
    if (isPublishing && isRequest) {
      hasHeldChange = true;
    } else {
      effects.add(recorder);
      wake(isRequest);
    }
  }

  private void wake(boolean isRequest) {
    checkLoop.wake(isRequest);
    effects.add(changes::fire);
  }

  /**
   * Returns whether there is nothing to check, announce or withdraw, and the previous process's
   * status file lists no service. The registry is not idle while a service record exists, because
   * the record may still list a deregistered service.
   */
  public synchronized boolean isIdle() {
    LocalRecord own = ownRecord();
    return registrations.checked().isEmpty()
        && !(own == null ? announcer.withdrawsRecord : own.exists())
        && drains.now().entries().isEmpty()
        && tags.own().services().isEmpty()
        && tags.own().down().isEmpty()
        && !registrations.checks.hasSavedTimes();
  }

  /**
   * Returns why these services from the settings, together with those from all other sources, would
   * exceed the limits of the service record, and the remedy; empty if they fit.
   */
  public synchronized Optional<String> excess(List<LocalService> configured) {
    return new RecordAdmission(registrations, tags).excess(configured);
  }

  /**
   * Returns the problems caused by data that was omitted because this node's service record is
   * full.
   */
  List<Problem> recordProblems() {
    LocalRecord own = ownRecord();
    return own == null ? List.of() : RecordAdmission.problems(own.omitted());
  }

  /**
   * Replaces the services defined in the settings. Unchanged checks keep their state. A service
   * that has moved to another port is withdrawn from the old port, even if someone else announced
   * it there.
   */
  public void configure(List<LocalService> configured) {
    update(() -> {
      Set<Registration> before = new HashSet<>(registrations.checked());
      Map<String, String> addresses = new HashMap<>(last.addresses());
      addresses.putAll(DefinitionResolver.addresses(this));
      List<LocalService> resolved =
          configured.stream().map(one -> DefinitionResolver.restore(one, addresses)).toList();
      registrations.configure(resolved).forEach(tags::withdraw);
      tags.assumeProducts(drains.now().entries());
      announcer.newSettings(isAttached());
      for (Registration one : registrations.checked()) {
        if (!before.contains(one)) {
          announcer.adopt(one);
          registrations.reports.save(one);
        }
      }
      drains.moveConfigured(tags.own().services());
      changed();
    });
  }

  /**
   * Sets whether this node signs its configuration updates. If it does, tags and metadata that any
   * local user could have registered are not sent to other nodes.
   */
  public void signs(boolean hasKey) {
    update(() -> {
      registrations.setSigning(hasKey);
      changed();
    });
  }

  /** Returns all registrations, including those of node checks. */
  synchronized List<Registration> checked() {
    return registrations.checked();
  }

  /**
   * Records the node's current tags, using the last known products if the tags have lost them. On
   * the first call, the tags provide the initial state of checks that have no result.
   */
  public void adopt(ServiceTags present) {
    update(() -> {
      seen = present;
      read(present);
    });
  }

  private void read(ServiceTags present) {
    boolean isFirst = !tags.isKnown();
    // Without a monitor, the file may belong to another process.
    tags.read(present, /* ownsFile= */ registrations.checks.isMonitored());
    if (isFirst) {
      registrar.verify();
    }
    drains.moveConfigured(tags.own().services());
    if (isFirst && !last.isOfEarlierBoot()) {
      // A command runs no checks, so it could never correct a stale result.
      announcer.adoptAll(registrations.checks.isMonitored() ? last : SavedStates.NONE);
    }
    if (isFirst && registrations.checks.isMonitored()) {
      // Unlike a service's check, a node check without a status keeps nothing out of rotation.
      registrations
          .nodes()
          .forEach(node -> registrations.checks.applyInitialStatus(node, any -> true));
    }
    last = SavedStates.NONE;
  }

  /** See {@link Announcer#record}. */
  long record() {
    return compute(() -> announcer.record(ownRecord()));
  }

  /**
   * Applies a request and updates the service record on the calling thread, so that the record
   * leaves before the monitor starts its work, and a client finds its change as soon as it has the
   * response. On a large node, a series of changes is still handled in batches.
   */
  public void publish(Runnable request) {
    update(() -> applyAndRecord(request));
  }

  private void applyAndRecord(Runnable request) {
    boolean isRecorded = false;
    isPublishing = true;
    try {
      request.run();
      LocalRecord own = ownRecord();
      ServiceTags present = seen;
      if (own != null && !own.exists() && present != null && own.isEnabled()) {
        TagPlan unused = plan(present); // The first record needs a plan.
      } else {
        isRecorded = record() == 0;
      }
    } finally {
      isPublishing = false;
      if (hasHeldChange) {
        hasHeldChange = false;
        if (!isRecorded) {
          effects.add(recorder);
        }
        wake(/* isRequest= */ true);
      }
    }
  }

  /** Returns whether the service record has changed since the last call. */
  boolean hasRecordChanged() {
    return compute(() -> announcer.hasRecordChanged(ownRecord()));
  }

  /**
   * Computes the tags that the node should have, and updates the service record with all services.
   */
  TagPlan plan(ServiceTags present) {
    return compute(() -> {
      tags.see(present);
      effects.add(changes::fire);
      return announcer.plan(present, ownRecord(), hasLegacyNodes());
    });
  }

  /** Returns the nanoseconds until the result of {@link #plan} may change through time alone. */
  synchronized long planIn() {
    return announcer.planIn();
  }

  /**
   * Updates the tags of the local Serf agent to match the services.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public LocalTags.Change announce(SerfClient client) throws IOException, InterruptedException {
    LocalTags.Change change = null;
    try {
      change =
          LocalTags.change(
              client, directory, this::next, warning -> LOG.log(Level.WARNING, warning));
      return change;
    } finally {
      finishAnnouncing(/* isConfirmed= */ change != null);
    }
  }

  /** Like {@link #announce}, for a caller that holds the lock file, or cannot wait for its disk. */
  LocalTags.Change announceWithoutLock(SerfClient client) {
    LocalTags.Change change = null;
    try {
      change = LocalTags.changeWithoutLock(client, this::next);
      return change;
    } finally {
      finishAnnouncing(/* isConfirmed= */ change != null);
    }
  }

  /** Notes whether the Serf agent has confirmed the tags that {@link #next} returned. */
  void finishAnnouncing(boolean isConfirmed) {
    update(() -> tags.finish(isConfirmed));
    changes.fire();
    if (!writer.background.isStarted()) {
      writer.flush();
    }
  }

  /**
   * Returns the tags to set next, after saving the entries that they add and their record. If the
   * disk does not respond, the tags go ahead, because some readers depend on them for a failover.
   * New registrations are then only in the service record, provided that all nodes read it.
   */
  ServiceTags next(ServiceTags present) {
    LocalRecord own = ownRecord();
    ServiceTags next =
        compute(() -> {
          read(present);
          return announcer.next(present, own, hasLegacyNodes());
        });
    try {
      // A command that sees the new tags must find the record that they name.
      if (writer.background.awaitBriefly() && own != null) {
        own.flush();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The request to the Serf agent then fails.
    }
    return compute(
        () -> tags.withholdUnsaved() ? announcer.next(present, own, hasLegacyNodes()) : next);
  }

  /**
   * Returns whether the tags have lost entries that serf-handler added. The Serf agent drops them
   * when it reloads its configuration.
   */
  synchronized boolean hasLostTags(ServiceTags present) {
    return !tags.own().areIn(present);
  }

  /** Returns whether a previously announced service has no check result yet. */
  synchronized boolean isStarting() {
    return announcer.report().isStarting();
  }

  /**
   * Returns the healthy services that have disappeared from this node's tags. The Serf agent drops
   * them when it restarts or reloads its configuration, and they are restored within seconds.
   */
  public synchronized List<ServiceRegistration> missingIn(Node self) {
    List<ServiceRegistration> missing = announcer.missingIn(new ServiceTags(self.tags()));
    if (!missing.isEmpty()) {
      changes.track();
    }
    return missing;
  }

  /** Returns why a service cannot be announced, and how to fix it; empty if all can be. */
  synchronized String problem() {
    return announcer.problem();
  }

  /**
   * Returns the services whose checks are ignored because another owner announces the same
   * endpoint.
   */
  synchronized List<String> shadowed() {
    return tags.shadowedWithChecks();
  }

  /**
   * Returns the state of the service with this ID, or of the configured service that overrides it.
   */
  public synchronized Optional<ServiceState> service(String id) {
    return Optional.ofNullable(registrations.find(id))
        .filter(one -> !one.service.isNode())
        .map(one -> announcer.report().state(registrations.effectiveFor(one)));
  }

  /** Returns the number of services. */
  public synchronized int size() {
    return registrations.index().size();
  }

  /** Returns the services in the order of their registration. */
  public synchronized List<ServiceState> services() {
    return announcer.report().services();
  }

  /**
   * Returns the response to {@link DownReasons#QUERY}. There is a response even if no service is
   * down, because the sender waits for one.
   */
  public synchronized byte[] downReasons() {
    return DownReasons.answer(announcer.report().downReasons());
  }

  /**
   * Returns the drained services that exist only in the Serf agent's tags, each with its reason.
   */
  public synchronized Map<String, String> drainedWithoutChecks() {
    return announcer.report().drainedWithoutChecks();
  }

  /** Returns the checks of the node itself. */
  public synchronized List<CheckState> nodeChecks() {
    return registrations.nodes().stream().flatMap(one -> one.checks.states().stream()).toList();
  }

  /** Returns the checks of all services, and those of the node. */
  public synchronized List<CheckState> checks() {
    List<CheckState> states = new ArrayList<>(nodeChecks());
    registrations.effective().forEach(one -> states.addAll(one.checks.states()));
    return states;
  }
}
