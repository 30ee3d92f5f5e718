package io.github.serfhandler.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.api.Datacenter.ServiceEntry;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.health.CheckState;
import io.github.serfhandler.health.HealthStatus;
import io.github.serfhandler.health.LocalService;
import io.github.serfhandler.health.LocalServices;
import io.github.serfhandler.health.ServiceJson;
import io.github.serfhandler.health.ServiceState;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Sha256;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The services of this node and their checks as Consul's agent shows them. Maintenance is a check
 * that fails. Thread-safe.
 */
final class LocalAnswers {
  private static final int HASH_BYTES = 8;
  private static final String MAINTENANCE = "maintenance";

  private final LocalServices services;
  private final Supplier<@Nullable Snapshot> snapshot;

  LocalAnswers(LocalServices services, Supplier<@Nullable Snapshot> snapshot) {
    this.services = services;
    this.snapshot = snapshot;
  }

  /** Returns the ID of a service from its registration, also for the one in the catalog. */
  String registeredId(String id) {
    Snapshot newest = snapshot.get();
    if (newest == null || services.service(id).isPresent()) {
      return id;
    }
    String self = newest.self();
    InetAddress own = newest.node(self).map(Node::addr).orElse(null);
    for (ServiceState state : services.services()) {
      LocalService one = state.service();
      String product = one.product().isEmpty() ? newest.defaultProduct().orElse("") : one.product();
      for (String name : List.of(one.name(), product + "-" + one.name())) {
        if (id.equals(ServiceEntry.id(self, own, name, one.port(), one.addr()))) {
          return one.id();
        }
      }
    }
    return id;
  }

  /** Returns the other node to which an ID of the catalog belongs. */
  Optional<String> otherNode(String id) {
    Snapshot newest = snapshot.get();
    return newest == null
        ? Optional.empty()
        : newest
            .node(id.split(":", 2)[0])
            .map(Node::name)
            .filter(name -> !name.equals(newest.self()));
  }

  /** Returns all services by their IDs. */
  JsonObject services() {
    Map<String, JsonObject> all = new TreeMap<>();
    services.services().forEach(state -> all.put(state.service().id(), service(state)));
    return JsonObject.of(all);
  }

  /** Returns a service with a hash that changes when its registration does. */
  JsonObject serviceWithHash(ServiceState state) {
    JsonObject service = service(state);
    String hash =
        HexFormat.of().formatHex(Sha256.of(service.compact().getBytes(UTF_8)), 0, HASH_BYTES);
    return service.with("ContentHash", JsonValue.of(hash));
  }

  private JsonObject service(ServiceState state) {
    JsonObject registered = ServiceJson.service(state.service());
    Snapshot newest = snapshot.get();
    String first = newest == null ? "" : newest.defaultProduct().orElse("");
    String product = state.service().product();
    Map<String, JsonValue> json = new TreeMap<>();
    json.put("Weights", JsonObject.builder().put("Passing", 1).put("Warning", 1).build());
    json.put("EnableTagOverride", JsonValue.of(false));
    json.putAll(registered.without("Name").members());
    json.put("Service", JsonValue.of(state.service().name()));
    json.put("Datacenter", JsonValue.of(product.isEmpty() ? first : product));
    return JsonObject.of(json);
  }

  /**
   * Returns all checks by their IDs.
   *
   * @param hasSecrets whether the client may see what the checks send
   */
  JsonObject checks(boolean hasSecrets) {
    Map<String, JsonObject> all = new TreeMap<>();
    Map<String, List<CheckState>> byService = byService();
    List<JsonObject> found = new ArrayList<>(nodeChecks(hasSecrets));
    services.services().forEach(state -> found.addAll(checks(state, byService, hasSecrets)));
    found.forEach(check -> all.put(check.required("CheckID").asText(), check));
    return JsonObject.of(all);
  }

