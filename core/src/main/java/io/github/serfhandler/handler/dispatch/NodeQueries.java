package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.service.replication.DirectMessages;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** Dispatches the reserved {@link Queries} to their responders. Thread-safe. */
public final class NodeQueries {
  private final Map<String, UnaryOperator<byte[]>> responders = new ConcurrentHashMap<>();

  /** Returns whether an event is a query that no handler receives. Some need no response. */
  static boolean contains(SerfEvent event) {
    return event instanceof QueryEvent query
        && (query.name().equals(DirectMessages.NAME)
            || query.name().equals(EventStream.END_QUERY)
            || Queries.isReserved(query.name()));
  }

  /** Sets a responder, which gets the decoded request. An empty result sends no response. */
  public <Q> void register(QueryType<Q, ?> type, Function<Q, byte[]> responder) {
    responders.put(type.name(), request -> responder.apply(type.requestDecoder().apply(request)));
  }

  /** Lets another responder handle some of the requests of a registered query. */
  public <Q> void intercept(
      QueryType<Q, ?> type, Predicate<Q> isHandled, Function<Q, byte[]> responder) {
    responders.computeIfPresent(
        type.name(),
        (name, others) ->
            bytes -> {
              Q request = type.requestDecoder().apply(bytes);
              return isHandled.test(request) ? responder.apply(request) : others.apply(bytes);
            });
  }

  /** Returns the response, which is empty if there is no responder or the request is invalid. */
  public Payload answer(QueryEvent query, Logger log) {
    try {
      var responder = responders.get(query.name());
      return responder == null
          ? Payload.EMPTY
          : Payload.of(responder.apply(query.payload().bytes()));
    } catch (JsonException e) {
      log.log(Level.DEBUG, "ignoring an invalid " + Messages.of(query) + ": " + e.getMessage());
      return Payload.EMPTY;
    }
  }
}
