package io.github.serfhandler.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonException;
import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * The name and encoding of a query between nodes, with requests of type {@code Q} and responses of
 * type {@code R}. Immutable. See {@link Queries}.
 */
public record QueryType<Q, R>(
    String name,
    Function<Q, byte[]> requestEncoder,
    Function<byte[], Q> requestDecoder,
    BiFunction<String, byte[], R> responseDecoder) {

  /** Declares a query whose responses are decoded without the name of their node. */
  public static <Q, R> QueryType<Q, R> of(
      String name,
      Function<Q, byte[]> encoder,
      Function<byte[], Q> decoder,
      Function<byte[], R> response) {
    return new QueryType<>(name, encoder, decoder, (node, bytes) -> response.apply(bytes));
  }

  /** Declares a query whose request is text, which is empty if the query has no parameters. */
  public static <R> QueryType<String, R> ofText(String name, Function<byte[], R> response) {
    return of(name, text -> text.getBytes(UTF_8), bytes -> new String(bytes, UTF_8), response);
  }

  /** Declares a query that a higher layer encodes. */
  static QueryType<Payload, Payload> raw(String name) {
    return of(name, Payload::bytes, Payload::of, Payload::of);
  }

  /** Starts a query for {@link ClusterQuery}. */
  public QueryRequest.Builder request(Q request) {
    return QueryRequest.builder(name).payload(Payload.of(requestEncoder.apply(request)));
  }

  /** Decodes a node's response. Returns empty if it is invalid, as from another program. */
  public Optional<R> response(String node, Payload payload) {
    try {
      return Optional.of(responseDecoder.apply(node, payload.bytes()));
    } catch (JsonException | RejectedException e) {
      System.getLogger("io.github.serfhandler.cluster")
          .log(Level.DEBUG, "ignoring an invalid response from " + node + ": " + e.getMessage());
      return Optional.empty();
    }
  }
}
