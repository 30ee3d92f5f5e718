package io.github.serfhandler.service.legacy;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.legacy.MetadataPublisher.Demand;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when this node deletes which metadata key. Confined to one thread.
 *
 * <p>A minute after the last member that needs the keys is gone, each node deletes its own keys,
 * and the first node of each service deletes the shared key. Keys that a user has written stay. The
 * keys of a node or service that has been gone for a day are deleted by whichever node comes first.
 * The whole cluster deletes about one key in two seconds.
 */
final class MetadataCleanup {
  /**
   * Leaves time to detect a member that needs the keys, for example after an upgrade of this node.
   * One to two pauses are added, because detection is slower in a larger cluster.
   */
  private static final long NEEDLESS_NANOS = Duration.ofMinutes(1).toNanos();

  /** Serf also removes a node one day after it has gone. */
  private static final long ORPHANED_NANOS = Duration.ofDays(1).toNanos();

  private static final long PAUSE_NANOS_PER_NODE = Duration.ofSeconds(2).toNanos();

  private final DoubleSupplier random;

  /** When each key may be deleted. */
  private final Map<Key, Long> due = new HashMap<>();

  /** When the pause after the last deletion ends; null before the first. */
  private @Nullable Long pausedUntil;

  MetadataCleanup(DoubleSupplier random) {
    this.random = random;
  }

  /** Returns the nanoseconds until a key is due; 0 if {@link #take} can be called now. */
  long update(PublishedMetadata published, Snapshot cluster, Demand demand, long now) {
    Map<Key, Long> delays = new HashMap<>();
    published.unused(cluster).forEach(key -> delays.put(key, ORPHANED_NANOS));
    if (demand == Demand.KEEP_SHARED || demand == Demand.NONE) {
      published.forEach((product, node) -> {
        if (node.node().equals(cluster.self())) {
          delays.put(NodeMetadata.key(product, node.node(), node.service()), NEEDLESS_NANOS);
        }
      });
    }
    if (demand == Demand.NONE) {
      sharedKeys(published, cluster).forEach(key -> delays.put(key, NEEDLESS_NANOS));
    }
    due.keySet().retainAll(delays.keySet());
    long pause = cluster.catalog().nodes().size() * PAUSE_NANOS_PER_NODE;
    // The same offset for all keys, because the earliest of many random times would be near zero.
    long offset = (long) ((1 + random.getAsDouble()) * pause);
    delays.forEach((key, delay) -> due.putIfAbsent(key, now + delay + offset));
    long next = due.values().stream().mapToLong(at -> at - now).min().orElse(WorkerThread.NEVER);
    return Math.max(next, pausedUntil == null ? 0 : Math.max(0, pausedUntil - now));
  }

  /** Returns the shared keys that this node is responsible for, and that no instance depends on. */
  private static Set<Key> sharedKeys(PublishedMetadata published, Snapshot cluster) {
    Map<Key, Boolean> isDeleted = new HashMap<>();
    for (Node node : cluster.catalog().nodes()) {
      for (ServiceRegistration one : node.services()) {
        if (node.status() == MemberStatus.ALIVE
            && published
                .shared(one.product(), one.service())
                .filter(SharedMetadata::isRegistered)
                .isPresent()) {
          isDeleted.compute(
              SharedMetadata.key(one.product(), one.service()),
              (key, before) ->
                  node.isRecorded()
                      && (before == null ? node.name().equals(cluster.self()) : before));
        }
      }
    }
    isDeleted.values().removeIf(Boolean.FALSE::equals);
    return isDeleted.keySet();
  }

  /** Returns a random one of the keys that are due, so that nodes rarely delete the same key. */
  Key take(int members, long now) {
    List<Key> keys =
        due.entrySet().stream()
            .filter(one -> one.getValue() - now <= 0)
            .map(Map.Entry::getKey)
            .toList();
    Key key = keys.get((int) (random.getAsDouble() * keys.size()));
    due.put(key, now + ORPHANED_NANOS); // In case this node may not delete it.
    pausedUntil = now + members * PAUSE_NANOS_PER_NODE;
    return key;
  }
}
