package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import java.time.Clock;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Keeps the daemon's {@link KnownNodes} current, and saves them. Thread-safe. */
public final class NodeMemory implements MemberSurvey.Memory {
  private static final long WRITE_NANOS = Duration.ofSeconds(2).toNanos();

  private final Clock clock;
  private final LongSupplier nanoTime;
  private final Runnable onChange;

  /** Tracked separately, because each change causes another snapshot. */
  private final Tracked<Set<String>> withoutRecords = new Tracked<>(Set.of());

  private final Trigger newNodes = new Trigger();

  // Confined to the thread that writes the files.
  private @Nullable StateFile file;
  private KnownNodes written = KnownNodes.NONE;
  private long nextWrite;

  private volatile boolean mayHaveRestarted = true;

  /** Written under the lock, and read without it by threads that must not wait. */
  private volatile KnownNodes known = KnownNodes.NONE;

  /** The releases that members have shown since the last pass, before they were known. */
  @GuardedBy("this")
  private final Map<String, Release> early = new HashMap<>();

  /** Creates an empty memory; {@code onChange} runs under its lock, and must not block. */
  NodeMemory(Clock clock, LongSupplier nanoTime, Runnable onChange) {
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.onChange = onChange;
    this.nextWrite = nanoTime.getAsLong();
    DiskAccess.forbidUnder(this);
  }

  /** Sets the state file, and adopts the nodes that an earlier process knew. */
  void attach(StateFile next) {
    file = next;
    KnownNodes saved =
        known.equals(KnownNodes.NONE) ? next.read(KnownNodes.NONE, KnownNodes::parse) : null;
    synchronized (this) {
      setKnown(saved == null ? known : saved);
      written = known;
    }
  }

  /** Records that the Serf agent was unavailable, so that it may have forgotten members. */
  void agentLost() {
    mayHaveRestarted = true;
  }

  /** Updates the nodes from the next snapshot. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  synchronized void read(Snapshot before, Snapshot next) {
    // Missing nodes expire after a week, for which the periodic comparison is prompt enough.
    if (mayHaveRestarted
        || !KnownNodes.hasSameMembers(before, next)
        || (next == before && !known.isComplete())) {
      setKnown(known.next(next.self(), next.catalog(), mayHaveRestarted, clock.millis()));
    }
    setKnown(early.isEmpty() ? known : known.withReleases(early));
    early.clear();
    mayHaveRestarted = false;
  }

  /** Records the release that a member has shown. */
  synchronized void heard(String node, Release release) {
    if (known.nodes().containsKey(node)) {
      setKnown(known.release(node) == release ? known : known.withReleases(Map.of(node, release)));
    } else if (early.size() < KnownNodes.MAX_NODES) {
      early.put(node, release);
    }
  }

  /** Records that a member has announced the start of its daemon, as earlier releases do. */
  synchronized void introduced(String node) {
    setKnown(known.withHandler(Set.of(node)));
    Release last = known.release(node);
    heard(node, last == Release.WITHOUT_RECORDS ? last : Release.UNCONFIRMED);
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  private void setKnown(KnownNodes next) {
    if (next != known) {
      known = next;
      withoutRecords.set(next.running(Release.WITHOUT_RECORDS));
      newNodes.fire();
      onChange.run();
    }
  }

  /**
   * Saves the known nodes if they have changed, at most once every two to ten seconds, depending on
   * their number. Must be called by the thread that writes the files.
   */
  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  public void writeStatus() {
    if (known() != written && Reactions.isDue(nextWrite - nanoTime.getAsLong())) {
      write();
    }
  }

  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  void write() {
    KnownNodes latest = known();
    if (file != null && latest != written) {
      file.write(latest.json().compact() + "\n");
      written = file.isWritten() ? latest : written;
      nextWrite = nanoTime.getAsLong() + WRITE_NANOS * Math.min(5, 1 + latest.nodes().size() / 20);
    }
  }

  @Override
  public KnownNodes known() {
    newNodes.track();
    return known;
  }

  @Override
  public synchronized void update(UnaryOperator<KnownNodes> change) {
    setKnown(change.apply(known));
  }

  /** Forgets a node that has been removed from the cluster. */
  public synchronized void forget(String node) {
    setKnown(known.without(node));
  }

  /** Returns the known nodes without making them an input of the current task. */
  KnownNodes peek() {
    return known;
  }

  Set<String> withoutRecords() {
    return withoutRecords.get();
  }
}
