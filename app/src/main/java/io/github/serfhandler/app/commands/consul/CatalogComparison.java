package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.dns.DnsClient;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Compares what this machine's clients get from both systems: the nodes, and the health response
 * and DNS records of every service. Used once, by one thread.
 *
 * <p>An instance is identified by where clients connect, as in {@code web at 10.0.0.1:8080}.
 * serf-handler replaces a host name or a loopback address with an address that other nodes can use,
 * which is no difference.
 */
final class CatalogComparison {
  /** For a larger service, Consul's SRV response can exceed 64 KiB and be truncated. */
  private static final int MAX_SRV_RECORDS = 200;

  /** An instance; {@code host} is as registered, and {@code address} is where it leads. */
  private record Instance(String node, String host, String address, JsonObject service) {
    String endpoint() {
      return address + ":" + ConsulJson.at(service, "Port");
    }
  }

  private final Comparison comparison;
  private final ConsulAgent consul;
  private final Settings settings;
  private final Map<String, JsonValue> theirHealth = new HashMap<>();
  private final Map<String, JsonValue> ourHealth = new HashMap<>();
  private final Map<String, JsonValue> theirRecords = new HashMap<>();
  private final Map<String, JsonValue> ourRecords = new HashMap<>();

  CatalogComparison(Comparison comparison, Settings settings) {
    this.comparison = comparison;
    this.consul = comparison.consul();
    this.settings = settings;
  }

  void run() throws IOException, InterruptedException {
    List<CatalogNode> nodes = consul.nodes();
    addNodes(nodes);
    Set<String> names = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    nodes.forEach(node -> names.addAll(node.services()));
    names.addAll(comparison.daemon().object("/v1/catalog/services").members().keySet());
    names.remove(ConsulAgent.OWN_SERVICE);
    Map<String, List<Instance>> services = new TreeMap<>();
    for (String name : names) {
      String path = "/v1/health/service/" + ApiClient.encode(name) + "?stale";
      List<Instance> ours = comparison.daemon().list(path, entry -> instance(entry, List.of()));
      List<Instance> theirs = consul.api().list(path, entry -> instance(entry, ours));
      addInstances(ourHealth, name, ours);
      addInstances(theirHealth, name, theirs);
      services.put(name, theirs);
    }
    comparison.compare(
        "cluster", theirHealth, ourHealth, "Address", "Health", "Tags", "Meta", "Weights");
    comparison.findings().inspect(() -> compareDns(services), "dns");
  }

  /** A server without services need not move, and a machine may have another name. */
  private void addNodes(List<CatalogNode> nodes) throws IOException, InterruptedException {
    Map<String, String> addresses = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    comparison
        .daemon()
        .list("/v1/catalog/nodes", node -> node)
        .forEach(node -> addresses.put(text(node, "Node"), text(node, "Address")));
    for (CatalogNode node : nodes) {
      String id = "the node " + node.name();
      String ours = addresses.get(node.name());
      if (ours != null) {
        theirHealth.put(id, JsonObject.builder().put("Address", node.address()).build());
        ourHealth.put(id, JsonObject.builder().put("Address", ours).build());
      } else if (!addresses.containsValue(node.address())
          && !node.isServer()
          && node.agentStatus().equals("passing")) {
        theirHealth.put(id, JsonObject.EMPTY);
      }
    }
  }

  private static Instance instance(JsonValue entry, List<Instance> known) {
    JsonObject service = RegistrationCopier.unmarked(field(entry, "Service"));
    String node = ConsulJson.at(entry, "Node.Address");
    String host = isSet(service, "Address") ? text(service, "Address") : node;
    List<String> states = ConsulJson.column(items(entry, "Checks"), "Status");
    String health =
        Stream.of("critical", "warning").filter(states::contains).findFirst().orElse("passing");
    Optional<String> chosen =
        known.stream()
            .filter(
                one -> one.node.equals(node) && text(one.service, "ID").equals(text(service, "ID")))
            .map(Instance::address)
            .findFirst();
    return new Instance(
        node,
        host,
        resolve(host, node, chosen),
        ConsulJson.select(service, Set.of("ID", "Port", "Tags", "Meta", "Weights")::contains)
            .with("Health", JsonValue.of(health)));
  }

  /**
   * Prefers the address that the instance's node has chosen, which may be alone in knowing the
   * name.
   */
  private static String resolve(String host, String node, Optional<String> chosen) {
    try {
      List<String> all =
          Stream.of(InetAddress.getAllByName(host))
              .map(one ->
                  one.isLoopbackAddress() || one.isAnyLocalAddress() ? node : Addresses.text(one))
              .toList();
      return chosen.filter(all::contains).orElse(all.get(0));
    } catch (UnknownHostException e) {
      return chosen.orElse(host);
    }
  }

  private static void addInstances(
      Map<String, JsonValue> all, String name, List<Instance> instances) {
    instances.stream()
        .sorted(Comparator.comparing(one -> text(one.service, "ID")))
        .forEach(one -> {
          String id = name + " at " + one.endpoint();
          all.put(all.containsKey(id) ? id + " as " + text(one.service, "ID") : id, one.service);
        });
  }

  private void compareDns(Map<String, List<Instance>> services)
      throws IOException, InterruptedException {
    List<InetSocketAddress> listeners = consul.listeners("DNSAddrs");
    if (listeners.isEmpty()) {
      return;
    }
    DnsClient theirs = new DnsClient(Listeners.reachable(listeners.get(0)));
    DnsClient ours =
        new DnsClient(
            Listeners.reachable(settings.get(SettingsTable.DNS_LISTEN).orElse(theirs.server())));
    if (ours.equals(theirs)) {
      throw new IOException("serf-handler has no DNS port of its own; use --write first");
    }
    for (Map.Entry<String, List<Instance>> one : services.entrySet()) {
      // Consul serves no other names in DNS.
      if (one.getKey().matches("[\\w-]{1,63}")) {
        query(one.getKey() + ".service." + consul.domain(), one.getValue(), theirs, ours);
      }
    }
    comparison.compare("dns", theirRecords, ourRecords);
  }

  /**
   * With host names or a limit, Consul's records are a random selection. Its health response then
   * says which SRV records to expect.
   */
  private void query(String name, List<Instance> instances, DnsClient theirs, DnsClient ours)
      throws IOException, InterruptedException {
    boolean isComplete =
        consul.addressLimit() == 0
            && instances.stream().allMatch(one -> one.host.equals(one.address));
    if (isComplete && settings.value(SettingsTable.DNS_A_RECORD_LIMIT) == 0) {
      addRecords("the address %s of " + name, theirs.addresses(name), ours.addresses(name));
    }
    if (instances.size() <= MAX_SRV_RECORDS) {
      List<String> healthy =
          instances.stream()
              .filter(one -> !text(one.service, "Health").equals("critical"))
              .map(Instance::endpoint)
              .toList();
      // This node's own instances keep a loopback address.
      String own = ConsulJson.at(consul.self(), "Member.Addr") + ":";
      List<String> served =
          ours.endpoints(name).stream()
              .map(one -> isComplete ? one : one.replaceFirst("^(127\\.[\\d.]+|::1):", own))
              .toList();
      addRecords(
          "the SRV record %s of " + name, isComplete ? theirs.endpoints(name) : healthy, served);
    }
  }

  private void addRecords(String label, Collection<String> theirs, Collection<String> ours) {
    theirs.forEach(one -> theirRecords.put(label.formatted(one), JsonObject.EMPTY));
    ours.forEach(one -> ourRecords.put(label.formatted(one), JsonObject.EMPTY));
  }
}