  private List<JsonObject> nodeChecks(boolean hasSecrets) {
    List<JsonObject> all = new ArrayList<>();
    services.nodeChecks().forEach(check -> all.add(check(check, null, hasSecrets)));
    if (services.isNodeDrained()) {
      all.add(
          maintenance(
              "_node_maintenance", "Node Maintenance Mode", services.nodeReason(), "", null));
    }
    return all;
  }

  /** Returns the checks of a service, with the one that Consul's maintenance mode adds. */
  private List<JsonObject> checks(
      ServiceState state, Map<String, List<CheckState>> byService, boolean hasSecrets) {
    LocalService service = state.service();
    List<JsonObject> all = new ArrayList<>();
    for (CheckState check : byService.getOrDefault(service.id(), List.of())) {
      all.add(check(check, service, hasSecrets));
    }
    if (state.drained() && !services.isNodeDrained()) {
      all.add(
          maintenance(
              "_service_maintenance:" + service.id(),
              "Service Maintenance Mode",
              services.drainReason(service),
              state.reason(),
              service));
    }
    return all;
  }

  private JsonObject check(CheckState state, @Nullable LocalService service, boolean hasSecrets) {
    JsonObject definition = ServiceJson.check(state.check(), hasSecrets);
    return check(
            state.check().id(),
            state.check().name(),
            state.status() == HealthStatus.PENDING ? HealthStatus.CRITICAL : state.status(),
            state.check().options().notes(),
            hasSecrets ? state.output() : state.publicOutput(),
            service)
        .with("Type", JsonValue.of(state.check().kind().name().toLowerCase(Locale.ROOT)))
        .with("Interval", definition.required("Interval"))
        .with("Timeout", definition.required("Timeout"))
        .with(
            "Definition",
            definition.without("CheckID").without("Name").without("Notes").without("Separate"));
  }

  private JsonObject maintenance(
      String id, String name, String reason, String output, @Nullable LocalService service) {
    return check(id, name, HealthStatus.CRITICAL, reason, output, service)
        .with("Type", JsonValue.of(MAINTENANCE));
  }

  private JsonObject check(
      String id,
      String name,
      HealthStatus status,
      String notes,
      String output,
      @Nullable LocalService service) {
    Snapshot newest = snapshot.get();
    return JsonObject.builder()
        .put("Node", newest == null ? "" : newest.self())
        .put("CheckID", id)
        .put("Name", name)
        .put("Status", status.word())
        .put("Notes", notes)
        .put("Output", output)
        .put("ServiceID", service == null ? "" : service.id())
        .put("ServiceName", service == null ? "" : service.name())
        .put("ServiceTags", JsonArray.ofTexts(service == null ? List.of() : service.tags()))
        .build();
  }

  private Map<String, List<CheckState>> byService() {
    return services.checks().stream().collect(Collectors.groupingBy(CheckState::serviceId));
  }

  /** Returns services with their checks and those of the node, and the worst status of these. */
  List<JsonObject> health(List<ServiceState> states, boolean hasSecrets) {
    Map<String, List<CheckState>> byService = byService();
    return states.stream().map(state -> health(state, byService, hasSecrets)).toList();
  }

  private JsonObject health(
      ServiceState state, Map<String, List<CheckState>> byService, boolean hasSecrets) {
    List<JsonObject> checks = new ArrayList<>(nodeChecks(hasSecrets));
    checks.addAll(checks(state, byService, hasSecrets));
    return JsonObject.builder()
        .put("AggregatedStatus", worst(checks, "Status").word())
        .put("Service", service(state))
        .put("Checks", JsonArray.of(checks))
        .build();
  }

  /** Returns the worst status in this member of all objects. */
  static HealthStatus worst(List<JsonObject> objects, String member) {
    HealthStatus worst = HealthStatus.PASSING;
    for (JsonObject one : objects) {
      for (HealthStatus status : HealthStatus.values()) {
        if (status.word().equals(one.required(member).asText()) && status.compareTo(worst) > 0) {
          worst = status;
        }
      }
    }
    return worst;
  }
}
