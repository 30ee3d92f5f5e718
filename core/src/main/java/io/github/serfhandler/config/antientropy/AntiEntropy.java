package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * The anti-entropy algorithm, which makes all nodes of a cluster converge on the newest
 * configuration. Not thread-safe.
 *
 * <p>This is a state machine. Its inputs are what this node stores and receives, and its outputs
 * are calls to {@link GossipNetwork}. It has no clock: each call passes a monotonic time in
 * nanoseconds. The caller invokes {@link #run} at {@link #nextDeadline}, which any other call may
 * change.
 *
 * <p>The order of a content's JSON fields is compared separately; {@link ProductSync} explains why.
 *
 * <p>No received message can make the algorithm throw, use more memory than this node's keys
 * justify, or send more than {@link AntiEntropySettings#RATE} messages per second.
 */
public final class AntiEntropy {
  private final GossipSender sender;
  private final SortedMap<String, ProductSync> products = new TreeMap<>();
  private int first;

  /**
   * Creates the algorithm for a cluster of one node with no products.
   *
   * @param random the source of random numbers; must differ between nodes
   */
  public AntiEntropy(AntiEntropySettings settings, GossipNetwork network, RandomGenerator random) {
    this.sender = new GossipSender(settings, network, random);
  }

  /**
   * Sets the products of this node.
   *
   * @throws IllegalArgumentException for an illegal name; nothing is changed
   */
  public void subscribe(Set<String> names, long now) {
    for (String name : names) {
      String ignored = NameRules.requireLegal("product", name);
    }
    products.keySet().retainAll(names);
    for (String name : names) {
      if (!products.containsKey(name)) {
        products.put(name, new ProductSync(name, sender, now));
      }
    }
    first = 0;
  }

  /**
   * Sets the number of alive members, including this node. Nodes wait longer in larger clusters.
   */
  public void clusterSize(int nodes) {
    sender.clusterSize(nodes);
  }

  /**
   * Records the revision of a key on this node: initially for all keys, then after each change from
   * any source. Other products are ignored.
   */
  public void stored(String product, String key, Version revision, long now) {
    ifSubscribed(product, sync -> sync.stored(key, revision, now));
  }

  /**
   * Records the order of a key's JSON fields on this node. Must be called after each {@link
   * #stored}.
   *
   * @param order the field order, as {@link io.github.serfhandler.config.Update#order} returns it
   */
  public void storedOrder(String product, String key, Version revision, String order, long now) {
    ifSubscribed(product, sync -> sync.ordered(key, revision.number(), order, now));
  }

  /** Removes a key of which this node has no revision left, not even a tombstone. */
  public void removed(String product, String key, long now) {
    ifSubscribed(product, sync -> sync.removed(key, now));
  }

  /**
   * Records an update or deletion from the network, whether or not this node applied it. Nobody
   * needs to broadcast it again.
   */
  public void updateReceived(String product, String key, Version revision, long now) {
    ProductSync productSync = products.get(product);
    if (productSync == null || !productSync.received(key, revision, now)) {
      sender.budget.received(now);
    }
  }

  /** Broadcasts the revision of a key on this node soon, unless another node does so first. */
  public void broadcast(String product, String key, long now) {
    ifSubscribed(product, sync -> sync.broadcast(key, now));
  }

  /** Broadcasts a revision that no other node can have, ahead of all repairs. */
  public void broadcastFirst(String product, String key, long now) {
    ifSubscribed(product, sync -> sync.broadcastFirst(key, now));
  }

  /**
   * Handles a {@code config_digest} from the network.
   *
   * @param payload its content; ignored if it is invalid
   */
  public void digestReceived(byte[] payload, long now) {
    if (!sender.isOwnDigest(payload, now)) {
      try {
        received(Digest.parse(payload), now);
      } catch (RejectedException e) {
        return; // Any member can send invalid digests.
      }
    }
  }

  /** Handles a digest that is already parsed, for simulations of many nodes. */
  void digestReceived(byte[] payload, Digest digest, long now) {
    if (!sender.isOwnDigest(payload, now)) {
      received(digest, now);
    }
  }

  private void received(Digest digest, long now) {
    ifSubscribed(digest.product(), sync -> sync.receivedDigest(digest, now));
  }

  /**
   * Returns the response to another node's {@link GossipNetwork#requestDigests}; empty if the
   * request is invalid or this node lacks the product.
   */
  public Optional<byte[]> digestRequested(byte[] payload) {
    try {
      Digest request = Digest.parse(payload);
      return Optional.ofNullable(products.get(request.product()))
          .map(one -> one.respondDirectly(request).payload());
    } catch (RejectedException e) {
      return Optional.empty(); // Any member can send invalid digests.
    }
  }

  /** Returns the payload with which to request another node's digest of a product. */
  public Optional<byte[]> digestRequest(String product) {
    return Optional.ofNullable(products.get(product)).map(one -> one.directDigest().payload());
  }

  /**
   * Handles a response to {@link GossipNetwork#requestDigests}; ignores it if it is invalid.
   *
   * @param result receives the product, and whether this node has all of the sender's versions
   */
  public void directDigestReceived(byte[] payload, long now, BiConsumer<String, Boolean> result) {
    try {
      Digest digest = Digest.parse(payload);
      ProductSync productSync = products.get(digest.product());
      if (productSync != null) {
        result.accept(digest.product(), productSync.hasAllOf(digest));
        productSync.receivedDirectDigest(digest, now);
      }
    } catch (RejectedException e) {
      return; // Any member can send invalid digests.
    }
  }

  /** Compares with other nodes soon: after a start, a reconnection or the return of a member. */
  public void compareSoon(long now) {
    for (ProductSync productSync : products.values()) {
      productSync.compareDirectly(now);
    }
  }

  /** Returns the time of the next {@link #run}; {@link Long#MAX_VALUE} for never. */
  public long nextDeadline() {
    long next = Long.MAX_VALUE;
    for (ProductSync productSync : products.values()) {
      next = Math.min(next, productSync.next());
    }
    return next;
  }

  /** Does pending work: sends at most one message and may start pulls. */
  public void run(long now) {
    List<ProductSync> due = new ArrayList<>(1);
    for (ProductSync productSync : products.values()) {
      if (productSync.next() <= now) {
        due.add(productSync);
      }
    }
    // Round-robin, because the first product may use up the whole send budget.
    for (int i = 0; i < due.size(); i++) {
      due.get((first + i) % due.size()).run(now);
    }
    first = (first + 1) % Math.max(1, products.size());
  }

  /** Returns for each product whether the last received digest differed from this node's data. */
  public SortedMap<String, Boolean> outOfSync() {
    SortedMap<String, Boolean> all = new TreeMap<>();
    products.forEach((name, productSync) -> all.put(name, productSync.isOutOfSync()));
    return all;
  }

  private void ifSubscribed(String product, Consumer<ProductSync> action) {
    ProductSync sync = products.get(product);
    if (sync != null) {
      action.accept(sync);
    }
  }
}
