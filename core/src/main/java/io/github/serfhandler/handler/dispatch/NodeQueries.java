package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.service.replication.DirectMessages;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;

/** Dispatches the reserved {@link Queries} to their responders. Thread-safe. */
final class NodeQueries {
  private final Map<String, BiFunction<QueryEvent, PassResult, byte[]>> responders =
      new ConcurrentHashMap<>();

  NodeQueries() {
    register(
        Queries.FAILED_MEMBERS,
        (none, pass) -> FailedMembers.of(pass.snapshot().catalog()).payload());
  }

  /** Returns whether an event is a query that no handler receives. Some need no response. */
  static boolean contains(SerfEvent event) {
    return event instanceof QueryEvent query
        && (query.name().equals(DirectMessages.NAME)
            || query.name().equals(EventStream.END_QUERY)
            || Queries.isReserved(query.name()));
  }

  /** Sets a responder, which gets the decoded request and the latest discovery pass. */
  <Q> void register(QueryType<Q, ?> type, BiFunction<Q, PassResult, byte[]> responder) {
    responders.put(
        type.name(),
        (query, pass) ->
            responder.apply(type.requestDecoder().apply(query.payload().bytes()), pass));
  }

  /** Sets a responder that decodes the requests itself. */
  void forward(Function<QueryEvent, byte[]> responder, QueryType<?, ?>... types) {
    for (QueryType<?, ?> type : types) {
      responders.put(type.name(), (query, pass) -> responder.apply(query));
    }
  }

  /** Returns the response, which is empty if there is no responder or the request is invalid. */
  Payload answer(QueryEvent query, PassResult pass, Logger log) {
    try {
      var responder = responders.get(query.name());
      return responder == null ? Payload.EMPTY : Payload.of(responder.apply(query, pass));
    } catch (JsonException e) {
      log.log(Level.DEBUG, "ignoring an invalid " + Messages.of(query) + ": " + e.getMessage());
      return Payload.EMPTY;
    }
  }
}
