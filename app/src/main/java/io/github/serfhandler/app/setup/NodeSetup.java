package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * The choices with which {@code init} or {@code join} set up this machine. They are saved beside
 * the keyring, and are the defaults when the command runs again. Immutable.
 *
 * @param clusterId the random number that identifies the cluster
 * @param isFounder whether {@code init} created the cluster here; this gives no special role
 * @param advertise the address for cluster traffic
 * @param name the node name; empty for the host name
 * @param zone the value of the Serf tag {@code zone}; empty for none
 * @param isEphemeral whether the machine is replaced instead of repaired
 */
public record NodeSetup(
    long clusterId,
    boolean isFounder,
    AddressChoice advertise,
    String name,
    List<String> products,
    String zone,
    boolean isEphemeral) {
  /** The name of the file. */
  public static final String FILE = "cluster.json";

  /** Reads the file; empty if it does not exist. */
  public static Optional<NodeSetup> read(Path file) throws IOException {
    if (Files.notExists(file)) {
      return Optional.empty();
    }
    try {
      JsonValue json = JsonValue.parse(Files.readAllBytes(file));
      return Optional.of(
          new NodeSetup(
              HexFormat.fromHexDigitsToLong(json.required("cluster_id").asText()),
              json.required("founder").asBoolean(),
              AddressChoice.parse(json),
              json.required("name").asText(),
              NameRules.parts(json.required("products").asText()),
              json.member("zone").map(JsonValue::asText).orElse(""),
              json.member("ephemeral").map(JsonValue::asBoolean).orElse(false)));
    } catch (JsonException | IllegalArgumentException e) {
      throw new FailedException(
          "%s is damaged: %s; delete it, and run serf-handler join with a new token"
              .formatted(file, e.getMessage()),
          e);
    }
  }

  NodeSetup with(AddressChoice choice) {
    return new NodeSetup(clusterId, isFounder, choice, name, products, zone, isEphemeral);
  }

  String json() {
    JsonObject.Builder json =
        JsonObject.builder()
            .put("cluster_id", HexFormat.of().toHexDigits(clusterId))
            .put("founder", isFounder)
            .put("name", name)
            .put("products", String.join(":", products));
    advertise.writeTo(json);
    if (!zone.isEmpty()) {
      json.put("zone", zone);
    }
    if (isEphemeral) {
      json.put("ephemeral", true);
    }
    return json.build().indented() + "\n";
  }
}
