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
 * Waits until a Serf agent is not handling any event, so that a stream can be closed without
 * crashing it; see {@link EventStream}. Thread-safe.
 *
 * <p>The Serf agent handles events sequentially: it logs an event, then runs the scripts and feeds
 * the streams in any order. This class therefore sends a query to the local node only and waits
 * until the stream delivers it, at which point all older events are done. If the log shows that the
 * Serf agent has started on a newer event in the meantime, it retries. ADR 7 has the measurements.
 */
final class IdleMoment {
  /**
   * Maximum number of attempts. It is limited because each query is also gossiped to the other
   * nodes, which drop it.
   */
  private static final int MAX_QUERIES = 20;

  /**
   * Timeout of each command, which bounds how long a hanging Serf agent delays closing a stream.
   */
  static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(1);

  /**
   * Timeout of the query. The Serf agent rejects later responses, but delivers the query
   * regardless.
   */
  private static final Duration QUERY_TIMEOUT = Duration.ofMillis(10);

  /** How long to wait for the query's own log line, which the Serf agent has already written. */
  private static final Duration FIRST_LINE_TIMEOUT = Duration.ofMillis(200);

  /** How long to wait for any further log line. */
  private static final Duration NEXT_LINE_TIMEOUT = Duration.ofMillis(2);

  /**
   * The text that the Serf agent logs before it handles an event ({@code Agent.eventLoop} in
   * agent.go, 0.9.4).
   */
  private static final String EVENT_LOG_PREFIX = "agent: Received event: ";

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

  /** Cancels the wait. */
  synchronized void cancel() {
    cancelled = true;
    notifyAll();
  }

  /**
   * Runs an action while the Serf agent is idle. Does nothing if it does not become idle within the
   * limit, does not respond, or has no script handlers; the crash has never been observed without
   * them.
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
                      .timeout(QUERY_TIMEOUT)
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
      return; // The Serf agent is unavailable or hangs, or this thread was interrupted.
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

  /** Returns whether the query is the last event that the Serf agent has started to handle. */
  private static boolean isNewestEvent(LogStream log) {
    boolean newest = true;
    Duration pollTimeout = FIRST_LINE_TIMEOUT;
    Optional<LogEvent> next = log.poll(pollTimeout);
    while (next.isPresent()) {
      if (next.get() instanceof LogLine line && line.text().contains(EVENT_LOG_PREFIX)) {
        newest = line.text().contains(EventStream.END_QUERY);
        pollTimeout = newest ? NEXT_LINE_TIMEOUT : pollTimeout;
      }
      next = log.poll(pollTimeout);
    }
    return newest;
  }
}
