package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.DirectMessages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Forwards user events directly to other nodes, so that a published value or a script's event
 * reaches all nodes within milliseconds. Gossip, which takes up to a second, delivers whatever is
 * lost. {@link #received} is confined to the task that reads the event stream.
 *
 * <p>Each node that receives an event forwards it to the members 1, 2, 4, 8, … positions after
 * itself in the member list. An event therefore reaches a thousand nodes in ten hops from any
 * origin, and each node receives it from ten others. Serf agents discard duplicates.
 */
public final class EventRelay implements SnapshotListener {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** Events above this rate are left to gossip, which batches many events into one packet. */
  private static final int MAX_EVENTS_PER_SECOND = 50;

  private final Scheduler scheduler;
  private final DirectMessages messages;
  private volatile List<Member> next = List.of();
  private long second;
  private int events;

  public EventRelay(Scheduler scheduler, DirectMessages messages) {
    this.scheduler = scheduler;
    this.messages = messages;
  }

  @Override
  public void read(Snapshot snapshot) {
    next = relayTargets(snapshot.self(), snapshot.catalog().nodes());
  }

  /** Returns the members to which the given node forwards events. */
  static List<Member> relayTargets(String self, List<Node> nodes) {
    List<Member> alive =
        nodes.stream()
            .filter(node -> node.status() == MemberStatus.ALIVE || node.name().equals(self))
            .map(Node::member)
            .toList();
    int here = alive.stream().map(Member::name).toList().indexOf(self);
    List<Member> next = new ArrayList<>();
    for (int step = 1; here >= 0 && step < alive.size(); step *= 2) {
      next.add(alive.get((here + step) % alive.size()));
    }
    return next;
  }

  /** Forwards a received event. Does not block. */
  public void received(UserEvent event) {
    // Skip coalescable events, which Serf agents hold back for seconds anyway, and digests, whose
    // loss is harmless.
    if (!event.coalesce()
        && !event.name().equals(ConfigEvent.DIGEST.wireName())
        && !exceedsRateLimit()) {
      messages.forward(next, event);
    }
  }

  private boolean exceedsRateLimit() {
    long now = scheduler.nanoTime();
    if (events == 0 || now - second >= SECOND) {
      second = now;
      events = 0;
    }
    return events++ >= MAX_EVENTS_PER_SECOND;
  }
}
