package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * A Serf query that tells load balancers about a batch of a rolling update, and asks for a {@link
 * TrafficReport}. Immutable.
 *
 * <p>A load balancer remembers the updated nodes, and reports how many it has received. Each query
 * carries only the next ones, so its size does not depend on the size of the cluster.
 *
 * @param update identifies the version, so that another coordinator can resume its update
 * @param coordinator identifies the list of nodes to which {@code offset} refers
 * @param batch the number of the batch; 0 before the first, to ask for possible canaries
 * @param times the times of the batch as a whole
 * @param offset the number of updated nodes that precede {@code nodes}
 * @param nodes the {@linkplain Aliases aliases} of up to {@link #MAX_NODES} nodes of the batch
 * @param control the alias of an updated node that has rolled back for comparison
 */
public record TrafficQuery(
    String product,
    String update,
    String coordinator,
    int batch,
    UpdatedNode times,
    int offset,
    List<String> nodes,
    AcceptedEffects accepted,
    Optional<String> control) {
  /** The name of the query. */
  public static final String NAME = Queries.TRAFFIC.name();

  /** The number of nodes that fit into one query. */
  public static final int MAX_NODES = 32;

  /** The time after a batch has become healthy in which its requests cannot fail the update. */
  public static final Duration WARM_UP = Duration.ofSeconds(5);

  private static final int MAX_NUMBER = 100_000;

  public TrafficQuery {
    nodes = List.copyOf(nodes);
  }

  static int number(JsonValue json) {
    return (int) Math.max(0, Math.min(MAX_NUMBER, json.asLong()));
  }

  /** Returns the payload that {@link #parse} reads. */
  public byte[] payload() {
    JsonObject.Builder json = JsonObject.builder();
    control.ifPresent(alias -> json.put("c", alias));
    return json.put("p", product)
        .put("u", update)
        .put("i", coordinator)
        .put("n", batch)
        .put("s", times.stagedMillis())
        .put("w", times.warmMillis())
        .put("t", times.phase().name().toLowerCase(Locale.ROOT))
        .put("o", offset)
        .put("m", String.join("", nodes))
        .put("a", JsonArray.ofTexts(accepted.entries()))
        .build()
        .compact()
        .getBytes(UTF_8);
  }

  /**
   * Parses a payload, which any member may have sent.
   *
   * @throws io.github.serfhandler.json.JsonException if it is invalid
   */
  public static TrafficQuery parse(byte[] payload) {
    JsonObject json = JsonValue.parseMessage(payload).asObject();
    return new TrafficQuery(
        json.required("p").asText(),
        json.required("u").asText(),
        json.required("i").asText(),
        number(json.required("n")),
        new UpdatedNode(
            RequestQuery.age(json.required("s"), 0),
            RequestQuery.age(json.required("w"), -WARM_UP.toMillis()),
            RequestQuery.phase(json.required("t").asText())),
        number(json.required("o")),
        Aliases.split(json.required("m")),
        new AcceptedEffects(Json.texts(json.required("a"))),
        json.member("c").map(JsonValue::asText));
  }
}
