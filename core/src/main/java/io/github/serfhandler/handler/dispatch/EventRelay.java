package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.service.replication.DirectMessages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Passes user events on at once, so that a published value, or the event of a script, is on all
 * nodes within milliseconds. Gossip, which takes up to a second for the same, brings what gets
 * lost. Thread-safe.
 *
 * <p>Each node that gets an event sends it to those 1, 2, 4, 8, … places behind it in the list of
 * all members. So it reaches each of a thousand nodes in ten steps, wherever it began, and each one
 * gets it from ten others. Serf agents drop what they have got before.
 */
public final class EventRelay implements SnapshotListener {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** More are left to gossip alone, which puts many into one packet. */
  private static final int MAX_EVENTS_PER_SECOND = 50;

  private final DirectMessages messages;
  private final LongSupplier nanoTime;
  private volatile List<Member> next = List.of();
  private long second;
  private int events;

  /** Creates it. */
  public EventRelay(DirectMessages messages) {
    this(messages, System::nanoTime);
  }

  EventRelay(DirectMessages messages, LongSupplier nanoTime) {
    this.messages = messages;
    this.nanoTime = nanoTime;
  }

  @Override
  public void read(Snapshot snapshot) {
    next = after(snapshot.self(), snapshot.catalog().nodes());
  }

  /** Returns the members to which a node passes events on. */
  static List<Member> after(String self, List<Node> nodes) {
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

  /** Takes an event that has arrived. Does not wait. */
  public void received(UserEvent event) {
    // Agents keep what they may combine for seconds, and a lost digest does no harm.
    if (!event.coalesce() && !event.name().equals(ConfigEvent.DIGEST.wireName()) && !isTooMuch()) {
      messages.passOn(next, event);
    }
  }

  private synchronized boolean isTooMuch() {
    long now = nanoTime.getAsLong();
    if (events == 0 || now - second >= SECOND) {
      second = now;
      events = 0;
    }
    return events++ >= MAX_EVENTS_PER_SECOND;
  }
}
