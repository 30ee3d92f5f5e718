package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.StreamGap;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Drops user events and queries that the Serf agent delivers a second time. Used by one thread at a
 * time.
 *
 * <p>A running Serf agent never delivers an event twice. After a restart it has forgotten what it
 * delivered, and the other nodes send it the recent user events again. An event is therefore a
 * duplicate if an event with the same Lamport time, name and payload arrived over an earlier
 * connection. Serf compares the same three values ({@code handleUserEvent} in {@code serf.go},
 * 0.9.4).
 *
 * <p>After all Serf agents have restarted, the Lamport clocks begin at 1 again, and the same time
 * identifies a different event. After each reconnection, the agent's clocks are therefore compared
 * with the newest events seen. If the agent has joined other nodes and its clocks are still behind,
 * the cluster was restarted, and the history is cleared. An agent that knows no other node can
 * receive old events only during the first seconds, while they are still being gossiped.
 *
 * <p>{@link NodeQueries} are never dropped. Responding twice is harmless, and after a restart they
 * often repeat the time, name and payload of an earlier query.
 */
final class EventDeduplicator {
  private static final int MAX_EVENTS = 4096;

  /** Serf discards events and queries that are more than this far behind their Lamport clock. */
  private static final int SERF_BUFFER = 512;

  private static final int MAX_BYTES = 1 << 20;
  private static final Duration GOSSIP = Duration.ofSeconds(10);

  private record EventKey(boolean query, long ltime, String name, Payload payload) {
    int size() {
      return name.length() + payload.size();
    }
  }

  /** Recent events, oldest first, each with the number of the connection that delivered it. */
  private static final class Recent {
    private final Map<EventKey, Integer> connections = new LinkedHashMap<>();
    private int bytes;

    void add(EventKey key, int connection) {
      if (connections.put(key, connection) == null) {
        bytes += key.size();
      }
      Iterator<EventKey> oldest = connections.keySet().iterator();
      while (oldest.hasNext()) {
        EventKey old = oldest.next();
        if (key.ltime() - old.ltime() <= SERF_BUFFER
            && connections.size() <= MAX_EVENTS
            && bytes <= MAX_BYTES) {
          break;
        }
        bytes -= old.size();
        oldest.remove();
      }
    }

    void clear() {
      connections.clear();
      bytes = 0;
    }
  }

  private final Supplier<AgentStats> agent;
  private final LongSupplier nanoTime;
  private final EventCounters counters;
  private final Logger log;

  private final Recent events = new Recent();
  private final Recent queries = new Recent();

  private int connection;
  private long newestEvent;
  private long newestQuery;
  private boolean clocksChecked = true;
  private boolean hasSeenPeers;
  private long connectedAt;

  /**
   * Creates a deduplicator with an empty history.
   *
   * @param agent requests the Lamport clocks from the Serf agent; may throw {@link SerfException}
   * @param nanoTime a monotonic clock in nanoseconds
   */
  EventDeduplicator(
      Supplier<AgentStats> agent, LongSupplier nanoTime, EventCounters counters, Logger log) {
    this.agent = agent;
    this.nanoTime = nanoTime;
    this.counters = counters;
    this.log = log;
  }

  /** Notes that a stream was opened. If it is not the first one, events may be missing. */
  void opened() {
    if (connection > 0) {
      counters.gaps.add(1);
      log.log(
          Level.WARNING,
          "the event stream was interrupted and has reconnected; handlers missed any "
              + "user events and queries sent in between");
    }
    connection++;
    connectedAt = nanoTime.getAsLong();
    clocksChecked = newestEvent == 0 && newestQuery == 0;
    checkClocks();
  }

  /**
   * Checks the next item of the stream.
   *
   * @param alone whether this node is the only known member
   * @return whether it is a new user event or query, which handlers should get
   */
  boolean accept(SerfEvent event, boolean alone) {
    if (event instanceof StreamGap gap) {
      accept(gap);
      return false;
    }
    EventKey key;
    if (event instanceof UserEvent user) {
      key = new EventKey(false, user.ltime(), user.name(), user.payload());
    } else if (event instanceof QueryEvent query) {
      key = new EventKey(true, query.ltime(), query.name(), query.payload());
    } else {
      if (event instanceof UnknownEvent) {
        counters.unknown.add(1);
        log.log(Level.DEBUG, "an event of an unknown type: " + event);
      }
      return false;
    }
    if (seenOnEarlierConnection(key)
        && !(checkClocks() && !isInGossipWindow())
        && seenOnEarlierConnection(key)) {
      counters.duplicates.add(1);
      log.log(Level.INFO, Messages.of(event) + " is a duplicate and is ignored");
      return false;
    }
    if (!NodeQueries.contains(event)) {
      recent(key).add(key, connection);
    }
    hasSeenPeers |= !alone;
    if (key.query()) {
      newestQuery = later(newestQuery, key.ltime());
      counters.queries.add(1);
    } else {
      newestEvent = later(newestEvent, key.ltime());
      counters.userEvents.add(1);
    }
    return true;
  }

  private void accept(StreamGap gap) {
    if (gap.reason() == StreamGap.Reason.RECONNECTED) {
      opened();
      return;
    }
    counters.gaps.add(1);
    counters.missed.add(gap.lost());
    String summary = "user events and queries arrived too fast and were dropped";
    log.log(
        Level.WARNING, Incident.loss(ProblemCode.EVENTS_LOST, summary, gap.lost() + " " + summary));
  }

  /** Returns whether other nodes may still be gossiping events from before this connection. */
  private boolean isInGossipWindow() {
    return hasSeenPeers && nanoTime.getAsLong() - connectedAt < GOSSIP.toNanos();
  }

  private boolean seenOnEarlierConnection(EventKey key) {
    return recent(key).connections.getOrDefault(key, connection) < connection;
  }

  private Recent recent(EventKey key) {
    return key.query() ? queries : events;
  }

  private static long later(long a, long b) {
    return Long.compareUnsigned(a, b) >= 0 ? a : b;
  }

  /** Returns whether {@link #checkClocks} has a result for the current connection. */
  boolean hasCheckedClocks() {
    return clocksChecked;
  }

  /**
   * Checks whether the whole cluster was restarted. Call this periodically; it does nothing once
   * the result for the current connection is known.
   *
   * @return true if the result is still unknown because the Serf agent knows no other node
   */
  boolean checkClocks() {
    if (clocksChecked) {
      return false;
    }
    AgentStats now;
    try {
      now = agent.get();
    } catch (SerfException e) {
      log.log(Level.DEBUG, String.valueOf(e.getMessage()));
      return false;
    }
    if (now.members() == 1) {
      return true;
    }
    boolean behind =
        Long.compareUnsigned(now.eventTime(), newestEvent) <= 0
            || Long.compareUnsigned(now.queryTime(), newestQuery) <= 0;
    if (!behind) {
      clocksChecked = true;
      // The Serf agent has joined other nodes, so its clocks are those of the cluster.
    } else if (now.memberTime() > 1) {
      clocksChecked = true;
      log.log(Level.INFO, "the Serf cluster was restarted: its Lamport clocks were reset");
      events.clear();
      queries.clear();
      hasSeenPeers = false;
      newestEvent = 0;
      newestQuery = 0;
    }
    return false;
  }
}
