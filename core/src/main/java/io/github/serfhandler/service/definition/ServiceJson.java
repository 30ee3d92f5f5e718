package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSecrets;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Probe;
import java.util.List;

/**
 * Serializes registrations in the format that {@link RegistrationBody} reads. The format is used
 * for the state file and for the {@code Definition} of a check. Consul's API responses have
 * different fields and are written by the package {@code api}. Stateless.
 */
public final class ServiceJson {
  private ServiceJson() {}

  /** Serializes a service without its checks. */
  public static JsonObject service(LocalService service) {
    ServiceDetails details = service.details();
    JsonObject.Builder json =
        JsonObject.builder()
            .put("ID", service.id())
            .put("Name", service.registeredName())
            .put("Port", service.port())
            .put("Address", service.registeredAddress())
            .put("Tags", JsonArray.ofTexts(service.tags()))
            .put("Meta", Json.toObject(service.meta(), JsonValue::of));
    if (!details.weights().equals(Weights.NONE)) {
      json.put(
          "Weights",
          JsonObject.builder()
              .put("Passing", details.weights().passing())
              .put("Warning", details.weights().warning())
              .build());
    }
    if (!details.taggedAddresses().isEmpty()) {
      json.put("TaggedAddresses", Json.toObject(details.taggedAddresses(), ServiceJson::address));
    }
    details.unused().members().forEach(json::put);
    return json.build();
  }

  /**
   * Serializes a check.
   *
   * @param hasSecrets whether the reader may see the values that {@link CheckSecrets} masks
   */
  public static JsonObject check(CheckSpec check, boolean hasSecrets) {
    CheckOptions options = check.options();
    JsonObject.Builder json =
        JsonObject.builder()
            .put("CheckID", check.id())
            .put("Name", check.name())
            .put("Notes", options.notes())
            .put("Interval", GoDuration.text(check.interval()))
            .put("Timeout", GoDuration.text(check.timeout()))
            .put("SuccessBeforePassing", check.rise())
            .put("FailuresBeforeWarning", options.warnAfter())
            .put("FailuresBeforeCritical", check.fall())
            .put("DeregisterCriticalServiceAfter", GoDuration.text(check.deregisterAfter()));
    if (check.first() != HealthStatus.PENDING) {
      json.put("Status", check.first().word());
    }
    if (options.separate()) {
      json.put("Separate", true);
    }
    Probe probe = check.probe();
    if (probe != null) {
      probe.describe(check, json, hasSecrets);
    } else if (check.kind() == CheckKind.TTL) {
      json.put("TTL", GoDuration.text(check.interval()));
    } else if (check.kind() == CheckKind.ALIAS) {
      json.put("AliasService", check.target().get(0));
    } else if (check.kind() == CheckKind.UNUSABLE) {
      json.put(RegistrationBody.UNUSABLE, check.target().get(0));
    } else {
      json.put("Args", JsonArray.ofTexts(hasSecrets ? check.target() : List.of()));
    }
    if (!options.serverName().isEmpty()) {
      json.put("TLSServerName", options.serverName());
    }
    if (options.verifiesCertificate()) {
      json.put("TLSSkipVerify", false);
    }
    options.unused().members().forEach(json::put);
    return json.build();
  }

  private static JsonObject address(TaggedAddress tagged) {
    return JsonObject.builder().put("Address", tagged.address()).put("Port", tagged.port()).build();
  }
}
