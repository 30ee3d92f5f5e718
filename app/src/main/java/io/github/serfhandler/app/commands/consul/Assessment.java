package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Reports the features that a Consul cluster uses, and what each means for the move. */
record Assessment(ConsulAgent consul, Settings settings, Findings findings) {
  void run(CopyPlan plan) throws InterruptedException {
    services(plan);
    findings.inspect(this::sessions, "sessions");
    findings.inspect(this::catalog, "mesh", "external-services");
    findings.inspect(this::queries, "prepared-queries");
    findings.inspect(this::datacenters, "datacenters");
    findings.inspect(this::keys, "keys");
    findings.step(
        "fail-open",
        "if a service has several instances and all fail, serf-handler keeps them in rotation",
        "For Consul's behaviour, set on every node: fail_open: off");
    if ((text(consul.config(), "Version") + "+" + text(consul.config(), "VersionMetadata"))
        .contains("+ent")) {
      findings.unknown(
          "namespaces",
          "only one namespace and partition of Consul Enterprise were read",
          "Check the others yourself; serf-handler has neither.");
    }
  }

  private void services(CopyPlan plan) {
    Set<String> ids = new TreeSet<>(plan.definitions.keySet());
    ids.addAll(plan.registrations.keySet());
    ids.removeAll(plan.conditional);
    if (ids.remove("")) {
      List<String> checks = ConsulJson.column(ConsulAgent.checksOf("", consul.checks()), "CheckID");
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
        "serf-handler has no sessions or locks. Keep Consul for these programs, or move them to another backend.");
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
            .flatMap(node -> node.services().stream().map(name -> name + " on " + node.name()))
            .toList(),
        consul.seesAll(),
        "Define each on a Consul agent, with its address and a check, and deregister the external node.");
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

  private void keys() throws IOException, InterruptedException {
    Map<String, JsonValue> keys = KeyInventory.ofConsul(consul, findings);
    if (keys.isEmpty() && consul.seesAll()) {
      findings.ok("keys", "Consul has none");
      return;
    }
    findings.step(
        "keys",
        "keys are copied separately, once for the cluster",
        settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty()
            ? "After init or join, on one machine:\n$ consul kv export | serf-handler config import --wait"
            : "Import Consul's export with your signing key; see:\n$ serf-handler help config import");
  }
}
