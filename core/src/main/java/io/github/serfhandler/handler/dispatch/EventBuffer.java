package io.github.serfhandler.handler.dispatch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * Deduplicated user events and queries that are waiting for handlers. When handlers are replaced,
 * the new ones receive the remaining events. Thread-safe.
 *
 * <p>If the buffer is full, new events are dropped and counted. Leaving them in the stream would
 * also hold back the queries of other nodes.
 */
final class EventBuffer {
  static final int MAX_EVENTS = 5000;
  static final int MAX_BYTES = 4 << 20;

  private final EventCounters counters;
  private final Logger log;

  /** Changes under the lock, together with the numbers below. Readers need no lock. */
  private final Queue<SerfEvent> events = new LinkedBlockingQueue<>();

  @GuardedBy("this")
  private long bytes;

  /** The number of events dropped since the buffer was last empty. */
  @GuardedBy("this")
  private long dropped;

  EventBuffer(EventCounters counters, Logger log) {
    this.counters = counters;
    this.log = log;
  }

  /** Adds an event, or drops it if the buffer is full. An empty buffer accepts any size. */
  void add(SerfEvent event) {
    long count;
    synchronized (this) {
      if (events.isEmpty() || (events.size() < MAX_EVENTS && bytes + size(event) <= MAX_BYTES)) {
        events.add(event);
        bytes += size(event);
        return;
      }
      count = ++dropped;
    }
    counters.missed.add(1);
    if (count == 1) {
      counters.gaps.add(1);
      report("the event buffer is full; dropping the " + Messages.of(event) + " and later ones");
    }
  }

  int count() {
    return events.size();
  }

  boolean isEmpty() {
    return events.isEmpty();
  }

  /** Returns the oldest event; null if there is none. */
  @Nullable SerfEvent peek() {
    return events.peek();
  }

  /** Removes the oldest event. */
  void remove() {
    long count = 0;
    synchronized (this) {
      bytes -= size(events.remove());
      if (events.isEmpty()) {
        count = dropped;
        dropped = 0;
      }
    }
    if (count > 0) {
      report(count + " user events and queries were dropped while the event buffer was full");
    }
  }

  private void report(String message) {
    String summary = "user events and queries were dropped while they waited for handlers";
    log.log(Level.WARNING, Incident.loss(ProblemCode.EVENTS_LOST, summary, message));
  }

  private static int size(SerfEvent event) {
    if (event instanceof UserEvent user) {
      return user.name().length() + user.payload().size();
    }
    return event instanceof QueryEvent query ? query.name().length() + query.payload().size() : 0;
  }
}
