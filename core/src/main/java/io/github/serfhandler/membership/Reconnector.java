package io.github.serfhandler.membership;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.memberlist.SerfPing;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reconnects the Serf agent to the members that it lists as failed. Thread-safe.
 *
 * <p>Serf tries one random failed member every 30 s, so each member that is gone for good delays
 * the end of a partition. This class instead tests the ports of 20 members, chiefly those that
 * failed last, and joins one that responds. Every two seconds, each of the {@code n} connected
 * daemons does this with the probability {@code 1/n}. The traffic of a side therefore depends
 * neither on its size nor on the number of dead members.
 *
 * <p>A member that was removed while it was cut off can return as "leaving", and would stay so,
 * because it never heard of its removal. This class repeats the removal, which the member refutes.
 *
 * <p>Serf broadcasts both a join and a removal, so each needs the permission of the {@link
 * GossipBudget}.
 */
public final class Reconnector implements SnapshotListener, AutoCloseable {
  private static final long INTERVAL_NANOS = Duration.ofSeconds(2).toNanos();
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  /** The time before a member is tried again, although its port is open. */
  private static final long RETRY_NANOS = Duration.ofSeconds(15).toNanos();

  /** Longer than a member normally needs to leave. */
  private static final long LEAVE_NANOS = Duration.ofSeconds(4).toNanos();

  private static final int MAX_TRIED = 3;

  private final Scheduler scheduler;
  private final Supplier<KnownNodes> known;
  private final Supplier<SerfClient> clients;
  private final Optional<Supplier<Keyring>> keyring;
  private final GossipBudget budget;
  private final Logger log;
  private final ReactiveWorker worker;

  /** Null while the Serf agent is unavailable. */
  private volatile @Nullable Snapshot snapshot;

  // Confined to the worker thread.
  private final Map<String, Long> triedAt = new HashMap<>();
  private final Map<String, Long> leavingSince = new HashMap<>();
  private long earliest;

  /** When this daemon has its next round; null if it needs none. */
  private @Nullable Long due;

  /**
   * Creates a reconnector, whose task starts with the first snapshot.
   *
   * @param known supplies the nodes, which must be updated before this listener is called
   * @param clients opens a new connection, because a join can block one for many seconds
   * @param keyring the gossip keys; without them, an open port counts as the member's response
   */
  public Reconnector(
      Scheduler scheduler,
      Supplier<KnownNodes> known,
      Supplier<SerfClient> clients,
      Optional<Supplier<Keyring>> keyring,
      GossipBudget budget,
      Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.reactiveWorker(Activity.RECONNECT, ReactiveWorker.DELAY);
    this.earliest = scheduler.nanoTime();
    this.known = known;
    this.clients = clients;
    this.keyring = keyring;
    this.budget = budget;
    this.log = log;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    snapshot = null;
  }

  @Override
  public void read(Snapshot next) {
    boolean isSame = KnownNodes.hasSameMembers(snapshot, next);
    snapshot = next;
    if (!isSame && (worker.isStarted() || next.catalog().alive() < next.catalog().nodes().size())) {
      worker.start(this::step, log);
      worker.signal();
    }
  }

  private long step() throws InterruptedException {
    Snapshot current = snapshot;
    long now = scheduler.nanoTime();
    List<String> leaving = current == null ? List.of() : leaving(current);
    leavingSince.keySet().retainAll(leaving);
    leaving.forEach(name -> leavingSince.putIfAbsent(name, now));
    if (current == null || (current.catalog().failed() == 0 && leaving.isEmpty())) {
      due = null;
      return WorkerThread.NEVER;
    }
    if (due != null && due - now <= 0) {
      due = null;
      earliest = now + INTERVAL_NANOS;
      triedAt.values().removeIf(time -> now - time > RETRY_NANOS);
      worker.interruptibly(() -> round(now));
    }
    // The trials are independent, so they can be drawn again for the current number of daemons.
    long firstTrial = due == null ? Math.max(0, earliest - now) : (due - now) % INTERVAL_NANOS;
    due = now + firstTrial + INTERVAL_NANOS * skippedRounds(daemons(current));
    return Math.max(0, due - scheduler.nanoTime());
  }

  /** Draws in advance how many rounds this daemon leaves to the others, so that it can sleep. */
  private static long skippedRounds(int daemons) {
    long skipped = 0;
    while (ThreadLocalRandom.current().nextInt(daemons) != 0) {
      skipped++;
    }
    return skipped;
  }

  private static List<String> leaving(Snapshot current) {
    return current.catalog().nodes().stream()
        .filter(node -> node.status() == MemberStatus.LEAVING)
        .map(Node::name)
        .filter(name -> !name.equals(current.self()))
        .toList();
  }

  /** Returns the number of alive daemons that share the work, including this one. */
  private int daemons(Snapshot current) {
    KnownNodes nodes = known.get();
    return 1
        + (int)
            current.catalog().nodes().stream()
                .filter(
                    node -> node.status() == MemberStatus.ALIVE && nodes.hasHandler(node.name()))
                .count();
  }

  /** Returns whether a member was joined. */
  private boolean round(long now) {
    Map<String, InetSocketAddress> failed = new HashMap<>(known.get().addressesToReconnect());
    failed.keySet().removeAll(triedAt.keySet());
    // Probe first, because Serf would wait 10 s for each machine that is switched off.
    failed.keySet().removeAll(ConnectProbe.failures(failed, TIMEOUT).keySet());
    List<Map.Entry<String, InetSocketAddress>> open = new ArrayList<>(failed.entrySet());
    Collections.shuffle(open);
    leavingSince.entrySet().stream()
        .filter(one -> now - one.getValue() >= LEAVE_NANOS)
        .limit(MAX_TRIED)
        .takeWhile(one -> mayBroadcast())
        .forEach(one -> {
          one.setValue(now); // The refutation can be lost, like any other gossip.
          send(one.getKey(), client -> client.forceLeave(one.getKey(), false));
        });
    return open.stream().limit(MAX_TRIED).anyMatch(one -> join(one.getKey(), one.getValue()));
  }

  private boolean join(String name, InetSocketAddress member) {
    triedAt.put(name, scheduler.nanoTime());
    // The address may belong to another machine by now.
    if (keyring.isPresent()
        && !SerfPing.overUdp(member, name, keyring.get().get().primary(), TIMEOUT)) {
      return false;
    }
    if (!mayBroadcast()) {
      triedAt.remove(name);
      return false;
    }
    return send(
        name,
        client -> {
          // Without the replay, Serf would discard the events from the time of the partition.
          int unused = client.join(List.of(Addresses.text(member)), /* replay= */ true);
          log.log(Level.INFO, "reconnected to the member at " + Addresses.text(member));
        });
  }

  private boolean mayBroadcast() {
    return budget.tryAcquire(Priority.PROMPT, 1) == 0;
  }

  private boolean send(String name, Consumer<SerfClient> command) {
    try (SerfClient client = clients.get()) {
      command.accept(client);
      return true;
    } catch (SerfException e) {
      // status reports a failed node whose Serf agent runs.
      log.log(Level.DEBUG, "cannot reconnect to " + SafeText.quote(name) + ": " + e.getMessage());
      return false;
    }
  }

  @Override
  public void close() {
    worker.close();
  }
}
