package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A Serf query that asks load balancers about the requests to the nodes of a rolling update. The
 * responses are lists of {@link RequestReport}. It serves only nodes of the release that lacks
 * {@link TrafficQuery}. Immutable.
 *
 * <pre>{@code
 * {"web2": [9000, 3000, "current"], "web1": [24000, 18000, "earlier"]}
 * }</pre>
 *
 * <p>The query goes only to the nodes that have {@linkplain #markObserver identified themselves}
 * during the reachability check, so an earlier release never receives it.
 *
 * @param nodes the updated nodes by name, most important first
 */
public record RequestQuery(Map<String, UpdatedNode> nodes) {
  /** The name of the query. */
  public static final String NAME = Queries.REQUESTS.name();

  /** Leaves room for the node filter within Serf's limit of 1,024 bytes. */
  private static final int MAX_BYTES = 500;

  private static final long MAX_MILLIS = Duration.ofDays(1).toMillis();

  /** Whether a node belongs to the current batch or an earlier one, or has rolled back. */
  public enum Phase {
    CURRENT,
    EARLIER,
    ROLLED_BACK
  }

  /**
   * The times of a node's update, as ages because clocks differ between nodes. Immutable.
   *
   * @param stagedMillis the time since the node applied the version
   * @param warmMillis the time since its warm-up ended; negative until then
   */
  public record UpdatedNode(long stagedMillis, long warmMillis, Phase phase) {
    /**
     * Retries an outlier soon after an update, and ends the verdicts that a rollback makes
     * obsolete.
     */
    void applyTo(InstanceTraffic one, long now) {
      if (phase == Phase.ROLLED_BACK) {
        one.forgetSince(stagedAt(now));
      } else if (isWarmSinceVerdict(one, now)) {
        one.retrySoon();
      }
    }

    boolean isWarmSinceVerdict(InstanceTraffic one, long now) {
      return warmMillis >= 0 && warmAt(now) - one.lastVerdictAt() > 0;
    }

    private JsonValue json() {
      String word = phase.name().toLowerCase(Locale.ROOT);
      return JsonArray.of(JsonValue.of(stagedMillis), JsonValue.of(warmMillis), JsonValue.of(word));
    }

    long stagedAt(long now) {
      return now - TimeUnit.MILLISECONDS.toNanos(stagedMillis);
    }

    long warmAt(long now) {
      return now - TimeUnit.MILLISECONDS.toNanos(Math.max(0, warmMillis));
    }
  }

  public RequestQuery {
    nodes = Collections.unmodifiableMap(new LinkedHashMap<>(nodes));
  }

  /** Returns when the first node of the current batch applied the version. */
  long batchStart(long now) {
    return nodes.values().stream()
        .filter(node -> node.phase == Phase.CURRENT)
        .max(Comparator.comparingLong(UpdatedNode::stagedMillis))
        .map(node -> node.stagedAt(now))
        .orElse(now);
  }

  /** Encodes as many nodes as fit. */
  public byte[] payload() {
    Map<String, UpdatedNode> fitting = MessageSize.fitting(nodes, UpdatedNode::json, MAX_BYTES);
    return Json.toObject(fitting, UpdatedNode::json).compact().getBytes(UTF_8);
  }

  /**
   * Parses a payload, which any member may have sent.
   *
   * @throws JsonException if it is invalid
   */
  public static RequestQuery parse(byte[] payload) {
    Map<String, UpdatedNode> nodes = new LinkedHashMap<>();
    for (var field : JsonValue.parseMessage(payload).asObject().members().entrySet()) {
      List<JsonValue> row = field.getValue().asArray().elements();
      if (row.size() >= 3) {
        Phase phase = phase(row.get(2).asText());
        nodes.put(field.getKey(), new UpdatedNode(age(row.get(0), -1), age(row.get(1), -1), phase));
      }
    }
    return new RequestQuery(nodes);
  }

  static Phase phase(String word) {
    return Stream.of(Phase.values())
        .filter(one -> one.name().equalsIgnoreCase(word))
        .findAny()
        .orElse(Phase.EARLIER);
  }

  static long age(JsonValue json, long least) {
    return Math.max(least, Math.min(MAX_MILLIS, json.asLong()));
  }

  /**
   * Adds to a response about reachability that its sender can respond to a query. Released versions
   * skip an entry of this length.
   */
  public static byte[] markObserver(byte[] response, String query) {
    List<JsonValue> entries =
        new ArrayList<>(JsonValue.parseMessage(response).asArray().elements());
    entries.add(JsonArray.ofTexts(List.of(query)));
    return JsonArray.of(entries).compact().getBytes(UTF_8);
  }

  /** Returns whether a valid response about reachability has the mark of {@link #markObserver}. */
  public static boolean isFromObserver(byte[] response, String query) {
    return JsonValue.parseMessage(response)
        .asArray()
        .elements()
        .contains(JsonArray.ofTexts(List.of(query)));
  }
}
