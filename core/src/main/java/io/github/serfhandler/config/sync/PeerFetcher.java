package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SetAnnouncement;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Fetches configuration from other nodes over the peer port: announced versions that are too long
 * for gossip, and all newer keys of a product. Thread-safe; the work runs on one thread, {@code
 * config-fetch}. Work that fails or exceeds a limit is repeated after the next digest that differs.
 * Digests need gossip and can take long, so a fetch from an overloaded publisher is first retried
 * with backoff.
 */
public final class PeerFetcher implements AutoCloseable {
  /**
   * The tag that announces a member's peer port at the member's Serf address. Nodes that use the
   * legacy format include that address in the tag. A tag with any other address is ignored, so that
   * a member cannot make other nodes connect to machines of its choice.
   */
  static final String TAG = Publisher.PEER_TAG;

  /** Matches a port with an optional address. An IPv6 address is in brackets. */
  private static final Pattern ENDPOINT =
      Pattern.compile("(?:\\[?([0-9a-fA-F.:]{2,39})]?:)?([1-9][0-9]{0,4})");

  /** Maximum number of pending tasks. */
  private static final int MAX_PENDING = 256;

  private static final int MAX_COMPARISONS = 16;

  /**
   * The jitter per cluster member before a fetch, since all nodes receive an announcement at once.
   */
  private static final long JITTER_MILLIS = 10;

  private static final long MAX_JITTER_MILLIS = 5_000;
  private static final int FETCH_ATTEMPTS = 4;

  /** The keys that wait for one change set. Anti-entropy sends any further ones again. */
  private static final int MAX_PARTS = 1000;

  private static final long GRACE_MILLIS = 500;
  private static final long CLOSE_MILLIS = 1_500;

  private final LocalReplica replica;
  private final CurrentKeys keys;
  private final Puller puller;
  private final PeerClient client;
  private final BiConsumer<String, String> report;
  private final Logger log;
  private final ScheduledThreadPoolExecutor thread;
  private volatile List<Member> others = List.of();
  private volatile boolean knowsMembers;

  /** Whether the running task is a pull whose peer has responded. */
  private volatile boolean isReceiving;

  /**
   * The names of the pending tasks, such as {@code shop from node1} or {@code shop/db version 12}.
   */
  private final Set<String> pending = ConcurrentHashMap.newKeySet();

  /** The names of the tasks of {@link #compare} that are pending or running. */
  private final Set<String> comparisons = ConcurrentHashMap.newKeySet();

  /** The announced versions whose fetch is scheduled or running, by task name. */
  private final Map<String, Announcement> fetches = new ConcurrentHashMap<>();

  /** What to do with the keys that have arrived on their own, if their set cannot be fetched. */
  private final Map<Key, Map<Key, Task>> parts = new ConcurrentHashMap<>();

  /** The last set that could not be fetched, so that its further keys do not wait. */
  private volatile @Nullable Key splitSet;

  /**
   * Creates a fetcher that knows no members yet.
   *
   * @param report called after each comparison with another node, with the product and the error,
   *     which is empty on success
   */
  PeerFetcher(
      Scheduler scheduler,
      LocalReplica replica,
      CurrentKeys keys,
      PeerClient client,
      BiConsumer<String, String> report,
      Logger log) {
    this.replica = replica;
    this.keys = keys;
    this.puller = new Puller(scheduler, replica, keys, client, log);
    this.client = client;
    this.report = report;
    this.log = log;
    this.thread =
        new ScheduledThreadPoolExecutor(
            1,
            work -> DaemonThreads.create("config-fetch", work, 256 * 1024),
            new ThreadPoolExecutor.DiscardPolicy()); // Tasks are only discarded after close().
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    replica.useFetches(fetches.values());
    replica.useSetFetcher(
        (set, part, origin) -> fetchSetOf(part.key(), set, "", () -> applyPart(part, origin)));
  }

  /**
   * Sets the members of the cluster.
   *
   * @param ownTag the tag value for this process's peer port; another process may serve a different
   *     port under the same node name
   */
  void members(List<Member> members, String agentName, String ownTag) {
    others =
        members.stream()
            .filter(m -> m.status() == MemberStatus.ALIVE)
            .filter(m -> !m.name().equals(agentName) || !m.tag(TAG).equals(ownTag))
            .toList();
    knowsMembers = true;
    for (Member member : others) {
      InetSocketAddress address = address(member);
      // Only nodes that use the legacy format put their address into the tag.
      if (address != null && member.tag(TAG).indexOf(':') >= 0) {
        client.useLegacyFormat(address);
      }
    }
  }

