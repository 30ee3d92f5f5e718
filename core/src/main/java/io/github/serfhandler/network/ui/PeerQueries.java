package io.github.serfhandler.network.ui;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Coordinate;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.RolloutProgress.NodeState;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries other nodes through the Serf agent for the dashboard's detail views. Each call takes a
 * few seconds. Confined to one thread, so that only one query runs at a time.
 */
final class PeerQueries {
  private static final long COORDINATES_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * The query timeout per decimal digit of the member count, because gossip takes longer in a
   * larger cluster.
   */
  private static final Duration ROLLOUT_QUERY_TIMEOUT = Duration.ofSeconds(2);

  private final Supplier<SerfClient> agent;
  private final LongSupplier nanoTime;
  private @Nullable JsonValue coordinates;
  private long coordinatesAt;

  /** Creates an instance. {@code agent} returns a new connection, which is closed after use. */
  PeerQueries(Supplier<SerfClient> agent, LongSupplier nanoTime) {
    this.agent = agent;
    this.nanoTime = nanoTime;
  }

  /**
   * Queries all nodes of a product for their version of a key.
   *
   * @return an object with two fields. {@code nodes} has {@code [NAME, VERSION, DRIFT, TIME]} for
   *     each node that responded, where VERSION is -1 if the node has none, and TIME is when the
   *     node stored it, in milliseconds since the epoch by its own clock. {@code silent} has the
   *     names of the other nodes.
   */
  JsonValue key(Snapshot snapshot, Key key) {
    Set<String> silent = ofProduct(snapshot, key.product());
    List<String> all = KnownNodes.alive(snapshot.catalog(), any -> true);
    Map<String, ConfigStatus> answers = new TreeMap<>();
    try (SerfClient client = agent.get()) {
      ClusterQuery nodes = new ClusterQuery(client, all);
      QueryType<String, ConfigStatus> type = Queries.Config.STATUS;
      ClusterQuery.Answers found = nodes.all(type.request(key.toString()), silent);
      answers.putAll(found.decode(type));
      Map<String, Payload> older = new TreeMap<>(found.answers());
      older.values().removeIf(answer -> !LegacyStatusFormat.isRequested(answer.text()));
      String legacy = LegacyStatusFormat.query(key.toString());
      answers.putAll(nodes.only(type.request(legacy), older.keySet()).decode(type));
    }
    silent.removeAll(answers.keySet());
    List<JsonArray> rows = new ArrayList<>();
    answers.forEach((name, answer) -> {
      KeyStatus status = answer.key().orElse(KeyStatus.NONE);
      rows.add(
          JsonArray.of(
              JsonValue.of(name),
              JsonValue.of(status.version().map(Version::number).orElse(-1L)),
              JsonValue.of(drift(status)),
              JsonValue.of(status.time())));
    });
    return JsonObject.builder()
        .put("nodes", JsonArray.of(rows))
        .put("silent", JsonArray.ofTexts(List.copyOf(silent)))
        .build();
  }

  /**
   * Queries all nodes of a product for their position in its rolling update. A product has one
   * rolling update at a time, which may cover several keys.
   *
   * @return {@code [NAME, BATCH, POSITION]} for each node that reports its position in time
   */
  JsonValue rolloutPositions(Snapshot snapshot, Key key) {
    List<String> all = KnownNodes.alive(snapshot.catalog(), any -> true);
    // The query must run until its timeout, or Serf logs an error. The timeout is therefore short,
    // and the page asks again for late nodes.
    QueryRequest.Builder question =
        Queries.STATUS
            .request("")
            .timeout(ROLLOUT_QUERY_TIMEOUT.multipliedBy(String.valueOf(all.size()).length()))
            .end(QueryEnd.TIMEOUT);
    List<JsonArray> rows = new ArrayList<>();
    try (SerfClient client = agent.get()) {
      new ClusterQuery(client, all)
          .only(question, ofProduct(snapshot, key.product()))
          .decode(Queries.STATUS)
          .forEach((name, status) -> state(status, key).ifPresent(at -> rows.add(row(name, at))));
    }
    return JsonArray.of(rows);
  }

  private static JsonArray row(String name, NodeState state) {
    return JsonArray.of(
        JsonValue.of(name), JsonValue.of(state.batch()), JsonValue.of(state.position()));
  }

  private static Optional<NodeState> state(NodeStatus status, Key key) {
    return status.rollouts().stream()
        .filter(rollout -> rollout.key().product().equals(key.product()))
        // A response may not have room for all keys, and a key that was rolled back is still listed
        // briefly.
        .min(Comparator.comparing(rollout -> !rollout.key().equals(key)))
        .map(RolloutProgress::own)
        .filter(state -> !state.equals(NodeState.UNKNOWN));
  }

  /** Returns the alive nodes of a product. */
  private static Set<String> ofProduct(Snapshot snapshot, String product) {
    return new TreeSet<>(
        KnownNodes.alive(snapshot.catalog(), node -> node.products().contains(product)));
  }

  private static String drift(KeyStatus status) {
    String rejected = status.rejected().map(number -> "rejected version " + number).orElse("");
    return status.drift().isEmpty() || rejected.isEmpty()
        ? status.drift() + rejected
        : status.drift() + ", " + rejected;
  }

  /**
   * Returns the network coordinates of the live nodes as {@code [NAME, ADJUSTMENT, HEIGHT, X, Y,
   * …]}, in microseconds. {@link Coordinate#distanceTo} shows how to compute a round-trip time from
   * them.
   */
  JsonValue coordinates(Snapshot snapshot) {
    JsonValue last = coordinates;
    if (last != null && nanoTime.getAsLong() - coordinatesAt < COORDINATES_NANOS) {
      return last;
    }
    List<JsonArray> rows = new ArrayList<>();
    try (SerfClient client = agent.get()) {
      for (String name : KnownNodes.alive(snapshot.catalog(), any -> true)) {
        client.coordinate(name).ifPresent(found -> rows.add(row(name, found)));
      }
    }
    JsonArray result = JsonArray.of(rows);
    coordinates = result;
    coordinatesAt = nanoTime.getAsLong();
    return result;
  }

  private static JsonArray row(String name, Coordinate coordinate) {
    List<JsonValue> row = new ArrayList<>();
    row.add(JsonValue.of(name));
    row.add(micros(coordinate.adjustment()));
    row.add(micros(coordinate.height()));
    coordinate.vec().forEach(value -> row.add(micros(value)));
    return JsonArray.of(row);
  }

  private static JsonValue micros(double seconds) {
    return JsonValue.of(Math.round(seconds * 1e6));
  }
}
