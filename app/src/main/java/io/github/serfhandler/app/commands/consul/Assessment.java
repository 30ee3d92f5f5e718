package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.fields;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static io.github.serfhandler.app.commands.consul.ConsulJson.texts;

import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Reports the features that a Consul cluster uses, and what each means for the move. */
record Assessment(
    ConsulAgent consul, ConsulDirectories files, Settings settings, Findings findings) {
  void run(CopyPlan plan) throws InterruptedException {
    services(plan);
    findings.inspect(this::sessions, "sessions");
    findings.inspect(this::catalog, "mesh", "external-services");
    findings.inspect(this::queries, "prepared-queries");
    findings.inspect(this::datacenters, "datacenters");
    acls();
    watches();
    dns();
    keys();
    clientSettings();
    findings.step(
        "fail-open",
        "if all instances of a service fail, serf-handler keeps them in rotation",
        "For Consul's behaviour, set on every node: fail_open: off");
    if ((text(consul.config(), "Version") + "+" + text(consul.config(), "VersionMetadata"))
        .contains("+ent")) {
      findings.unknown(
          "namespaces",
          "only one namespace and partition of Consul Enterprise were read",
          "Check the others yourself; serf-handler has neither.");
    }
  }

  /** Reports the names, addresses and permissions that clients will miss after the switch. */
  void clientSettings() throws InterruptedException {
    identity();
    listeners();
    if (!settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty()
        && settings.origin(SettingsTable.SIGNING_KEY_FILE).source() == Origin.Source.DEFAULT) {
      findings.step(
          "signatures",
          "this cluster accepts only signed values, and this machine has no signing key",
          "If clients write keys here, set config.signing_key_file. Import with --signing-key=FILE.");
    }
  }

  private void services(CopyPlan plan) {
    Set<String> ids = new TreeSet<>(plan.definitions.keySet());
    ids.addAll(plan.registrations.keySet());
    ids.removeAll(plan.conditional);
    if (ids.remove("")) {
      List<String> checks =
          ConsulAgent.checksOf("", consul.checks()).stream()
              .map(one -> text(one, "CheckID"))
              .toList();
      findings.ok(
          "node-checks",
          "these checks move, and apply to all services of this node: " + Findings.names(checks));
    }
    if (!ids.isEmpty()) {
      findings.ok("services", "these services move with their checks: " + Findings.names(ids));
    }
    if (Stream.of("EnableLocalScriptChecks", "EnableRemoteScriptChecks")
        .noneMatch(name -> isSet(consul.config(), name))) {
      findings.ok("script-checks", "they are disabled on this agent");
    }
  }

  /** Reports a feature that blocks the move if anything uses it. */
  private void requireUnused(String topic, List<String> users, boolean isComplete, String step) {
    if (!users.isEmpty()) {
      findings.blocks(topic, "in use: " + Findings.names(new TreeSet<>(users)), step);
    } else if (isComplete) {
      findings.ok(topic, "not in use");
    } else {
      findings.unknown(
          topic, "nothing was found, but ACLs may hide entries", ConsulAgent.TOKEN_STEP);
    }
  }

  private void sessions() throws IOException, InterruptedException {
    requireUnused(
        "sessions",
        consul
            .api()
            .list(
                "/v1/session/list?stale",
                one -> SafeText.quote(text(one, "Name")) + " on " + text(one, "Node")),
        consul.seesAll(),
        "serf-handler has no sessions or locks. Keep Consul for these programs, or move them to etcd.");
    findings.step(
        "locks",
        "a program that holds a lock only briefly may have no session now",
        "Search your scheduled jobs for consul lock, which will fail.");
  }

  private void catalog() throws IOException, InterruptedException {
    List<CatalogNode> nodes = consul.nodes();
    requireUnused(
        "mesh",
        nodes.stream().flatMap(node -> node.mesh().stream()).toList(),
        consul.seesAll(),
        "serf-handler has no service mesh. Connect these services directly, or keep Consul.");
    requireUnused(
        "external-services",
        nodes.stream()
            .filter(node -> node.agentStatus().isEmpty())
            .flatMap(
                node -> node.health().keySet().stream().map(name -> name + " on " + node.name()))
            .toList(),
        consul.seesAll(),
        "Define each on a Consul agent, with its IP address and a check, and deregister the external node.");
  }

  private void queries() throws IOException, InterruptedException {
    // The ID of a query permits its execution, so it is not printed.
    requireUnused(
        "prepared-queries",
        consul
            .api()
            .list(
                "/v1/query?stale",
                one -> isSet(one, "Name") ? text(one, "Name") : "a query without a name"),
        consul.seesAll() && consul.visibility() != ConsulAgent.Visibility.READ_ONLY,
        "Make their clients look up TAG.NAME.service.%s, and delete the queries."
            .formatted(consul.domain()));
  }

  private void datacenters() throws IOException, InterruptedException {
    List<String> others = new ArrayList<>(consul.api().strings("/v1/catalog/datacenters"));
    others.remove(text(consul.config(), "Datacenter"));
    String step =
        "serf-handler has no federation. Join all sites into one cluster, with a product for each datacenter.";
    if (others.isEmpty()) {
      findings.ok("datacenters", "there is only one");
    } else {
      findings.blocks("datacenters", "Consul is federated with " + Findings.names(others), step);
    }
    if (isSet(consul.config(), "PeeringEnabled")) {
      findings.inspect(
          () ->
              requireUnused(
                  "peering",
                  consul.api().list("/v1/peerings", one -> text(one, "Name")),
                  consul.seesAll(),
                  step),
          "peering");
    }
  }

  private void identity() throws InterruptedException {
    JsonValue ours;
    try {
      ours = field(ApiClient.ofDaemon(settings).object("/v1/agent/self"), "Config");
    } catch (IOException e) {
      ours = JsonObject.EMPTY; // Before init or join, both names are steps.
    }
    name("datacenter", text(consul.config(), "Datacenter"), text(ours, "Datacenter"), "--product");
    name("node-name", text(consul.config(), "NodeName"), text(ours, "NodeName"), "--name");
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

  private void name(String topic, String theirs, String ours, String option) {
    if (theirs.equalsIgnoreCase(ours)) {
      findings.ok(topic, "both use " + ours);
    } else {
      findings.step(
          topic,
          "Consul uses " + theirs + (ours.isEmpty() ? "" : ", but serf-handler uses " + ours),
          "To keep DNS names and requests valid, run init or join with %s=%s"
              .formatted(option, theirs));
    }
  }

  private void acls() {
    if (consul.visibility() == ConsulAgent.Visibility.NO_ACLS) {
      findings.ok("acls", "not in use");
    } else {
      findings.step(
          "acls",
          "tokens and policies do not move, so every local user can read keys and register services",
          "To restrict that, set api.token_file, and give that one token to the node's clients.");
    }
  }

  private void watches() {
    List<JsonValue> watches =
        files.watches.isEmpty() ? items(consul.config(), "Watches") : files.watches;
    if (!watches.isEmpty()) {
      findings.step(
          "watches",
          "the watches of this agent (" + watches.size() + ") stop with Consul",
          "Run each as a service with consul watch, which works with serf-handler, or write a handler.");
    } else if (files.errors.isEmpty()) {
      findings.ok("watches", "this agent has none");
    } else {
      findings.unknown("watches", "not all files of Consul could be read", "");
    }
  }

  private void dns() {
    findings.ok("dns", "the domain is " + consul.domain());
    if (!isSet(consul.config(), "DNSRecursors")) {
      findings.ok("recursors", "not in use");
    }
    setting(
        "recursors",
        "DNSRecursors",
        "recursors",
        "serf-handler resolves no external names. Let a local resolver forward the domain: serf-handler dns setup");
    setting(
        "dns",
        "DNSAltDomain",
        "alt_domain",
        "serf-handler serves one domain. Change the clients that use this one.");
    setting("dns", "DNSServiceTTL", "service_ttl", "Set dns.ttl, which applies to all services.");
    setting("dns", "DNSNodeTTL", "node_ttl", "Set dns.node_ttl.");
    setting(
        "dns",
        "DNSOnlyPassing",
        "only_passing",
        "Instances with a warning stay in DNS. Make their checks fail instead.");
    if (consul.addressLimit() > 0) {
      findings.ok("dns", "--write sets dns.a_record_limit to " + consul.addressLimit());
    }
  }

  private void setting(String topic, String field, String name, String step) {
    if (isSet(consul.config(), field)) {
      findings.step(topic, "Consul's %s is %s".formatted(name, text(consul.config(), field)), step);
    }
  }

  private void listeners() {
    listener(
        "HTTPAddrs",
        "HTTP",
        "127.0.0.1:8500",
        "At the switch, set api.listen or api.socket accordingly. Beyond loopback, all clients need the token in api.token_file.");
    listener(
        "HTTPSAddrs",
        "HTTPS",
        "",
        "Set api.cert_file and api.key_file. The API then has no HTTP port, and verifies no client certificates.");
    listener(
        "DNSAddrs",
        "DNS",
        "127.0.0.1:8600",
        "At the switch, set dns.listen accordingly, and dns.bridge for containers.");
  }

  private void listener(String field, String protocol, String usual, String step) {
    List<String> addresses =
        texts(consul.config(), field).stream()
            .map(one -> one.replaceFirst("^(tcp|udp)://", ""))
            .distinct()
            .toList();
    if (!addresses.stream().allMatch(usual::equals)) {
      findings.step(
          "addresses",
          "Consul serves %s at %s (client_addr, addresses, ports)"
              .formatted(protocol, Findings.names(addresses)),
          step);
    }
  }

  private void keys() {
    findings.step(
        "keys",
        "keys are copied separately, once for the cluster",
        "consul kv export | serf-handler config import --wait");
    findings.step(
        "kv-writers",
        "Consul does not show who writes keys; without a token, consul kv put will get status 403",
        """
        On each machine that writes keys, run:
          install -m 640 -g serf-handler /dev/null /etc/serf-handler/api.token
          openssl rand -hex 32 >/etc/serf-handler/api.token
        Set api.token_file to that file and reload. All its clients then need the token in CONSUL_HTTP_TOKEN.
        Root can instead write without a token: curl --unix-socket /run/serf-handler/api.sock -X PUT localhost/v1/kv/KEY -d VALUE
        """);
  }
}
