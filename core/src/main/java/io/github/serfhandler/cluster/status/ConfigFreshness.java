package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** How new the configuration of this node is, for {@link NodeStatus}. Thread-safe. */
public final class ConfigFreshness implements Replica.Listener {
  /** How long a new version may need to reach all nodes. */
  private static final long SPREAD_NANOS = Duration.ofSeconds(8).toNanos();

  /** How long what was read is used again, as many may ask at once. */
  private static final long REUSE_NANOS = Duration.ofSeconds(2).toNanos();

  private static final int MAX_CHANGES = 10_000;

  private record Change(String product, long time) {}

  private final Replica replica;
  private final LongSupplier nanoTime;
  private final long started;

  /** The last changes, the newest last. */
  @GuardedBy("this")
  private final Deque<Change> changes = new ArrayDeque<>();

  @GuardedBy("this")
  private Optional<ConfigStatus> read = Optional.empty();

  /** When {@link #read} was read; null if it is old. */
  @GuardedBy("this")
  private @Nullable Long readAt;

  /** Creates it for a copy of the configuration, whose listener it must become. */
  public ConfigFreshness(Replica replica, LongSupplier nanoTime) {
    this.replica = replica;
    this.nanoTime = nanoTime;
    this.started = nanoTime.getAsLong();
  }

  @Override
  public synchronized void changed(Key key, Version version) {
    readAt = null;
    forgetOld();
    if (changes.size() == MAX_CHANGES) {
      changes.removeFirst();
    }
    changes.add(new Change(key.product(), nanoTime.getAsLong()));
  }

  @GuardedBy("this")
  private void forgetOld() {
    long now = nanoTime.getAsLong();
    while (!changes.isEmpty() && now - changes.getFirst().time > SPREAD_NANOS) {
      changes.removeFirst();
    }
  }

  /**
   * Returns the keys by product; nothing while they cannot be read, and in the seconds after the
   * start, when this node gets what it lacks.
   *
   * @param products those that this node subscribes to
   */
  synchronized Map<String, Keys> read(Set<String> products) {
    if (nanoTime.getAsLong() - started < SPREAD_NANOS) {
      return Map.of();
    }
    forgetOld();
    Map<String, Integer> recent = new HashMap<>();
    changes.forEach(change -> recent.merge(change.product, 1, Integer::sum));
    Map<String, Keys> keys = new HashMap<>();
    for (ProductStatus one : status(products).map(ConfigStatus::products).orElse(List.of())) {
      keys.put(one.product(), Keys.of(one, recent.getOrDefault(one.product(), 0)));
    }
    return keys;
  }

  /** Returns the versions that are on their way to the nodes. */
  List<RolloutProgress> rollouts() {
    return replica.progress();
  }

  /** Returns the identity of the fleet whose signed configuration this node accepts; or nothing. */
  synchronized String fleet(Set<String> products) {
    return status(products).flatMap(ConfigStatus::fleet).orElse("");
  }

  @GuardedBy("this")
  private Optional<ConfigStatus> status(Set<String> products) {
    long now = nanoTime.getAsLong();
    if (readAt != null && now - readAt <= REUSE_NANOS) {
      return read;
    }
    readAt = now;
    try {
      read = replica.status("", replica.withKept(products));
    } catch (RejectedException | StoreException e) {
      read = Optional.empty(); // This node has a problem that says it.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      read = Optional.empty();
    }
    return read;
  }
}
