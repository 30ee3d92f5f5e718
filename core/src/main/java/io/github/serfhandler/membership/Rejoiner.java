package io.github.serfhandler.membership;

import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Connects the Serf agent to former members that it no longer knows. Thread-safe.
 *
 * <p>Serf reconnects only to the failed members in its own list, which is empty after a restart.
 * This class uses the {@link KnownNodes} instead, and continues after the first success. If web1
 * and web2 find only each other after a power failure, they therefore keep trying web3 and web4,
 * and the two halves merge as soon as the network allows it.
 *
 * <p>A node that is alone tries every two seconds. Other nodes back off, and the more so the larger
 * their cluster is, because one success is enough for all of them.
 */
public final class Rejoiner implements SnapshotListener, AutoCloseable {
  private static final Duration FIRST_DELAY = Duration.ofSeconds(2);
  private static final Duration MAX_DELAY = Duration.ofSeconds(15);
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  /** The delay grows by its own length for each this many members. */
  private static final int MEMBERS_PER_DELAY = 20;

  private static final int MAX_JOINS = 3;

  private final Supplier<KnownNodes> known;
  private final Supplier<SerfClient> clients;
  private final Logger log;
  private final WorkerThread worker = new WorkerThread();

  /** The number of alive members, including this node; 0 while the Serf agent is unavailable. */
  private volatile long alive;

  // Confined to the worker thread.
  private final Backoff backoff = new Backoff(FIRST_DELAY, MAX_DELAY);
  private long due = System.nanoTime();

  /**
   * Creates a rejoiner, whose thread starts when a node is missing.
   *
   * @param known supplies the nodes, which must be updated before this listener is called
   * @param clients opens a new connection, because a join can block one for many seconds
   */
  public Rejoiner(Supplier<KnownNodes> known, Supplier<SerfClient> clients, Logger log) {
    this.known = known;
    this.clients = clients;
    this.log = log;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    alive = 0;
    worker.signal();
  }

  @Override
  public void passed(PassResult result) {
    alive = result.members().stream().filter(one -> one.status() == MemberStatus.ALIVE).count();
    if (!known.get().isComplete()) {
      worker.start("rejoin", this::step, log);
      worker.signal();
    }
  }

  private long step() throws InterruptedException {
    Map<String, InetSocketAddress> missing = new HashMap<>(known.get().addressesToRejoin());
    if (missing.isEmpty() || alive == 0) {
      backoff.reset();
      due = System.nanoTime();
      return WorkerThread.NEVER;
    }
    if (due - System.nanoTime() <= 0) {
      // Probe first, because Serf would wait 10 s for each machine that is switched off.
      Set<String> closed = ConnectProbe.failures(missing, PROBE_TIMEOUT).keySet();
      missing.keySet().removeAll(closed);
      missing.entrySet().stream().limit(MAX_JOINS).forEach(this::join);
      Duration delay =
          alive == 1 && missing.isEmpty()
              ? FIRST_DELAY
              : backoff.nextWithJitter().multipliedBy(1 + alive / MEMBERS_PER_DELAY);
      due = System.nanoTime() + delay.toNanos();
    }
    return Math.max(0, due - System.nanoTime());
  }

  private void join(Map.Entry<String, InetSocketAddress> node) {
    String address = Addresses.text(node.getValue());
    try (SerfClient client = clients.get()) {
      int unused = client.join(List.of(address), /* replay= */ false);
      log.log(Level.INFO, "reconnected to %s at %s".formatted(node.getKey(), address));
    } catch (SerfException e) {
      // status reports a node whose Serf agent runs but has not joined.
      log.log(Level.DEBUG, "cannot reconnect to " + address + ": " + e.getMessage());
    }
  }

  @Override
  public void close() {
    worker.close();
  }
}
