package io.github.serfhandler.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.LogStream.LogEvent;
import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.client.LogStream.LogLine;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Finds a moment when an agent handles no event: then a stream can end without harm to the agent,
 * see {@link EventStream}. Thread-safe.
 *
 * <p>An agent handles its events one after the other: it logs the event, then it runs the scripts
 * and fills the streams, in any order. So this sends a query to the agent alone and waits until the
 * stream delivers it: nothing older is in work then. If the log shows that the agent has begun with
 * a newer event by now, this tries again. ADR 7 has the figures.
 */
final class IdleMoment {
  /** Each query also reaches the other nodes, which drop it. */
  private static final int MAX_QUERIES = 20;

  /** An agent that hangs delays the end of a stream by this. */
  static final Duration COMMAND_LIMIT = Duration.ofSeconds(1);

  /** The agent rejects later answers, and delivers the query in any case. */
  private static final Duration NO_ANSWERS = Duration.ofMillis(10);

  /** How long the line of the query may take to arrive, which the agent has written before. */
  private static final Duration FIRST_LINE = Duration.ofMillis(200);

  /** The same for one after it, if there is one. */
  private static final Duration NEXT_LINE = Duration.ofMillis(2);

  /** What the agent logs before an event ({@code Agent.eventLoop} in agent.go, 0.9.4). */
  private static final String BEGIN = "agent: Received event: ";

  private final SerfClientOptions options;

  @GuardedBy("this")
  private Payload delivered = Payload.EMPTY;

  @GuardedBy("this")
  private boolean cancelled;

  IdleMoment(SerfClientOptions options, Duration commandLimit) {
    this.options =
        new SerfClientOptions(
            options.address(), options.authKey(), options.agentUid(), commandLimit, commandLimit);
  }

  /** Reports that the stream has delivered a query with this payload. */
  synchronized void delivered(Payload payload) {
    delivered = payload;
    notifyAll();
  }

  /** Ends the wait. */
  synchronized void cancel() {
    cancelled = true;
    notifyAll();
  }

  /**
   * Runs an action at such a moment. Does nothing if there is none within the limit, if the agent
   * does not answer, or if it has no scripts: without them it has never crashed.
   */
  void run(Duration limit, Runnable action) {
    long end = System.nanoTime() + limit.toNanos();
    try (SerfClient client = SerfClient.open(options)) {
      AgentStats agent = client.stats();
      if (agent.section("event_handlers").isEmpty()) {
        return;
      }
      try (LogStream log = client.monitor(LogLevel.INFO)) {
        for (int i = 0; i < MAX_QUERIES; i++) {
          Payload token = Payload.ofText(UUID.randomUUID().toString());
          QueryOutcome unused =
              client.query(
                  QueryRequest.builder(EventStream.END_QUERY)
                      .payload(token)
                      .filterNodes(List.of(agent.agentName()))
                      .timeout(NO_ANSWERS)
                      .end(QueryEnd.TIMEOUT)
                      .build());
          if (!awaitDelivery(token, end)) {
            return;
          }
          if (isNewestEvent(log)) {
            action.run();
            return;
          }
        }
      }
    } catch (SerfException e) {
      return; // The agent is away or hangs, or this thread is interrupted.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized boolean awaitDelivery(Payload token, long end) throws InterruptedException {
    while (!delivered.equals(token)) {
      long left = end - System.nanoTime();
      if (cancelled || left <= 0) {
        return false;
      }
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
    return !cancelled;
  }

  /** Returns whether the agent has begun with no other event since the query. */
  private static boolean isNewestEvent(LogStream log) {
    boolean newest = true;
    Duration patience = FIRST_LINE;
    Optional<LogEvent> next = log.poll(patience);
    while (next.isPresent()) {
      if (next.get() instanceof LogLine line && line.text().contains(BEGIN)) {
        newest = line.text().contains(EventStream.END_QUERY);
        patience = newest ? NEXT_LINE : patience;
      }
      next = log.poll(patience);
    }
    return newest;
  }
}
