package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ApiClient.encode;
import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.fields;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Copies registrations, maintenance mode and the states of TTL checks to the daemon. Used once, by
 * one thread.
 *
 * <p>Copies are registered at the TCP port, where they belong to no user, so that their
 * applications can change them. A metadata entry marks a copy. When the application registers
 * itself, the entry disappears, and later runs leave that registration alone.
 */
final class RegistrationCopier {
  private static final String MARK = "copied-from";
  private static final String MAINTENANCE_MARK = "[from-consul]";

  private final ConsulAgent consul;
  private final Findings findings;
  private final ApiClient socket;
  private final ApiClient port;
  private final AgentClient daemon;

  RegistrationCopier(ConsulAgent consul, Settings settings, Findings findings)
      throws IOException, InterruptedException {
    this.consul = consul;
    this.findings = findings;
    this.socket = ApiClient.ofDaemon(settings);
    this.port = connect(settings);
    this.daemon = new AgentClient(settings);
  }

  /** Returns a client of the daemon's TCP port, after verifying that Consul does not have it. */
  static ApiClient connect(Settings settings) throws IOException, InterruptedException {
    InetSocketAddress listen = settings.get(SettingsTable.API_LISTEN).orElseThrow();

    ApiClient client =
        new ApiClient(
            settings.text(SettingsTable.API_LISTEN),
            Listeners.reachable(listen),
            settings.get(SettingsTable.API_CERT_FILE).isEmpty()
                ? null
                : ApiClient.tls(
                    TlsFiles.forClient(List.of(), false, Optional.empty(), Optional.empty()),
                    "localhost"),
            settings
                .get(SettingsTable.API_TOKEN)
                .map(token -> Map.of(ConsulEnvironment.TOKEN_HEADER, token.reveal()))
                .orElse(Map.of()));
    if (!ApiClient.isSerfHandler(client.object("/v1/agent/self"))) {
      throw new IOException("another program listens at " + client + "; change api.listen");
    }
    return client;
  }

  static JsonObject marked(JsonObject service) {
    return service.with(
        "Meta", JsonObject.of(fields(field(service, "Meta"))).with(MARK, JsonValue.of("consul")));
  }

  /** Returns a service without the metadata entry that marks a copy. */
  static JsonObject unmarked(JsonValue service) {
    return service
        .asObject()
        .with("Meta", ConsulJson.select(field(service, "Meta"), name -> !name.equals(MARK)));
  }

  private static boolean isCopy(JsonValue service) {
    return text(field(service, "Meta"), MARK).equals("consul");
  }

  void copy(CopyPlan plan) throws IOException, InterruptedException {
    Map<String, JsonValue> services = socket.object("/v1/agent/services").members();
    Map<String, JsonValue> checks = socket.object("/v1/agent/checks").members();
    for (JsonValue service : services.values()) {
      String id = text(service, "ID");
      if (isCopy(service) && consul.seesAll() && !consul.services().containsKey(id)) {
        port.put("/v1/agent/service/deregister/" + encode(id), JsonObject.EMPTY);
        findings.changed("services", "deregister " + id + ", which Consul no longer has");
      }
    }
    Map<String, JsonValue> wanted = new TreeMap<>(plan.registrations);
    for (JsonObject body : plan.registrations.values()) {
      String id = text(body, "ID");
      if (services.values().stream().anyMatch(own -> !isCopy(own) && standsFor(own, id))) {
        findings.ok("services", id + " has its own registration with serf-handler, which stays");
        continue;
      }
      try {
        register(id, body, ConsulJson.column(ConsulAgent.checksOf(id, checks), "CheckID"));
        findings.changed("services", "register " + id);
      } catch (ApiClient.Rejection e) {
        findings.blocks(
            "services", "cannot copy " + CopyPlan.label(id) + ": " + e.getMessage(), "");
        wanted.remove(id);
      }
    }
    wanted.putAll(plan.definitions);
    wanted.put("", JsonObject.EMPTY);
    verify(wanted.keySet(), plan);
  }

  /** Returns whether a service of the daemon is Consul's service, possibly under another ID. */
  private boolean standsFor(JsonValue own, String id) {
    JsonValue theirs = consul.services().getOrDefault(id, JsonObject.EMPTY);
    return text(own, "ID").equals(id)
        || (!consul.services().containsKey(text(own, "ID"))
            && Stream.of("Service", "Address", "Port")
                .allMatch(name -> text(own, name).equals(text(theirs, name))));
  }

