package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import java.time.Clock;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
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

  /** Threads replace it themselves, because their next steps depend on the result. */
  private final AtomicReference<KnownNodes> known = new AtomicReference<>(KnownNodes.NONE);

  /** The releases that members have shown since the last pass, before they were known. */
  private final Map<String, Release> early = new ConcurrentHashMap<>();

  /** Creates an empty memory; {@code onChange} must not block. */
  NodeMemory(Clock clock, LongSupplier nanoTime, Runnable onChange) {
    this.clock = clock;
    this.nanoTime = nanoTime;
    this.onChange = onChange;
    this.nextWrite = nanoTime.getAsLong();
  }

  /** Sets the state file, and adopts the nodes that an earlier process knew. */
  void attach(StateFile next) {
    file = next;
    if (peek().equals(KnownNodes.NONE)) {
      KnownNodes saved = next.read(KnownNodes.NONE, KnownNodes::parse);
      update(last -> saved);
    }
    written = peek();
  }

  /** Records that the Serf agent was unavailable, so that it may have forgotten members. */
  void agentLost() {
    mayHaveRestarted = true;
  }

  /** Updates the nodes from the next snapshot. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  void read(Snapshot before, Snapshot next) {
    // Missing nodes expire after a week, for which the periodic comparison is prompt enough.
    if (mayHaveRestarted
        || !KnownNodes.hasSameMembers(before, next)
        || (next == before && !peek().isComplete())) {
      update(last -> last.next(next.self(), next.catalog(), mayHaveRestarted, clock.millis()));
    }
    if (!early.isEmpty()) {
      Map<String, Release> releases = Map.copyOf(early);
      releases.forEach(early::remove);
      update(last -> last.withReleases(releases));
    }
    mayHaveRestarted = false;
  }

  /** Records the release that a member has shown. */
  void heard(String node, Release release) {
    if (peek().nodes().containsKey(node)) {
      early.remove(node);
      update(
          last -> last.release(node) == release ? last : last.withReleases(Map.of(node, release)));
    } else if (early.size() < KnownNodes.MAX_NODES) {
      early.put(node, release);
    }
  }

  /** Records that a member has announced the start of its daemon, as earlier releases do. */
  void introduced(String node) {
    update(last -> last.withHandler(Set.of(node)));
    Release last = peek().release(node);
    heard(node, last == Release.WITHOUT_RECORDS ? last : Release.UNCONFIRMED);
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
    return peek();
  }

  public Input changes() {
    return newNodes;
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  public void update(UnaryOperator<KnownNodes> change) {
    KnownNodes before = peek();
    KnownNodes after = known.updateAndGet(change);
    if (after == before) {
      return;
    }
    // If another thread has been faster, its value must not be overwritten with an older one.
    do {
      after = peek();
      withoutRecords.set(after.running(Release.WITHOUT_RECORDS));
    } while (after != peek());
    newNodes.fire();
    onChange.run();
  }

  /** Forgets a node that has been removed from the cluster. */
  public void forget(String node) {
    update(last -> last.without(node));
  }

  /** Returns the known nodes without making them an input of the current task. */
  KnownNodes peek() {
    return Objects.requireNonNull(known.get());
  }

  Set<String> withoutRecords() {
    return withoutRecords.get();
  }
}
