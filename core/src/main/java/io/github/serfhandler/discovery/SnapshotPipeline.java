package io.github.serfhandler.discovery;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.Discovery.Pass;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Trigger;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the members and the other inputs into snapshots, and those into files. It has two stages,
 * each confined to its own thread. All other methods are thread-safe and do not block.
 *
 * <ol>
 *   <li>{@link #build} works only in memory, and calls {@link SnapshotListener#read}. It waits for
 *       neither the Serf agent nor a disk, so DNS, the API and the load balancers follow every
 *       change.
 *   <li>{@link #write} writes the plain files, and calls {@link SnapshotListener#passed}.
 * </ol>
 *
 * <p>Each stage takes only the latest result of its predecessor. A stage that is blocked therefore
 * skips changes, and needs no queue. If a stage throws, its input stays pending for the next call.
 *
 * <p>Both stages are {@link Reactions}, so they also run for the inputs and deadlines that their
 * listeners track.
 */
public final class SnapshotPipeline {
  /** The interval of writes after the first few of a burst. */
  private static final Duration WRITE_SPACING = Duration.ofMillis(250);

  private static final Duration RETRY = Duration.ofSeconds(3);

  /** A member list, and the name of the Serf agent that it is from. */
  private record Members(String agentName, Catalog catalog) {}

  private final Discovery discovery;
  private final List<SnapshotListener> listeners;
  private final LongSupplier nanoTime;
  private final Trigger inputs = new Trigger();
  private final Trigger passes = new Trigger();

  /** The last member list; null before the first. */
  @GuardedBy("this")
  private @Nullable Members members;

  /** Whether the Serf agent has responded since it last failed to. */
  @GuardedBy("this")
  private boolean isCurrent;

  /** A failure of the Serf agent that the listeners have not received yet. */
  @GuardedBy("this")
  private @Nullable SerfException loss;

  /** Completes when the changes so far are served; null if there is no change to build. */
  @GuardedBy("this")
  private @Nullable CompletableFuture<@Nullable Void> changes;

  /** The last pass, if it has not been written yet. */
  @GuardedBy("this")
  private @Nullable Pass unwritten;

  /** Completes when the changes that were taken last are served. */
  @GuardedBy("this")
  private CompletableFuture<@Nullable Void> building = CompletableFuture.completedFuture(null);

  private volatile long buildNanos;
  private volatile long writeNanos;

  /** Whether the listeners were last told that the Serf agent responds. */
  private volatile boolean isReachable;

  // Confined to the thread that builds.
  private final Pacer builds;
  private final Reactions builder;
  private boolean hasSnapshot;

  // Confined to the thread that writes.
  private final Pacer writes;
  private final Reactions writer;
  private @Nullable Pass written;

  /** The files that were updated while the Serf agent was unavailable. */
  private final Set<Path> unreported = new LinkedHashSet<>();

  /**
   * Creates a pipeline that is idle until it receives members.
   *
   * @param writeDelay how long the files wait after a snapshot, so that responses leave first
   * @param wakeBuilder causes a call of {@link #build}
   * @param wakeWriter causes a call of {@link #write}
   */
  public SnapshotPipeline(
      Discovery discovery,
      List<SnapshotListener> listeners,
      LongSupplier nanoTime,
      Duration writeDelay,
      Runnable wakeBuilder,
      Runnable wakeWriter) {
    this.discovery = discovery;
    this.listeners = List.copyOf(listeners);
    this.nanoTime = nanoTime;

    long now = nanoTime.getAsLong();
    this.builds = new Pacer(now);
    this.writes = new Pacer(now);
    builder = new Reactions(nanoTime, wakeBuilder);
    builder.add("snapshot", Duration.ZERO, this::buildLatest);
    writer = new Reactions(nanoTime, writeDelay, wakeWriter);
    // The spacing keeps two programs that write the same file from looping.
    writer.add("edited files", RETRY, this::findEdits);
    writer.add("plain files", Duration.ZERO, this::writeLatest);
  }

  /** Receives a member list that has changed, or is the first after an outage. */
  void accept(String agentName, Catalog catalog) {
    synchronized (this) {
      members = new Members(agentName, catalog);
      isCurrent = true;
      changed();
    }
    inputs.fire();
  }

  /** Receives a failure of the Serf agent. */
  void lose(SerfException reason) {
    synchronized (this) {
      loss = reason;
      isCurrent = false;
    }
    inputs.fire();
  }

  /** Requests a snapshot, because an input other than the member list has changed. */
  public void refresh() {
    synchronized (this) {
      changed();
    }
    inputs.fire();
  }

  /** Returns a stage that completes when the listeners have read the changes so far. */
  public synchronized CompletionStage<@Nullable Void> served() {
    return changes == null ? building : changes;
  }

  @GuardedBy("this")
  private void changed() {
    changes = changes == null ? new CompletableFuture<>() : changes;
  }

  /** Returns how long both stages took for the last change, in nanoseconds. */
  long cost() {
    return buildNanos + writeNanos;
  }

  /** See {@link Discovery#measureDistances}. */
  boolean measureDistances(String agentName, Catalog catalog) {
    return discovery.measureDistances(agentName, catalog);
  }

  /** Builds a snapshot if one is due, and returns the nanoseconds until the next call. */
  public long build() {
    return builder.run();
  }

  private void buildLatest() {
    inputs.track();
    long begin = nanoTime.getAsLong();
    SerfException reason;
    Members input;
    boolean hasAgent;
    CompletableFuture<@Nullable Void> served;
    synchronized (this) {
      reason = loss;
      loss = null;
      input = members;
      hasAgent = isCurrent;
      served = input == null || builds.pause(begin) > 0 ? null : changes;
      if (served != null) {
        building = served;
        changes = null;
      }
    }
    try {
      if (reason != null) {
        boolean wasReachable = isReachable;
        isReachable = false;
        listeners.forEach(listener -> listener.lost(reason, wasReachable));
      }
      if (input != null && Reactions.isDue(builds.pause(begin)) && (served != null || hasAgent)) {
        build(input, hasAgent, begin, /* isChange= */ served != null);
      }
    } catch (RuntimeException | Error e) {
      synchronized (this) {
        changed();
      }
      throw e;
    } finally {
      if (served != null) {
        served.complete(null);
      }
    }
  }

  private void build(Members input, boolean hasAgent, long begin, boolean isChange) {
    if (!hasAgent && !hasSnapshot) {
      return;
    }
    Pass pass = discovery.build(input.agentName, input.catalog, hasAgent);
    hasSnapshot = true;
    try {
      Snapshot snapshot = pass.result().snapshot();
      for (SnapshotListener listener : listeners) {
        if (hasAgent) {
          listener.read(snapshot);
        } else {
          listener.readDuringOutage(snapshot);
        }
      }
      if (hasAgent && !isReachable) {
        listeners.forEach(SnapshotListener::reached);
        isReachable = true;
      }
    } finally {
      synchronized (this) {
        unwritten = unwritten == null ? pass : pass.after(unwritten);
      }
      passes.fire();
    }
    long end = nanoTime.getAsLong();
    if (hasAgent) {
      pass.result().nextChange().ifPresent(left -> Reactions.dueIn(left.toNanos()));
    }
    if (isChange) {
      builds.changed(begin, end);
      buildNanos = end - begin;
    }
  }

  /** Writes the latest snapshot if that is due, and returns the nanoseconds until the next call. */
  public long write() {
    return writer.run();
  }

  private void findEdits() {
    passes.track();
    if (discovery.needsRepair()) {
      Reactions.resultChanged();
      passes.fire();
    }
  }

  private void writeLatest() {
    passes.track();
    if (Reactions.isDue(writes.pause(nanoTime.getAsLong()))) {
      writeNow();
    }
  }

  /** Writes a snapshot that still waits for its turn. Confined to the thread that writes. */
  public void flush() {
    synchronized (this) {
      if (unwritten == null) {
        return;
      }
    }
    writeNow();
  }

  /** Like {@link #flush}, but returns false instead if a change has yet to reach a snapshot. */
  public boolean flushIfServed() {
    boolean isServed = served().toCompletableFuture().isDone();
    if (isServed) {
      flush();
    }
    return isServed;
  }

  /** Returns whether the listeners have a snapshot of a Serf agent that still responds. */
  public boolean isReachable() {
    return isReachable;
  }

  private void writeNow() {
    Pass pass;
    synchronized (this) {
      pass = unwritten == null ? written : unwritten;
      unwritten = null;
    }
    if (pass != null) {
      write(pass, nanoTime.getAsLong());
    }
  }

  private void write(Pass pass, long begin) {
    written = pass.repeated();
    PassResult result = discovery.write(pass);
    unreported.addAll(result.updated());
    if (isReachable) {
      PassResult all = result.withUpdated(List.copyOf(unreported));
      listeners.forEach(listener -> listener.passed(all));
      unreported.clear();
    }
    long end = nanoTime.getAsLong();
    if (!result.failures().isEmpty()) {
      Reactions.pollIn(RETRY);
    }
    if (!result.updated().isEmpty()) {
      Reactions.resultChanged();
      writes.changed(begin, end, WRITE_SPACING);
      writeNanos = end - begin;
    }
  }
}
