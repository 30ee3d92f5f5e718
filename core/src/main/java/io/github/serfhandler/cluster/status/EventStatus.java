package io.github.serfhandler.cluster.status;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import java.util.List;
import java.util.Map;

/**
 * The response of the command {@code event} to {@link NodeStatus#QUERY}. It wraps a {@link
 * NodeStatus} in the field {@code event}, because every release takes a node that sends a plain one
 * for a daemon from then on. Stateless.
 */
public final class EventStatus {
  private static final String FIELD = "event";

  static final QueryType<String, NodeStatus> TYPE =
      QueryType.ofText(
          NodeStatus.QUERY,
          bytes ->
              NodeStatus.parse(
                  JsonValue.parseMessage(bytes).required(FIELD).compact().getBytes(UTF_8)));

  private EventStatus() {}

  /** Returns a response with as many of the problems as fit. */
  public static byte[] response(List<Problem> problems) {
    NodeStatus status =
        NodeStatus.of("", problems, Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of());
    return JsonObject.EMPTY
        .with(FIELD, JsonValue.parse(status.payload()))
        .compact()
        .getBytes(UTF_8);
  }

  /** Returns whether a response has this format, without validating it. */
  static boolean matches(Payload response) {
    return response.text().startsWith("{\"" + FIELD + "\":");
  }
}
