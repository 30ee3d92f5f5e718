package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.OutOfMemory;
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
import java.util.HashMap;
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

  private static final int MAX_KEYS = 100_000;
  private static final int BATCH_KEYS = 256;
  private static final int BATCH_BYTES = 256 * 1024;
  private static final long PULL_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** Rejected versions are fetched again after this time, because the rules may have changed. */
  private static final long REJECTED_NANOS = TimeUnit.MINUTES.toNanos(10);

  private static final int MAX_REJECTED = 10_000;
  private static final int MAX_LOGGED = 5;
  private static final long GRACE_MILLIS = 500;
  private static final long CLOSE_MILLIS = 1_500;

  private final Scheduler scheduler;
  private final Replica replica;
  private final ConfigIndex index;
  private final PeerClient client;
  private final BiConsumer<String, String> report;
  private final Logger log;
  private final ScheduledThreadPoolExecutor thread;
  private volatile List<Member> others = List.of();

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

  /** The last version of each key that this node rejected. Used by the thread config-fetch. */
  private final Map<String, Version> rejected = new HashMap<>();

  private long rejectedSince;

  /**
   * Creates a fetcher that knows no members yet.
   *
   * @param report called after each comparison with another node, with the product and the error,
   *     which is empty on success
   */
  PeerFetcher(
      Scheduler scheduler,
      Replica replica,
      ConfigIndex index,
      PeerClient client,
      BiConsumer<String, String> report,
      Logger log) {
    this.scheduler = scheduler;
    this.replica = replica;
    this.index = index;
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
            pullNow(product, node, hasAll -> {});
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
            pullNow(product, node, hasAll);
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

  /** Fetches an announced version after a random delay. */
  void fetch(Announcement version) {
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
            retries = version != null && fetchNow(version, attempt < FETCH_ATTEMPTS);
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
      try {
        fetch(key.product(), List.of(missing), peer);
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
    return !isRejected(version.key().toString(), version.version())
        && replica.isNewer(version.key(), version.version());
  }

  /**
   * Returns the peers to try: two random nodes that may have the version by now, and then the node
   * that announced it.
   */
  private List<Member> peersWith(Announcement version) {
    List<Member> peers = new ArrayList<>();
    List<Member> holder = new ArrayList<>();
    for (Member member : others) {
      if (address(member) != null) {
        if (member.name().equals(version.holder())) {
          holder.add(member);
        } else if (NameRules.names(member.tag("products")).contains(version.key().product())) {
          peers.add(member);
        }
      }
    }
    Collections.shuffle(peers);
    holder.addAll(0, peers.subList(0, Math.min(2, peers.size())));
    return holder;
  }

  private void pullNow(String product, String node, Consumer<Boolean> hasAll)
      throws InterruptedException {
    Member peer = member(node);
    InetSocketAddress address = peer == null ? null : address(peer);
    if (peer == null || address == null) {
      return;
    }
    long start = scheduler.nanoTime();
    int fetched = 0;
    int compared = 0;
    List<RemoteKey> page = client.keys(address, product, "");

    while (!page.isEmpty() && compared < MAX_KEYS && scheduler.nanoTime() - start < PULL_NANOS) {
      isReceiving = true;
      hasAll.accept(false);
      compared += page.size();
      fetched += fetchNewer(product, page, peer);
      page = client.keys(address, product, page.get(page.size() - 1).name());
    }
    hasAll.accept(page.isEmpty());
    report.accept(product, "");
    log.log(
        fetched > 0 ? Level.INFO : Level.DEBUG,
        product + " compared with " + node + ": " + compared + " keys, " + fetched + " fetched");
  }

  /** Fetches those of the keys that are newer, and returns their number. */
  private int fetchNewer(String product, List<RemoteKey> keys, Member peer)
      throws InterruptedException {
    int fetched = 0;
    List<RemoteKey> batch = new ArrayList<>();
    long bytes = 0;
    for (RemoteKey key : keys) {
      Optional<Entry> mine =
          Optional.ofNullable(index.keys(product).get(key.name())).flatMap(KeyState::newest);
      if ((mine.isPresent() && !key.replaces(mine.get()))
          || isRejected(product + "/" + key.name(), key.revision())
          || isRejected(product + "/" + key.name() + " from " + peer.name(), key.revision())) {
        continue;
      }
      if (batch.size() == BATCH_KEYS || (bytes > 0 && bytes + key.size() > BATCH_BYTES)) {
        fetched += fetch(product, batch, peer);
        batch = new ArrayList<>();
        bytes = 0;
      }
      batch.add(key);
      bytes += key.size();
    }
    return batch.isEmpty() ? fetched : fetched + fetch(product, batch, peer);
  }

  /** Fetches the newest versions of some keys, stores them, and returns their number. */
  private int fetch(String product, List<RemoteKey> keys, Member peer) throws InterruptedException {
    InetSocketAddress address = Objects.requireNonNull(address(peer));
    int problems = 0;
    try {
      List<Update> updates = client.updates(address, product, keys);
      for (Map.Entry<Update, UpdateResult> each :
          replica.applyAll(updates, "peer " + peer.name()).entrySet()) {
        Update update = each.getKey();
        UpdateResult result = each.getValue();
        if (result.result() == UpdateResult.Result.REJECTED) {
          // After a rotation, another peer may have a trusted signature for the same version.
          boolean isTrusted =
              replica.trust().accepts(update.key(), update.version(), update.signature());
          reject(update.key() + (isTrusted ? "" : " from " + peer.name()), update.version());
        }
        if (result.isError() && problems++ < MAX_LOGGED) {
          log.log(
              Level.WARNING,
              "cannot apply %s from peer %s: %s"
                  .formatted(update, peer.name(), result.notice().orElse("")));
        }
      }
      return updates.size();
    } catch (OutOfMemoryError | StackOverflowError e) {
      OutOfMemory.record(e);
      // Large contents are fetched on their own, so rejecting the whole batch rarely affects other
      // keys.
      for (RemoteKey key : keys) {
        reject(product + "/" + key.name(), key.revision());
      }
      log.log(
          Level.WARNING,
          "reading %s/%s from peer %s needs too much memory; make the value smaller"
              .formatted(product, keys.get(0).name(), peer.name()));
      return 0;
    }
  }

  private boolean isRejected(String name, Version revision) {
    if (scheduler.nanoTime() - rejectedSince > REJECTED_NANOS) {
      rejected.clear();
    }
    return revision.equals(rejected.get(name));
  }

  private void reject(String name, Version revision) {
    if (rejected.isEmpty() || rejected.size() >= MAX_REJECTED) {
      rejected.clear();
      rejectedSince = scheduler.nanoTime();
    }
    rejected.put(name, revision);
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
