package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Compares Consul with the daemon, in both directions. This node's services and checks come from
 * the agent endpoints, which fail-open does not affect. {@link CatalogComparison} covers all nodes.
 */
record Comparison(
    ConsulAgent consul, ConsulDirectories files, ApiClient daemon, Findings findings) {
  /** The fields whose values are never printed. */
  private static final Set<String> HIDDEN =
      Set.of("Value", "Meta", "HTTP", "Header", "Body", "Args");

  void run(Settings settings) throws InterruptedException {
    findings.inspect(
        () ->
            compare(
                "services",
                withoutMarks(consul.services()),
                withoutMarks(daemon.object("/v1/agent/services").members()),
                "Service",
                "Address",
                "Port",
                "Tags",
                "Meta"),
        "services");
    findings.inspect(this::checks, "checks");
    findings.inspect(new CatalogComparison(this, settings)::run, "cluster");
    findings.inspect(
        () ->
            compare(
                "keys",
                KeyInventory.ofConsul(consul, findings),
                KeyInventory.ofDaemon(daemon),
                "Flags",
                "Value"),
        "keys");
  }

  private void checks() throws IOException, InterruptedException {
    Map<String, JsonValue> checks = daemon.object("/v1/agent/checks").members();
    compare(
        "checks",
        withCommonTypes(consul.checks()),
        withCommonTypes(checks),
        "ServiceID",
        "Type",
        "Status");
    Map<String, JsonValue> theirs = new TreeMap<>();
    Map<String, JsonValue> ours = new TreeMap<>();
    for (String id : consul.checks().keySet()) {
      JsonValue own = checks.getOrDefault(id, JsonObject.EMPTY);
      ConsulDirectories.CheckSource source = files.checks.get(id);
      if (!isSet(own, "Definition")) {
        continue; // It is missing, which is reported above, or stands for maintenance mode.
      } else if (source == null) {
        findings.unknown(
            "check-settings", "cannot find Consul's definition of " + id, CopyPlan.READ_STEP);
        continue;
      }
      theirs.put(id, CheckSettings.effective(source.json()));
      ours.put(id, CheckSettings.effective(field(own, "Definition")));
    }
    CheckSettings.excuseDefaults(theirs, ours, findings);
    compare("check-settings", theirs, ours, CheckSettings.FIELDS.toArray(String[]::new));
  }

  /** Reports the entries that only one system has, and those that differ in the named fields. */
  void compare(
      String topic, Map<String, JsonValue> theirs, Map<String, JsonValue> ours, String... names) {
    List<String> differences = new ArrayList<>();
    Set<String> ids = new TreeSet<>(theirs.keySet());
    ids.addAll(ours.keySet());
    for (String id : ids) {
      JsonValue their = theirs.get(id);
      JsonValue our = ours.get(id);
      if (their == null || our == null) {
        differences.add(id + " is only in " + (our == null ? "Consul" : "serf-handler"));
        continue;
      }
      for (String name : names) {
        if (!text(their, name).equals(text(our, name))) {
          differences.add(
              id
                  + ": "
                  + name
                  + (HIDDEN.contains(name)
                      ? " differs"
                      : " is %s in Consul, but %s in serf-handler"
                          .formatted(shown(their, name), shown(our, name))));
        }
      }
    }
    differences.forEach(one -> findings.differs(topic, one));
    if (!consul.seesAll()) {
      findings.unknown(topic, "ACLs may hide entries", ConsulAgent.TOKEN_STEP);
    } else if (differences.isEmpty()) {
      findings.ok(topic, "no difference (" + ids.size() + " compared)");
    }
  }

  private static String shown(JsonValue json, String name) {
    return isSet(json, name) ? text(json, name) : "not set";
  }

  private static Map<String, JsonValue> withoutMarks(Map<String, JsonValue> services) {
    Map<String, JsonValue> all = new HashMap<>(services);
    all.remove(ConsulAgent.OWN_SERVICE);
    all.replaceAll((id, service) -> RegistrationCopier.unmarked(service));
    return all;
  }

  /** Consul omits the type of some checks, so only the types that both sides know are compared. */
  private Map<String, JsonValue> withCommonTypes(Map<String, JsonValue> checks) {
    Map<String, JsonValue> all = new HashMap<>(checks);
    all.replaceAll((id, check) ->
        text(check, "Type").equals("run")
            ? check.asObject().with("Type", JsonValue.of("script"))
            : check);
    all.replaceAll((id, check) ->
        isSet(consul.checks().getOrDefault(id, check), "Type")
            ? check
            : check.asObject().without("Type"));
    return all;
  }
}