  /** Returns whether a node has a peer port. */
  boolean canPull(String node) {
    Member member = member(node);
    return member != null && address(member) != null;
  }

  private @Nullable Member member(String name) {
    return others.stream().filter(member -> member.name().equals(name)).findFirst().orElse(null);
  }

  /** Returns the address of a member's peer port; null if it has none. */
  public static @Nullable InetSocketAddress address(Member member) {
    InetAddress own = member.addr();
    Matcher tag = ENDPOINT.matcher(member.tag(TAG));
    if (own == null || !tag.matches() || Integer.parseInt(tag.group(2)) > Addresses.MAX_PORT) {
      return null;
    }
    return tag.group(1) == null || own.equals(Addresses.parse(tag.group(1)))
        ? new InetSocketAddress(own, Integer.parseInt(tag.group(2)))
        : null;
  }

  /** Schedules a fetch of all keys of a product for which a node has a newer version. */
  void pull(String product, String node) {
    schedule(
        product + " from " + node,
        delayMillis(),
        () -> {
          try {
            pullNow(product, node, /* mayContinue= */ true, hasAll -> {});
          } catch (PeerException | StoreException | RejectedException e) {
            report.accept(product, String.valueOf(e.getMessage()));
            log.log(Level.WARNING, String.valueOf(e.getMessage()));
          }
        });
  }

  /**
   * Pulls from a node that may be down or lack the product, unless enough such pulls are under way.
   *
   * @param hasAll receives false for each page of keys, and true when all its versions are here
   */
  void compare(String product, String node, Consumer<Boolean> hasAll) {
    String name = product + " compared with " + node;
    Task task =
        () -> {
          try {
            pullNow(product, node, /* mayContinue= */ false, hasAll);
          } catch (PeerException | StoreException | RejectedException e) {
            log.log(
                Level.DEBUG,
                String.valueOf(e.getMessage())); // The caller reports a lasting failure.
          } finally {
            comparisons.remove(name);
          }
        };
    if (comparisons.size() < MAX_COMPARISONS && comparisons.add(name) && !schedule(name, 0, task)) {
      comparisons.remove(name);
    }
  }

  /** Waits for the tasks that are due, but not for a silent peer. Returns false at the deadline. */
  boolean awaitPulls(long deadline) throws InterruptedException {
    if (!isReceiving) {
      return true;
    }
    CountDownLatch reached = new CountDownLatch(1);
    thread.execute(reached::countDown);
    return reached.await(deadline - System.nanoTime(), TimeUnit.NANOSECONDS) || !isReceiving;
  }

  /** Records whether a comparison by digest has shown that this node has all versions. */
  void compared(String product, boolean hasAll) {
    if (hasAll) {
      puller.current.add(product);
    } else {
      puller.current.remove(product);
    }
  }

  /** Records that this node may have missed versions of any product. */
  void wasCutOff() {
    puller.current.clear();
  }

  /** Returns whether the running task is a transfer whose peer has responded. */
  boolean isReceiving() {
    return isReceiving;
  }

  /** Fetches an announced version after a random delay, together with its change set. */
  void fetch(Announcement version) {
    ChangeSetId set = ChangeSetId.of(version.authorship()).orElse(null);
    if (set == null || !fetchSetOf(version.key(), set, version.holder(), () -> start(version))) {
      start(version);
    }
  }

  /** Fetches a change set after a random delay. */
  void fetch(SetAnnouncement set) {
    Update whole = set.set().asUpdate(set.product());
    if (canPull(set.holder())) {
      start(
          new Announcement(
              whole.key(), whole.version(), 2, Optional.empty(), set.holder(), Authorship.UNKNOWN));
    }
  }

  /**
   * Fetches the set of a key that has arrived on its own, and returns false if that is impossible.
   *
   * @param holder a node that has the set; empty if none is known
   * @param alone obtains the key if the set cannot be fetched
   */
  private boolean fetchSetOf(Key key, ChangeSetId id, String holder, Task alone) {
    if (!knowsMembers) {
      return true; // The comparison that follows each start fetches the set.
    }
    Key set = id.key(key.product());
    Optional<String> known =
        Stream.concat(
                Stream.of(holder),
                fetches.values().stream()
                    .filter(one -> one.key().equals(set))
                    .map(Announcement::holder))
            .filter(this::canPull)
            .findFirst()
            .or(() -> peersOf(key.product()).stream().map(Member::name).findFirst());
    if (known.isEmpty() || set.equals(splitSet) || parts.size() >= MAX_PENDING) {
      return false;
    }
    Map<Key, Task> waiting = parts.computeIfAbsent(set, any -> new ConcurrentHashMap<>());
    if (waiting.size() < MAX_PARTS) {
      waiting.put(key, alone);
    }
    fetch(new SetAnnouncement(key.product(), id, known.get()));
    return true;
  }

