package io.github.serfhandler.service.legacy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.legacy.MetadataPlan.Other;
import io.github.serfhandler.service.registry.PassLimiter;
import io.github.serfhandler.service.replication.LocalRecord;
import io.github.serfhandler.service.replication.RecordedService;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.RateLimiter;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the tags and metadata of this node's services as configuration keys of their products,
 * according to {@link MetadataPlan}. It is a listener of the service record. Thread-safe. Its
 * thread starts once there is something to publish or to delete.
 *
 * <p>It publishes only while a member has shown that it cannot read service records, and each key
 * waits for the {@link GossipBudget}. {@link MetadataCleanup} decides which keys are deleted.
 */
public final class MetadataPublisher implements SnapshotListener, AutoCloseable {
  /**
   * Number of changes to one key that may be published without delay. It is generous so that a
   * database failover, or a series of failover tests, does not leave two primaries.
   */
  private static final int BURST = 30;

  /**
   * Minimum interval between changes to a key once its burst is used up. This throttles an
   * application that keeps registering different values.
   */
  private static final long MIN_INTERVAL_NANOS = Duration.ofSeconds(10).toNanos();

  /**
   * Minimum time before redundant metadata is removed, because the application may only be
   * restarting.
   */
  private static final long CLEANUP_DELAY_NANOS = Duration.ofSeconds(30).toNanos();

  /** Maximum random delay per cluster node, so that nodes do not all publish at the same time. */
  private static final long JITTER_NANOS_PER_NODE = Duration.ofMillis(500).toNanos();

  /** Time until a cleanup that was rejected is tried again. */
  private static final long REJECTED_NANOS = Duration.ofDays(1).toNanos();

  private static final int MAX_LOGGED_ONCE = 1000;

