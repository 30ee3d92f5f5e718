package io.github.serfhandler.service.registry;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.legacy.MetadataPublisher;
import io.github.serfhandler.service.replication.RecordExchange;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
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
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The services of this node, from the settings and from the HTTP API, with the states of their
 * checks. Thread-safe. Only {@link #announce} waits for the Serf agent; {@link ServiceMonitor} runs
 * the checks.
 *
 * <p>It lives as long as the process, also when the settings are read again. Each fact has one
 * owner:
 *
 * <ul>
 *   <li>{@link Registrations}: the services, with the states of their checks
 *   <li>{@link Drains}: which ones are out of use by hand
 *   <li>{@link AnnouncedTags}: what other nodes see now
 *   <li>{@link Announcer}: from these three, what they are told; {@link StateReport} explains it
 * </ul>
 *
 * <p>This class is their lock, gives them the settings and the tags, and tells who waits of each
 * change. Requests from outside go to its {@link #registrar} and its {@link #drainer}.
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

  private final Clock clock;
  private final LongSupplier nanoTime;
  private final Registrar registrar;
  private final Drainer drainer;

  @GuardedBy("this")
  private final Registrations registrations;

  @GuardedBy("this")
  private final Drains drains;

  @GuardedBy("this")
  private final AnnouncedTags tags;

  @GuardedBy("this")
  private final Announcer announcer;

  private final FailOpenPolicy failOpen;

  /** Where changes are kept; null before {@link #open}. */
  @GuardedBy("this")
  private @Nullable Path directory;

  /** What an earlier process has left, until the first tags come. */
  @GuardedBy("this")
  private SavedStates last = SavedStates.NONE;

  /** Tells the other nodes of all services; null where only the tags do. */
  private volatile @Nullable RecordExchange records;

  private volatile Runnable monitor = () -> {};
  private volatile @Nullable Runnable publisher;

  /** Creates one without services, which keeps nothing until {@link #open}. */
  public LocalServices(Clock clock) {
    this(clock, System::nanoTime);
  }

  LocalServices(Clock clock, LongSupplier nanoTime) {
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.registrations = new Registrations(clock, nanoTime);
    this.drains = new Drains(registrations, clock, nanoTime, this::changed);
    this.tags = new AnnouncedTags(registrations, this::withUntagged);
    this.announcer =
        new Announcer(
            registrations, drains, tags, () -> publisher != null && olderNodesIn() == 0, nanoTime);
    this.failOpen = announcer.failOpen;
    this.registrar = new Registrar(this, registrations, drains, tags, announcer);
    this.drainer = new Drainer(this, registrations, drains, tags, announcer);
  }

  /** Returns where applications add and remove their services, and report their states. */
  public Registrar registrar() {
    return registrar;
  }

  /** Returns where services are taken out of use by hand, and brought back. */
  public Drainer drainer() {
    return drainer;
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
      last = SavedStates.read(store, confDir);
      registrations.checks.setEarlier(last.times());
    }
    registrations.open(store, confDir);
    drains.open(store, confDir);
    tags.open(store, confDir);
  }

  /** Returns whether a configuration directory has registrations that this user can read. */
  public static boolean hasReadableRegistrations(Path confDir) {
    return Files.isReadable(confDir.resolve(StateFile.FOLDER).resolve(Registrations.FILE));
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
  public long olderNodesIn() {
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
    return ServiceStatusFile.status(this, hasValues);
  }

  /** Returns what the status file has when its monitor ends. */
  String lastStatus() {
    return ServiceStatusFile.last(this, clock.instant());
  }

  /** Sets what the monitor does after each change. It must not wait. */
  synchronized void onChange(Runnable task) {
    registrations.checks.startMonitoring();
    registrations.reports.start();
    monitor = task;
  }

  /**
   * Sets what the {@link MetadataPublisher} does after each change; null without one. It must not
   * wait.
   */
  public void onMetadata(@Nullable Runnable task) {
    publisher = task;
  }

  /** Tells the record, the monitor and the publisher of a change. */
  synchronized void changed() {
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

  /** See {@link Announcer#announceAfter}. */
  public synchronized void announceAfter(Map<String, Long> delays) {
    if (announcer.announceAfter(delays)) {
      monitor.run();
    }
  }

  /**
   * Returns whether there is nothing to check, to announce or to withdraw, and the status file of
   * an earlier process names no service. A record may still name a deregistered service.
   */
  synchronized boolean isIdle() {
    RecordExchange exchange = records;
    return registrations.checked().isEmpty()
        && (exchange == null || !exchange.exists())
        && drains.now().entries().isEmpty()
        && tags.own().services().isEmpty()
        && tags.own().down().isEmpty()
        && !registrations.checks.hasEarlier();
  }

  /**
   * Returns why other nodes could not receive these services of the settings together with those
   * from all other sources, and the remedy; empty if they could.
   */
  public synchronized Optional<String> excess(List<LocalService> configured) {
    return new RecordAdmission(registrations, tags).excess(configured);
  }

  /** Returns what other nodes do not receive because the record of this node is full. */
  List<Problem> recordProblems() {
    RecordExchange exchange = records;
    return exchange == null ? List.of() : RecordAdmission.problems(exchange.omitted());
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
        announcer.adopt(one);
        registrations.reports.trySave(one);
      }
    }
    drains.moveConfigured(tags.own().services());
    changed();
  }

  /**
   * Returns all services for the {@link MetadataPublisher}, as of one moment: who has registered
   * one must not be asked after it has left.
   *
   * @param node the address of this node; null while it is unknown
   */
  public synchronized List<MetadataPublisher.Source> sources(@Nullable InetAddress node) {
    Set<Registration> guests = registrations.guests();
    Set<Registration> undescribed = announcer.undescribed();
    StateReport report = report();
    List<MetadataPublisher.Source> sources = new ArrayList<>();
    for (Registration one : registrations.counted()) {
      boolean warns = report.state(one).status() == HealthStatus.WARNING;
      boolean isShown = !guests.contains(one) && !undescribed.contains(one) && !one.isUnresolved();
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
  public synchronized void signs(boolean hasKey) {
    registrations.setSigning(hasKey);
    changed();
  }

  /**
   * Returns the checks that must run now; each one runs until {@link #finish}. Fails those whose
   * service has not reported in time, and removes services that failed for too long.
   */
  synchronized List<CheckTracker> start() {
    List<CheckTracker> due = new ArrayList<>();
    boolean isChanged = false;
    CheckScheduler checks = registrations.checks;
    checks.makeUpForPause();
    Set<String> drained = drains.ids();
    for (Registration one : registrations.checked()) {
      isChanged |= checks.start(one, drained, due);
      if (checks.removalIn(one) == 0) {
        LOG.log(Level.INFO, one + " failed for too long and was deregistered");
        boolean unused = registrar.remove(one.id());
      }
    }
    isChanged |= failOpen.update(nanoTime.getAsLong());
    if (isChanged) {
      changed();
    }
    return due;
  }

  /** See {@link FailOpenPolicy#see}; returns whether {@link #start} has to be called. */
  boolean see(String self, Catalog catalog) {
    return failOpen.see(self, catalog);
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
    return Math.min(registrations.checks.remaining(), failOpen.remaining(nanoTime.getAsLong()));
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
      registrar.verify();
    }
    drains.moveConfigured(tags.own().services());
    if (isFirst && !last.isOfEarlierBoot()) {
      // A command runs no check that could correct an old result.
      announcer.adoptAll(registrations.checks.isMonitored() ? last : SavedStates.NONE);
    }
    last = SavedStates.NONE;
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

  /** Returns why the states of TTL checks would not survive a restart; empty if they would. */
  synchronized String unsavedReports() {
    return registrations.reports.problem();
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

  /** Returns the drained services that only the tags of the Serf agent name, with the reason. */
  public synchronized Map<String, String> drainedWithoutChecks() {
    return report().drainedWithoutChecks();
  }

  /** Returns whether the services work after a change that follows now. */
  public synchronized HealthGate proof() {
    return new HealthGate(this, registrations.checks.failing());
  }

  /** The same after a restart of this process, see {@link HealthGate#brokenBefore}. */
  public HealthGate proof(Set<String> brokenBefore) {
    return new HealthGate(this, brokenBefore);
  }

  /** Runs all checks again, as after a restart of the services, and returns the time. */
  synchronized long checkAgain() {
    long now = nanoTime.getAsLong();
    registrations.checked().forEach(one -> one.checks.restart(now));
    changed();
    return now;
  }

  /** See {@link HealthGate#result}. */
  synchronized HealthGate.Result since(long time, Set<String> except) {
    StateReport report = report();
    for (Registration one : registrations.checked()) {
      boolean hasFailedOver = announcer.isStandby(one, report) && failOpen.hasHealthyPeer(one);
      if (drains.of(one).isPresent() || hasFailedOver) {
        continue;
      }
      HealthGate.Result result = registrations.checks.since(time, one, except);
      if (!result.reason().isEmpty()) {
        return result;
      }
    }
    return HealthGate.Result.WORKS;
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
