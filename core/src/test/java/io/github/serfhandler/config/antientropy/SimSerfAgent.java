package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * The Serf agent of a {@link SimNode}, which gossips packet by packet as in Serf's LAN profile.
 *
 * <p>The agent sends at most 15 packets of 1,400 bytes per second, and transmits each event
 * 4·⌈log10(N+1)⌉ times. Events with the fewest transmissions go first, and among those the newest.
 * An event that is more than 512 behind the Lamport clock is lost. A periodic push/pull exchanges
 * the recent events with one member.
 *
 * <p>Probes only determine the health score. No member is declared failed, and neither membership
 * messages nor queries take up room in the packets.
 */
final class SimSerfAgent {
  private static final long GOSSIP_INTERVAL = SECOND / 5;
  private static final int FANOUT = 3;
  private static final int PACKET_BYTES = 1400;
  private static final int EVENT_BUFFER = 512;
  private static final int MAX_QUEUED = 4096;
  private static final int MAX_HEALTH_SCORE = 7;
  private static final int INDIRECT_PROBES = 3;

  /** The number of packets that the socket buffer holds while the node does not run. */
  private static final int MAX_UNREAD = 100;

  /** A user event; {@code id} is its index in {@link Simulation#userEvents}. */
  record UserEvent(int id, long lamportTime, Message message) {}

  int queued;
  int healthScore;

  /** Gossip packets sent, without probes. */
  long packets;

  long receivedUpdates;

  private final Simulation simulation;
  private final SimNode node;

  /** The queued events by their number of transmissions. */
  private final List<ArrayDeque<UserEvent>> queues = new ArrayList<>();

  private final BitSet seen = new BitSet();
  private long clock;
  private int unread;
  private boolean isGossiping;

  SimSerfAgent(Simulation simulation, SimNode node) {
    this.simulation = simulation;
    this.node = node;
  }

  /** Starts the agent. The size of the cluster must not change afterwards. */
  void start() {
    int nodes = simulation.nodes.size();
    for (int i = 0; i < 4 * Math.ceil(Math.log10(nodes + 1)); i++) {
      queues.add(new ArrayDeque<>());
    }
    long scale = 1 + (long) Math.max(0, Math.ceil(Math.log(nodes / 32.0) / Math.log(2)));
    long interval = scale * 30 * SECOND;
    simulation.at(simulation.now + simulation.random.nextLong(interval), () -> pushPull(interval));
  }

  void broadcast(Message message) {
    UserEvent event = new UserEvent(simulation.userEvents.size(), clock, message);
    simulation.userEvents.add(event);
    if (accept(event)) {
      enqueue(event);
    }
  }

  /** Passes an event to the daemon, and returns false if it is a duplicate or too old. */
  private boolean accept(UserEvent event) {
    if (seen.get(event.id()) || !isRecent(event)) {
      return false;
    }
    seen.set(event.id());
    clock = Math.max(clock, event.lamportTime() + 1);
    receivedUpdates += event.message().isDigest() ? 0 : 1;
    simulation.deliver(node, event.message(), simulation.now);
    return true;
  }

  private boolean isRecent(UserEvent event) {
    return clock - event.lamportTime() <= EVENT_BUFFER;
  }

  private void enqueue(UserEvent event) {
    queues.get(0).push(event);
    queued++;
    for (int i = queues.size() - 1; queued > MAX_QUEUED; i--) {
      queued -= queues.get(i).pollLast() == null ? 0 : 1;
    }
    if (!isGossiping) {
      isGossiping = true;
      long delay = simulation.random.nextLong(GOSSIP_INTERVAL);
      simulation.at(simulation.now + delay, node, this::gossip);
    }
  }

  private void gossip() {
    for (int i = 0; i < FANOUT && queued > 0; i++) {
      List<UserEvent> packet = new ArrayList<>();
      fill(packet, 0, PACKET_BYTES);
      packets++;
      SimNode to = simulation.otherThan(node);
      if (to.part == node.part && simulation.gossip.arrivals(simulation.random) > 0) {
        to.serf.receive(packet);
      }
    }
    isGossiping = queued > 0;
    if (isGossiping) {
      simulation.at(simulation.now + GOSSIP_INTERVAL, node, this::gossip);
    }
  }

  /** Adds events to a packet. They are requeued last, so that the packet contains none twice. */
  private void fill(List<UserEvent> packet, int minTransmissions, int room) {
    for (int i = minTransmissions; i < queues.size(); i++) {
      UserEvent event = queues.get(i).peek();
      if (event != null && event.message().bytes() <= room) {
        packet.add(queues.get(i).pop());
        fill(packet, i, room - event.message().bytes());
        if (i + 1 < queues.size()) {
          queues.get(i + 1).push(event);
        } else {
          queued--;
        }
        return;
      }
    }
  }

  private void receive(List<UserEvent> packet) {
    long at = node.runsAt();
    if (at == simulation.now) {
      for (UserEvent event : packet) {
        if (accept(event)) {
          enqueue(event);
        }
      }
    } else if (unread < MAX_UNREAD) {
      unread++;
      simulation.at(
          at,
          () -> {
            unread--;
            receive(packet);
          });
    }
  }

  private void pushPull(long interval) {
    SimNode other = simulation.otherThan(node);
    if (respondsWithin(other, 10 * SECOND) && simulation.gossip.loss() < 1) {
      merge(other.serf);
      other.serf.merge(this);
    }
    simulation.at(simulation.now + interval, () -> pushPull(interval));
  }

  private void merge(SimSerfAgent other) {
    BitSet missing = (BitSet) other.seen.clone();
    missing.andNot(seen);
    missing.stream()
        .mapToObj(simulation.userEvents::get)
        .filter(other::isRecent)
        .forEach(this::accept);
  }

  /** Probes a random member. A failure raises the health score, and a success lowers it. */
  void probe() {
    double roundTrip = Math.pow(1 - simulation.gossip.loss(), 2);
    double allLost = (1 - roundTrip) * Math.pow(1 - roundTrip * roundTrip, INDIRECT_PROBES);
    boolean succeeds =
        respondsWithin(simulation.otherThan(node), SECOND)
            && simulation.random.nextDouble() >= allLost;
    healthScore = Math.max(0, Math.min(MAX_HEALTH_SCORE, healthScore + (succeeds ? -1 : 1)));
  }

  private boolean respondsWithin(SimNode other, long timeout) {
    return other.part == node.part
        && Math.max(node.runsAt(), other.runsAt()) - simulation.now <= timeout;
  }
}
