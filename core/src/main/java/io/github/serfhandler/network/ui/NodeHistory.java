package io.github.serfhandler.network.ui;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.UserTags;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Tracks since when each node has been in its state, for the dashboard. Not thread-safe. */
final class NodeHistory {
  /**
   * A node with the times of its last changes. Immutable.
   *
   * @param since when the node's state last changed, in milliseconds since the epoch; 0 if it has
   *     not changed since the start
   * @param downSince when the set of the node's down services last changed, in the same form as
   *     {@code since}
   * @param isMissing whether the local Serf agent has not known the node since that agent restarted
   */
  record Row(Node node, long since, long downSince, boolean isMissing) {
    boolean hasFailed() {
      return node.status() == MemberStatus.FAILED;
    }

    /** Returns the JSON for the page. */
    JsonObject json() {
      List<String> services = node.services().stream().map(ServiceRegistration::toString).toList();
      List<JsonValue> tags = new ArrayList<>();
      UserTags.of(node).forEach((key, value) -> tags.add(JsonValue.of(key + "=" + value)));
      List<String> standby =
          node.services().stream()
              .filter(ServiceRegistration::isStandby)
              .map(ServiceRegistration::toString)
              .toList();
      List<JsonValue> names = new ArrayList<>();
      for (ServiceRegistration service : node.services()) {
        for (NamedInstance one : NamedInstance.of(node.name(), service)) {
          names.add(JsonArray.ofTexts(List.of(service.toString(), one.name(), one.describe())));
        }
      }
      return JsonObject.builder()
          .put("key", node.name())
          .put("names", JsonArray.of(names))
          .put("address", node.addr() == null ? "" : Addresses.text(node.addr()))
          .put("port", node.member().port())
          .put("since", since)
          .put("state", isMissing && !hasFailed() ? "missing" : node.status().word())
          .put("invalid", !node.problems().isEmpty())
          .put("products", JsonArray.ofTexts(node.products()))
          .put("services", JsonArray.ofTexts(services))
          .put("down", JsonArray.ofTexts(down(node)))
          .put("drained", !services.isEmpty() && NamedInstance.mayBeNodeDrain(node))
          .put("standby", JsonArray.ofTexts(standby))
          .put("tags", JsonArray.of(tags))
          .build();
    }
  }

  /** How long a missing node is listed. Serf reaps a failed node after the same time. */
  private static final long MISSING_MILLIS = Duration.ofDays(1).toMillis();

  /**
   * The limit on current and missing nodes together. It is exceeded if the Serf agent itself knows
   * more nodes, or to keep {@link #MIN_MISSING} missing ones.
   */
  private static final int MAX_NODES = 10_000;

  private static final int MIN_MISSING = 1000;
  private static final int MAX_SAVED_BYTES = 64 * 1024;
  private static final int TIME_BYTES = 20;

  /** The times at which nodes failed or services went down, as saved by an earlier process. */
  private Map<String, Long> earlier = Map.of();

  private Map<String, Row> rows = Map.of();
  private boolean started;

  /** When the Serf agent last responded again after an outage. */
  private long agentReturned;

  /**
   * Returns the times at which nodes failed and services went down, for {@link #restore}. If they
   * exceed the size limit, the newest are kept.
   */
  JsonObject saved() {
    Map<String, Long> times = new HashMap<>();
    for (Row row : rows.values()) {
      if (row.hasFailed() && row.since > 0) {
        times.put(row.node.name(), row.since);
      } else if (row.downSince > 0 && !down(row.node).isEmpty()) {
        times.put(downKey(row.node), row.downSince);
      }
    }
    List<Map.Entry<String, Long>> newest = new ArrayList<>(times.entrySet());
    newest.sort(Map.Entry.comparingByValue(Comparator.reverseOrder()));
    JsonObject.Builder saved = JsonObject.builder();
    int room = MAX_SAVED_BYTES;
    for (Map.Entry<String, Long> time : newest) {
      room -= time.getKey().length() + TIME_BYTES;
      if (room < 0) {
        break;
      }
      saved.put(time.getKey(), time.getValue());
    }
    return saved.build();
  }

  /**
   * Loads the times saved by an earlier process. They apply to nodes and services whose state has
   * not changed since.
   */
  void restore(JsonValue saved) {
    earlier = Json.toMap(saved, JsonValue::asLong);
  }

  private static String downKey(Node node) {
    return node.name() + " " + down(node);
  }

  /**
   * Returns all nodes by name, in their natural order.
   *
   * @param isOtherAgent whether this is the first member list after an outage of the Serf agent.
   *     The agent may have restarted and forgotten nodes, which are then listed as missing.
   * @param now milliseconds since the epoch
   */
  Map<String, Row> update(Catalog catalog, boolean isOtherAgent, long now) {
    agentReturned = isOtherAgent ? now : agentReturned;
    Map<String, Row> next = new LinkedHashMap<>(catalog.nodes().size() * 2);
    for (Node node : catalog.nodes()) {
      Row before = rows.get(node.name());
      if (before != null && !before.isMissing && before.node.equals(node)) {
        next.put(node.name(), before);
        continue;
      }
      long since = started ? now : 0;
      long downSince = since;
      if (!started && !earlier.isEmpty()) {
        boolean hasFailed = node.status() == MemberStatus.FAILED;
        since = hasFailed ? earlier.getOrDefault(node.name(), 0L) : 0;
        downSince = earlier.getOrDefault(downKey(node), 0L);
      }
      if (before != null && !before.isMissing && before.node.status() == node.status()) {
        since = before.since;
        if (before.node.services().equals(node.services())
            || down(before.node).equals(down(node))) {
          downSince = before.downSince;
        }
      }
      next.put(node.name(), new Row(node, since, downSince, false));
    }
    int room = Math.max(MIN_MISSING, MAX_NODES - next.size());
    for (Row row : rows.values()) {
      if (next.containsKey(row.node.name()) || row.node.status() == MemberStatus.LEFT) {
        continue;
      }

      if ((row.isMissing ? now - agentReturned < MISSING_MILLIS : isOtherAgent) && room-- > 0) {
        long since = row.hasFailed() ? row.since : now;
        next.put(
            row.node.name(), row.isMissing ? row : new Row(row.node, since, row.downSince, true));
      }
    }
    started = true;
    earlier = Map.of();
    rows = next;
    return next;
  }

  /** Returns the services of a node that fail their checks or are drained. */
  static List<String> down(Node node) {
    return node.down().stream().map(ServiceRegistration::toString).distinct().sorted().toList();
  }
}
