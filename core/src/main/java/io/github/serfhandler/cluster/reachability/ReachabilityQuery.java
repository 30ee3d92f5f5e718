package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * A Serf query that asks all nodes whether they can reach the services that they consume on certain
 * nodes, after a change on those nodes. Immutable.
 *
 * <pre>{@code
 * {"web1": 3}
 * [["web1", "shop/web: connection refused", 12, true]]      a response; [] if all are reachable
 * }</pre>
 *
 * @param seconds the maximum age of a connection result, by name of the node to check
 */
public record ReachabilityQuery(Map<String, Long> seconds) {
  /** The name of the query. */
  public static final String NAME = "service_reach";

  /**
   * Maximum payload size of a query or response. Serf's limit of 1,024 bytes includes the node name
   * and some header fields.
   */
  private static final int MAX_BYTES = 700;

  /**
   * Lower bound for the requested maximum age, so that a member can trigger at most one connection
   * per instance per second.
   */
  private static final long MIN_SECONDS = 1;

  private static final long MAX_SECONDS = 86_400;

  /**
   * The reason why a node cannot confirm that it reaches a service on another node. Immutable.
   *
   * @param node the node on which the service runs; empty for the doubts that did not fit into a
   *     response, which may concern any node of the query
   * @param reason the service and the cause
   * @param seconds how long connections have been failing; 0 if none has failed
   * @param isFailure whether the failures have lasted too long to be explained by a restart
   */
  public record UnconfirmedTarget(String node, Reason reason, long seconds, boolean isFailure) {}

  public ReachabilityQuery {
    seconds = Map.copyOf(seconds);
  }

  /** Returns a query about the first nodes that fit. The caller must ask again about the others. */
  public static ReachabilityQuery of(Map<String, Long> seconds) {
    return new ReachabilityQuery(MessageSize.fitting(seconds, JsonValue::of, MAX_BYTES));
  }

  /** Returns the payload that {@link #parse} reads. */
  public byte[] payload() {
    return Json.toObject(seconds, JsonValue::of).compact().getBytes(UTF_8);
  }

  /**
   * Reads the payload of a query.
   *
   * @throws JsonException if it is not valid
   */
  public static ReachabilityQuery parse(byte[] payload) {
    Map<String, Long> seconds = Json.toMap(JsonValue.parseMessage(payload), JsonValue::asLong);
    seconds.replaceAll((node, age) -> Math.max(MIN_SECONDS, Math.min(MAX_SECONDS, age)));
    return new ReachabilityQuery(seconds);
  }

  /** Encodes a response with as many doubts as fit, most recent first, and one for the rest. */
  public static byte[] answer(List<UnconfirmedTarget> doubts) {
    List<UnconfirmedTarget> ordered = new ArrayList<>(doubts);
    ordered.sort(
        Comparator.comparing((UnconfirmedTarget doubt) -> doubt.seconds == 0)
            .thenComparingLong(UnconfirmedTarget::seconds));
    List<UnconfirmedTarget> sent = MessageSize.fitting(ordered, ReachabilityQuery::json, MAX_BYTES);
    Reason others = Reason.unreachable("others", "", Reason.of(Reason.Code.CONNECTING));
    OptionalLong omitted = ordered.stream().skip(sent.size()).mapToLong(one -> one.seconds).min();
    omitted.ifPresent(seconds -> sent.add(new UnconfirmedTarget("", others, seconds, false)));
    return Json.toArray(sent, ReachabilityQuery::json).compact().getBytes(UTF_8);
  }

  private static JsonValue json(UnconfirmedTarget doubt) {
    return JsonArray.of(
        JsonValue.of(doubt.node),
        JsonValue.of(LegacyReasons.writeDoubt(doubt.reason)),
        JsonValue.of(doubt.seconds),
        JsonValue.of(doubt.isFailure));
  }

  /**
   * Parses a response, which any member may have sent.
   *
   * @throws JsonException if the response is invalid
   */
  public static List<UnconfirmedTarget> doubts(byte[] answer) {
    List<UnconfirmedTarget> doubts = new ArrayList<>();
    for (JsonValue entry : JsonValue.parseMessage(answer).asArray().elements()) {
      List<JsonValue> values = entry.asArray().elements();
      if (values.size() >= 4) {
        doubts.add(
            new UnconfirmedTarget(
                values.get(0).asText(),
                LegacyReasons.readDoubt(ConsumerReports.text(values.get(1).asText())),
                values.get(2).asLong(),
                values.get(3).asBoolean()));
      }
    }
    return doubts;
  }
}
