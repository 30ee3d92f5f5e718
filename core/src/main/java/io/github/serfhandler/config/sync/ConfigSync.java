package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.AntiEntropy;
import io.github.serfhandler.config.antientropy.AntiEntropySettings;
import io.github.serfhandler.config.antientropy.GossipNetwork;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SetAnnouncement;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.CpuShortage;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps this node's configuration in sync with the other nodes. It runs {@link AntiEntropy} over a
 * Serf agent on a {@link Loop}, serves peers and fetches from them. Thread-safe.
 *
 * <p>All other threads only post tasks to it. If its queue is full, tasks are dropped. That is
 * safe, because the next digest reports the same difference again, and the {@link ConfigIndex}
 * reports each changed file.
 */
public final class ConfigSync
    implements Broadcaster, SnapshotListener, KeyChange.Listener, AutoCloseable {
  /** Maximum total size of the digests in the queue. A digest has about 400 bytes by default. */
  private static final int MAX_DIGEST_BYTES = 2 << 20;

  /** The interval of {@link #maintain} while it has unfinished work. */
  private static final Duration RETRY = Duration.ofSeconds(5);

  private static final Duration KEY_COUNT_INTERVAL = Duration.ofMinutes(1);
  private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(4);
  private static final int MAX_LOGGED_ONCE = 1000;

  private static final String DIGEST_REQUEST = "digest_request";
  private static final String DIGEST = "digest";

  private final Scheduler scheduler;
  private final LocalReplica replica;
  private final SerfClient client;
  private final GossipBudget budget;
  private final PeerMessages peers;
  private final ConfigIndex index;
  private final CurrentKeys keys;
  private final SetAnnouncer announcer;
  private final AntiEntropy antiEntropy;
  private final Network network;
  private final CatchUp catchUp;
  private final @Nullable PeerFetcher fetcher;
  private final @Nullable PeerServer server;
  private final PeerPortTag tag;
  private final UnsubscribedProducts leftProducts;
  private final ConfigProblems faults;
  private final ChangeNotifier notifier;
  private final Logger log;
  private final Loop loop;

  private final AtomicInteger digestBytes = new AtomicInteger();

  private final CountDownLatch ended = new CountDownLatch(1);

  /** Completes when the products are known, or the Serf agent has proved to be unavailable. */
  private final CompletableFuture<Void> started = new CompletableFuture<>();

  private volatile boolean closing;
  private volatile boolean refreshNow = true;
  private volatile boolean isSerfAvailable;
  private volatile boolean hasIndexChanged;

  /** A copy of {@link AntiEntropy#outOfSync} for other threads. */
  private volatile Map<String, Boolean> outOfSync = Map.of();

  /** Whether a partition has healed since the last pass. */
  private final AtomicBoolean hasHealed = new AtomicBoolean();

  // Confined to the thread that builds the snapshots.
  private final PartitionHealDetector healing = new PartitionHealDetector();

  // Written by the thread config-sync.
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);

  /** The read errors of the last refresh, kept so that each is logged only once. */
  private Set<String> loggedProblems = Set.of();

  private @Nullable Member localMember;
  private boolean needsMaintenance;
  private long maintainedAt;
  private long nextCount;

  /**
   * Creates the synchronizer, which starts with the first discovery pass.
   *
   * @param replica this node's configuration
   * @param index the index of its keys; closed with this object
   * @param client the Serf client; must be closed after this object
   * @param isTagSetWithServices returns whether {@link #tags} are set along with those of services
   * @param remembersOthers returns whether this node has had other members
   * @param confDir the configuration directory
   * @throws PeerException if the peer port cannot be opened
   */
  public ConfigSync(
      Scheduler scheduler,
      SyncSettings settings,
      PeerPort port,
      LocalReplica replica,
      ConfigIndex index,
      SerfClient client,
      GossipBudget budget,
      PeerMessages peers,
      BooleanSupplier isTagSetWithServices,
      BooleanSupplier remembersOthers,
      FileStore files,
      Path confDir,
      Logger log) {
    this.scheduler = scheduler;
    this.loop = scheduler.loop(Activity.CONFIG_SYNC, log);
    this.replica = replica;
    this.client = client;
    this.budget = budget;
    this.peers = peers;
    this.log = log;
    this.index = index;
    this.keys = new CurrentKeys(replica, index);
    this.announcer = new SetAnnouncer(client, scheduler::nanoTime, log);
    this.notifier = new ChangeNotifier(replica, index, log);
    PeerSecret secret = settings.secret().orElse(null);
    this.tag = new PeerPortTag(client, isTagSetWithServices, scheduler.nanoTime(), log);
    this.faults = new ConfigProblems(replica, index, tag::problem, scheduler::nanoTime);
    this.fetcher =
        secret == null
            ? null
            : new PeerFetcher(
                scheduler, replica, keys, new PeerClient(secret), this::compared, log);
    this.server =
        secret == null || settings.listen().isEmpty()
            ? null
            : new PeerServer(
                scheduler,
                scheduler.loop(Activity.CONFIG_SYNC, log),
                port,
                settings.listen().get(),
                secret,
                replica,
                index,
                keys,
                log);
    this.network = new Network(settings.limits());
    int payload = settings.limits().roomInEvent(ConfigEvent.DIGEST.wireName());
    this.antiEntropy =
        new AntiEntropy(
            new AntiEntropySettings(
                settings.digestMax(),
                Math.max(256, Math.min(payload, AntiEntropySettings.MAX_PAYLOAD))),
            network,
            new Random());
    this.catchUp = new CatchUp(new Comparisons(remembersOthers), scheduler::nanoTime, log);
    this.leftProducts = new UnsubscribedProducts(replica.store(), files, confDir, log);
    this.maintainedAt = scheduler.nanoTime();
    this.nextCount = maintainedAt;
    index.follow(() -> {
      hasIndexChanged = true;
      loop.signal();
    });
    replica.addListener(this);
    replica.useIndex(index);
    peers.subscribe(
        DIGEST_REQUEST, (node, digest) -> sendDigest(node, digest.asText().getBytes(UTF_8)));
    peers.subscribe(DIGEST, (node, digest) -> compare(node, digest.asText().getBytes(UTF_8)));
  }

  private void compared(String product, String problem) {
    faults.compared(product, problem);
    loop.signal();
  }

  /** Adds a route to the peer port, if this node has one. */
  public void route(String path, int maxBytes, PeerRoute route) {
    if (server != null) {
      server.route(path, maxBytes, route);
    }
  }

  /**
   * Serves the {@link SignatureExchange} on the peer port, if this node has one.
   *
   * @param signer the trusted key with which this daemon signs
   */
  public void serveSignatures(Optional<PublicKey> signer) {
    if (server != null) {
      server.routeSignatures(SignatureExchange.responder(replica, signer, replica::knowsProducts));
    }
  }

  /** Returns the Serf tag that announces the peer port; empty if this process serves none. */
  public Map<String, String> tags() {
    return server == null
        ? Map.of()
        : Map.of(PeerFetcher.TAG, Integer.toString(server.address().getPort()));
  }

  // Called by the thread that polls the Serf agent.

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    isSerfAvailable = false;
    healing.lost();
    catchUp.lost();
    loop.signal();
    started.complete(null);
  }

  @Override
  public void read(Snapshot current) {
    List<Node> others =
        current.catalog().nodes().stream()
            .filter(
                node -> node.status() == MemberStatus.ALIVE && !node.name().equals(current.self()))
            .toList();
    boolean healed = healing.seen(others.size() + 1);
    catchUp.members(others, healed); // Clients must not see the new members first.
    if (healed) {
      hasHealed.set(true);
      if (fetcher != null) {
        fetcher.wasCutOff();
      }
    }
  }

  @Override
  public void passed(PassResult result) {
    isSerfAvailable = true;
    int alive = 0;
    Member self = null;
    for (Member member : result.members()) {
      alive += member.status() == MemberStatus.ALIVE ? 1 : 0;
      self = member.name().equals(result.agentName()) ? member : self;
    }
    int nodes = Math.max(1, alive);
    Member local = self;
    if (fetcher != null) {
      fetcher.members(
          result.members(), result.agentName(), tags().getOrDefault(PeerFetcher.TAG, ""));
    }
    loop.start(this::step);
    if (!enqueue(() -> onPass(result.snapshot(), local, nodes))) {
      Reactions.pollIn(Duration.ofSeconds(1));
    }
  }

  // Called by the threads that receive messages and updates.

  @Override
  public void received(Key key, Version version) {
    enqueue(() -> {
      if (replica.shared().contains(key.product())) {
        // A forked handler or a command may already have stored the update.
        refresh(key);
        antiEntropy.updateReceived(key.product(), key.name(), version, scheduler.nanoTime());
      }
    });
  }

  @Override
  public void changed(Key key, Version version) {
    enqueue(() -> refresh(key));
  }

  @Override
  public void changedTogether(List<KeyChange> changes) {
    hasIndexChanged = true;
    loop.signal();
  }

  @Override
  public void productAdded() {
    enqueue(() -> subscribe(scheduler.nanoTime()));
  }

  @Override
  public boolean announced(Announcement announcement) {
    if (fetcher != null) {
      fetcher.fetch(announcement);
    }
    return fetcher != null;
  }

  @Override
  public boolean offered(Key key, Version version, String holder, Consumer<String> problem) {
    if (fetcher != null) {
      fetcher.fetchOffered(key, version, holder, problem);
    }
    return fetcher != null;
  }

  @Override
  public void digestReceived(byte[] payload) {
    SetAnnouncement set = SetAnnouncement.parse(payload).orElse(null);
    if (set == null) {
      enqueue(payload.length, () -> antiEntropy.digestReceived(payload, scheduler.nanoTime()));
    } else if (set.holder().equals(snapshot.self())) {
      enqueue(() -> {
        if (!announcer.hasAnnounced(set)) { // A command on this node has published the set.
          sendKeys(set);
        }
      });
    } else if (fetcher != null && replica.shared().contains(set.product())) {
      fetcher.fetch(set);
    }
  }

  @Override
  public void send(ChangeSet.Result published) {
    ChangeSetId id = published.id().orElse(null);
    if (id == null) {
      Broadcaster.super.send(published);
      return;
    }
    String product = published.keys().keySet().iterator().next().product();
    enqueue(() -> {
      SetAnnouncement set = new SetAnnouncement(product, id, snapshot.self());
      if (tag.isOwn()) {
        network.attempt(() -> announcer.announce(set));
      }
      sendKeys(set);
      announcer.reportSplit(set, tag.isOwn());
    });
  }

  /** Broadcasts the keys of a set of this node one by one, if some node cannot fetch it. */
  private void sendKeys(SetAnnouncement set) throws InterruptedException {
    refreshAll(scheduler.nanoTime());
    network.attempt(() -> {
      announcer.readMembers(set.holder());
      if (!tag.isOwn() || announcer.needsKeys(set.product(), set.holder())) {
        for (String name : keys.names(set.product(), set.set())) {
          antiEntropy.broadcast(set.product(), name, scheduler.nanoTime());
        }
      }
    });
  }

  private void sendDigest(String node, byte[] request) {
    enqueue(
        request.length,
        () -> {
          if (refreshNow) { // Otherwise the digest would report an empty directory.
            refreshAll(scheduler.nanoTime());
          }
          antiEntropy
              .digestRequested(request)
              .ifPresent(
                  digest -> peers.send(node, DIGEST, JsonValue.of(new String(digest, UTF_8))));
        });
  }

  private void compare(String node, byte[] digest) {
    BiConsumer<String, Boolean> result =
        (product, hasAll) -> {
          catchUp.compared(product, node, hasAll);
          if (fetcher != null) {
            fetcher.compared(product, hasAll);
          }
        };
    enqueue(
        digest.length,
        () -> antiEntropy.directDigestReceived(digest, scheduler.nanoTime(), result));
  }

  @Override
  public void requireSendable(Update update) {
    Publisher.Message unused =
        network.sourcePublisher.messageOf(update, snapshot.self(), server != null);
  }

  @Override
  public void send(Key key) {
    enqueue(() -> {
      if (refreshNow) { // The product may be new.
        refreshAll(scheduler.nanoTime());
      }
      refresh(key);
      KeyState state = index.keys(key.product()).get(key.name());
      boolean isFromSource = state != null && state.newest().filter(Entry::isFromStore).isPresent();
      if (isFromSource || key.name().startsWith(SharedMetadata.KEY_PREFIX)) {
        antiEntropy.broadcast(key.product(), key.name(), scheduler.nanoTime());
      } else {
        antiEntropy.broadcastFirst(key.product(), key.name(), scheduler.nanoTime());
      }
    });
  }

  @Override
  public CompletableFuture<Boolean> caughtUp(Predicate<String> products) {
    return started.thenCompose(unused -> {
      CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
      for (String product : replica.withKept(replica.shared())) {
        if (products.test(product) && !catchUp.isDone(product)) {
          all = all.thenCombine(awaitCatchUp(product), Boolean::logicalAnd);
        }
      }
      return all;
    });
  }

  private CompletableFuture<Boolean> awaitCatchUp(String product) {
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    Loop.Message wait =
        () -> {
          var unused = catchUp.await(product).thenAccept(result::complete);
        };
    if (!loop.tryPost(wait)) {
      result.complete(false);
    }
    return result;
  }

  /** Waits for the pulls that are under way, and returns false at the deadline. */
  public boolean awaitPulls(long deadline) throws InterruptedException {
    return fetcher == null || fetcher.awaitPulls(deadline);
  }

  /** Queues a task; returns false if the queue is full. */
  @CanIgnoreReturnValue
  private boolean enqueue(Task task) {
    boolean added = loop.tryPost(() -> handle(task));
    if (!added) {
      refreshNow = true;
      loop.signal();
    }
    return added;
  }

  /**
   * Queues a task about digests, unless too many bytes are queued. Any member can send many of
   * them, and dropping one is safe, because the next comparison finds the same difference.
   */
  private void enqueue(int bytes, Task task) {
    Task counted =
        () -> {
          digestBytes.addAndGet(-bytes);
          task.run();
        };
    if (digestBytes.addAndGet(bytes) > MAX_DIGEST_BYTES || !enqueue(counted)) {
      digestBytes.addAndGet(-bytes);
    }
  }

  // Called by the thread config-sync.

  /** Performs the work that is due, and returns the nanoseconds until the next call. */
  private long step() throws InterruptedException {
    if (closing) {
      catchUp.subscribe(Set.of());
      ended.countDown();
      return WorkerThread.NEVER;
    }
    long now = scheduler.nanoTime();
    if (refreshNow || hasIndexChanged) {
      refreshAll(now);
    }
    antiEntropy.run(scheduler.nanoTime());
    if (needsMaintenance
        || untilMaintenance(now) <= 0
        || !outOfSync.equals(antiEntropy.outOfSync())) {
      maintain(now);
    }
    long wait = catchUp.step();
    if (server != null && localMember != null && isSerfAvailable) {
      tag.announce(server.address(), localMember, now);
      wait = Math.min(wait, tag.remaining(now));
    }
    now = scheduler.nanoTime();
    wait = Math.min(wait, Math.min(untilMaintenance(now), antiEntropy.nextDeadline() - now));
    return refreshNow ? 0 : wait;
  }

  private long untilMaintenance(long now) {
    boolean isPending = faults.hasPendingWork() || leftProducts.hasPendingWork();
    return Math.min(
        nextCount - now, isPending ? maintainedAt + RETRY.toNanos() - now : WorkerThread.NEVER);
  }

  /** Runs a task and logs any exception, so that one failure does not delay the other tasks. */
  private void handle(Task task) throws InterruptedException {
    try {
      task.run();
    } catch (RuntimeException e) {
      log.log(
          Level.ERROR,
          "internal error in config-sync; the next anti-entropy round retries the work",
          e);
    }
  }

  private void onPass(Snapshot current, @Nullable Member self, int nodes)
      throws InterruptedException {
    boolean healed = hasHealed.getAndSet(false);
    long now = scheduler.nanoTime();
    antiEntropy.clusterSize(nodes);
    needsMaintenance |=
        healed
            || !current.subscription().equals(snapshot.subscription())
            || !current.subscription().products().containsAll(leftProducts.held());
    snapshot = current;
    localMember = self;
    subscribe(now);
    started.complete(null);
    if (healed) {
      if (refreshNow) { // Otherwise the first digest would report an empty directory.
        refreshAll(now);
      }
      antiEntropy.compareSoon(now);
    }
    // Announce the port last, because other nodes may connect immediately.
    if (server != null && self != null) {
      tag.announce(server.address(), self, now);
    }
  }

  private void subscribe(long now) {
    // Nodes that join a product may need the copy of one that leaves it at the same time.
    Set<String> all = new HashSet<>(leftProducts.held());
    all.addAll(replica.withKept(snapshot.subscription().products()));
    Set<String> before = replica.shared();
    if (!all.equals(before) || !replica.knowsProducts()) {
      before.stream().filter(product -> !all.contains(product)).forEach(faults::forget);
      replica.share(all);
      catchUp.subscribe(all);
      antiEntropy.subscribe(all, now);
      refreshNow = true;
    }
  }

  /** Applies the changes that the index has found, and reads new products. */
  private void refreshAll(long now) throws InterruptedException {
    refreshNow = false;
    hasIndexChanged = false;
    Set<String> readBefore = index.products();
    ConfigIndex.Refreshed refreshed = index.refresh(replica.shared());
    List<KeyChange> changes = new ArrayList<>();
    for (ConfigIndex.Change change : refreshed.changes()) {
      boolean isInitial = !readBefore.contains(change.key().product());
      handle(() -> apply(change, isInitial, now).ifPresent(changes::add));
    }
    handle(() -> replica.changed(changes));
    for (String product : index.products()) {
      if (!readBefore.contains(product) && index.problem(product).isEmpty()) {
        replica.found(product, index.keys(product));
      }
    }
    keys.refresh();
    refreshed.rewritten().forEach(notifier::rewritten);
    Set<String> found = Set.copyOf(refreshed.problems());
    for (String problem : found) {
      log.log(loggedProblems.contains(problem) ? Level.DEBUG : Level.WARNING, problem);
    }
    if (!found.equals(loggedProblems) || !readBefore.equals(index.products())) {
      faults.indexChanged();
      needsMaintenance = true;
    }
    loggedProblems = found;
  }

  /** Updates the problems, and removes the products that this node has left. */
  private void maintain(long now) throws InterruptedException {
    needsMaintenance = false;
    faults.verifySignatures();
    outOfSync = antiEntropy.outOfSync();
    outOfSync.forEach((product, isOutOfSync) -> {
      if (!isOutOfSync) {
        faults.forget(product);
      }
    });
    if (now - nextCount >= 0) {
      nextCount = now + KEY_COUNT_INTERVAL.toNanos();
      try {
        faults.limit(replica.store().limit().warning());
      } catch (StoreException e) {
        log.log(Level.DEBUG, "cannot count the keys: " + e.getMessage());
      }
    }
    if (isSerfAvailable) {
      Set<String> used = new HashSet<>(replica.withKept(snapshot.subscription().products()));
      outOfSync.forEach((product, isOutOfSync) -> {
        if (isOutOfSync) { // Another node may not have everything yet.
          used.add(product);
        }
      });
      leftProducts.check(snapshot, used, now);
      subscribe(now); // The check may have removed the files of a product.
    } else {
      leftProducts.restartDelay();
    }
    maintainedAt = scheduler.nanoTime();
  }

  /** Returns the problems of this node's configuration. Thread-safe. */
  public List<Problem> problems() {
    return faults.all();
  }

  public Input problemChanges() {
    return Input.anyOf(faults.changes(), tag.problem);
  }

  /** Adds the metrics of the configuration. */
  public void collect(MetricSink sink) {
    ConfigMetrics.collect(index, outOfSync, sink);
  }

  private void refresh(Key key) throws InterruptedException {
    try {
      Optional<ConfigIndex.Change> change = index.refresh(key);
      if (change.isPresent()) {
        replica.changed(
            apply(change.get(), /* isInitial= */ false, scheduler.nanoTime()).stream().toList());
      }
    } catch (RejectedException | StoreException e) {
      log.log(Level.DEBUG, String.valueOf(e.getMessage())); // The index tries again.
    }
  }

  /**
   * Passes a change from the index to anti-entropy, and returns it for the replica's listeners.
   *
   * @param isInitial whether the product is being read for the first time, so that the key has not
   *     actually changed
   */
  private Optional<KeyChange> apply(ConfigIndex.Change change, boolean isInitial, long now) {
    String product = change.key().product();
    String key = change.key().name();
    Optional<Version> revision = change.now().flatMap(KeyState::version);
    if (revision.isPresent()) {
      if (!isInitial) {
        catchUp.advanced(product);
      }
      antiEntropy.stored(product, key, revision.get(), now);
      antiEntropy.storedOrder(
          product, key, revision.get(), ChangeNotifier.order(change.now()), now);
    } else {
      antiEntropy.removed(product, key, now);
      replica.removed(change.key());
    }
    faults.stored(change.key(), change.now().flatMap(KeyState::newest), isInitial);
    faults.changed(change.key(), change.now());
    notifier.logDrift(change);
    return notifier.changed(change, isInitial);
  }

  /** Compares by digest where possible, because that is much cheaper than a pull. */
  private final class Comparisons implements CatchUp.Cluster {
    private final BooleanSupplier remembersOthers;

    Comparisons(BooleanSupplier remembersOthers) {
      this.remembersOthers = remembersOthers;
    }

    @Override
    public boolean canAsk(Node node) {
      return peers.isPeer(node) || (fetcher != null && PeerFetcher.address(node.member()) != null);
    }

    @Override
    public void ask(String product, Node node, boolean isRepeated) {
      if (peers.isPeer(node)) {
        antiEntropy
            .digestRequest(product)
            .map(digest -> JsonValue.of(new String(digest, UTF_8)))
            .ifPresent(request -> peers.send(node.name(), DIGEST_REQUEST, request));
      }
      if (fetcher != null && (isRepeated || !peers.isPeer(node))) {
        fetcher.compare(
            product,
            node.name(),
            hasAll -> enqueue(() -> catchUp.compared(product, node.name(), hasAll)));
      }
    }

    @Override
    public boolean remembersOthers() {
      return remembersOthers.getAsBoolean();
    }

    @Override
    public boolean isReceiving() {
      return fetcher != null && fetcher.isReceiving();
    }

    @Override
    public boolean hasKeys(String product) {
      return !index.keys(product).isEmpty();
    }
  }

  /** Sends the anti-entropy messages. A failure is treated like a message lost in gossip. */
  private final class Network implements GossipNetwork {
    private final Publisher publisher;
    private final Publisher sourcePublisher;
    private final Set<String> loggedOnce = new HashSet<>();
    private final CpuShortage cpu = new CpuShortage();
    private final LagLimiter lag =
        new LagLimiter(
            () -> cpu.getAsBoolean() || (fetcher != null && fetcher.isFetching()),
            () -> fetcher != null && fetcher.isReceiving(),
            new Random());
    private boolean failing;

    Network(Publisher.Limits limits) {
      this.publisher = new Publisher(client, limits);
      this.sourcePublisher = new Publisher(client, limits, true);
    }

    @Override
    public void digest(byte[] payload) {
      attempt(() -> client.event(ConfigEvent.DIGEST.wireName(), Payload.of(payload)));
    }

    @Override
    public long tryAcquire(Priority priority) {
      long delay = lag.delay(snapshot.catalog().nodes().size());
      return delay > 0 ? delay : budget.tryAcquire(priority, 1);
    }

    @Override
    public boolean requestDigests(String product, byte[] digest) {
      JsonValue request = JsonValue.of(new String(digest, UTF_8));
      List<Node> all = new ArrayList<>(peers.peers());
      Collections.shuffle(all);
      List<Node> nodes = all.stream().filter(node -> node.products().contains(product)).toList();
      // Ephemeral nodes may all be new, and no tag shows which permanent node keeps a copy.
      boolean mayAllBeNew = !nodes.isEmpty() && nodes.stream().allMatch(Node::isEphemeral);
      Stream.concat(
              nodes.stream().limit(CatchUp.COMPARED_NODES),
              all.stream()
                  .filter(node -> mayAllBeNew && !node.isEphemeral())
                  .limit(CatchUp.COMPARED_NODES))
          .forEach(node -> peers.send(node.name(), DIGEST_REQUEST, request));
      return !nodes.isEmpty();
    }

    @Override
    public void repair(String product, String key) {
      attempt(() -> {
        Key configKey = new Key(product, key);
        Optional<Update> update = replica.newest(configKey);
        if (update.isPresent() && !isLeftToItsSet(update.get())) {
          boolean fromStore = replica.store().history(configKey).get(0).isFromStore();
          Publisher used = fromStore ? sourcePublisher : publisher;
          try {
            Publisher.Transport way = used.send(update.get(), snapshot.self(), tag.isOwn()).way();
            log.log(Level.DEBUG, update.get() + " sent: " + way);
            faults.sent(configKey, "");
          } catch (TooLongException e) {
            faults.sent(configKey, String.valueOf(e.getMessage()));
            throw e;
          }
        }
      });
    }

    /** Announces the change set of a version, and returns whether that suffices for now. */
    private boolean isLeftToItsSet(Update update) {
      String product = update.key().product();
      ChangeSetId set = ChangeSetId.of(update.authorship()).orElse(null);
      return set != null
          && tag.isOwn()
          && !announcer.announce(new SetAnnouncement(product, set, snapshot.self()))
          && !announcer.needsKeys(product, snapshot.self());
    }

    private void attempt(Task task) {
      try {
        task.run();
        failing = false;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt(); // The process is shutting down.
      } catch (TooLongException e) {
        String text = String.valueOf(e.getMessage());
        if (loggedOnce.size() < MAX_LOGGED_ONCE && loggedOnce.add(text)) {
          log.log(Level.WARNING, "cannot send a version to a node that lacks it: " + text);
        }
      } catch (SerfException | StoreException | RejectedException e) {
        boolean isKnown = failing || closing || e instanceof SerfClosedException;
        log.log(isKnown ? Level.DEBUG : Level.WARNING, String.valueOf(e.getMessage()));
        failing = true;
      }
    }

    @Override
    public boolean canPull(String node) {
      return fetcher != null && fetcher.canPull(node);
    }

    @Override
    public void pull(String product, String node) {
      if (fetcher != null) {
        fetcher.pull(product, node);
      }
    }

    @Override
    public String self() {
      return tag.isOwn() ? snapshot.self() : "";
    }

    @Override
    public boolean archivesDeletions() {
      return replica.store().archivesDeletions();
    }

    @Override
    public void archive(String product, List<String> keys) {
      attempt(() -> {
        replica.store().archive(product, keys);
        keys.forEach(key -> enqueue(() -> refresh(new Key(product, key))));
      });
    }
  }

  /** Closes the peer port and cancels pending work. Waits at most a few seconds. */
  @Override
  public void close() {
    closing = true;
    if (server != null) {
      server.close();
    }
    if (fetcher != null) {
      fetcher.close();
    }
    loop.signal();
    try {
      boolean unused =
          !loop.isStarted() || ended.await(SHUTDOWN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    loop.close();
    keys.close();
    index.close();
  }
}
