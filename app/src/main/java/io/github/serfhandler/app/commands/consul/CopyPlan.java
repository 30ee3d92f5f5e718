package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides which of this node's services and checks can be copied. Unchanged after construction.
 *
 * <p>The running agent says what exists, and its directories define the checks. A service is copied
 * with all its checks or not at all. For example, a service with an HTTP check and a Docker check
 * blocks the move, because it would stay in rotation while the Docker check fails.
 */
final class CopyPlan {
  private static final Set<String> SERVICE_FIELDS =
      Set.of(
          "ID",
          "Address",
          "Port",
          "Ports",
          "Tags",
          "Meta",
          "Weights",
          "EnableTagOverride",
          "SocketPath",
          "Locality");
  private static final Set<String> OMITTED_CHECK_FIELDS =
      Set.of(
          "token", "id", "checkid", "name", "serviceid", "namespace", "partition", "outputmaxsize");
  static final String READ_STEP =
      "Run this command as root, with the option --consul-config for each -config-dir and -config-file of Consul. If it has none, name an empty directory.";

  /** The contents of definition files, by service ID. The empty ID has the node checks. */
  final Map<String, JsonObject> definitions = new TreeMap<>();

  /** The bodies of registration requests, by service ID. */
  final Map<String, JsonObject> registrations = new TreeMap<>();

  /** The IDs of the registrations that the daemon may reject until the operator takes a step. */
  final Set<String> conditional = new TreeSet<>();

  private final ConsulAgent consul;
  private final ConsulDirectories files;
  private final Findings findings;

  CopyPlan(ConsulAgent consul, ConsulDirectories files, Findings findings) {
    this.consul = consul;
    this.files = files;
    this.findings = findings;
    files.errors.forEach(
        error -> findings.unknown("files", error, error.contains(": line ") ? "" : READ_STEP));
    consul.services().forEach(this::add);
    if (!ConsulAgent.checksOf("", consul.checks()).isEmpty()) {
      add("", JsonObject.EMPTY);
    }
    if (isSet(consul.config(), "ServerMode")) {
      consul.remoteApi().ifPresent(this::defineApi);
    }
    Set<String> unloaded = new TreeSet<>(files.definedServices);
    unloaded.removeAll(consul.services().keySet());
    if (!consul.seesAll()) {
      findings.unknown(
          "services", "ACLs may hide services and checks of this node", ConsulAgent.TOKEN_STEP);
    } else if (!unloaded.isEmpty()) {
      findings.step(
          "services",
          "Consul has not loaded these definitions, so they are not copied: "
              + Findings.names(unloaded),
          "If you need them, run:\n$ consul reload");
    }
  }

  static String label(String id) {
    return id.isEmpty() ? "the node checks" : "the service " + id;
  }

  private void add(String id, JsonValue service) {
    boolean isDefinition =
        id.isEmpty()
            || (files.definedServices.contains(id) && !files.registeredServices.contains(id));
    String prefix = "cannot copy " + label(id) + ": ";
    try {
      if (ConsulAgent.isMesh(service)) {
        throw new IllegalArgumentException(
            "it belongs to the service mesh; connect its clients directly");
      }
      List<JsonValue> checks = new ArrayList<>();
      for (JsonValue check : ConsulAgent.checksOf(id, consul.checks())) {
        ConsulDirectories.CheckSource source = files.checks.get(text(check, "CheckID"));
        if (source == null) {
          findings.unknown(
              "services",
              prefix
                  + "the check %s is in neither Consul's configuration nor its data_dir"
                      .formatted(text(check, "CheckID")),
              READ_STEP
                  + "\nIf Consul has no data_dir, register the service with serf-handler yourself.");
          return;
        }
        checks.add(check(check, source, isDefinition));
      }
      JsonObject body = serviceFields(service).with("Checks", JsonArray.of(checks));
      if (files.hasSecret(body)) {
        throw new IllegalArgumentException(
            "a check or the metadata contains a token or key of Consul; remove it");
      } else if (id.isEmpty()) {
        define(id, JsonObject.EMPTY.with("checks", JsonArray.of(checks)));
      } else if (isDefinition) {
        define(id, JsonObject.EMPTY.with("service", body.with("Name", field(service, "Service"))));
      } else {
        register(id, RegistrationCopier.marked(body.with("Name", field(service, "Service"))));
      }
    } catch (IllegalArgumentException | JsonException e) {
      findings.blocks("services", prefix + e.getMessage(), "");
    }
  }

  /**
   * Omits the tagged addresses that Consul derives, so that they follow a change of the address.
   */
  private static JsonObject serviceFields(JsonValue service) {
    JsonObject body =
        ConsulJson.select(service, name -> SERVICE_FIELDS.contains(name) && isSet(service, name));
    JsonValue tagged = field(service, "TaggedAddresses");
    JsonObject derived = ConsulJson.select(service, Set.of("Address", "Port")::contains);
    JsonObject own =
        ConsulJson.select(
            tagged,
            name -> !name.matches("[lw]an_ipv[46]") || !field(tagged, name).equals(derived));
    return own.size() == 0 ? body : body.with("TaggedAddresses", own);
  }

  /** Machines without an agent often find the API as {@code consul.service.consul}. */
  private void defineApi(InetSocketAddress api) {
    String name = ConsulAgent.OWN_SERVICE;
    JsonObject service =
        JsonObject.builder().put("ID", name).put("Name", name).put("Port", api.getPort()).build();
    define(name, JsonObject.EMPTY.with("service", service));
  }

  private void define(String id, JsonObject file) {
    List<String> problems =
        new ServiceDefinitions(List.of(), Map.of("copy.json", file.compact())).problems();
    if (!problems.isEmpty()) {
      throw new IllegalArgumentException(problems.get(0).split(": ", 2)[1]);
    }
    definitions.put(id, file);
  }

  private void register(String id, JsonObject body) {
    LocalService unused = new RegistrationBody(body).service("", null);
    registrations.put(id, body);
    if (ConsulAgent.hasForeignAddress(body)) {
      conditional.add(id);
      findings.step(
          "services",
          "%s has the address %s, which is not this machine's"
              .formatted(label(id), text(body, "Address")),
          "Unless it is a local container's, define the service in a file, or set api.token_file.");
    }
  }

  private JsonObject check(
      JsonValue live, ConsulDirectories.CheckSource source, boolean isDefinition) {
    String id = text(live, "CheckID");
    JsonObject check =
        ConsulJson.select(
            source.json(), name -> !OMITTED_CHECK_FIELDS.contains(ConsulJson.normalized(name)));
    List<String> program = CheckSettings.program(check);
    if (!program.isEmpty() && !isSet(check, "docker_container_id")) {
      new ScriptPermissions(consul, findings)
          .requireTrusted(id, isDefinition ? source.file() : null, program);
      check =
          ConsulJson.select(check, name -> !name.equalsIgnoreCase("timeout"))
              .with("Timeout", JsonValue.of(CheckSettings.timeout(check)));
      findings.step(
          "script-checks",
          "the check %s will run as the daemon's user, which can read the cluster's keys"
              .formatted(id),
          "Review its program. It cannot read /home or the files of Consul's group, or use sudo; --compare shows whether it passes.");
    }
    if (isDefinition && source.file() == null) {
      findings.step(
          "services",
          "the check %s was registered through the API, and moves into a definition file"
              .formatted(id),
          "Applications can report its status, but must stop registering it.");
    }
    CheckSettings.reportVerification(id, check, findings);
    return check.with("CheckID", JsonValue.of(id)).with("Name", JsonValue.of(text(live, "Name")));
  }
}
