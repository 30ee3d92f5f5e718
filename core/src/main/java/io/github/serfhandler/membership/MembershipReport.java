package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.membership.KeyringState.Storage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * A node's response to {@code rotate-keys} and {@code remove}: the absent members that it knows,
 * and the state of its keyring. Immutable.
 *
 * <p>The request is a status query with a special payload. Earlier releases therefore do not pass
 * it to handlers, and respond with their status, whose fields {@code failed} and {@code more} have
 * the same meaning.
 *
 * <pre>{@code
 * ?membership {"node":"","key":"1f…"}
 *     {"failed":["web2"],"more":true,"keyring":{"storage":"FILE",…}}
 * }</pre>
 *
 * @param hasMore whether the node knows absent members that it has not named
 * @param keyring empty if the node runs an earlier release
 */
public record MembershipReport(
    List<String> absent, boolean hasMore, Optional<KeyringState> keyring) {
  private static final String PREFIX = "?membership ";

  /** Leaves room in a response for the other fields and the name of the sender. */
  private static final int MAX_NAMES_BYTES = 600;

  private static final QueryType<String, MembershipReport> QUERY =
      new QueryType<>(
          Queries.STATUS.name(),
          Queries.STATUS.requestEncoder(),
          Queries.STATUS.requestDecoder(),
          (node, bytes) -> parse(bytes));

  public MembershipReport {
    absent = List.copyOf(absent);
  }

  /**
   * Queries all alive members, and returns the reports by node name.
   *
   * @param silent the members not to wait for
   * @param node the only absent member to report; empty for all permanent ones
   * @param key the fingerprint of a key to look for; empty if the keyrings are of no interest
   */
  public static Map<String, MembershipReport> collect(
      SerfReader client, Set<String> silent, String node, String key) {
    List<String> alive =
        client.members().stream()
            .filter(one -> one.status() == MemberStatus.ALIVE)
            .map(Member::name)
            .toList();
    String request =
        PREFIX + JsonObject.builder().put("node", node).put("key", key).build().compact();
    return new ClusterQuery(client, alive)
        .notWaitingFor(silent)
        .all(QUERY.request(request).end(QueryEnd.ANSWERS), alive)
        .decode(QUERY);
  }

  /** Returns whether the report, which is sorted, was cut off before a name. */
  public boolean mayOmit(String name) {
    return hasMore && !absent.isEmpty() && name.compareTo(absent.get(absent.size() - 1)) > 0;
  }

  /** Returns whether the payload of a status query requests this report. */
  public static boolean isRequest(String payload) {
    return payload.startsWith(PREFIX);
  }

  /**
   * Returns the response to a request.
   *
   * @param keyring inspects the keyring, given the fingerprint of a key
   */
  public static byte[] respond(
      String payload, KnownNodes known, Function<String, KeyringState> keyring) {
    JsonValue request = JsonValue.parse(payload.substring(PREFIX.length()));
    String node = request.required("node").asText();
    String key = request.required("key").asText();
    JsonObject.Builder json = JsonObject.builder();
    List<String> names = new ArrayList<>();
    int room = MAX_NAMES_BYTES;
    for (String name : absent(known, /* withEphemeral= */ !node.isEmpty()).keySet()) {
      if (node.isEmpty() || node.equals(name)) {
        room -= JsonValue.of(name).compact().getBytes(UTF_8).length + 1;
        if (room < 0) {
          json.put("more", true);
          break;
        }
        names.add(name);
      }
    }
    KeyringState state = key.isEmpty() ? KeyringState.of(Storage.UNKNOWN) : keyring.apply(key);
    return json.put("failed", JsonArray.ofTexts(names))
        .put("keyring", state.json())
        .build()
        .compact()
        .getBytes(UTF_8);
  }

  /**
   * Returns the addresses, by name, of the permanent nodes that have failed or have disappeared
   * without leaving. A node counts even if another member has its address, which DHCP may have
   * reassigned.
   */
  public static Map<String, String> absent(KnownNodes known) {
    return absent(known, /* withEphemeral= */ false);
  }

  /** Like {@link #absent(KnownNodes)}, but can include the ephemeral nodes. */
  public static Map<String, String> absent(KnownNodes known, boolean withEphemeral) {
    Map<String, String> absent = new TreeMap<>();
    for (Map.Entry<String, KnownNodes.Known> node : known.nodes().entrySet()) {
      KnownNodes.Known one = node.getValue();
      // After an unnoticed restart of Serf, only the time shows that a node had failed.
      if (one.status() == MemberStatus.FAILED
          || one.failedAt() > 0
          || (one.status() == MemberStatus.ALIVE && !one.isListed())) {
        absent.put(node.getKey(), one.address());
      }
    }
    absent.keySet().removeIf(name -> !withEphemeral && known.isEphemeral(name));
    return absent;
  }

  private static MembershipReport parse(byte[] response) {
    JsonValue json = JsonValue.parseMessage(response);
    List<String> absent = Json.texts(Json.array(json, "failed"));
    return new MembershipReport(
        absent, json.member("more").isPresent(), json.member("keyring").map(KeyringState::parse));
  }
}