  private final Scheduler scheduler;
  private final LocalReplica replica;
  private final Supplier<Demand> demand;
  private final GossipBudget budget;
  private final UnaryOperator<Update> signer;
  private final @Nullable Broadcaster broadcaster;
  private final DoubleSupplier random;
  private final System.Logger log;
  private final WorkerThread worker;
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);
  private volatile @Nullable PublishedMetadata known;
  private volatile Supplier<SortedMap<String, RecordedService>> recorded = TreeMap::new;

  private final Tracked<Boolean> hasSnapshot = new Tracked<>(false);
  private final Tracked<Boolean> hasKeys = new Tracked<>(false);

  /** Confined to the thread of {@link #checkDemand}. */
  private Demand lastDemand = Demand.NONE;

  /** For each service whose tags and metadata are not published, the reason. */
  private final Tracked<SortedMap<Service, String>> unpublished = new Tracked<>(new TreeMap<>());

  // The following fields are confined to the worker thread.

  private final Map<Service, PublishState> serviceStates = new HashMap<>();

  /** The rate limit of each key that has changed recently. */
  private final Map<Key, RateLimiter> limits = new HashMap<>();

  private final PassLimiter passes;
  private final MetadataCleanup cleanup;

  private final Set<String> logged = new HashSet<>();

  /** What the releases of the other members require. */
  public enum Demand {
    /** An alive member cannot read service records. */
    PUBLISH,
    /** Such a member has failed and may return. */
    KEEP,
    /** All members read service records, but some may still publish shared keys. */
    KEEP_SHARED,
    /** No member needs or publishes the keys. */
    NONE
  }

  private record Service(String product, String name) implements Comparable<Service> {
    @Override
    public int compareTo(Service other) {
      return toString().compareTo(other.toString());
    }

    /**
     * Returns the key of the shared metadata, or empty if the service name is too long for a key.
     */
    Optional<Key> sharedKey() {
      try {
        return Optional.of(SharedMetadata.key(product, name));
      } catch (RejectedException e) {
        return Optional.empty();
      }
    }

    @Override
    public String toString() {
      return product + "/" + name;
    }
  }

  /**
   * A registration that cannot be published. The failure is remembered until the registration
   * changes. Immutable.
   *
   * @param isTooLong whether the metadata is too long, in which case the instances are published
   *     without metadata
   */
  private record Failure(
      Map<String, InstanceMetadata> registered, boolean isTooLong, String reason) {}

  /** The state of one service that is kept between publishing rounds. */
  private static final class PublishState {
    /** When to check for redundant keys next. */
    long nextCleanup;

    /**
     * Whether the last check found redundant keys. They are removed if the next check still finds
     * some.
     */
    boolean isSuperfluous;

    @Nullable Failure failure;

    PublishState(long now) {
      nextCleanup = now + CLEANUP_DELAY_NANOS;
    }
  }

  /**
   * The inputs of one publishing round. Immutable.
   *
   * @param all all instances, including those that are out of service or on failed nodes
   */
  private record Round(
      Broadcaster to, Snapshot seen, View all, PublishedMetadata published, long now) {}

  /**
   * Creates a publisher, which stays idle until the first discovery pass and the first call of
   * {@link #show}.
   *
   * @param signer signs an update if this node has a signing key; throws a {@link
   *     RejectedException} if other nodes would reject the update
   * @param broadcaster null if this node does not synchronize its configuration, in which case
   *     nothing is published and a warning is logged
   * @param random returns numbers from 0 to 1
   */
  public MetadataPublisher(
      Scheduler scheduler,
      Supplier<Demand> demand,
      GossipBudget budget,
      LocalReplica replica,
      UnaryOperator<Update> signer,
      @Nullable Broadcaster broadcaster,
      DoubleSupplier random,
      System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.METADATA_PUBLISHER);
    this.passes = new PassLimiter(scheduler::nanoTime);
    this.demand = demand;
    this.budget = budget;
    this.cleanup = new MetadataCleanup(random);
    this.replica = replica;
    this.signer = signer;
    this.broadcaster = broadcaster;
    this.random = random;
    this.log = log;
  }

  @Override
  public void passed(PassResult result) {
    boolean isNew = !snapshot.catalog().equals(result.snapshot().catalog());
    show(result.snapshot());
    hasSnapshot.set(true);
    if (isNew) {
      worker.signal();
    }
  }

  /**
   * Starts or wakes the thread if the demand requires that, and tracks its inputs. Does not block.
   */
  public void checkDemand() {
    Demand now = demand.get();
    if (hasSnapshot.get() && (now == Demand.PUBLISH || hasKeys.get())) {
      worker.start(this::work, log);
    }
    if (now != lastDemand) {
      Reactions.resultChanged();
      worker.signal();
    }
    lastDemand = now;
  }

  public Input demandChanges() {
    return Input.anyOf(hasSnapshot, hasKeys);
  }

  private long work() throws InterruptedException {
    long wait = passes.remaining();
    if (wait > 0) {
      return wait;
    }
    passes.begin();
    long next = publish(scheduler.nanoTime());
    passes.end(recorded.get().size());
    return next;
  }

  /**
   * Returns a problem for each service whose tags and metadata other nodes do not see. Thread-safe.
   */
  public List<Problem> problems() {
    return unpublished.get().entrySet().stream()
        .map(one ->
            Problem.warning(
                    ProblemCode.METADATA_NOT_PUBLISHED,
                    "other nodes do not see the tags and metadata of " + one.getKey())
                .because(one.getValue())
                .naming(one.getKey().toString()))
        .toList();
  }

  public Input problemChanges() {
    return unpublished;
  }

  public void show(Snapshot next) {
    snapshot = next;
  }

  /** Updates the metadata that all nodes have published. Does not block. */
  public void show(PublishedMetadata published) {
    known = published;
    hasKeys.set(!published.isEmpty());
    worker.signal();
  }

  /** Notes that this node's service record has changed. Does not block. */
  public void show(LocalRecord record) {
    recorded = record::services;
    worker.signal();
  }

  /** Publishes what is due, and returns the nanoseconds until the next call. */
  public long publish(long now) throws InterruptedException {
    PublishedMetadata published = known;
    if (published == null) {
      return WorkerThread.NEVER;
    }
    Snapshot seen = snapshot;
    Demand needed = demand.get();
    SortedMap<Service, Map<String, InstanceMetadata>> registered =
        needed == Demand.PUBLISH ? registered(published, seen.self()) : new TreeMap<>();
    SortedMap<Service, String> problems = new TreeMap<>();
    long next = WorkerThread.NEVER;
    if (broadcaster == null) {
      registered.forEach((service, one) -> warn(service, one, problems));
    } else {
      Round round = new Round(broadcaster, seen, seen.withFailed(), published, now);
      serviceStates.keySet().retainAll(registered.keySet());
      limits.values().removeIf(limit -> limit.isFull(now));
      for (Map.Entry<Service, Map<String, InstanceMetadata>> one : registered.entrySet()) {
        PublishState memory =
            serviceStates.computeIfAbsent(one.getKey(), name -> new PublishState(now));
        Work work = new Work(round, one.getKey(), one.getValue(), memory);
        next = Math.min(next, work.run());
        if (!work.problem().isEmpty()) {
          problems.put(one.getKey(), work.problem());
        }
      }
      next = Math.min(next, deleteUnused(round, needed));
    }
    unpublished.set(problems);
    return next;
  }

  private void warn(
      Service service, Map<String, InstanceMetadata> registered, Map<Service, String> problems) {
    if (registered.values().stream().anyMatch(one -> !one.isEmpty())) {
      problems.put(
          service, "this node does not synchronise its configuration; set config.sync to on");
      warnOnce(
          "the tags and metadata of this node's services are not published, because it does not"
              + " synchronise its configuration; set config.sync to on");
    }
  }

  private void warnOnce(String text) {
    if (logged.size() < MAX_LOGGED_ONCE && logged.add(text)) {
      log.log(Level.WARNING, text);
    }
  }

  /** Returns a random delay, scaled by cluster size, for work that every node could or must do. */
  private long jitter() {
    double nodes = random.getAsDouble() * snapshot.catalog().nodes().size();
    return (long) (nodes * JITTER_NANOS_PER_NODE);
  }

  /** Deletes the next key that is due, and returns the nanoseconds until the next call. */
  private long deleteUnused(Round round, Demand needed) throws InterruptedException {
    long wait = cleanup.update(round.published(), round.seen(), needed, round.now());
    wait = wait > 0 ? wait : budget.tryAcquire(Priority.BACKGROUND, 1);
    if (wait == 0) {
      Key key = cleanup.take(round.seen().catalog().nodes().size(), round.now());
      try {
        UpdateResult unused = replica.apply(next(key, Optional.empty()), "unused");
        round.to().send(key);
      } catch (RejectedException | StoreException e) {
        log.log(Level.DEBUG, "cannot delete " + key + ": " + e.getMessage());
      }
    }
    return wait;
  }

  /**
   * Creates the next version of a key. Its number is at least the number of minutes since 1970, so
   * that a new node that has not received the key yet still supersedes the existing version.
   */
  private Update next(Key key, Optional<JsonObject> content) throws InterruptedException {
    long minutes = Duration.ofMillis(scheduler.clock().millis()).toMinutes();
    return signer.apply(
        Update.of(key, NextVersion.of(replica.store(), key).atLeast(minutes).number(), content));
  }

  /**
   * Returns the metadata of the local instances by service and endpoint. A service that only has a
   * published key left has no instances.
   */
  private SortedMap<Service, Map<String, InstanceMetadata>> registered(
      PublishedMetadata published, String self) {
    SortedMap<Service, Map<String, InstanceMetadata>> all = new TreeMap<>();
    published.forEach((product, node) -> {
      if (node.node().equals(self)) {
        all.put(new Service(product, node.service()), new TreeMap<>());
      }
    });
    recorded
        .get()
        .forEach((endpoint, entry) -> {
          for (ServiceRegistration one :
              new ServiceTags(Map.of(ServiceTags.SVC, endpoint)).node().services()) {
            InstanceMetadata full = entry.metadata();
            boolean warns = entry.state() == RecordedService.State.WARNS;
            all.computeIfAbsent(new Service(one.product(), one.service()), name -> new TreeMap<>())
                .put(
                    NodeMetadata.instanceId(one.addr(), one.port()),
                    new InstanceMetadata(
                        full.labels(), full.taggedAddresses(), full.weights(), warns));
          }
        });
    return all;
  }

  /** The work for one service in one publishing round. */
  private final class Work {
    private final Round round;
    private final Service service;
    private final Map<String, InstanceMetadata> registered;
    private final PublishState memory;

    /** Whether other nodes do not see the metadata yet. */
    private boolean isChanging;

    Work(
        Round round,
        Service service,
        Map<String, InstanceMetadata> registered,
        PublishState memory) {
      this.round = round;
      this.service = service;
      this.registered = registered;
      this.memory = memory;
      if (memory.failure != null && !memory.failure.registered().equals(registered)) {
        memory.failure = null;
      }
    }

    /**
     * Returns why other nodes do not see the registered metadata; empty if they do or soon will.
     */
    String problem() {
      return memory.failure == null ? "" : memory.failure.reason();
    }

    /** Publishes what is due, and returns the nanoseconds until the next call. */
    long run() throws InterruptedException {
      if (memory.failure != null && !memory.failure.isTooLong()) {
        return WorkerThread.NEVER;
      }
      long now = round.now();
      MetadataPlan.State state =
          state(
              round.published().shared(service.product(), service.name()),
              round.published().ofNode(service.product(), service.name(), round.seen().self()));
      isChanging = !plan(state).equals(MetadataPlan.NOTHING);
      if (isChanging) {
        // The local replica may hold updates that the published view does not reflect yet.
        return publish(plan(newest()));
      } else if (memory.nextCleanup - now > 0) {
        return memory.nextCleanup - now;
      }
      boolean wasSuperfluous = memory.isSuperfluous;
      boolean isSuperfluous = !clean(state).equals(MetadataPlan.NOTHING);
      memory.isSuperfluous = isSuperfluous && !wasSuperfluous;
      long wait = CLEANUP_DELAY_NANOS + (memory.isSuperfluous ? jitter() : 0);
      memory.nextCleanup = now + wait;
      return isSuperfluous && wasSuperfluous ? Math.min(wait, publish(clean(newest()))) : wait;
    }

    private MetadataPlan.State state(
        Optional<SharedMetadata> shared, SortedMap<String, InstanceMetadata> own) {
      SortedMap<String, InstanceMetadata> shown = new TreeMap<>(registered);
      if (memory.failure != null) {
        shown.replaceAll((endpoint, metadata) -> InstanceMetadata.NONE);
      }
      return new MetadataPlan.State(shown, shared, own);
    }

    /** Returns the current state according to the local replica. */
    private MetadataPlan.State newest() throws InterruptedException {
      Optional<Key> sharedKey = service.sharedKey();
      Optional<JsonObject> shared =
          sharedKey.isEmpty() ? Optional.empty() : content(sharedKey.get());
      Key ownKey = ownKey();
      return state(
          shared.map(SharedMetadata::of),
          content(ownKey)
              .flatMap(content -> NodeMetadata.of(ownKey, content))
              .map(NodeMetadata::instances)
              .orElse(new TreeMap<>()));
    }

    private Key ownKey() {
      return NodeMetadata.key(service.product(), round.seen().self(), service.name());
    }

    private Optional<JsonObject> content(Key key) throws InterruptedException {
      return replica.newest(key).flatMap(Update::content);
    }

    private MetadataPlan plan(MetadataPlan.State state) {
      return MetadataPlan.now(
          state,
          service.sharedKey().isEmpty()
              || (state.shared().isEmpty() && others().stream().anyMatch(Other::isShared)));
    }

    private MetadataPlan clean(MetadataPlan.State state) {
      List<String> gone = new ArrayList<>(state.own().keySet());
      gone.removeAll(state.registered().keySet());
      for (Instance one : instances()) {
        if (one.node().equals(round.seen().self())) {
          gone.remove(NodeMetadata.instanceId(one.source().addr(), one.port()));
        }
      }
      return MetadataPlan.cleanup(state, gone, others(), service.sharedKey().isPresent());
    }

    private List<Other> others() {
      PublishedMetadata published = round.published();
      return instances().stream()
          .filter(one -> !one.node().equals(round.seen().self()))
          .map(one ->
              new Other(
                  published.of(service.product(), service.name(), one),
                  published.isShared(service.product(), service.name(), one)))
          .toList();
    }

    private List<Instance> instances() {
      Snapshot seen = round.seen();
      if (seen.subscription().products().contains(service.product())) {
        return round.all().instances(service.product(), service.name());
      }
      ProductSubscription other = ProductSubscription.of(List.of(service.product()), List.of());
      return new Snapshot(seen.self(), seen.catalog(), seen.catalog().view(other), Map.of())
          .withFailed()
          .instances(service.product(), service.name());
    }

    /**
     * Publishes a plan. Returns the nanoseconds until a retry, or {@link WorkerThread#NEVER} if
     * none is needed.
     */
    private long publish(MetadataPlan plan) throws InterruptedException {
      if (plan.equals(MetadataPlan.NOTHING)) {
        // The change is published, but the published view does not reflect it yet.
        return WorkerThread.NEVER;
      }
      long now = round.now();
      Key key = plan.shared().isPresent() ? service.sharedKey().orElseThrow() : ownKey();
      RateLimiter limit =
          limits.computeIfAbsent(
              key, first -> RateLimiter.every(MIN_INTERVAL_NANOS, BURST, 0, now));
      long wait = limit.waitAt(now);
      if (wait > 0) {
        warnOnce(
            "%s changes its tags or metadata again and again; other nodes see only one change in %d s"
                .formatted(service, Duration.ofNanos(MIN_INTERVAL_NANOS).toSeconds()));
        return wait;
      }
      try {
        Update next = sendable(key, plan);
        wait = budget.tryAcquire(Priority.BACKGROUND, 1);
        if (wait > 0) {
          return wait;
        }
        if (!round.seen().subscription().products().contains(key.product())) {
          replica.keep(key.product()); // Otherwise the update would not be sent.
        }
        UpdateResult unusedResult = replica.apply(next, "registration");
        round.to().send(key);
        limit.add(1, now);
        log.log(Level.INFO, "published the tags and metadata of %s: %s".formatted(service, next));
      } catch (RejectedException | TooLongException e) {
        if (!isChanging) { // Only a cleanup failed; the published metadata is correct.
          memory.nextCleanup = now + REJECTED_NANOS;
          return REJECTED_NANOS;
        }
        boolean isTooLong = e instanceof TooLongException && memory.failure == null;
        memory.failure = new Failure(registered, isTooLong, String.valueOf(e.getMessage()));
        warnOnce(
            "cannot publish the tags and metadata of %s: %s".formatted(service, e.getMessage()));
        // If the metadata was too long, retry without it.
        return isTooLong ? 0 : WorkerThread.NEVER;
      } catch (StoreException e) {
        log.log(Level.DEBUG, "cannot publish " + key + ", trying again: " + e.getMessage());
        return Duration.ofSeconds(1).toNanos();
      } catch (RuntimeException e) { // A failure of this service must not block the others.
        memory.failure = new Failure(registered, /* isTooLong= */ false, "internal error");
        log.log(
            Level.ERROR,
            "internal error while the tags of %s were published".formatted(service),
            e);
      }
      return WorkerThread.NEVER;
    }

    /**
     * Returns the update for a plan. If the update is too long, the overrides of former instances
     * are dropped; they accumulate if an application restarts on a different port each time.
     */
    private Update sendable(Key key, MetadataPlan plan) throws InterruptedException {
      try {
        Update next = next(key, content(plan));
        round.to().requireSendable(next);
        return next;
      } catch (TooLongException e) {
        MetadataPlan smaller = plan.only(registered.keySet());
        if (smaller.equals(plan)) {
          throw e;
        }
        return sendable(key, smaller);
      }
    }

    /** Returns the content of the key; empty to delete it. */
    private Optional<JsonObject> content(MetadataPlan plan) {
      if (plan.shared().isPresent()) {
        return plan.shared().map(SharedMetadata::content);
      }
      NodeMetadata own =
          new NodeMetadata(round.seen().self(), service.name(), plan.own().orElseThrow());
      if (own.isTooLong()) {
        throw new TooLongException("they are too long; remove some");
      }
      return own.instances().isEmpty() ? Optional.empty() : Optional.of(own.content());
    }
  }

  /** Stops the worker thread. Idempotent. */
  @Override
  public void close() {

    worker.close();
  }
}
