package io.github.serfhandler.health;

import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.util.List;
import java.util.Map;

/**
 * Services and checks as clients of Consul write them, so that they can compare what comes back
 * with what they have sent. {@link RegistrationBody} reads the same. Stateless.
 */
public final class ServiceJson {
  private static final String HIDDEN = "***";

  private ServiceJson() {}

  /** Returns a service without its checks. */
  public static JsonObject service(LocalService service) {
    ServiceDetails details = service.details();
    String own = service.addr() == null ? "" : Addresses.text(service.addr());
    JsonObject.Builder meta = JsonObject.builder();
    service.meta().forEach(meta::put);
    JsonObject.Builder json =
        JsonObject.builder()
            .put("ID", service.id())
            .put("Name", service.registeredName())
            .put("Port", service.port())
            .put("Address", details.address().isEmpty() ? own : details.address())
            .put("Tags", JsonArray.ofTexts(service.tags()))
            .put("Meta", meta.build());
    if (!details.weights().equals(Weights.NONE)) {
      json.put(
          "Weights",
          JsonObject.builder()
              .put("Passing", details.weights().passing())
              .put("Warning", details.weights().warning())
              .build());
    }
    JsonObject.Builder addresses = JsonObject.builder();
    details
        .taggedAddresses()
        .forEach(
            (network, place) ->
                addresses.put(
                    network,
                    JsonObject.builder()
                        .put("Address", place.address())
                        .put("Port", place.port())
                        .build()));
    if (!details.taggedAddresses().isEmpty()) {
      json.put("TaggedAddresses", addresses.build());
    }
    details.unused().members().forEach(json::put);
    return json.build();
  }

  /**
   * Returns a check.
   *
   * @param hasSecrets whether the reader may see what {@link CheckSecrets} hides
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
    switch (check.kind()) {
      case TTL -> json.put("TTL", GoDuration.text(check.interval()));
      case HTTP -> {
        String url = check.target().get(0);
        json.put("HTTP", hasSecrets ? url : CheckSecrets.withoutSecrets(url));
        putRequest(json, options.request(), hasSecrets);
      }
      case TCP -> json.put("TCP", check.target().get(0));
      case GRPC -> json.put("GRPC", check.target().get(0)).put("GRPCUseTLS", options.tls());
      case ALIAS -> json.put("AliasService", check.target().get(0));
      case RUN -> json.put("Args", JsonArray.ofTexts(hasSecrets ? check.target() : List.of()));
    }
    if (!options.serverName().isEmpty()) {
      json.put("TLSServerName", options.serverName());
    }
    options.unused().members().forEach(json::put);
    return json.build();
  }

  private static void putRequest(
      JsonObject.Builder json, CheckOptions.Request request, boolean hasSecrets) {
    if (!request.method().equals(CheckOptions.Request.GET.method())) {
      json.put("Method", request.method());
    }
    if (!request.header().isEmpty()) {
      JsonObject.Builder header = JsonObject.builder();
      for (Map.Entry<String, List<String>> one : request.header().entrySet()) {
        header.put(one.getKey(), JsonArray.ofTexts(hasSecrets ? one.getValue() : List.of(HIDDEN)));
      }
      json.put("Header", header.build());
    }
    if (!request.hasRedirects()) {
      json.put("DisableRedirects", true);
    }
    if (!request.body().isEmpty()) {
      json.put("Body", hasSecrets ? JsonValue.of(request.body()) : JsonValue.of(HIDDEN));
    }
  }
}
