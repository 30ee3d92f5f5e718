package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Makes this node forget the nodes that were removed with {@code remove} or {@code leave}.
 * Thread-safe.
 *
 * <p>Serf's own removal is not enough: it works only on an agent that lists the node, and each
 * daemon also has its {@link KnownNodes}. So the commands send the user event {@value #EVENT}. A
 * daemon that receives it removes the node from Serf if it is still listed as failed, and forgets
 * it once it has left.
 *
 * <p>The event can be old, because Serf replays events at the end of a partition. A node that is
 * still alive after the event is therefore forgotten only if it leaves. If it fails, it stays
 * listed as failed. The exception is a former name, whose address now belongs to another member.
 */
public final class NodeRemovals implements AutoCloseable {
  /**
   * The name of the user event. Its payload has one node name per line; earlier releases understand
   * only a single name.
   */
  public static final String EVENT = "node_remove";

  /** How long a node may take to leave after the event. */
  private static final Duration MAX_WAIT = Duration.ofMinutes(1);

  /** Leaves room for the event's name and header within Serf's limit of 512 bytes. */
  private static final int MAX_PAYLOAD = 450;

  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Scheduler scheduler;
  private final Supplier<SerfClient> clients;
  private final GossipBudget budget;
  private final Consumer<String> forget;
  private final Logger log;
  private final WorkerThread worker;

  /** The {@code nanoTime} of each event whose node is not forgotten yet, by node name. */
  private final Map<String, Long> pending = new ConcurrentHashMap<>();

  /** The pending nodes that were running after their last event. */
  private final Set<String> running = ConcurrentHashMap.newKeySet();

  /**
   * Creates an instance, whose thread starts with the first event.
   *
   * @param forget removes a node from the known nodes
   */
  public NodeRemovals(
      Scheduler scheduler,
      Supplier<SerfClient> clients,
      GossipBudget budget,
      Consumer<String> forget,
      Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.NODE_REMOVALS);
    this.clients = clients;
    this.budget = budget;
    this.forget = forget;
    this.log = log;
  }

  /** Tells all nodes to forget a node. */
  public static void announce(SerfClient client, String node) {
    client.event(EVENT, Payload.of(node.getBytes(UTF_8)), /* coalesce= */ false);
  }

  /** Tells all nodes to forget several nodes, with as few events as possible. */
  public static void announce(SerfClient client, Collection<String> nodes) {
    String batch = "";
    for (String node : nodes) {
      if (!batch.isEmpty() && (batch + node).getBytes(UTF_8).length > MAX_PAYLOAD) {
        announce(client, batch);
        batch = "";
      }
      batch += batch.isEmpty() ? node : "\n" + node;
    }
    if (!batch.isEmpty()) {
      announce(client, batch);
    }
  }

  /** Receives any user event. Does not block. */
  public void received(UserEvent event) {
    if (event.name().equals(EVENT) && pending.size() < KnownNodes.MAX_NODES) {
      for (String name : new String(event.payload().bytes(), UTF_8).lines().toList()) {
        pending.put(name, scheduler.nanoTime());
        running.remove(name);
      }
      worker.start(this::step, log);
      worker.signal();
    }
  }

  private long step() throws InterruptedException {
    if (pending.isEmpty()) {
      return WorkerThread.NEVER;
    }
    // Wait a random time, so that usually only one node has to remove the member from Serf.
    Duration delay = INTERVAL.plusMillis(ThreadLocalRandom.current().nextLong(INTERVAL.toMillis()));
    try (SerfClient client = clients.get()) {
      List<Member> members =
          worker.interruptibly(() -> {
            Thread.sleep(delay.toMillis());
            return client.members();
          });
      pending.keySet().forEach(name -> remove(name, members, client));
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot remove a node yet: " + e.getMessage());
    }
    pending.values().removeIf(since -> scheduler.nanoTime() - since > MAX_WAIT.toNanos());
    running.retainAll(pending.keySet());
    return 0;
  }

  private void remove(String name, List<Member> members, SerfClient client) {
    Member member = members.stream().filter(one -> one.name().equals(name)).findAny().orElse(null);
    if (member == null || member.status() == MemberStatus.LEFT) {
      forget.accept(name);
      pending.remove(name);
    } else if (member.status() == MemberStatus.ALIVE) {
      running.add(name);
    } else if (member.status() == MemberStatus.FAILED
        && (!running.contains(name) || isFormerName(member, members))
        && budget.tryAcquire(Priority.BACKGROUND, 1) == 0) {
      client.forceLeave(name, /* prune= */ false);
    }
  }

  private static boolean isFormerName(Member member, List<Member> members) {
    return members.stream()
        .anyMatch(other ->
            other.status() == MemberStatus.ALIVE
                && !other.name().equals(member.name())
                && NameClaim.gossipPort(other).equals(NameClaim.gossipPort(member)));
  }

  @Override
  public void close() {
    worker.close();
  }
}
