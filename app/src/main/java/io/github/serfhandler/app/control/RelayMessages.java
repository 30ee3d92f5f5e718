package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The JSON messages between {@link RelayClient} and {@link RelayRoutes}. Stateless. An invalid
 * message causes a {@code JsonException} or an {@link IllegalArgumentException}.
 */
final class RelayMessages {
  /** The field of every request with the RPC address in the command's settings. */
  static final String AGENT = "agent";

  /** The field of a query request that holds the query. */
  static final String QUERY = "query";

  /** The field of a response if the Serf agent has responded. */
  static final String RESULT = "result";

  /** The field of a response with the error message if the Serf agent has not responded. */
  static final String ERROR = "error";

  static final int MAX_REQUEST_BYTES = 16 * 1024;

  /** The part of a request that may list the nodes to wait for. */
  private static final int MAX_EXPECTED_BYTES = 12 * 1024;

  private static final JsonValue ALL_NODES = JsonValue.of("all");
  private static final Set<String> QUERY_FIELDS =
      Set.of("name", "payload", "nodes", "expected", "timeout", "repeatAfter");
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(10);

  /** Serf's default size limit for a query. */
  private static final int MAX_PAYLOAD_BYTES = 1024;

  private RelayMessages() {}

  static String address(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }

  /** Writes a query. If the expected nodes do not fit, it waits for all alive nodes instead. */
  static JsonObject writeQuery(QueryRequest query) {
    JsonValue expected =
        query
            .expected()
            .<JsonValue>map(nodes -> JsonArray.ofTexts(List.copyOf(nodes)))
            .filter(nodes -> nodes.compact().getBytes(UTF_8).length <= MAX_EXPECTED_BYTES)
            .orElse(ALL_NODES);
    return JsonObject.builder()
        .put("name", query.name())
        .put("payload", base64(query.payload().bytes()))
        .put("nodes", JsonArray.ofTexts(query.filterNodes()))
        .put("expected", expected)
        .put("timeout", query.timeout().toMillis())
        .put("repeatAfter", query.repeatAfter().toMillis())
        .build();
  }

  /** Reads a query from an untrusted user, and rejects it unless a read-only command sends it. */
  static QueryRequest readQuery(JsonValue json) {
    if (!json.asObject().members().keySet().equals(QUERY_FIELDS)) {
      throw new IllegalArgumentException("the query has a missing or unknown field");
    }
    byte[] payload = bytes(json.required("payload"));
    if (payload.length > MAX_PAYLOAD_BYTES) {
      throw new IllegalArgumentException(
          "the payload has %d bytes, but the maximum is %d"
              .formatted(payload.length, MAX_PAYLOAD_BYTES));
    }
    List<String> nodes = Json.texts(json.required("nodes"));
    if (!QueryRequest.hasRoom(Payload.EMPTY, nodes)) {
      throw new IllegalArgumentException("the node filter does not fit into a query");
    }
    QueryRequest.Builder query = allowed(json.required("name").asText(), payload);
    if (!json.required("expected").equals(ALL_NODES)) {
      query.expect(Json.texts(json.required("expected")));
    }
    return query
        .filterNodes(nodes)
        .timeout(duration(json, "timeout"))
        .repeatAfter(duration(json, "repeatAfter"))
        .build();
  }

  private static QueryRequest.Builder allowed(String name, byte[] payload) {
    if (name.equals(Queries.DEPENDENCIES.name())) {
      return encodedAgain(Queries.DEPENDENCIES, payload);
    }
    if (name.equals(Queries.SUSPECT.name())) {
      return encodedAgain(Queries.SUSPECT, payload);
    }
    if (name.equals(Queries.REACHABILITY.name())) {
      return encodedAgain(Queries.REACHABILITY, payload);
    }
    if (!List.of(Queries.STATUS.name(), Queries.DOWN_REASONS.name(), Queries.HANDLER_NODES.name())
        .contains(name)) {
      throw new IllegalArgumentException("the query " + SafeText.quote(name) + " is not relayed");
    }
    // The payload of a status query would tell all nodes that a daemon has started.
    if (payload.length > 0) {
      throw new IllegalArgumentException("the query " + name + " must have no payload");
    }
    return QueryRequest.builder(name);
  }

  /** Decodes and encodes a payload, so that only its known fields reach other nodes. */
  private static <Q> QueryRequest.Builder encodedAgain(QueryType<Q, ?> type, byte[] payload) {
    return type.request(type.requestDecoder().apply(payload));
  }

  private static Duration duration(JsonValue json, String field) {
    long millis = json.required(field).asLong();
    if (millis < 0 || millis > MAX_TIMEOUT.toMillis()) {
      throw new IllegalArgumentException(
          "%s must be 0 to %d ms but is %d".formatted(field, MAX_TIMEOUT.toMillis(), millis));
    }
    return Duration.ofMillis(millis);
  }

  static JsonObject writeResponses(Map<String, Payload> responses) {
    return Json.toObject(responses, payload -> JsonValue.of(base64(payload.bytes())));
  }

  static Map<String, Payload> readResponses(JsonValue json) {
    return Json.toMap(json, text -> Payload.of(bytes(text)));
  }

  static JsonArray writeMembers(List<Member> members) {
    return Json.toArray(members, RelayMessages::writeMember);
  }

  private static JsonValue writeMember(Member member) {
    InetAddress address = member.addr();
    return JsonObject.builder()
        .put("name", member.name())
        .put("address", address == null ? "" : base64(address.getAddress()))
        .put("port", member.port())
        .put("tags", Json.toObject(member.tags(), JsonValue::of))
        .put("status", member.status().word())
        .build();
  }

  static List<Member> readMembers(JsonValue json) {
    List<Member> members = new ArrayList<>();
    for (JsonValue member : json.asArray()) {

      byte[] address = bytes(member.required("address"));
      try {
        members.add(
            new Member(
                member.required("name").asText(),
                address.length == 0 ? null : InetAddress.getByAddress(address),
                (int) member.required("port").asLong(),
                Json.toMap(member.required("tags"), JsonValue::asText),
                MemberStatus.ofWord(member.required("status").asText())));
      } catch (UnknownHostException e) {
        throw new IllegalArgumentException("a member has an invalid address", e);
      }
    }
    return members;
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static byte[] bytes(JsonValue json) {
    return Base64.getDecoder().decode(json.asText());
  }
}
