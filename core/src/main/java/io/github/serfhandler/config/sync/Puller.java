package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.schedule.Scheduler;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Transfers versions from one peer, and stores them in one transaction. Confined to the thread of
 * the {@link PeerFetcher}, which chooses the peers and the time.
 *
 * <p>A change set can arrive on the peer between two pages of a comparison. A comparison that has
 * fetched keys of any set is therefore repeated until it finds no more of them.
 *
 * <p>A change set can depend on earlier ones. A node that may have missed any therefore compares
 * all keys in the same transfer, and never shows a combination that its peer has not had.
 *
 * <p>A node that receives a stream of writes asks the others to compare with it every second. Such
 * a comparison lists only the keys since the previous one. Anti-entropy finds any that it misses.
 */
final class Puller {
  private static final int MAX_KEYS = 100_000;
  private static final int BATCH_KEYS = 256;
  private static final int BATCH_BYTES = 256 * 1024;
  private static final long PULL_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** Rejected versions are fetched again after this time, because the rules may have changed. */
  private static final long REJECTED_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** Comparisons may list only recent keys for this long after one that has listed all. */
  private static final long SERIES_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** How long a peer may need to store a version and to add it to its index. */
  private static final long OVERLAP_SECONDS = 2;

  private static final int MAX_REJECTED = 10_000;
  private static final int MAX_LOGGED = 5;

  private final Scheduler scheduler;
  private final LocalReplica replica;
  private final CurrentKeys keys;
  private final PeerClient client;
  private final Logger log;

  /** The last version of each key that this node rejected. */
  private final Map<String, Version> rejected = new HashMap<>();

  private long rejectedSince;

  /** When the last successful comparison with a node began, and the last one of all keys. */
  private record Series(String node, long lastAt, long fullAt) {}

  /** The series of each product. */
  private final Map<String, Series> series = new HashMap<>();

  /**
   * The products that have been compared since the start, the last partition and the last failed
   * transfer. Any thread may change it.
   */
  final Set<String> current = ConcurrentHashMap.newKeySet();

  Puller(
      Scheduler scheduler, LocalReplica replica, CurrentKeys keys, PeerClient client, Logger log) {
    this.scheduler = scheduler;
    this.replica = replica;
    this.keys = keys;
    this.client = client;
    this.log = log;
  }

  /** Starts a transfer, which the caller must close. */
  Transfer from(String node, InetSocketAddress address, String product) {
    return new Transfer(node, address, product);
  }

  /** The versions of a product that one peer has sent. Used once. */
  final class Transfer implements AutoCloseable {
    private final String node;
    private final InetSocketAddress address;
    private final String product;
    private final ChangeSet fetched = new ChangeSet(replica.store());
    private final Map<String, Version> versions = new HashMap<>();

    /** The number of fetched versions that belong to a change set. */
    private int members;

    private Transfer(String node, InetSocketAddress address, String product) {
      this.node = node;
      this.address = address;
      this.product = product;
    }

    /** Fetches and stores one key. */
    void key(RemoteKey key) throws InterruptedException {
      fetch(List.of(key));
      store();
    }

    /**
     * Fetches and stores a change set.
     *
     * @param onResponse called when the peer has begun to send it
     * @throws PeerException also if the peer does not have all of its versions
     */
    void set(ChangeSetId set, Runnable onResponse) throws InterruptedException {
      long start = scheduler.nanoTime();
      boolean wasCurrent = current.remove(product);
      for (String last = ""; members < set.size(); ) {
        List<Update> page = client.set(address, set.key(product), last);
        onResponse.run();
        page.forEach(this::add);
        if (page.isEmpty() || isOverdue(start)) {
          throw new PeerException(node + " has not sent all keys of " + set, null);
        }
        last = page.get(page.size() - 1).key().name();
      }
      if (!wasCurrent) {
        all(/* mayContinue= */ false, hasAll -> {});
      } else if (store()) {
        current.add(product);
      }
      log.log(
          Level.INFO,
          "fetched %s of %s from %s: %d keys".formatted(set, product, node, set.size()));
    }

