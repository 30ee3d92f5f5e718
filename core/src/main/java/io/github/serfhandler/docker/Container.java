package io.github.serfhandler.docker;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The parts of an inspected container that matter for its services. Of its environment variables,
 * only those that configure a service are kept. Immutable.
 *
 * @param isRunning false also while the container is paused or waiting for a restart
 * @param isRestarting whether the container has ended, and Docker will start it again
 * @param exitStatus the status with which the container has ended; 0 if it has not
 * @param restarts how often the restart policy has started the container
 * @param startedAt identifies the current run
 * @param health "starting", "healthy" or "unhealthy"; empty without a HEALTHCHECK
 * @param stopSignal the number of the signal that {@code docker stop} sends
 * @param image the name of the image without its registry, path and tag; empty for an ID
 * @param composeService {@code PROJECT/SERVICE}; empty if Compose has not created the container
 */
record Container(
    String name,
    boolean isRunning,
    boolean isRestarting,
    int exitStatus,
    long restarts,
    String startedAt,
    String health,
    int stopSignal,
    ServiceLabels services,
    TraefikLabels traefik,
    String defaultName,
    String image,
    String composeService,
    boolean isOneOff,
    NavigableSet<ContainerPort> exposed,
    ContainerNetwork network) {
  static final int SIGKILL = 9;
  static final int SIGTERM = 15;

  private static final String COMPOSE = "com.docker.compose.";

  /** The stop signals that images use, other than the default. */
  private static final Map<String, Integer> SIGNALS =
      Map.of(
          "HUP", 1, "INT", 2, "QUIT", 3, "USR1", 10, "USR2", 12, "WINCH", 28, "PWR", 30, "RTMIN+3",
          37, "RTMIN+4", 38);

  static Container parse(JsonValue json) {
    NavigableMap<String, String> labels = new TreeMap<>();
    Fields.map(json, "Config", "Labels").forEach((key, value) -> labels.put(key, value.asText()));
    NavigableMap<String, String> variables = new TreeMap<>();
    for (JsonValue variable : Fields.list(json, "Config", "Env")) {
      String[] parts = variable.asText().split("=", 2);
      variables.put(parts[0], parts.length == 2 ? parts[1] : "");
    }
    NavigableSet<ContainerPort> exposed = new TreeSet<>();
    for (String port : Fields.map(json, "Config", "ExposedPorts").keySet()) {
      ContainerPort.parse(port).ifPresent(exposed::add);
    }
    ContainerNetwork network = ContainerNetwork.parse(json);
    exposed.addAll(network.published().keySet()); // Podman may list a port only there.
    String name = json.required("Name").asText().replace("/", "");
    String service = labels.getOrDefault(COMPOSE + "service", "");
    String project = labels.getOrDefault(COMPOSE + "project", "");
    return new Container(
        name,
        Fields.isTrue(json, "State", "Running")
            && !Fields.isTrue(json, "State", "Paused")
            && !Fields.isTrue(json, "State", "Restarting"),
        Fields.isTrue(json, "State", "Restarting"),
        Fields.find(json, "State", "ExitCode").map(code -> (int) code.asLong()).orElse(0),
        Fields.find(json, "RestartCount").map(JsonValue::asLong).orElse(0L),
        Fields.text(json, "State", "StartedAt"),
        Fields.text(json, "State", "Health", "Status").replace("none", ""),
        signal(Fields.text(json, "Config", "StopSignal")),
        ServiceLabels.of(variables, labels),
        TraefikLabels.of(labels),
        // Traefik replaces the other characters in the same way.
        (service.isEmpty() || project.isEmpty() ? name : service + "-" + project)
            .replaceAll("[^A-Za-z0-9]+", "-"),
        Fields.text(json, "Config", "Image")
            .replaceAll("^(sha256:)?[0-9a-f]{12,}$|^.*/|[:@].*", ""),
        service.isEmpty() ? "" : project + "/" + service,
        Boolean.parseBoolean(labels.get(COMPOSE + "oneoff")),
        exposed,
        network);
  }

  private static int signal(String name) {
    int number = Addresses.number(name);
    return number > 0
        ? number
        : SIGNALS.getOrDefault(name.toUpperCase(Locale.ROOT).replaceFirst("^SIG", ""), SIGTERM);
  }

  /** Returns the network that the label names, without and with the prefix that Compose adds. */
  List<String> labelledNetworks() {
    String prefix = composeService.replaceFirst("/.*", "_");
    return traefik.network().map(name -> List.of(name, prefix + name)).orElse(List.of());
  }

  /**
   * Returns whether the container asks to be registered, or only lacks {@code traefik.enable}. One
   * that {@code docker compose run} has created only inherits the labels of its service.
   */
  boolean asksForRegistration() {
    return (services.hasName() || traefik.isEnabled() || traefik.unusedLabel().isPresent())
        && !services.ignoresAll()
        && !isOneOff;
  }
}
