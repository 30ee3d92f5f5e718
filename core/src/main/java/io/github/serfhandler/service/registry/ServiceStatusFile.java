package io.github.serfhandler.service.registry;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.BootId;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Generates the status file of the services. The command {@code checks} prints it, and the next
 * process reads it as its {@link SavedStates}. Stateless.
 */
final class ServiceStatusFile {
  static final String BOOT = "boot";
  static final String HOSTS = "hosts";
  static final String STOPPED = "stopped";

  private ServiceStatusFile() {}

  /**
   * Returns the content of a status file, which the command {@code checks} reads.
   *
   * @param unmasked whether to include unmasked output; only for a file that is restricted to
   *     privileged users
   */
  static String status(LocalServices services, boolean unmasked) {
    return json(services, unmasked).build().indented() + "\n";
  }

  /**
   * Returns the final content of the public status file, which includes the time at which the
   * process stops.
   */
  static String last(LocalServices services, Instant now) {
    return json(services, /* unmasked= */ false).put(STOPPED, time(now)).build().indented() + "\n";
  }

  private static JsonObject.Builder json(LocalServices services, boolean unmasked) {
    List<CheckState> checks = services.checks();
    Map<String, List<CheckState>> ofServices =
        checks.stream().collect(Collectors.groupingBy(CheckState::serviceId));
    List<String> ofOthers = services.shadowed();
    Set<String> containers = Set.copyOf(services.registrar().containerServices());
    List<JsonObject> all = new ArrayList<>();
    for (ServiceState state : services.services()) {
      LocalService service = state.service();
      String source = containers.contains(service.id()) ? "docker" : source(service, ofOthers);
      all.add(
          entry(service.toString(), service.id(), source, state.status(), state.drained())
              .put("active_standby", service.isActiveStandby())
              .put("since", time(state.since()))
              .put("reason", unmasked ? state.unmaskedReason().text() : state.reason())
              .put(
                  "checks",
                  Json.toArray(
                      ofServices.getOrDefault(service.id(), List.of()),
                      check -> json(check, unmasked)))
              .build());
    }
    checks.stream()
        .filter(check -> LocalService.isNode(check.serviceId()))
        .forEach(check -> all.add(ofNode(check, unmasked)));
    for (Map.Entry<String, String> drained : services.drainedWithoutChecks().entrySet()) {
      String name = drained.getKey();
      all.add(
          entry(name, name, "tags", HealthStatus.PASSING, /* drained= */ true)
              .put("since", "")
              .put("reason", drained.getValue())
              .put("checks", JsonArray.EMPTY)
              .build());
    }
    return JsonObject.builder()
        .put("pid", ProcessHandle.current().pid())
        .put(BOOT, BootId.current())
        .put(HOSTS, Json.toObject(DefinitionResolver.addresses(services), JsonValue::of))
        .put("problem", services.problem())
        .put("services", JsonArray.of(all));
  }

  /** Starts an entry in the list of services. */
  private static JsonObject.Builder entry(
      String service, String id, String source, HealthStatus status, boolean drained) {
    return JsonObject.builder()
        .put("service", service)
        .put("id", id)
        .put("source", source)
        .put("status", status.word())
        .put("drained", drained);
  }

  /** Returns the origin of a service: the settings, the Serf agent's tags or the API. */
  private static String source(LocalService service, List<String> ofOthers) {
    return service.configured()
        ? "settings"
        : ofOthers.contains(service.toString()) ? "tags" : "api";
  }

  /** Formats a node check as an entry in the list of services. */
  private static JsonObject ofNode(CheckState check, boolean unmasked) {
    boolean configured = check.serviceId().equals(LocalService.CONFIGURED_NODE);
    String id = configured ? LocalService.CONFIGURED_NODE : LocalService.NODE;
    String source = configured ? "settings" : "api";
    return entry("the node", id, source, check.status(), /* drained= */ false)
        .put("since", time(check.since()))
        .put("reason", check.status() == HealthStatus.PASSING ? "" : output(check, unmasked))
        .put("checks", JsonArray.of(json(check, unmasked)))
        .build();
  }

  private static JsonObject json(CheckState check, boolean unmasked) {
    JsonObject.Builder json =
        JsonObject.builder()
            .put("id", check.check().id())
            .put("kind", check.check().kind().type())
            .put("status", check.status().word())
            .put("since", time(check.since()))
            .put("output", output(check, unmasked))
            .put("problem", check.problem());
    return (check.check().acceptsAnyCertificate() ? json.put("any_certificate", true) : json)
        .build();
  }

  private static String output(CheckState check, boolean unmasked) {
    return unmasked ? check.unmaskedOutput() : check.output();
  }

  static String time(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
