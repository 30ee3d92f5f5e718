package io.github.serfhandler.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.api.Datacenter.ServiceEntry;
import io.github.serfhandler.catalog.Listing.Check;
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
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Sha256;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The services of this node and their checks as Consul's agent shows them. Maintenance is a check
 * that fails. Thread-safe.
 */
final class LocalAnswers {
  private static final int HASH_BYTES = 8;

  /** From the best to the worst. */
  private static final List<String> STATES =
      List.of(Check.PASSING, Check.WARNING, Check.CRITICAL, Check.MAINTENANCE);

  private final LocalServices services;
  private final Supplier<@Nullable Snapshot> snapshot;

  LocalAnswers(LocalServices services, Supplier<@Nullable Snapshot> snapshot) {
    this.services = services;
    this.snapshot = snapshot;
  }

  /** Returns the ID of a service from its registration, also for {@code NODE:SERVICE:PORT}. */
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
    if (newest == null) {
      return Optional.empty();
    }
    String start = id.split(":", 2)[0];
    return newest.nodes().stream()
        .filter(node -> !node.name().equals(newest.self()))
        .filter(
            node ->
                node.name().equals(start)
                    || node.services().stream()
                        .flatMap(one -> one.metadata().listing().entries().stream())
                        .anyMatch(entry -> entry.id().equals(id)))
        .map(Node::name)
        .findFirst();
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
    json.put("Service", JsonValue.of(state.service().registeredName()));
    String address = state.service().details().address();
    InetAddress literal = Addresses.parse(address);
    if (literal != null) {
      JsonValue place =
          JsonObject.builder().put("Address", address).put("Port", state.service().port()).build();
      Map<String, JsonValue> tagged = new TreeMap<>();
      Datacenter.networks(literal).forEach(network -> tagged.put(network, place));
      registered
          .member("TaggedAddresses")
          .ifPresent(sent -> tagged.putAll(sent.asObject().members()));
      json.put("TaggedAddresses", JsonObject.of(tagged));
    }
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
    services.nodeMaintenance().ifPresent(check -> all.add(check(check, null)));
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
    services.maintenance(service).ifPresent(check -> all.add(check(check, service)));
    return all;
  }

  private JsonObject check(CheckState state, @Nullable LocalService service, boolean hasSecrets) {
    JsonObject definition = ServiceJson.check(state.check(), hasSecrets);
    HealthStatus status =
        state.status() == HealthStatus.PENDING ? HealthStatus.CRITICAL : state.status();
    return check(
            new Check(
                state.check().id(),
                state.check().name(),
                state.check().kind().type(),
                status.word(),
                state.check().options().notes(),
                hasSecrets ? state.output() : state.publicOutput(),
                service == null),
            service)
        .with("Interval", definition.required("Interval"))
        .with("Timeout", definition.required("Timeout"))
        .with(
            "Definition",
            definition.without("CheckID").without("Name").without("Notes").without("Separate"));
  }

  private JsonObject check(Check check, @Nullable LocalService service) {
    Snapshot newest = snapshot.get();
    return JsonObject.builder()
        .put("Node", newest == null ? "" : newest.self())
        .put("CheckID", check.id())
        .put("Name", check.name())
        .put("Status", check.status())
        .put("Notes", check.notes())
        .put("Output", check.output())
        .put("Type", check.type())
        .put("Definition", JsonObject.EMPTY)
        .put("CreateIndex", 0)
        .put("ModifyIndex", 0)
        .put("ServiceID", service == null ? "" : service.id())
        .put("ServiceName", service == null ? "" : service.registeredName())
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
        .put(
            "AggregatedStatus",
            worst(
                checks.stream()
                    .map(
                        check ->
                            check.required("Type").asText().equals(Check.MAINTENANCE)
                                ? Check.MAINTENANCE
                                : check.required("Status").asText())))
        .put("Service", service(state))
        .put("Checks", JsonArray.of(checks))
        .build();
  }

  /** Returns the worst of some states. */
  static String worst(Stream<String> states) {
    return states.max(Comparator.comparing(STATES::indexOf)).orElse(Check.PASSING);
  }
}
