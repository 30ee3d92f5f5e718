package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static io.github.serfhandler.app.commands.consul.ConsulJson.texts;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The local Consul agent, and the evidence that its lists are complete. Immutable.
 *
 * <p>ACLs remove entries from a list without an error. A list is therefore complete only if ACLs
 * are disabled, or if the token has a built-in global policy and no other that could deny access.
 *
 * @param self the response of {@code /v1/agent/self}
 * @param services this node's services by ID
 * @param checks this node's checks by ID, including those that represent maintenance mode
 */
record ConsulAgent(
    ApiClient api,
    JsonObject self,
    Visibility visibility,
    Map<String, JsonValue> services,
    Map<String, JsonValue> checks) {
  /** The service that Consul registers for each server. */
  static final String OWN_SERVICE = "consul";

  static final String TOKEN_STEP =
      "Set CONSUL_HTTP_TOKEN to a token that has only the policy global-management.\nIf only the servers enable ACLs, this agent cannot verify the token; confirm it with --accept=acls.";
  private static final String MANAGEMENT_POLICY = "00000000-0000-0000-0000-000000000001";
  private static final String READ_ONLY_POLICY = "00000000-0000-0000-0000-000000000002";

  /** What the token is known to see. */
  enum Visibility {
    NO_ACLS,
    MANAGEMENT,
    /** Everything except prepared queries without a name. */
    READ_ONLY,
    PARTIAL
  }

  /**
   * Reads the agent.
   *
   * @param isTokenConfirmed whether the operator has confirmed a management token, which applies
   *     only if the agent cannot verify it
   */
  static ConsulAgent read(ApiClient api, boolean isTokenConfirmed)
      throws IOException, InterruptedException {
    JsonObject self = api.object("/v1/agent/self");
    if (ApiClient.isSerfHandler(self)) {
      throw new IOException(
          api
              + " is serf-handler itself; unless this machine has been switched, stop serf-handler, restart Consul, and start serf-handler again");
    } else if (!isSet(field(self, "DebugConfig"), "DNSDomain")) {
      throw new IOException(api + " does not show the configuration of a Consul agent");
    }
    Map<String, JsonValue> services = new TreeMap<>(api.object("/v1/agent/services").members());
    Map<String, JsonValue> checks = api.object("/v1/agent/checks").members();
    // A service that has deregistered in between would seem to have no checks.
    services.keySet().retainAll(api.object("/v1/agent/services").members().keySet());
    return new ConsulAgent(api, self, readVisibility(api, isTokenConfirmed), services, checks);
  }

  private static Visibility readVisibility(ApiClient api, boolean isTokenConfirmed)
      throws IOException, InterruptedException {
    try {
      JsonObject token = api.object("/v1/acl/token/self");
      List<String> policies = ConsulJson.column(items(token, "Policies"), "ID");
      if (policies.isEmpty()
          || isSet(token, "Roles")
          || !Set.of(MANAGEMENT_POLICY, READ_ONLY_POLICY).containsAll(policies)) {
        return Visibility.PARTIAL;
      }
      return policies.contains(MANAGEMENT_POLICY) ? Visibility.MANAGEMENT : Visibility.READ_ONLY;
    } catch (ApiClient.Rejection e) {
      boolean isDisabledHere = e.status == 401;
      if (isDisabledHere && serversHaveNoAcls(api)) {
        return Visibility.NO_ACLS;
      }
      return isDisabledHere && isTokenConfirmed ? Visibility.MANAGEMENT : Visibility.PARTIAL;
    }
  }

  /** Servers enforce their ACLs even for a client agent that has them disabled. */
  private static boolean serversHaveNoAcls(ApiClient api) throws IOException, InterruptedException {
    return api.list("/v1/agent/members", member -> field(member, "Tags")).stream()
        .filter(tags -> text(tags, "role").equals("consul"))
        .allMatch(tags -> List.of("", "0").contains(text(tags, "acls")));
  }

  boolean seesAll() {
    return visibility != Visibility.PARTIAL;
  }

  /** Returns the agent's effective configuration. */
  JsonValue config() {
    return field(self, "DebugConfig");
  }

  String domain() {
    return text(config(), "DNSDomain").replaceFirst("\\.$", "");
  }

  /** Returns {@code dns_config.a_record_limit}, or 0 if it cannot limit any response. */
  int addressLimit() {
    String limit = text(config(), "DNSARecordLimit");
    // Consul ignores a negative limit, and no response has room for 10,000 addresses.
    return limit.matches("[0-9]{1,4}") ? Integer.parseInt(limit) : 0;
  }

  /** Returns the checks of a service, or of the node for an empty ID, without maintenance mode. */
  static List<JsonValue> checksOf(String serviceId, Map<String, JsonValue> checks) {
    return checks.values().stream()
        .filter(check -> text(check, "ServiceID").equals(serviceId))
        .filter(check -> !text(check, "CheckID").equals(maintenanceId(serviceId)))
        .toList();
  }

  /** Returns the network addresses in these fields, those on loopback first. */
  List<InetSocketAddress> listeners(String... fields) {
    return Stream.of(fields)
        .flatMap(field -> addresses(field).stream())
        .flatMap(text -> Stream.ofNullable(Addresses.parseWithPort(text)))
        .sorted(Comparator.comparing(one -> !one.getAddress().isLoopbackAddress()))
        .toList();
  }

  /** Returns an address of the API beyond loopback, if it has one. */
  Optional<InetSocketAddress> remoteApi() {
    return listeners("HTTPAddrs", "HTTPSAddrs").stream()
        .filter(one -> !one.getAddress().isLoopbackAddress())
        .findFirst();
  }

  /** Returns the addresses in a field such as {@code DNSAddrs}, without their protocols. */
  List<String> addresses(String field) {
    return texts(config(), field).stream()
        .map(one -> one.replaceFirst("^\\w+://", ""))
        .distinct()
        .toList();
  }

  static String maintenanceId(String serviceId) {
    return serviceId.isEmpty() ? "_node_maintenance" : "_service_maintenance:" + serviceId;
  }

  /** Returns whether a service has an IP address that is not this machine's. */
  static boolean hasForeignAddress(JsonValue service) {
    InetAddress address = Addresses.parse(text(service, "Address"));
    return address != null && !LocalPorts.isFree(new InetSocketAddress(address, 0));
  }

  static boolean isMesh(JsonValue service) {
    return isSet(service, "Kind") || isSet(field(service, "Connect"), "Native");
  }

  /** Reads all nodes of the datacenter with one request. */
  List<CatalogNode> nodes() throws IOException, InterruptedException {
    List<CatalogNode> nodes = api.list("/v1/internal/ui/nodes?stale", CatalogNode::of);
    if (nodes.isEmpty()) {
      throw new IOException("Consul's catalog shows no nodes; check the token and the servers");
    }
    return nodes;
  }
}
