package io.github.serfhandler.service.legacy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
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
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.legacy.MetadataPlan.Other;
import io.github.serfhandler.service.registry.Announcer;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.PassLimiter;
import io.github.serfhandler.util.RateLimiter;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.time.Clock;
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
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the tags and metadata of this node's services as configuration keys of their products,
 * according to {@link MetadataPlan}. Thread-safe. Its worker thread starts once there are services
 * or metadata, and wakes up on local and remote changes.
 *
 * <p>It publishes only while the cluster has nodes of older releases, which cannot read this node's
 * service record. Keys of nodes or services that have been gone for a day are deleted by the first
 * node that is authorized to do so.
 *
 * <p>If the API requires no token, any local user can register services. A node that signs its
 * updates therefore omits metadata registered without a token, both here and in its service record.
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

  /**
   * Time after which an orphaned key is deleted. Serf also removes a node one day after it has
   * gone.
   */
  private static final long UNUSED_NANOS = Duration.ofDays(1).toNanos();

  /**
   * Time allowed for new metadata to reach other nodes, where it must arrive no later than the
   * service.
   */
  private static final long PROPAGATION_NANOS = Duration.ofMillis(300).toNanos();

  private static final int MAX_LOGGED_ONCE = 1000;

  private final LocalServices services;
  private final Replica replica;
  private final UnaryOperator<Update> signer;
  private final @Nullable Broadcaster broadcaster;
  private final Clock clock;
  private final DoubleSupplier random;
  private final System.Logger log;
  private final WorkerThread worker = new WorkerThread();
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);
  private volatile @Nullable PublishedMetadata known;

  /** For each service whose tags and metadata are not published, the reason. */
  private volatile SortedMap<Service, String> unpublished = new TreeMap<>();

  // The following fields are confined to the worker thread.

  private final Map<Service, PublishState> serviceStates = new HashMap<>();

  /** Whether this node signs its configuration updates. */
  private boolean signs;

  /** The rate limit of each key that has changed recently. */
  private final Map<Key, RateLimiter> limits = new HashMap<>();

  private final PassLimiter passes;

  /** When each unused key may be deleted. */
  private final Map<Key, Long> unused = new HashMap<>();

  private final Set<String> logged = new HashSet<>();

  /**
   * A local service and the metadata to publish for it. Immutable.
   *
   * @param metadata null if the service has no endpoint, or if its endpoint belongs to another
   *     owner
   */
  public record Source(
      LocalService service, @Nullable InstanceMetadata metadata, boolean isWithoutToken) {}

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
   * The metadata of a service's local instances, by endpoint. Immutable.
   *
   * @param signable like {@code all}, but without metadata that was registered without a token
   */
  private record Registered(
      SortedMap<String, InstanceMetadata> all, SortedMap<String, InstanceMetadata> signable) {
    static final Registered NONE = new Registered(new TreeMap<>(), new TreeMap<>());

    boolean hasMetadata() {
      return all.values().stream().anyMatch(one -> !one.isEmpty());
    }
  }

  /**
   * A registration that cannot be published. The failure is remembered until the registration
   * changes. Immutable.
   *
   * @param isTooLong whether the metadata is too long, in which case the instances are published
   *     without metadata
   */
  private record Failure(Registered registered, boolean isTooLong, String reason) {}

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
      LocalServices services,
      Replica replica,
      UnaryOperator<Update> signer,
      @Nullable Broadcaster broadcaster,
      Clock clock,
      DoubleSupplier random,
      System.Logger log) {
    this.services = services;
    this.passes = services.newPassLimiter();
    this.replica = replica;
    this.signer = signer;
    this.broadcaster = broadcaster;
    this.clock = clock;
    this.random = random;
    this.log = log;
    this.signs = signs(signer);
    services.signs(signs);
    services.onMetadata(worker::signal);
  }

  private static boolean signs(UnaryOperator<Update> signer) {
    try {
      return signer
          .apply(Update.of(new Key("any", "any"), 1, JsonObject.EMPTY))
          .signature()
          .isPresent();
    } catch (RejectedException e) {
      return false;
    }
  }

  @Override
  public void passed(PassResult result) {
    boolean isNew = !snapshot.catalog().equals(result.snapshot().catalog());
    show(result.snapshot());
    PublishedMetadata published = known;
    boolean isNeeded =
        !services.services().isEmpty() || (published != null && !published.isEmpty());
    if (isNeeded && !worker.isStarted()) {
      worker.start("metadata-publisher", this::work, log);
    } else if (isNew) {
      worker.signal();
    }
  }

  private long work() throws InterruptedException {
    long wait = passes.remaining();
    if (wait > 0) {
      return wait;
    }
    passes.begin();
    long next = publish(System.nanoTime());
    passes.end(services.size());
    return next;
  }

  /**
   * Returns a problem for each service whose tags and metadata other nodes do not see. Thread-safe.
   */
  public List<Problem> problems() {
    return unpublished.entrySet().stream()
        .map(
            one ->
                Problem.warning(
                        ProblemCode.METADATA_NOT_PUBLISHED,
                        "other nodes do not see the tags and metadata of " + one.getKey())
                    .because(one.getValue())
                    .naming(one.getKey().toString()))
        .toList();
  }

  public void show(Snapshot next) {
    snapshot = next;
  }

  /** Updates the metadata that all nodes have published. Does not block. */
  public void show(PublishedMetadata published) {
    known = published;
    worker.signal();
  }

  /** Publishes what is due, and returns the nanoseconds until the next call. */
  public long publish(long now) throws InterruptedException {
    PublishedMetadata published = known;
    if (published == null) {
      return WorkerThread.NEVER;
    }
    Snapshot seen = snapshot;
    Map<String, Service> ids = new HashMap<>();
    long needed = services.olderNodesIn();
    SortedMap<Service, Registered> registered =
        needed > 0 && !signs ? new TreeMap<>() : registered(seen, ids);
    SortedMap<Service, String> problems = new TreeMap<>();
    Map<Service, Long> delays = new HashMap<>();
    long next = WorkerThread.NEVER;
    if (needed > 0) {
      next = needed; // All nodes read the metadata from this node's service record.
    } else if (broadcaster == null) {
      registered.forEach((service, one) -> warn(service, one, problems));
    } else {
      Round round = new Round(broadcaster, seen, seen.withFailed(), published, now);
      next = deleteUnused(round);
      published.forEach(
          (product, node) -> {
            if (node.node().equals(seen.self())) {
              registered.putIfAbsent(new Service(product, node.service()), Registered.NONE);
            }
          });
      serviceStates.keySet().retainAll(registered.keySet());
      limits.values().removeIf(limit -> limit.isFull(now));
      for (Map.Entry<Service, Registered> one : registered.entrySet()) {
        PublishState memory =
            serviceStates.computeIfAbsent(one.getKey(), name -> new PublishState(now));
        Work work = new Work(round, one.getKey(), one.getValue(), memory);
        next = Math.min(next, work.run());
        delays.put(one.getKey(), work.isChanging ? PROPAGATION_NANOS : 0);
        if (!work.problem().isEmpty()) {
          problems.put(one.getKey(), work.problem());
        }
      }
    }
    registered.forEach((service, one) -> warnOfUnsigned(service, one, problems));
    unpublished = problems;
    if (needed > 0) {
      return next;
    }
    Map<String, Long> byId = new HashMap<>();
    ids.forEach((id, service) -> byId.put(id, delays.getOrDefault(service, 0L)));
    services.announceAfter(byId);
    return next;
  }

  private void warn(Service service, Registered registered, Map<Service, String> problems) {
    if (registered.hasMetadata()) {
      problems.put(
          service, "this node does not synchronise its configuration; set config.sync to on");
      warnOnce(
          "the tags and metadata of this node's services are not published, because it does not"
              + " synchronise its configuration; set config.sync to on");
    }
  }

  private void warnOfUnsigned(
      Service service, Registered registered, Map<Service, String> problems) {
    if (signs && !registered.all().equals(registered.signable())) {
      problems.put(
          service,
          "they were registered without a token, and this node signs its configuration; set"
              + " api.token, or write them in the settings (services)");
      warnOnce(
          "the tags and metadata that applications have registered without a token are not published, because this node signs its configuration; set api.token, or write them in the settings (services)");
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

  /**
   * Deletes keys that have been unused for a day, and returns the nanoseconds until the next call.
   */
  private long deleteUnused(Round round) throws InterruptedException {
    long now = round.now();
    Set<Key> found = round.published().unused(round.seen());
    unused.keySet().retainAll(found);
    long next = WorkerThread.NEVER;
    for (Key key : found) {
      long due = unused.computeIfAbsent(key, name -> now + UNUSED_NANOS + jitter());
      if (due - now > 0) {
        next = Math.min(next, due - now);
        continue;
      }
      unused.put(key, now + UNUSED_NANOS); // If it fails, another node may succeed.
      try {
        UpdateResult unusedResult = replica.apply(next(key, Optional.empty()), "unused");
        round.to().send(key);
      } catch (RejectedException | StoreException e) {
        log.log(Level.DEBUG, "cannot delete " + key + ": " + e.getMessage());
      }
    }
    return next;
  }

  /**
   * Creates the next version of a key. Its number is at least the number of minutes since 1970, so
   * that a new node that has not received the key yet still supersedes the existing version.
   */
  private Update next(Key key, Optional<JsonObject> content) throws InterruptedException {
    long number = replica.newest(key).map(update -> update.version().number() + 1).orElse(0L);
    long minutes = Duration.ofMillis(clock.millis()).toMinutes();
    return signer.apply(Update.of(key, Math.max(number, minutes), content));
  }

  /**
   * Returns the local instances of each service, and fills {@code ids} with the service of each ID.
   */
  private SortedMap<Service, Registered> registered(Snapshot seen, Map<String, Service> ids) {
    SortedMap<Service, Registered> all = new TreeMap<>();
    String firstProduct = seen.defaultProduct().orElse("");
    InetAddress node = seen.node(seen.self()).map(Node::addr).orElse(null);
    for (Source source : services.sources(node)) {
      LocalService service = source.service();
      String product = service.product().isEmpty() ? firstProduct : service.product();
      if (product.isEmpty()) {
        continue; // The node does not belong to a product yet.
      }
      Service name = new Service(product, service.name());
      ids.put(service.id(), name);
      InstanceMetadata metadata = source.metadata();
      if (metadata == null) {
        continue;
      }
      Registered instances =
          all.computeIfAbsent(name, unseen -> new Registered(new TreeMap<>(), new TreeMap<>()));
      String place = NodeMetadata.instanceId(service.addr(), service.port());
      instances.all().merge(place, metadata, Announcer::mergeMetadata);
      instances
          .signable()
          .merge(
              place,
              source.isWithoutToken() ? InstanceMetadata.NONE : metadata,
              Announcer::mergeMetadata);
    }
    return all;
  }

  /** The work for one service in one publishing round. */
  private final class Work {
    private final Round round;
    private final Service service;
    private final Registered registered;
    private final PublishState memory;

    /** Whether other nodes do not see the metadata yet. */
    private boolean isChanging;

    Work(Round round, Service service, Registered registered, PublishState memory) {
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
      SortedMap<String, InstanceMetadata> shown =
          new TreeMap<>(signs ? registered.signable() : registered.all());
      if (memory.failure != null) {
        shown.replaceAll((place, metadata) -> InstanceMetadata.NONE);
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
          .map(
              one ->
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
        if (next.signature().isPresent() && !signs) { // The signing key was unreadable at startup.
          signs = true;
          services.signs(true);
          return 0;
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
          memory.nextCleanup = now + UNUSED_NANOS;
          return UNUSED_NANOS;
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
        MetadataPlan smaller = plan.only(registered.all().keySet());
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
    services.onMetadata(null);
    worker.close();
  }
}
