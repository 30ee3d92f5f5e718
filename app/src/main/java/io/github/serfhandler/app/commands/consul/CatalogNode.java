package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.json.JsonValue;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The summary of a node in Consul's catalog. Immutable.
 *
 * @param agentStatus the status of the check {@code serfHealth}; empty for an external node
 * @param services the names of its services
 * @param mesh the names of the services that belong to the service mesh
 */
record CatalogNode(
    String name,
    String address,
    boolean isServer,
    String agentStatus,
    List<String> services,
    List<String> mesh) {
  static CatalogNode of(JsonValue node) {
    List<JsonValue> services = items(node, "Services");
    List<JsonValue> checks = items(node, "Checks");
    Map<String, String> names = new HashMap<>();
    services.forEach(one -> names.put(text(one, "ID"), text(one, "Service")));
    boolean isServer = names.remove(ConsulAgent.OWN_SERVICE) != null;
    return new CatalogNode(
        text(node, "Node"),
        text(node, "Address"),
        isServer,
        checks.stream()
            .filter(one -> text(one, "CheckID").equals("serfHealth"))
            .map(one -> text(one, "Status"))
            .findFirst()
            .orElse(""),
        List.copyOf(names.values()),
        services.stream().filter(ConsulAgent::isMesh).map(one -> text(one, "Service")).toList());
  }
}
