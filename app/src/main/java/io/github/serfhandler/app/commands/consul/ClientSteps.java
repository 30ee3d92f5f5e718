package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.fields;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static io.github.serfhandler.app.commands.consul.ConsulJson.texts;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.SocketTable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reports the names, addresses, permissions and settings of Consul that this machine's clients
 * would miss after the switch. It needs no Consul server, because those may already have been
 * switched.
 */
record ClientSteps(
    ConsulAgent consul, ConsulDirectories files, Settings settings, Findings findings) {
  private static final String RANDOM_TOKEN =
      "$ test -s /etc/serf-handler/api.token || od -vAn -N32 -tx1 /dev/urandom | tr -dc 0-9a-f | install -m 640 -g serf-handler /dev/stdin /etc/serf-handler/api.token\n"
          + commandToSet("api.token_file", "/etc/serf-handler/api.token");
  private static final String CONSUL_TOKEN =
      "Create a token in Consul with the policies of all clients of this machine. Save its SecretID in a file with the group serf-handler and mode 640, set api.token_file to that file, and reload.";

  void run() throws IOException, InterruptedException {
    identity();
    new Listeners(consul, settings).report(findings);
    if (consul.remoteApi().isPresent()) {
      remoteClients();
    }
    for (JsonValue service : consul.services().values()) {
      loopbackAddress(service);
    }
    permissions();
    watches();
    recursors();
    otherSettings();
  }

  private static String commandToSet(String key, String value) {
    return "$ echo '%1$s: %2$s' | install -D -m 644 /dev/stdin %3$s.d/%1$s.yml && systemctl try-reload-or-restart serf-handler"
        .formatted(key, value, NodeFiles.SETTINGS);
  }

  /** With ACLs, Consul would reject a random token, which clients send from before the switch. */
  private String tokenStep() {
    return (consul.visibility() == ConsulAgent.Visibility.NO_ACLS ? RANDOM_TOKEN : CONSUL_TOKEN)
        + "\nEvery client of this machine must then send that token, as in CONSUL_HTTP_TOKEN, except to read the catalog from api.client_networks.\nTo let local clients register and read without it, set api.local_without_token: on";
  }

  private void identity() throws InterruptedException {
    JsonValue ours;
    try {
      ours = ApiClient.ofDaemon(settings).object("/v1/agent/self");
    } catch (IOException e) {
      ours = JsonObject.EMPTY; // Before init or join, all three are steps.
    }
    requireSame("datacenter", ours, "Config.Datacenter", "--product");
    requireSame("node-name", ours, "Config.NodeName", "--name");
    requireSame("node-address", ours, "Member.Addr", "--advertise");
    List<String> meta =
        fields(field(consul.self(), "Meta")).keySet().stream()
            .filter(name -> !name.startsWith("consul-"))
            .toList();
    if (!meta.isEmpty()) {
      findings.step(
          "node-meta",
          "node_meta is not copied: " + Findings.names(meta),
          "If clients select nodes by it, add it to the tags of the Serf agent.");
    }
  }

  private void requireSame(String topic, JsonValue self, String path, String option) {
    String theirs = ConsulJson.at(consul.self(), path);
    String ours = ConsulJson.at(self, path);
    if (theirs.equalsIgnoreCase(ours)) {
      findings.ok(topic, "both use " + ours);
    } else {
      findings.required(
          topic,
          "Consul uses " + theirs + (ours.isEmpty() ? "" : ", but serf-handler uses " + ours),
          "To keep DNS records and requests valid, give init or join the option "
              + ShellWord.of(option + "=" + theirs));
    }
  }

  private void remoteClients() throws IOException {
    if (settings.value(SettingsTable.API_CLIENT_NETWORKS).isEmpty()) {
      String networks =
          Stream.concat(
                  Stream.of("127.0.0.0/8", "::1"),
                  NetworkInterfaces.local().privateNetworks().stream())
              .collect(Collectors.joining("\", \"", "[\"", "\"]"));
      findings.required(
          "client-networks",
          "containers and other machines can reach Consul's API, but serf-handler would refuse them",
          "List the networks that may read the catalog and health without a token. To register or read keys, their clients need the token.\n"
              + "This command lists this machine's private networks; remove those that you do not trust:\n"
              + commandToSet("api.client_networks", networks));
    }
    List<String> foreign = registered(ConsulAgent::hasForeignAddress);
    if (!foreign.isEmpty() && !Listeners.hasToken(settings)) {
      findings.required(
          "remote-registrations",
          "these services seem to register from containers or other machines, which needs a token: "
              + Findings.names(foreign),
          tokenStep());
    }
  }

  /** Consul returns a loopback address as it is, but serf-handler replaces it with the node's. */
  private void loopbackAddress(JsonValue service) throws IOException {
    String host = text(service, "Address");
    int port = Addresses.port(text(service, "Port"));
    String node = ConsulJson.at(consul.self(), "Member.Addr");
    if (host.isEmpty()
        || host.equals(node)
        || port == 0
        || !LocalPorts.isLoopback(InetSocketAddress.createUnresolved(host, port))) {
      return;
    }
    List<String> bound = new ArrayList<>();
    for (String protocol : List.of("tcp", "udp")) {
      SocketTable.read(SocketTable.LOCAL, protocol, port).stream()
          .filter(SocketTable.Entry::isListening)
          .forEach(socket -> bound.add(Addresses.text(socket.address())));
    }
    if (Collections.disjoint(bound, List.of(node, "::", node.contains(":") ? "::" : "0.0.0.0"))) {
      findings.step(
          !bound.isEmpty(), // A service that is stopped may listen on all addresses later.
          "loopback",
          "the service %s has the loopback address %s, but clients will get %s, where nothing listens at port %d"
              .formatted(text(service, "ID"), host, node, port),
          "Make it listen on that address too, and restrict access with a firewall. Or give its clients the loopback address directly.");
    }
  }

  /** Returns the IDs of the selected services that applications have registered. */
  private List<String> registered(Predicate<JsonValue> selection) {
    return consul.services().values().stream()
        .filter(selection)
        .map(service -> text(service, "ID"))
        .filter(files.registeredServices::contains)
        .toList();
  }

  private void permissions() {
    if (consul.visibility() == ConsulAgent.Visibility.NO_ACLS) {
      findings.ok("acls", "not in use");
    } else {
      findings.step(
          "acls",
          "tokens and policies do not move; without api.token_file, every local user can read keys and register services",
          "To restrict that, set api.token_file, and give that one token to the node's clients. Until the switch, it must also be a valid token of Consul.");
    }
    if (Listeners.hasToken(settings) && settings.value(SettingsTable.API_LOCAL_WITHOUT_TOKEN)) {
      findings.step(
          "api-token",
          "local clients need no token to read keys, or to register at this machine's addresses",
          "Give the API token to clients that write keys, or run in containers or on other machines.");
    } else if (Listeners.hasToken(settings)) {
      findings.step(
          !registered(service -> !ConsulAgent.hasForeignAddress(service)).isEmpty(),
          "api-token",
          "this machine has an API token, without which registrations, heartbeats and keys will get status 403",
          "Give it to all clients before the switch, including the local ones, or set api.local_without_token: on");
    } else {
      findings.step(
          "kv-writers",
          "Consul does not show who writes keys; without a token, writes will get status 403, except root's at api.socket",
          "Only if clients write keys on this machine:\n" + tokenStep());
    }
    if (!settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty()
        && settings.isDefault(SettingsTable.SIGNING_KEY_FILE)) {
      findings.step(
          "signatures",
          "this cluster accepts only signed values, and this machine has no signing key",
          "If clients write keys here, set config.signing_key_file.");
    }
  }

  private void watches() {
    List<JsonValue> watches =
        files.watches.isEmpty() ? items(consul.config(), "Watches") : files.watches;
    if (!watches.isEmpty()) {
      findings.required(
          "watches",
          "the watches of this agent (" + watches.size() + ") stop with Consul",
          "Run each as a service with Consul's command \"watch\", which works with serf-handler, or write a handler.");
    } else if (files.errors.isEmpty()) {
      findings.ok("watches", "this agent has none");
    } else {
      findings.unknown("watches", "not all files of Consul could be read", "");
    }
  }

  private void recursors() {
    if (!isSet(consul.config(), "DNSRecursors")) {
      findings.ok("recursors", "not in use");
      return;
    }
    findings.required(
        "recursors",
        "Consul forwards other domains to %s, but serf-handler refuses them"
            .formatted(Findings.names(texts(consul.config(), "DNSRecursors"))),
        "If clients resolve those through Consul, put a resolver at port 53, and Consul at 127.0.0.1:8600. For dnsmasq, this prints the configuration:\n"
            + "$ serf-handler dns setup dnsmasq --dns-listen=127.0.0.1:8600 --dns-domain="
            + ShellWord.of(consul.domain()));
  }

  /**
   * Lists the settings that are not carried over and differ from Consul's default. For each, the
   * table has its fields in the {@code DebugConfig} of old and new versions of Consul.
   */
  private void otherSettings() throws IOException {
    findings.ok("dns", "the domain is " + consul.domain());
    if (consul.addressLimit() > 0) {
      findings.ok("dns", "--write sets dns.a_record_limit to " + consul.addressLimit());
    }
    try (InputStream table = ClientSteps.class.getResourceAsStream("consul-settings.json")) {
      JsonValue.parse(Objects.requireNonNull(table).readAllBytes()).asArray().forEach(this::report);
    }
  }

  private void report(JsonValue setting) {
    for (String path : texts(setting, "fields")) {
      String value = ConsulJson.at(consul.config(), path);
      String usual =
          isSet(setting, "default_field")
              ? ConsulJson.at(consul.config(), text(setting, "default_field"))
              : ConsulJson.at(setting, "default");
      if (value.isEmpty() || value.equals(usual)) {
        continue;
      }
      String message =
          "Consul's %s is %s"
              .formatted(text(setting, "name"), isSet(setting, "secret") ? "set" : value);
      findings.step(
          isSet(setting, "required"), text(setting, "topic"), message, text(setting, "step"));
    }
  }
}
