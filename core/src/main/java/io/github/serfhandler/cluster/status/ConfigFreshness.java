package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Summarizes how up to date this node's configuration is, for {@link NodeStatus}. Thread-safe. */
public final class ConfigFreshness implements Replica.Listener {
  /** How long a new version may need to reach all nodes. */
  private static final long PROPAGATION_NANOS = Duration.ofSeconds(8).toNanos();

  /** How long the status is cached, since many nodes may query it at once. */
  private static final long CACHE_NANOS = Duration.ofSeconds(2).toNanos();

  /** How long a status response waits for the keys, whose disk may be stalled. */
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(1);

  private static final int MAX_CHANGES = 10_000;

  private record Change(String product, long time) {}

  private final Scheduler scheduler;
  private final LocalReplica replica;
  private final long started;
  private final Executor reader;

  /** The recent changes, oldest first. */
  @GuardedBy("this")
  private final Deque<Change> changes = new ArrayDeque<>();

  @GuardedBy("this")
  private CompletableFuture<Optional<ConfigStatus>> read =
      CompletableFuture.completedFuture(Optional.empty());

  /** Until when callers wait for {@link #read}, as {@link System#nanoTime}. */
  @GuardedBy("this")
  private long deadline;

  /** When {@link #read} was cached; null if the cache is invalid. */
  @GuardedBy("this")
  private @Nullable Long readAt;

  /**
   * Creates a summary of the given replica. The caller must register it as a listener of the
   * replica.
   */
  public ConfigFreshness(Scheduler scheduler, LocalReplica replica) {
    this.scheduler = scheduler;
    this.reader = scheduler.executor(Activity.CONFIG_STATUS, /* maxTasks= */ 1);
    this.replica = replica;
    this.started = scheduler.nanoTime();
  }

  @Override
  public synchronized void changed(Key key, Version version) {
    readAt = null;
    forgetOld();
    if (changes.size() == MAX_CHANGES) {
      changes.removeFirst();
    }
    changes.add(new Change(key.product(), scheduler.nanoTime()));
  }

  @GuardedBy("this")
  private void forgetOld() {
    long now = scheduler.nanoTime();
    while (!changes.isEmpty() && now - changes.getFirst().time > PROPAGATION_NANOS) {
      changes.removeFirst();
    }
  }

  /**
   * Returns a summary of the keys for each product. The result is empty while the keys cannot be
   * read, and in the first seconds after startup, while this node catches up.
   *
   * @param products the products that this node subscribes to
   */
  synchronized Map<String, Keys> read(Set<String> products) {
    if (scheduler.nanoTime() - started < PROPAGATION_NANOS) {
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

  /** Returns whether this node stores any product, given those that it subscribes to. */
  boolean hasProducts(Set<String> products) {
    return !replica.withKept(products).isEmpty();
  }

  /** Returns the rolling updates in progress. */
  List<RolloutProgress> rollouts() {
    return replica.progress();
  }

  /**
   * Returns the {@code config.fleet} identity whose signed configuration this node accepts; empty
   * if there is none.
   */
  synchronized String cluster(Set<String> products) {
    return status(products).flatMap(ConfigStatus::cluster).orElse("");
  }

  @GuardedBy("this")
  private Optional<ConfigStatus> status(Set<String> products) {
    long now = scheduler.nanoTime();
    if (read.isDone() && (readAt == null || now - readAt > CACHE_NANOS)) {
      readAt = now;
      deadline = System.nanoTime() + READ_TIMEOUT.toNanos();
      read = CompletableFuture.supplyAsync(() -> readFiles(products), reader);
    }
    try {
      return read.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      return Optional.empty(); // This node reports the stalled disk.
    } catch (ExecutionException e) {
      throw new IllegalStateException("cannot summarize the configuration", e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  private Optional<ConfigStatus> readFiles(Set<String> products) {
    try {
      return replica.status("", replica.withKept(products));
    } catch (RejectedException | StoreException e) {
      return Optional.empty(); // This node reports the error as a separate problem.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }
}