  private void applyPart(Update part, String origin) throws InterruptedException {
    try {
      UpdateResult unused = replica.received(part, origin);
    } catch (RejectedException | StoreException e) {
      log.log(Level.WARNING, "cannot apply %s: %s".formatted(part, e.getMessage()));
    }
  }

  private void start(Announcement version) {
    String name = version + " " + version.version().sha256();
    // A repeated announcement only replaces the holder for the next attempt.
    if (fetches.put(name, version) == null) {
      scheduleFetch(name, 1, new Backoff(Duration.ofSeconds(2), Duration.ofSeconds(8)));
    }
  }

  /** Returns whether the fetch of an announced version is scheduled or running. */
  boolean isFetching() {
    return !fetches.isEmpty();
  }

  private void scheduleFetch(String name, int attempt, Backoff backoff) {
    Task task =
        () -> {
          boolean retries = false;
          try {
            Announcement version = fetches.get(name);
            Optional<ChangeSetId> set =
                version == null ? Optional.empty() : ChangeSetId.ofKey(version.key().name());
            retries =
                version != null
                    && (set.isPresent()
                        ? fetchSet(version, set.get(), attempt)
                        : fetchNow(version, attempt < FETCH_ATTEMPTS));
          } finally {
            if (retries) {
              scheduleFetch(name, attempt + 1, backoff);
            } else {
              fetches.remove(name);
            }
          }
        };
    long pause = attempt == 1 ? 0 : backoff.nextWithJitter().toMillis();
    if (!schedule(name, pause + delayMillis(), task)) {
      fetches.remove(name);
    }
  }

  private long delayMillis() {
    long spread = Math.min(MAX_JITTER_MILLIS, others.size() * JITTER_MILLIS);
    return ThreadLocalRandom.current().nextLong(spread + 1);
  }

  /** Schedules a fetch of an unpublished version; see {@link Replica.Listener#offered}. */
  void fetchOffered(Key key, Version version, String holder, Consumer<String> problem) {
    schedule(
        "offered %s %s %s".formatted(key, version, version.sha256()),
        delayMillis(),
        () -> {
          try {
            if (replica.store().content(key, version).isEmpty()) {
              replica.store().offer(client.offered(addressOf(holder), key, version));
            }
          } catch (PeerException | StoreException | RejectedException e) {
            problem.accept(String.valueOf(e.getMessage()));
          }
        });
  }

  private InetSocketAddress addressOf(String holder) {
    Member peer = member(holder);
    InetSocketAddress address = peer == null ? null : address(peer);
    if (address == null) {
      throw new PeerException(holder + " has no peer port that this node can reach", null);
    }
    return address;
  }

  /** Schedules a task, unless a task with the same name is pending. Returns whether it did. */
  @CanIgnoreReturnValue
  private boolean schedule(String name, long delayMillis, Task task) {
    if (pending.size() >= MAX_PENDING || !pending.add(name)) {
      return false;
    }
    var unused =
        thread.schedule(
            () -> {
              pending.remove(name);
              try {
                task.run();
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // Only close() interrupts this thread.
              } catch (RuntimeException | OutOfMemoryError | StackOverflowError e) {
                log.log(Level.ERROR, "internal error while fetching configuration", e);
              } finally {
                isReceiving = false;
              }
            },
            delayMillis,
            TimeUnit.MILLISECONDS);
    return true;
  }

  /** Returns whether to try again. */
  private boolean fetchNow(Announcement version, boolean mayRetry) throws InterruptedException {
    Key key = version.key();
    RemoteKey missing =
        new RemoteKey(key.name(), version.version(), version.size(), version.signature());
    String problem = "no node serves this product";
    boolean isOverloaded = false;
    for (Member peer : peersWith(version)) {
      if (!isMissing(version)) {
        return false;
      }
      try (Puller.Transfer transfer = transfer(peer, key.product())) {
        transfer.key(missing);
        problem = "not received from " + peer.name();
      } catch (PeerException | StoreException | RejectedException e) {
        problem = String.valueOf(e.getMessage());
        isOverloaded |= PeerClient.suggestsOverload(e);
      }
    }
    if (isMissing(version)) {
      if (isOverloaded && mayRetry) {
        log.log(Level.DEBUG, problem + "; retrying");
        return true;
      }
      replica.missed(key, version.version(), "cannot fetch it from other nodes: " + problem);
      log.log(
          Level.WARNING,
          "cannot fetch " + version + ": " + problem + "; retrying when a node announces it again");
    }
    return false;
  }