    /**
     * Fetches and stores all newer keys.
     *
     * @param mayContinue whether the keys since the last comparison with this peer suffice
     * @param hasAll receives false for each page of keys, and true when all its versions are here
     */
    void all(boolean mayContinue, Consumer<Boolean> hasAll) throws InterruptedException {
      long start = scheduler.nanoTime();
      Series last = series.remove(product);
      if (last != null
          && !(mayContinue && last.node.equals(node) && start - last.fullAt < SERIES_NANOS)) {
        last = null;
      }
      List<RemoteKey> page;
      int compared;
      int before;
      do {
        last = members > 0 ? null : last; // A set may be only partly recent.
        before = members;
        compared = 0;
        page = keys("", last);
        while (!page.isEmpty() && compared < MAX_KEYS && !isOverdue(start)) {
          hasAll.accept(false);
          compared += page.size();
          fetchNewer(page);
          page = keys(page.get(page.size() - 1).name(), last);
        }
      } while (members > before && page.isEmpty());
      if (members > 0 && !page.isEmpty()) {
        String reason = "the transfer from " + node + " is too slow or too large";
        log.log(Level.WARNING, ChangeSet.split("a change set of " + product, reason));
      }
      if (!store() || !page.isEmpty()) {
        current.remove(product);
      } else {
        current.add(product);
        if (!versions.isEmpty()) {
          series.put(product, new Series(node, start, last == null ? start : last.fullAt));
        }
      }
      hasAll.accept(page.isEmpty());
      log.log(
          versions.isEmpty() ? Level.DEBUG : Level.INFO,
          "%s compared with %s: %d keys, %d fetched"
              .formatted(product, node, compared, versions.size()));
    }

    private List<RemoteKey> keys(String after, @Nullable Series last) throws InterruptedException {
      long seconds =
          last == null
              ? 0
              : TimeUnit.NANOSECONDS.toSeconds(scheduler.nanoTime() - last.lastAt)
                  + OVERLAP_SECONDS;
      return client.keys(address, product, after, seconds);
    }

    private void fetchNewer(List<RemoteKey> page) throws InterruptedException {
      Map<String, KeyState> own = keys.of(product);
      List<RemoteKey> batch = new ArrayList<>();
      long bytes = 0;
      for (RemoteKey key : page) {
        Optional<Entry> mine = Optional.ofNullable(own.get(key.name())).flatMap(KeyState::newest);
        if ((mine.isPresent() && !key.replaces(mine.get()))
            || key.revision().equals(versions.get(key.name()))
            || isRejected(product + "/" + key.name(), key.revision())
            || isRejected(product + "/" + key.name() + " from " + node, key.revision())) {
          continue;
        }
        if (batch.size() == BATCH_KEYS || (bytes > 0 && bytes + key.size() > BATCH_BYTES)) {
          fetch(batch);
          batch = new ArrayList<>();
          bytes = 0;
        }
        batch.add(key);
        bytes += key.size();
      }
      if (!batch.isEmpty()) {
        fetch(batch);
      }
    }

    private void fetch(List<RemoteKey> batch) throws InterruptedException {
      try {
        client.updates(address, product, batch).forEach(this::add);
      } catch (OutOfMemoryError | StackOverflowError e) {
        OutOfMemory.record(e);
        // Large contents are fetched on their own, so rejecting the whole batch rarely affects
        // other keys.
        batch.forEach(key -> reject(product + "/" + key.name(), key.revision()));
        log.log(
            Level.WARNING,
            "reading %s/%s from peer %s needs too much memory; make the value smaller"
                .formatted(product, batch.get(0).name(), node));
      }
    }

    private void add(Update update) {
      fetched.add(update);
      versions.put(update.key().name(), update.version());
      members += ChangeSetId.of(update.authorship()).isPresent() ? 1 : 0;
    }

    /** Returns whether all fetched versions were stored. */
    @CanIgnoreReturnValue
    private boolean store() throws InterruptedException {
      Map<Key, UpdateResult> results = replica.apply(fetched, "peer " + node).keys();
      fetched.keys().removeIf(key -> !Objects.requireNonNull(results.get(key)).isError());
      int problems = 0;
      for (Update update : fetched) {
        UpdateResult result = Objects.requireNonNull(results.get(update.key()));
        if (result.result() == UpdateResult.Result.REJECTED) {
          // After a rotation, another peer may have a trusted signature for the same version.
          boolean isTrusted =
              replica.trust().accepts(update.key(), update.version(), update.signature());
          reject(update.key() + (isTrusted ? "" : " from " + node), update.version());
        }
        if (problems++ < MAX_LOGGED) {
          log.log(
              Level.WARNING,
              "cannot apply %s from peer %s: %s"
                  .formatted(update, node, result.notice().orElse("")));
        }
      }
      return problems == 0;
    }

    @Override
    public void close() {
      fetched.close();
    }
  }

  private boolean isOverdue(long start) {
    return scheduler.nanoTime() - start >= PULL_NANOS;
  }

  boolean isRejected(String name, Version revision) {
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
}
