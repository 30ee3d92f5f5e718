package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.network.api.ResponseWriter.ShownCheck;
import io.github.serfhandler.network.api.ResponseWriter.ShownService;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.ServiceDetails;
import io.github.serfhandler.service.definition.ServiceJson;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Formats this node's services and checks as Consul's agent API returns them. Maintenance mode
 * appears as a failing check. Thread-safe.
 *
 * <p>{@link ResponseWriter} writes them as it does for the catalog. This class adds the data that
 * only the local node has, and sorts the JSON fields, because the hash of a service depends on
 * their order.
 */
record LocalResponses(LocalServices services, Supplier<@Nullable Snapshot> snapshot) {
  private static final int HASH_BYTES = 8;

  /** The check states, from best to worst. */
  private static final List<String> STATES =
      List.of(Check.PASSING, Check.WARNING, Check.CRITICAL, Check.MAINTENANCE);

  /** A service of this node. Immutable. */
  record Own(ShownService service, String datacenter) {
    JsonObject json() {
      return toSortedJson(out -> ResponseWriter.service(out, service))
          .without("Proxy")
          .without("Connect")
          .without("CreateIndex")
          .without("ModifyIndex")
          .with("Datacenter", JsonValue.of(datacenter));
    }
  }

  /**
   * A check of this node. Immutable.
   *
   * @param definition the check as it was registered; null for the check that represents
   *     maintenance mode
   */
  private record OwnCheck(ShownCheck shown, @Nullable JsonObject definition) {
    JsonObject json() {
      JsonObject json = toSortedJson(out -> ResponseWriter.check(out, shown));
      return definition == null
          ? json
          : json.with("Interval", definition.required("Interval"))
              .with("Timeout", definition.required("Timeout"))
              .with(
                  "Definition",
                  definition
                      .without("CheckID")
                      .without("Name")
                      .without("Notes")
                      .without("Separate"));
    }

    String state() {
      Check check = shown.check();
      return check.type().equals(Check.MAINTENANCE) ? Check.MAINTENANCE : check.status();
    }
  }

