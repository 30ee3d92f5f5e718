package io.github.serfhandler.client;

import io.github.serfhandler.client.internal.CommandLock;
import io.github.serfhandler.client.internal.Deadline;
import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.Replies.QueryRecord;
import io.github.serfhandler.client.internal.RpcCommand;
import io.github.serfhandler.client.internal.Wire;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * Sends one query and collects its results, repeating the query once on the same connection if the
 * request asks for that. Used once, by one thread.
 *
 * <p>Unlike closing an event stream, ending a query before its timeout is safe for the Serf agent:
 * {@code queryResponseStream.Stream} ({@code ipc_query_response_stream.go}, Serf 0.9.4) returns at
 * its first failed send and logs one line.
 */
final class RunningQuery {
  /**
   * Upper bound for the Serf agent's default query timeout, which is 40 s with Serf's wan profile.
   */
  private static final Duration MAX_AGENT_TIMEOUT = Duration.ofSeconds(60);

  private final QueryRequest request;
  private final Wire wire;
  private final BiPredicate<String, Payload> filter;
  private final Set<String> missing;
  private final Set<String> acks = new HashSet<>();
  private final Map<String, Payload> answers = new HashMap<>();

  /** The sequence number of the first query request on the connection. */
  private long first;

  /** Number of sent queries that the Serf agent has not yet ended. */
  private int running;

  /** Creates a query on its own connection, which the caller closes. */
  RunningQuery(
      QueryRequest request, Set<String> expected, BiPredicate<String, Payload> filter, Wire wire) {
    this.request = request;
    this.missing = new HashSet<>(expected);
    this.filter = filter;
    this.wire = wire;
  }

  QueryOutcome run(CommandLock starts, Duration commandTimeout) {
    Deadline deadline = Deadline.in(commandTimeout);
    Duration open = request.timeout().isZero() ? MAX_AGENT_TIMEOUT : request.timeout();
    boolean repeats = !request.repeatAfter().isZero();
    try {
      wire.open(deadline);
      start(request, starts, deadline);
      Deadline repetition = Deadline.in(request.repeatAfter());
      Deadline end = Deadline.in(open);
      deadline = Deadline.in(open.plus(commandTimeout));
      while (request.end() == QueryEnd.TIMEOUT || !missing.isEmpty()) {
        if (repeats && !missing.isEmpty() && (running == 0 || !wire.hasNext(repetition))) {
          repeats = false;
          Duration rest = Duration.ofNanos(Math.max(1, end.remainingNanos()));
          start(
              request.retryFor(missing, request.timeout().isZero() ? Duration.ZERO : rest),
              starts,
              Deadline.in(commandTimeout));
          deadline = Deadline.in(open.plus(commandTimeout));
        } else if (running == 0) {
          break;
        } else {
          long unused = wire.receive(RpcCommand.QUERY, first, deadline);
          accept(Replies.query(wire.reader()));
        }
      }
    } catch (IOException e) {
      throw wire.failure(RpcCommand.QUERY, deadline.timeout(), false, e);
    }
    return outcome(running == 0);
  }

  private void start(QueryRequest query, CommandLock starts, Deadline deadline) throws IOException {
    starts.lock(RpcCommand.QUERY, deadline);
    try {
      long number = wire.send(RpcCommand.QUERY, w -> write(query, w));
      first = first == 0 ? number : first;
      while (wire.receive(RpcCommand.QUERY, first, deadline) != number) {
        accept(Replies.query(wire.reader())); // This record belongs to the previous query.
      }
      running++;
    } finally {
      starts.unlock();
    }
  }

  @SuppressWarnings("deprecation")
  private QueryOutcome outcome(boolean timedOut) {
    QueryResult.Done.Reason reason = QueryResult.Done.Reason.TIMEOUT;
    if (!timedOut) {
      reason =
          request.end() == QueryEnd.ACKS
              ? QueryResult.Done.Reason.ALL_ACKED
              : QueryResult.Done.Reason.ALL_ANSWERED;
    }
    return new QueryOutcome(acks, answers, new QueryResult.Done(reason, missing));
  }

  private static void write(QueryRequest request, MsgpackWriter w) {
    w.map(7);
    w.string("FilterNodes").strings(request.filterNodes());
    w.string("FilterTags").strings(request.filterTags());
    w.string("RequestAck").bool(request.requestAck());
    w.string("RelayFactor").unsigned(request.relayFactor());
    w.string("Timeout").unsigned(request.timeout().toNanos());
    w.string("Name").string(request.name());
    w.string("Payload");
    if (request.payload().isEmpty()) {
      w.nil(); // The agent allows _serf_ping with nil only (Agent.Query in agent.go).
    } else {
      w.binary(request.payload().bytes());
    }
  }

  /** Ignores results without a node, and acks that were not requested. */
  private void accept(QueryRecord record) {
    String from = record.from();
    if (record.type().equals("done")) {
      running--;
    } else if (from.isEmpty()) {
      return;
    } else if (record.type().equals("ack") && request.requestAck()) {
      acks.add(from);
      if (request.end() == QueryEnd.ACKS) {
        missing.remove(from);
      }
    } else if (record.type().equals("response")
        && !answers.containsKey(from)
        && filter.test(from, record.payload())) {
      answers.put(from, record.payload());
      missing.remove(from); // A response proves that the query arrived, even if the ack was lost.
    }
  }
}