  /**
   * A check with an ID of its own is also registered separately, so that it survives the
   * application's next registration, as in Consul. A new check always arrives with its service,
   * which is therefore never unchecked.
   */
  private void register(String id, JsonObject body, List<String> existing)
      throws IOException, InterruptedException {
    List<JsonValue> checks = items(body, "Checks");
    List<JsonValue> separate =
        checks.stream()
            .filter(
                one -> !text(one, "CheckID").matches(Pattern.quote("service:" + id) + "(:\\d+)?"))
            .toList();
    boolean hasSameIds = ConsulJson.column(checks, "CheckID").equals(existing);
    List<JsonValue> nested =
        checks.stream().filter(one -> !hasSameIds || !separate.contains(one)).toList();
    port.put(
        "/v1/agent/service/register" + (hasSameIds ? "" : "?replace-existing-checks=true"),
        body.with("Checks", JsonArray.of(nested)));
    for (JsonValue check : separate) {
      port.put("/v1/agent/check/register", check.asObject().with("ServiceID", JsonValue.of(id)));
    }
  }

  /** Confirms that the daemon has each service with its checks, and copies their states. */
  private void verify(Set<String> ids, CopyPlan plan) throws IOException, InterruptedException {
    Map<String, JsonValue> services = socket.object("/v1/agent/services").members();
    Map<String, JsonValue> checks = socket.object("/v1/agent/checks").members();
    for (String id : ids) {
      JsonValue own =
          id.isEmpty()
              ? JsonObject.EMPTY
              : services.getOrDefault(
                  id,
                  services.values().stream()
                      .filter(one -> standsFor(one, id))
                      .findFirst()
                      .orElse(null));
      if (own == null) {
        findings.blocks(
            "services",
            "serf-handler does not have " + CopyPlan.label(id),
            "If another ID has the same name and port, give the two different tags.");
        continue;
      }
      List<JsonValue> theirs = ConsulAgent.checksOf(id, consul.checks());
      int count = ConsulAgent.checksOf(text(own, "ID"), checks).size();
      if (count < theirs.size()) {
        findings.blocks(
            "services",
            "%s has fewer checks in serf-handler (%d) than in Consul (%d)"
                .formatted(id.isEmpty() ? "this node" : id, count, theirs.size()),
            "Add the missing checks, or remove your own definition or registration.");
      }
      copyMaintenance(id, own, checks);
      // An application that has registered here itself may have stopped reporting to Consul.
      boolean hasMoved = plan.registrations.containsKey(id) && !isCopy(own);
      theirs.stream()
          .filter(check -> !hasMoved || !text(check, "Status").equals("critical"))
          .forEach(check ->
              copyTtl(check, checks.getOrDefault(text(check, "CheckID"), JsonObject.EMPTY)));
    }
  }

  private void copyTtl(JsonValue theirs, JsonValue ours) {
    String id = text(theirs, "CheckID");
    if (!text(ours, "Type").equals("ttl")) {
      return;
    }
    if (daemon.suspendTtl(id, text(theirs, "Status"))) {
      findings.step(
          "ttl-checks",
          "until the switch, the heartbeats of %s go to Consul, where it is %s"
              .formatted(id, text(theirs, "Status")),
          "Repeat --write just before the switch. The copied status lasts a day, or until the daemon restarts or its API settings change.");
    } else {
      findings.blocks(
          "ttl-checks",
          "the daemon did not accept the status of " + id,
          "Restart serf-handler, and repeat --write.");
    }
  }

  private void copyMaintenance(String id, JsonValue own, Map<String, JsonValue> checks)
      throws IOException, InterruptedException {
    JsonValue theirs = consul.checks().get(ConsulAgent.maintenanceId(id));
    JsonValue ours = checks.get(ConsulAgent.maintenanceId(text(own, "ID")));
    String path =
        id.isEmpty()
            ? "/v1/agent/maintenance"
            : "/v1/agent/service/maintenance/" + encode(text(own, "ID"));
    String subject = id.isEmpty() ? "this node" : id;
    if (theirs != null && ours == null) {
      String reason = SafeText.shorten(MAINTENANCE_MARK + " " + text(theirs, "Notes"), 150);
      (isCopy(own) ? port : socket)
          .put(path + "?enable=true&reason=" + encode(reason), JsonObject.EMPTY);
      findings.changed("maintenance", "enable maintenance mode for " + subject);
    } else if (theirs == null
        && ours != null
        && consul.seesAll()
        && text(ours, "Notes").startsWith(MAINTENANCE_MARK)) {
      socket.put(path + "?enable=false", JsonObject.EMPTY);
      findings.changed("maintenance", "disable maintenance mode for " + subject);
    }
  }
}
