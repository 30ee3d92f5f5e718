package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.testing.Budgets;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A node in a {@link Simulation}. It consists of a disk, which survives restarts, a Serf agent, and
 * the production {@link AntiEntropy} and {@link GossipBudget}.
 */
final class SimNode implements PlainNetwork {
  /** The number of nodes that are asked directly for a digest, as in {@code ConfigSync}. */
  private static final int COMPARED_NODES = 3;

  final int number;
  final SimSerfAgent serf;
  final boolean servesPulls;

  /** The stored version of each key, by product and key. */
  final Map<String, Map<String, Version>> disk = new HashMap<>(2);

  /** The number of the network partition that the node is in. */
  int part;

  /** Whether the node rejects all versions above 1, as a validation rule might. */
  boolean refuses;

  /** Whether the node behaves as if its directory were not writable. */
  boolean storesNothing;

  /** Maximum number of keys. Beyond this limit, the oldest tombstones are archived. */
  int maxKeys = Integer.MAX_VALUE;

  /** Archived tombstones by product and key. They survive restarts. */
  private final Map<String, Version> archived = new HashMap<>(2);

  /** Whether the node behaves like a release without the budget and without direct digests. */
  boolean isOlder;

  /**
   * The longest time for which a slow node waits for the CPU, in nanoseconds; 0 if it is not slow.
   */
  long maxPause;

  /** Until this time, neither the daemon nor the Serf agent runs. */
  long suspendedUntil;

  long broadcasts;
  boolean up = true;
  long wakesAt = Long.MAX_VALUE;

  private final ArrayDeque<Long> sentAt = new ArrayDeque<>(2);
  private int busiestSecond;

  private final Simulation simulation;
  private AntiEntropy convergence;
  private GossipBudget budget;

  SimNode(Simulation simulation, int number, boolean servesPulls) {
    this.simulation = simulation;
    this.number = number;
    this.servesPulls = servesPulls;
    this.serf = new SimSerfAgent(simulation, this);
    this.convergence = fresh();
    this.budget = freshBudget();
  }

  private GossipBudget freshBudget() {
    return new GossipBudget(
        () -> Budgets.stats(simulation.nodes.size(), serf.queued, serf.healthScore),
        () -> simulation.now,
        simulation.random.split());
  }

  /** Returns when the node next gets the CPU. It then does all the work that is due. */
  long runsAt() {
    if (maxPause > 0 && suspendedUntil < simulation.now) {
      suspendedUntil = simulation.now + simulation.random.nextLong(maxPause);
    }
    return Math.max(simulation.now, suspendedUntil);
  }

  private AntiEntropy fresh() {
    return new AntiEntropy(
        simulation.settings, this, new SplittableRandom(simulation.random.nextLong()));
  }

  AntiEntropy convergence() {
    return convergence;
  }

  /** Starts the node: discards all in-memory state and loads the keys from its disk. */
  void start(Set<String> products, int cluster, long now) {
    convergence = fresh();
    budget = freshBudget();
    convergence.clusterSize(cluster);
    convergence.subscribe(products, now);
    disk.forEach((product, keys) ->
        keys.forEach((key, revision) -> convergence.stored(product, key, revision, now)));
    up = true;
  }

  @Nullable Version held(String product, String key) {
    Map<String, Version> keys = disk.get(product);
    return keys == null ? null : keys.get(key);
  }

  /** Stores a revision if it is newer, as a node does with a received or fetched update. */
  void take(String product, String key, Version revision, long now) {
    Version held = held(product, key);
    if (storesNothing || (refuses && revision.number() > 1)) {
      return;
    }
    Version deletion = held == null ? archived.get(product + "/" + key) : null;
    if (deletion != null && !revision.isNewerThan(deletion)) {
      if (!revision.equals(deletion)) {
        store(product, key, deletion, now);
      }
    } else if (held == null || revision.isNewerThan(held)) {
      store(product, key, revision, now);
    }
  }

  private void store(String product, String key, Version revision, long now) {
    // Keys are kept in the order in which they were last stored.
    Map<String, Version> keys = disk.computeIfAbsent(product, any -> new LinkedHashMap<>(16));
    keys.remove(key);
    if (keys.size() >= maxKeys) {
      archive(
          product,
          keys.entrySet().stream()
              .filter(each -> each.getValue().deleted())
              .limit(Math.max(1, maxKeys / 10))
              .map(Map.Entry::getKey)
              .toList());
    }
    keys.put(key, revision);
    convergence.stored(product, key, revision, now);
  }

  @Override
  public boolean archivesDeletions() {
    return !archived.isEmpty();
  }

  @Override
  public void archive(String product, List<String> keys) {
    for (String key : keys) {
      Version removed = disk.getOrDefault(product, Map.of()).remove(key);
      if (removed != null) {
        archived.put(product + "/" + key, removed);
        // As in a real node, the removal is reported later, not while the algorithm is running.
        simulation.at(simulation.now, () -> report(product, key));
      }
    }
  }

  private void report(String product, String key) {
    if (up && held(product, key) == null) {
      convergence.removed(product, key, simulation.now);
      simulation.wake(this);
    }
  }

  /** Returns the highest number of messages that the node sent within one second. */
  int busiestSecond() {
    return busiestSecond;
  }

  private void sends() {
    broadcasts++;
    sentAt.add(simulation.now);
    while (simulation.now - sentAt.element() >= Simulation.SECOND) {
      long ignored = sentAt.remove();
    }
    busiestSecond = Math.max(busiestSecond, sentAt.size());
  }

  @Override
  public void digest(byte[] payload) {
    sends();
    simulation.broadcast(this, Message.digest(payload));
  }

  @Override
  public void repair(String product, String key) {
    Version held = held(product, key);
    if (held != null) {
      sends();
      simulation.broadcast(this, Message.update(product, key, held));
    }
  }

  @Override
  public long tryAcquire(Priority priority) {
    return isOlder ? 0 : budget.tryAcquire(priority, 1);
  }

  @Override
  public boolean requestDigests(String product, byte[] digest) {
    int peers = isOlder ? 0 : Math.min(COMPARED_NODES, simulation.nodes.size() - 1);
    Stream.generate(() -> simulation.otherThan(this))
        .distinct()
        .limit(peers)
        .forEach(peer -> simulation.send(this, peer, () -> peer.sendDigest(this, digest)));
    return peers > 0;
  }

  private void sendDigest(SimNode to, byte[] request) {
    byte[] digest = isOlder ? null : convergence.digestRequested(request).orElse(null);
    if (digest != null) {
      simulation.send(
          this,
          to,
          () ->
              to.convergence.directDigestReceived(digest, simulation.now, (product, hasAll) -> {}));
    }
  }

  @Override
  public boolean canPull(String node) {
    return servesPulls && simulation.node(node).servesPulls;
  }

  @Override
  public void pull(String product, String node) {
    simulation.pull(this, product, simulation.node(node));
  }

  @Override
  public String self() {
    return servesPulls ? Simulation.name(number) : "";
  }
}