  private boolean isMissing(Announcement version) throws InterruptedException {
    return !puller.isRejected(version.key().toString(), version.version())
        && replica.isNewer(version.key(), version.version());
  }

  /**
   * Returns the peers to try: two random nodes that may have the version by now, and then the node
   * that announced it.
   */
  private List<Member> peersWith(Announcement version) {
    List<Member> peers = new ArrayList<>(peersOf(version.key().product()));
    peers.removeIf(peer -> peer.name().equals(version.holder()));
    peers.subList(Math.min(2, peers.size()), peers.size()).clear();
    if (canPull(version.holder())) {
      peers.add(member(version.holder()));
    }
    return peers;
  }

  /** Returns the nodes of a product that have a peer port, in random order. */
  private List<Member> peersOf(String product) {
    List<Member> peers = new ArrayList<>(others);
    peers.removeIf(
        peer -> address(peer) == null || !NameRules.names(peer.tag("products")).contains(product));
    Collections.shuffle(peers);
    return peers;
  }

  private Puller.Transfer transfer(Member peer, String product) {
    return puller.from(peer.name(), Objects.requireNonNull(address(peer)), product);
  }

  /** Fetches a change set, and returns whether to try again. */
  private boolean fetchSet(Announcement announced, ChangeSetId set, int attempt)
      throws InterruptedException {
    String product = announced.key().product();
    RuntimeException failure = null;
    try {
      if (keys.names(product, set).size() < set.size()) {
        transferSet(announced, set);
      }
    } catch (PeerException | StoreException | RejectedException e) {
      failure = e;
      if (attempt < (PeerClient.suggestsOverload(e) ? FETCH_ATTEMPTS : 2)) {
        log.log(Level.DEBUG, e.getMessage() + "; retrying");
        return true;
      }
      report.accept(product, String.valueOf(e.getMessage()));
      log.log(Level.WARNING, String.valueOf(e.getMessage()));
    }
    Map<Key, Task> waiting = Objects.requireNonNullElse(parts.remove(announced.key()), Map.of());
    if (failure != null && !waiting.isEmpty()) {
      splitSet = announced.key();
      log.log(
          Level.WARNING,
          ChangeSet.split(set + " of " + product, "this node cannot fetch it from a peer port"));
    }
    // After a success, these versions are stored, or newer than the peer's.
    for (Task alone : waiting.values()) {
      alone.run();
    }
    return false;
  }

  /**
   * Tries the peers in order. If later versions have replaced some keys of the set, the nodes no
   * longer have it. A comparison with the last peer then yields the rest of the set with these.
   */
  private void transferSet(Announcement announced, ChangeSetId set) throws InterruptedException {
    String product = announced.key().product();
    PeerException failure = new PeerException("no node with a peer port has " + set, null);
    for (Member peer : peersWith(announced)) {
      try (Puller.Transfer transfer = transfer(peer, product)) {
        transfer.set(set, () -> isReceiving = true);
        return;
      } catch (PeerException e) {
        failure = e;
      }
    }
    if (PeerClient.suggestsOverload(failure) || !canPull(announced.holder())) {
      throw failure;
    }
    pullNow(product, announced.holder(), /* mayContinue= */ false, hasAll -> {});
  }

  private void pullNow(String product, String node, boolean mayContinue, Consumer<Boolean> hasAll)
      throws InterruptedException {
    Member peer = member(node);
    if (peer == null || address(peer) == null) {
      return;
    }
    try (Puller.Transfer transfer = transfer(peer, product)) {
      transfer.all(
          mayContinue,
          isComplete -> {
            isReceiving = !isComplete;
            hasAll.accept(isComplete);
          });
    }
    report.accept(product, "");
  }

  /** Cancels pending work. Waits at most 2 s. */
  @Override
  public void close() {
    thread.shutdown();
    fetches.clear();
    try {
      // Do not interrupt immediately, because that would close a file that is being written.
      if (!thread.awaitTermination(GRACE_MILLIS, TimeUnit.MILLISECONDS)) {
        var unused = thread.shutdownNow();
        boolean ignored = thread.awaitTermination(CLOSE_MILLIS, TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