  /**
   * Maps an ID of the generated form {@code NODE:SERVICE:PORT} to the ID under which the service is
   * registered locally. Other IDs are returned unchanged.
   */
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
        if (id.equals(SharedInstance.generatedId(self, own, name, one.port(), one.addr()))) {
          return one.id();
        }
      }
    }
    return id;
  }

  /** Returns the name of the other node that owns a catalog service ID, if there is one. */
  Optional<String> otherNode(String id) {
    Snapshot newest = snapshot.get();
    if (newest == null) {
      return Optional.empty();
    }
    String start = id.split(":", 2)[0];
    return newest.nodes().stream()
        .filter(node -> !node.name().equals(newest.self()))
        .filter(node ->
            node.name().equals(start)
                || node.services().stream()
                    .flatMap(one -> one.metadata().listing().entries().stream())
                    .anyMatch(entry -> entry.id().equals(id)))
        .map(Node::name)
        .findFirst();
  }

  /** Returns the services that a filter selects, by their IDs. */
  JsonObject services(Predicate<Own> filter) {
    Map<String, JsonObject> all = new TreeMap<>();
    services.services().stream()
        .map(this::service)
        .filter(filter)
        .forEach(one -> all.put(one.service().id(), one.json()));
    return JsonObject.of(all);
  }

  /** Returns a service with a hash that changes when its registration does. */
  JsonObject serviceWithHash(ServiceState state) {
    JsonObject service = service(state).json();
    String hash =
        HexFormat.of().formatHex(Sha256.of(service.compact().getBytes(UTF_8)), 0, HASH_BYTES);
    return service.with("ContentHash", JsonValue.of(hash));
  }

  private static JsonObject toSortedJson(Consumer<Utf8Buffer> writer) {
    return JsonValue.parse(ResponseWriter.bytes(writer)).asObject().sorted();
  }

  private Own service(ServiceState state) {
    LocalService service = state.service();
    ServiceDetails details = service.details();
    Map<String, TaggedAddress> tagged = new TreeMap<>(details.taggedAddresses());
    InetAddress literal = Addresses.parse(details.address());
    if (literal != null) {
      TaggedAddress own = new TaggedAddress(details.address(), service.port());
      Datacenter.networks(literal).forEach(network -> tagged.putIfAbsent(network, own));
    }
    Snapshot newest = snapshot.get();
    String first = newest == null ? "" : newest.defaultProduct().orElse("");
    return new Own(
        new ShownService(
            service.id(),
            service.registeredName(),
            service.tags(),
            service.registeredAddress(),
            service.port(),
            service.meta(),
            tagged,
            details.weights().equals(Weights.NONE) ? new Weights(1, 1) : details.weights(),
            details.unused()),
        service.product().isEmpty() ? first : service.product());
  }

  /**
   * Returns the checks that a filter selects, by ID. If two checks have the same ID, the newer one
   * takes precedence.
   *
   * @param hasSecrets whether the client may see the data that the checks send, which may be secret
   */
  JsonObject checks(Predicate<ShownCheck> filter, boolean hasSecrets) {
    Map<String, List<CheckState>> byService = byService();
    List<OwnCheck> found = nodeChecks(hasSecrets);
    services.services().forEach(state -> found.addAll(checks(state, byService, hasSecrets)));
    Map<String, JsonObject> all = new TreeMap<>();
    for (OwnCheck one : found) {
      all.compute(
          one.shown().check().id(), (id, old) -> filter.test(one.shown()) ? one.json() : null);
    }
    return JsonObject.of(all);
  }

  private List<OwnCheck> nodeChecks(boolean hasSecrets) {
    return checks(services.nodeChecks(), services.drainer().nodeMaintenance(), null, hasSecrets);
  }

  /** Returns the checks of a service, with the one that Consul's maintenance mode adds. */
  private List<OwnCheck> checks(
      ServiceState state, Map<String, List<CheckState>> byService, boolean hasSecrets) {
    LocalService service = state.service();
    List<CheckState> own = byService.getOrDefault(service.id(), List.of());
    return checks(own, services.drainer().maintenance(service), service, hasSecrets);
  }

  private List<OwnCheck> checks(
      List<CheckState> states,
      Optional<Check> maintenance,
      @Nullable LocalService service,
      boolean hasSecrets) {
    List<OwnCheck> all = new ArrayList<>();
    for (CheckState state : states) {
      String output = hasSecrets ? state.unmaskedOutput() : state.output();
      ShownCheck shown = shown(state.listed(state.check().options().notes(), output), service);
      all.add(new OwnCheck(shown, ServiceJson.check(state.check(), hasSecrets)));
    }
    maintenance.ifPresent(check -> all.add(new OwnCheck(shown(check, service), null)));
    return all;
  }

  private ShownCheck shown(Check check, @Nullable LocalService service) {
    Snapshot newest = snapshot.get();
    String node = newest == null ? "" : newest.self();
    return service == null
        ? new ShownCheck(node, check, "", "", List.of())
        : new ShownCheck(node, check, service.id(), service.registeredName(), service.tags());
  }

  private Map<String, List<CheckState>> byService() {
    return services.checks().stream().collect(Collectors.groupingBy(CheckState::serviceId));
  }

  /**
   * Returns each service with its own checks, the node's checks, and the worst status among them.
   */
  List<JsonObject> health(List<ServiceState> states, boolean hasSecrets) {
    Map<String, List<CheckState>> byService = byService();
    return states.stream().map(state -> health(state, byService, hasSecrets)).toList();
  }

  private JsonObject health(
      ServiceState state, Map<String, List<CheckState>> byService, boolean hasSecrets) {
    List<OwnCheck> checks = nodeChecks(hasSecrets);
    checks.addAll(checks(state, byService, hasSecrets));
    return JsonObject.builder()
        .put("AggregatedStatus", worst(checks.stream().map(OwnCheck::state)))
        .put("Service", service(state).json())
        .put("Checks", Json.toArray(checks, OwnCheck::json))
        .build();
  }

  /** Returns the worst of the given states; passing if there are none. */
  static String worst(Stream<String> states) {
    return states.max(Comparator.comparingInt(STATES::indexOf)).orElse(Check.PASSING);
  }
}
