package io.github.serfhandler.run;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TimeSlot;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The information about this node that the daemon provides to the {@code run} command, in the file
 * {@value #FILE}. Immutable.
 *
 * @param slots this node's time slot for each product, in millionths of a {@code spread}
 * @param rollingKeys the keys that currently have a rolling update in progress
 * @param localServices the services that this node runs, as {@code PRODUCT/SERVICE}
 */
record NodeInfo(Map<String, Long> slots, Set<String> rollingKeys, Set<String> localServices) {
  static final String FILE = "run.json";

  private static final long SLOT_SCALE = 1_000_000;

  static NodeInfo of(Snapshot snapshot, Set<String> rollingKeys) {
    Map<String, Long> slots = new TreeMap<>();
    for (String product : snapshot.subscription().products()) {
      slots.put(
          product, TimeSlot.of(Duration.ofNanos(SLOT_SCALE), snapshot, Set.of(product)).toNanos());
    }
    Set<String> localServices = new TreeSet<>();
    for (ServiceRegistration one :
        snapshot.node(snapshot.self()).map(Node::services).orElse(List.of())) {
      localServices.add(one.product() + "/" + one.service());
    }
    return new NodeInfo(slots, new TreeSet<>(rollingKeys), localServices);
  }

  /**
   * Returns this node's delay within a spread; empty if the node does not subscribe to the product.
   */
  Optional<Duration> slot(String product, Duration spread) {
    return Optional.ofNullable(slots.get(product))
        .map(part -> spread.multipliedBy(part).dividedBy(SLOT_SCALE));
  }

  String text() {
    return JsonObject.builder()
            .put("slots", Json.toObject(slots, JsonValue::of))
            .put("turns", JsonArray.ofTexts(List.copyOf(rollingKeys)))
            .put("own", JsonArray.ofTexts(List.copyOf(localServices)))
            .build()
            .indented()
        + "\n";
  }

  /** Reads the file; empty if it is missing or invalid. */
  static Optional<NodeInfo> read(FileStore store, Path confDir) {
    try {
      return store
          .read(confDir.resolve(StateFile.FOLDER).resolve(FILE), 16 << 20)
          .map(JsonValue::parse)
          .map(NodeInfo::parse);
    } catch (StoreException | JsonException e) {
      return Optional.empty();
    }
  }

  private static NodeInfo parse(JsonValue json) {
    return new NodeInfo(
        Json.toMap(json.required("slots"), JsonValue::asLong),
        Set.copyOf(Json.texts(json.required("turns"))),
        Set.copyOf(Json.texts(json.required("own"))));
  }
}
