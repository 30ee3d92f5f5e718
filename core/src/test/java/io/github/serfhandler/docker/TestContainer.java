package io.github.serfhandler.docker;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Builds the response with which an engine describes a running container. Thread-safe. */
final class TestContainer {
  final String name;
  private final Map<String, JsonValue> labels = new TreeMap<>();
  private final List<String> variables = new ArrayList<>();
  private final Map<String, JsonValue> exposed = new TreeMap<>();
  private final Map<String, JsonValue> ports = new TreeMap<>();
  private final Map<String, JsonValue> state = new TreeMap<>();
  private final Map<String, JsonValue> networks = new TreeMap<>();
  private int restarts;
  private String mode = "bridge";
  private String stopSignal = "";

  /** Creates a container with labels of the form {@code KEY=VALUE}. */
  TestContainer(String name, String... labels) {
    this.name = name;
    for (String label : labels) {
      String[] parts = label.split("=", 2);
      this.labels.put(parts[0], JsonValue.of(parts[1]));
    }
    state.put("Running", JsonValue.of(true));
  }

  @CanIgnoreReturnValue
  synchronized TestContainer variables(String... more) {
    variables.addAll(List.of(more));
    return this;
  }

  /** Exposes a port such as {@code 80/tcp}, and publishes it at bindings like {@code :::32768}. */
  @CanIgnoreReturnValue
  synchronized TestContainer port(String port, String... bindings) {
    List<JsonObject> all = new ArrayList<>();
    for (String binding : bindings) {
      int colon = binding.lastIndexOf(':');
      all.add(
          JsonObject.builder()
              .put("HostIp", binding.substring(0, colon))
              .put("HostPort", binding.substring(colon + 1))
              .build());
    }
    exposed.put(port, JsonObject.EMPTY);
    ports.put(port, all.isEmpty() ? JsonValue.parse("null") : JsonArray.of(all));
    return this;
  }

  @CanIgnoreReturnValue
  synchronized TestContainer state(String field, String json) {
    state.put(field, JsonValue.parse(json));
    return this;
  }

  @CanIgnoreReturnValue
  TestContainer health(String status) {
    return state("Health", "{\"Status\": \"" + status + "\"}");
  }

  @CanIgnoreReturnValue
  synchronized TestContainer mode(String next) {
    mode = next;
    return this;
  }

  @CanIgnoreReturnValue
  synchronized TestContainer stopSignal(String signal) {
    stopSignal = signal;
    return this;
  }

  /** Connects the container to a network, instead of the one that is named after its mode. */
  @CanIgnoreReturnValue
  synchronized TestContainer network(String id, String address) {
    networks.put(id, address(id, address));
    return this;
  }

  private static JsonValue address(String id, String address) {
    return JsonObject.builder().put("NetworkID", id).put("IPAddress", address).build();
  }

  /** Begins a new run, as a restart policy does. */
  @CanIgnoreReturnValue
  synchronized TestContainer restart() {
    restarts++;
    return state("StartedAt", "\"" + Instant.ofEpochSecond(restarts) + "\"");
  }

  synchronized String json() {
    return """
    {"Name": "/%s", "RestartCount": %d, "State": %s, "HostConfig": {"NetworkMode": "%s", "PortBindings": {"7000/tcp": []}},
     "Config": {"Image": "registry.test:5000/team/app:1", "Labels": %s, "Env": %s, "ExposedPorts": %s, "StopSignal": "%s"},
     "NetworkSettings": {"Ports": %s, "Networks": %s}}
    """
        .formatted(
            name,
            restarts,
            JsonObject.of(state).compact(),
            mode,
            JsonObject.of(labels).compact(),
            JsonArray.ofTexts(variables).compact(),
            JsonObject.of(exposed).compact(),
            stopSignal,
            JsonObject.of(ports).compact(),
            JsonObject.of(
                    networks.isEmpty()
                        ? Map.of("n", address(mode.replace(':', '-'), "192.0.2.77"))
                        : networks)
                .compact());
  }
}
