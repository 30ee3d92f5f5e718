package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SetAnnouncement;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Decides how gossip tells other nodes of a change set. Confined to one thread.
 *
 * <p>One announcement suffices for nodes with a peer port. The keys are broadcast one by one too if
 * a node has none, or still lacks a key well after the announcement.
 */
final class SetAnnouncer {
  private static final long REPEAT_NANOS = Duration.ofSeconds(5).toNanos();
  private static final long PATIENCE_NANOS = Duration.ofSeconds(20).toNanos();
  private static final long PATIENCE_PER_KEY_NANOS = Duration.ofMillis(5).toNanos();
  private static final int MAX_SETS = 1000;

  /** When this node first and last announced a set. */
  private record Times(long first, long last) {}

  private final SerfClient client;
  private final LongSupplier nanoTime;
  private final Logger log;
  private final Map<SetAnnouncement, Times> announced = new HashMap<>();

  // The other alive nodes, as of readAt.
  private List<Node> withoutPeerPort = List.of();
  private boolean isAlone;
  private long readAt;

  SetAnnouncer(SerfClient client, LongSupplier nanoTime, Logger log) {
    this.client = client;
    this.nanoTime = nanoTime;
    this.log = log;
    this.readAt = nanoTime.getAsLong() - REPEAT_NANOS;
  }

  /**
   * Announces a set, unless this node has just done so.
   *
   * @return whether the nodes have had enough time to fetch it
   */
  @CanIgnoreReturnValue
  boolean announce(SetAnnouncement set) {
    long now = nanoTime.getAsLong();
    if (announced.size() >= MAX_SETS) {
      announced.clear();
    }
    Times times = announced.getOrDefault(set, new Times(now, now - REPEAT_NANOS));
    if (now - times.last >= REPEAT_NANOS) {
      announced.put(set, new Times(times.first, now));
      set.send(client);
    }
    return now - times.first >= PATIENCE_NANOS + set.set().size() * PATIENCE_PER_KEY_NANOS;
  }

  /** Returns whether this node has announced a set. */
  boolean hasAnnounced(SetAnnouncement set) {
    return announced.containsKey(set);
  }

  /**
   * Reads the members from the Serf agent. The last snapshot may lack a node that has just joined,
   * and one without a daemon never asks for what it has missed.
   */
  void readMembers(String self) {
    List<Node> others = new ArrayList<>(Catalog.of(client.members()).nodes());
    others.removeIf(node -> node.status() != MemberStatus.ALIVE || node.name().equals(self));
    isAlone = others.isEmpty();
    others.removeIf(node -> node.tags().containsKey(Publisher.PEER_TAG));
    withoutPeerPort = List.copyOf(others);
    readAt = nanoTime.getAsLong();
  }

  /** Returns whether a node without a peer port may store a product. Its settings can name it. */
  boolean needsKeys(String product, String self) {
    if (nanoTime.getAsLong() - readAt >= REPEAT_NANOS) {
      readMembers(self);
    }
    return withoutPeerPort.stream()
        .anyMatch(node -> node.products().isEmpty() || node.products().contains(product));
  }

  /** Reports the nodes that are known to get a set of this node key by key. */
  void reportSplit(SetAnnouncement set, boolean servesPeers) {
    List<String> nodes =
        withoutPeerPort.stream()
            .filter(node -> node.products().contains(set.product()))
            .map(Node::name)
            .toList();
    if (!nodes.isEmpty()) {
      log.log(Level.WARNING, ChangeSet.split(set, "there is no peer port on " + Names.of(nodes)));
    } else if (!servesPeers && !isAlone) {
      log.log(Level.WARNING, ChangeSet.split(set, "there is no peer port on " + set.holder()));
    }
  }
}
