package io.github.serfhandler.health;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.OwnFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * The status file of the services: what {@code checks} prints, and for the next process the state
 * of each one and since when it has it. Stateless.
 */
final class ServiceFiles {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  private static final String BOOT = "boot";

  private ServiceFiles() {}

  /** Returns since when services and checks had their last status, by {@link #key}. */
  static Map<String, Instant> times(FileStore store, Path confDir) {
    Map<String, Instant> times = new HashMap<>();
    return new OwnFile(store, confDir, ServiceMonitor.STATUS_FILE, LOG)
        .read(
            times,
            json -> {
              for (JsonValue service : json.required("services").asArray()) {
                addTime(times, service);
                service.required("checks").asArray().forEach(check -> addTime(times, check));
              }
              return times;
            });
  }

  /**
   * Returns the last results of checks, by the ID of their service and their own. Those of the node
   * are at {@link LocalService#NODE}.
   */
  static Map<String, Map<String, CheckResult>> results(FileStore store, Path confDir) {
    return new OwnFile(store, confDir, ServiceMonitor.STATUS_FILE, LOG)
        .read(Map.of(), ServiceFiles::results);
  }

  private static Map<String, Map<String, CheckResult>> results(JsonValue file) {
    Map<String, Map<String, CheckResult>> results = new HashMap<>();
    for (JsonValue service : file.required("services").asArray()) {
      String id = service.required("id").asText();
      for (JsonValue check : service.required("checks").asArray()) {
        HealthStatus status =
            HealthStatus.valueOf(check.required("status").asText().toUpperCase(Locale.ROOT));
        if (status != HealthStatus.PENDING) {
          results
              .computeIfAbsent(
                  LocalService.isNode(id) ? LocalService.NODE : id, first -> new HashMap<>())
              .put(
                  check.required("id").asText(),
                  CheckResult.of(status, check.required("output").asText()));
        }
      }
    }
    return results;
  }

  /** Returns whether the machine has started again since the file was written. */
  static boolean areOfEarlierBoot(FileStore store, Path confDir) {
    return new OwnFile(store, confDir, ServiceMonitor.STATUS_FILE, LOG)
        .read(
            false,
            json -> json.member(BOOT).filter(id -> !id.asText().equals(bootId())).isPresent());
  }

  /** Returns what Linux calls this start of the machine; empty if it does not tell. */
  private static String bootId() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException e) {
      return "";
    }
  }

  private static void addTime(Map<String, Instant> times, JsonValue state) {
    String since = state.required("since").asText();
    if (!since.isEmpty()) { // A drained service without checks has none.
      String key = key(state.required("id").asText(), state.required("status").asText());
      times.put(key, Instant.parse(since));
    }
  }

  static String key(String id, String status) {
    return status + " " + id;
  }

  /**
   * Returns the content of a status file, which {@code checks} reads.
   *
   * @param shown returns what it shows of the output of a check
   */
  static String status(LocalServices services, UnaryOperator<String> shown) {
    List<CheckState> checks = services.checks();
    Map<String, List<CheckState>> ofServices =
        checks.stream().collect(Collectors.groupingBy(CheckState::serviceId));
    List<String> ofOthers = services.shadowed();
    List<JsonObject> all = new ArrayList<>();
    for (ServiceState state : services.services()) {
      LocalService service = state.service();
      all.add(
          JsonObject.builder()
              .put("service", service.toString())
              .put("id", service.id())
              .put("source", source(service, ofOthers))
              .put("status", state.status().word())
              .put("drained", state.drained())
              .put("since", time(state.since()))
              .put("reason", state.drained() ? state.reason() : shown.apply(state.reason()))
              .put(
                  "checks",
                  JsonArray.of(
                      ofServices.getOrDefault(service.id(), List.of()).stream()
                          .map(check -> json(check, shown))
                          .toList()))
              .build());
    }
    checks.stream()
        .filter(check -> LocalService.isNode(check.serviceId()))
        .forEach(check -> all.add(ofNode(check, shown)));
    services
        .drainedWithoutChecks()
        .forEach(
            (name, reason) ->
                all.add(
                    JsonObject.builder()
                        .put("service", name)
                        .put("id", name)
                        .put("source", "tags")
                        .put("status", HealthStatus.PASSING.word())
                        .put("drained", true)
                        .put("since", "")
                        .put("reason", reason)
                        .put("checks", JsonArray.EMPTY)
                        .build()));
    return JsonObject.builder()
            .put("pid", ProcessHandle.current().pid())
            .put(BOOT, bootId())
            .put("problem", services.problem())
            .put("services", JsonArray.of(all))
            .build()
            .indented()
        + "\n";
  }

  /** Returns who announces a service. */
  private static String source(LocalService service, List<String> ofOthers) {
    return service.configured()
        ? "settings"
        : ofOthers.contains(service.toString()) ? "tags" : "api";
  }

  /** Returns a check of the node in the place of a service. */
  private static JsonObject ofNode(CheckState check, UnaryOperator<String> shown) {
    boolean configured = check.serviceId().equals(LocalService.CONFIGURED_NODE);
    return JsonObject.builder()
        .put("service", "the node")
        .put("id", configured ? LocalService.CONFIGURED_NODE : LocalService.NODE)
        .put("source", configured ? "settings" : "api")
        .put("status", check.status().word())
        .put("drained", false)
        .put("since", time(check.since()))
        .put("reason", check.status() == HealthStatus.PASSING ? "" : shown.apply(check.output()))
        .put("checks", JsonArray.of(json(check, shown)))
        .build();
  }

  private static JsonObject json(CheckState check, UnaryOperator<String> shown) {
    return JsonObject.builder()
        .put("id", check.check().id())
        .put("kind", check.check().kind().type())
        .put("status", check.status().word())
        .put("since", time(check.since()))
        .put("output", shown.apply(check.output()))
        .put("problem", check.problem())
        .build();
  }

  static String time(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
