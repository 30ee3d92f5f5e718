package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.BootId;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The states of services and checks that the previous process left in its {@link ServiceStatusFile
 * status file}. Not modified after it is read.
 *
 * @param times when each service and check entered its status, by {@link #key}
 * @param results the check results by service ID and then by check ID
 * @param addresses see {@link DefinitionResolver#addresses}
 * @param stopped when that process stopped; the epoch if it was killed
 * @param isOfEarlierBoot whether the machine has rebooted since, so that every service has
 *     restarted
 */
record SavedStates(
    Map<String, Instant> times,
    Map<String, Map<String, CheckResult>> results,
    Map<String, String> addresses,
    Instant stopped,
    boolean isOfEarlierBoot) {
  static final SavedStates NONE =
      new SavedStates(Map.of(), Map.of(), Map.of(), Instant.EPOCH, false);

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  static SavedStates read(FileStore store, Path confDir) {
    return new StateFile(store, confDir, ServiceMonitor.STATUS_FILE, LOG)
        .read(NONE, SavedStates::parse);
  }

  private static SavedStates parse(JsonValue file) {
    Map<String, Instant> times = new HashMap<>();
    Map<String, Map<String, CheckResult>> results = new HashMap<>();
    for (JsonValue service : file.required("services").asArray()) {
      addTime(times, service);
      Map<String, CheckResult> ofService =
          results.computeIfAbsent(
              normalizedId(service.required("id").asText()), id -> new HashMap<>());
      for (JsonValue check : service.required("checks").asArray()) {
        addTime(times, check);
        for (HealthStatus status : HealthStatus.values()) {
          if (status != HealthStatus.PENDING
              && status.word().equals(check.required("status").asText())) {
            ofService.put(
                check.required("id").asText(),
                CheckResult.of(status, check.required("output").asText()));
          }
        }
      }
    }
    return new SavedStates(
        times,
        results,
        Json.toMap(Json.object(file, ServiceStatusFile.HOSTS), JsonValue::asText),
        file.member(ServiceStatusFile.STOPPED)
            .map(time -> Instant.parse(time.asText()))
            .orElse(Instant.EPOCH),
        file.member(ServiceStatusFile.BOOT)
            .filter(id -> !id.asText().equals(BootId.current()))
            .isPresent());
  }

  private static void addTime(Map<String, Instant> times, JsonValue state) {
    String since = state.required("since").asText();
    if (!since.isEmpty()) { // A drained service without checks has no timestamp.
      String key = key(state.required("id").asText(), state.required("status").asText());
      times.put(key, Instant.parse(since));
    }
  }

  static String key(String id, String status) {
    return status + " " + id;
  }

  /**
   * Maps all node pseudo-services to one ID, because the file does not record the owner of a node
   * check.
   */
  private static String normalizedId(String serviceId) {
    return LocalService.isNode(serviceId) ? LocalService.NODE : serviceId;
  }

  /** Returns the results of a service's checks, or of all node checks, by check ID. */
  Map<String, CheckResult> of(String serviceId) {
    return results.getOrDefault(normalizedId(serviceId), Map.of());
  }

  /** Returns whether a check of this service or of the node failed. */
  boolean hasFailure(String serviceId) {
    return Stream.of(serviceId, LocalService.NODE)
        .flatMap(id -> of(id).values().stream())
        .anyMatch(result -> result.status() == HealthStatus.CRITICAL);
  }
}
