package io.github.serfhandler.service.definition;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Reads services from Consul's service definition files. Only the fields {@code service}, {@code
 * services}, {@code check} and {@code checks} are used; all others are Consul settings and are
 * ignored. A check may be in a different file from its service, and a check without a service is a
 * node check. Confined to the thread that reads the files.
 *
 * <p>An invalid service or check is skipped without affecting the others.
 */
public final class ServiceDefinitions {
  private static final List<String> TOP_LEVEL_KEYS =
      List.of("service", "services", "check", "checks");

  /** Fields of a service or check that are not also settings of Consul. */
  private static final List<String> INNER_KEYS = List.of("name", "interval", "ttl");

  /** A name needs a letter, so that a mistyped IP address is rejected. */
  private static final Pattern HOST_NAME = Pattern.compile("(?=.*[A-Za-z])\\w[\\w.-]{0,252}");

  private static final Set<String> SERVICE_KEYS =
      Set.of(
          "address",
          "check",
          "checks",
          "connect",
          "enable_tag_override",
          "id",
          "kind",
          "locality",
          "meta",
          "name",
          "namespace",
          "partition",
          "port",
          "ports",
          "proxy",
          "socket_path",
          "tagged_addresses",
          "tags",
          "token",
          "weights");

  private static final Set<String> CHECK_KEYS =
      withKinds(
          "alias_node",
          "alias_service",
          "args",
          "body",
          "check_id",
          "deregister_critical_service_after",
          "disable_redirects",
          "docker_container_id",
          "failures_before_critical",
          "failures_before_warning",
          "grpc_use_tls",
          "h2ping",
          "h2ping_use_tls",
          "header",
          "id",
          "interval",
          "method",
          "name",
          "namespace",
          "notes",
          "os_service",
          "output_max_size",
          "partition",
          "script",
          "script_args",
          "service_id",
          "shell",
          "status",
          "success_before_passing",
          "tcp_use_tls",
          "timeout",
          "tls_server_name",
          "tls_skip_verify",
          "token",
          "ttl");

  private final Map<String, LocalService> services = new LinkedHashMap<>();

  /**
   * The services from the settings, as entries of the tag {@code svc}. They have no explicit IDs,
   * so duplicates are detected by this text.
   */
  private final Set<String> inSettings = new HashSet<>();

  private final Set<String> checkIds = new HashSet<>();
  private final List<String> problems = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();

  /**
   * Parses the definition files.
   *
   * @param configured the services defined in the settings, which take precedence over the same
   *     service in a file
   * @param files the content of each file by path, sorted by name
   */
  public ServiceDefinitions(List<LocalService> configured, Map<String, String> files) {
    configured.forEach(service -> services.put(service.id(), service));
    configured.forEach(service -> inSettings.add(service.toString()));
    List<ConsulFile> parsed = new ArrayList<>();
    files.forEach((name, text) -> {
      if (text.isBlank()) {
        warnings.add(SafeText.escape(name) + " is empty; restore its definitions, or remove it");
      }
      try {
        parsed.add(new ConsulFile(name, text));
      } catch (IllegalArgumentException e) {
        problems.add(SafeText.escape(name) + ": " + e.getMessage());
      }
    });
    parsed.forEach(this::findMisplaced);
    parsed.forEach(file -> addAll(file, "service", service -> addService(file, service)));
    parsed.forEach(file -> addAll(file, "check", check -> addCheck(file, check)));
  }

  /**
   * Returns all services, including those from the settings and the pseudo-service for node checks.
   */
  public List<LocalService> services() {
    return List.copyOf(services.values());
  }

  /** Returns one line for each skipped definition, with its file, line and name, and the reason. */
  public List<String> problems() {
    return List.copyOf(problems);
  }

  /** Returns one line for each definition that applies, but probably not as its author expects. */
  public List<String> warnings() {
    return List.copyOf(warnings);
  }

  private static Set<String> withKinds(String... keys) {
    Set<String> all = new HashSet<>(List.of(keys));
    CheckKind.PROBING.forEach(kind -> all.add(kind.type()));
    return Set.copyOf(all);
  }

  private static String place(ConsulFile file, JsonObject object, String field) {
    return SafeText.escape(file.name()) + ": line " + file.line(object, field) + ": ";
  }

  /** Reports definitions that would otherwise be ignored as settings of Consul. */
  private void findMisplaced(ConsulFile file) {
    JsonObject root = file.content();
    for (String key : INNER_KEYS) {
      if (root.member(key).isPresent()) {
        problems.add(
            "%s%s is outside any definition; move it into \"service\" or \"check\""
                .formatted(place(file, root, key), key));
        break;
      }
    }
    for (String key : root.members().keySet()) {
      String hint = NameSuggestions.hint(key, TOP_LEVEL_KEYS);
      if (!hint.isEmpty() && !TOP_LEVEL_KEYS.contains(key) && Blocks.hasBlock(root.required(key))) {
        problems.add(place(file, root, key) + SafeText.escape(key) + ": unknown key" + hint);
      }
    }
  }

  private void addAll(ConsulFile file, String kind, Consumer<JsonObject> step) {
    JsonObject root = file.content();
    int number = 0;
    for (JsonValue one : all(root.members(), kind)) {
      number++;
      try {
        step.accept(one.asObject());
      } catch (IllegalArgumentException | JsonException e) {
        String place;
        // All empty objects are one instance, so they have no line of their own.
        if (e instanceof FieldException invalid && invalid.object.size() > 0) {
          place = place(file, invalid.object, invalid.field);
        } else if (one instanceof JsonObject object && object.size() > 0) {
          place = place(file, object, "");
        } else {
          place = place(file, root, root.member(kind).isPresent() ? kind : kind + "s");
        }
        problems.add(place + kind + " " + label(one, number) + ": " + e.getMessage());
      }
    }
  }

  /** Wraps a definition after rejecting unknown keys. */
  private RegistrationBody body(ConsulFile file, JsonObject definition, Set<String> keys) {
    for (String key : unknown(definition, keys)) {
      List<String> known = keys.stream().sorted().toList();
      throw new FieldException(
          definition,
          key,
          SafeText.escape(key) + ": unknown key" + NameSuggestions.hint(key, known));
    }
    return new RegistrationBody(
        definition,
        file.isHcl() ? RegistrationBody.Source.HCL : RegistrationBody.Source.DEFINITION);
  }

  private static List<String> unknown(JsonObject definition, Set<String> keys) {
    List<String> unknown = new ArrayList<>(definition.members().keySet());
    unknown.removeIf(key -> definition.required(key).isNull());
    unknown.removeIf(key -> keys.stream().anyMatch(known -> isSame(known, key)));
    return unknown;
  }

  /**
   * Returns the unknown keys in the registration of a check, or of a service and its nested checks.
   * These keys have no effect.
   */
  public static List<String> unknownKeys(JsonObject registration, boolean isCheck) {
    if (isCheck) {
      return unknown(registration, CHECK_KEYS);
    }
    List<String> unknown = unknown(registration, SERVICE_KEYS);
    for (JsonValue check : checksOf(registration)) {
      if (check instanceof JsonObject object) { // An empty value of any type means no check.
        unknown.addAll(unknown(object, CHECK_KEYS));
      }
    }
    return unknown;
  }

  private static List<JsonValue> checksOf(JsonObject service) {
    Map<String, JsonValue> members = new LinkedHashMap<>();
    service.members().forEach((name, value) -> members.put(name.toLowerCase(Locale.ROOT), value));
    return all(members, "check");
  }

  private static boolean isSame(String one, String other) {
    return one.replace("_", "").equalsIgnoreCase(other.replace("_", ""));
  }

  /** Returns the quoted name of a service or check, or its number if it has no name. */
  private static String label(JsonValue definition, int number) {
    if (definition instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> one : object.members().entrySet()) {
        if (isSame("name", one.getKey()) && one.getValue() instanceof JsonText text) {
          return SafeText.quote(text.asText());
        }
      }
    }
    return String.valueOf(number);
  }

  /**
   * Returns the values of a field and of its plural form. Each field may hold an array or a single
   * value.
   */
  private static List<JsonValue> all(Map<String, JsonValue> members, String name) {
    List<JsonValue> all = new ArrayList<>();
    for (String key : List.of(name, name + "s")) {
      all.addAll(Blocks.elements(members.getOrDefault(key, JsonArray.EMPTY)));
    }
    all.removeIf(JsonValue::isNull);
    return all;
  }

  private void addService(ConsulFile file, JsonObject definition) {
    RegistrationBody body = body(file, definition, SERVICE_KEYS);
    for (JsonValue check : checksOf(definition)) {
      RegistrationBody unused = body(file, check.asObject(), CHECK_KEYS);
    }
    if (body.hasSidecar()) {
      String reason =
          "sidecar_service is not supported: serf-handler has no service mesh; omit connect";
      if (file.isHcl()) {
        throw new FieldException(definition, "connect", reason);
      }
      // Released versions accept an empty sidecar in JSON, so the service must stay.
      warnings.add(place(file, definition, "connect") + reason);
    }
    LocalService service = service(definition, body).asConfigured();
    if (services.containsKey(service.id())) {
      throw new IllegalArgumentException(
          "there is another service with the ID %s; give one of them a different id"
              .formatted(SafeText.quote(service.id())));
    }
    if (!service.details().isUnresolved() && inSettings.contains(service.toString())) {
      throw new IllegalArgumentException(
          service + " is also defined in the setting services; remove one of the definitions");
    }
    List<CheckSpec> checks = new ArrayList<>();
    service.checks().forEach(check -> append(checks, check, place(file, definition, "")));
    services.put(service.id(), service.with(checks));
  }

  /** Adds a check with an ID that is unique in its service, because results are matched by ID. */
  private void append(List<CheckSpec> checks, CheckSpec check, String place) {
    List<String> taken = checks.stream().map(CheckSpec::id).toList();
    String id = check.id();
    for (int number = 2; taken.contains(id); number++) {
      id = check.id() + ":" + number;
    }
    checks.add(check.withId(id));
    if (!checkIds.add(check.id())) {
      warnings.add(
          "%sthere is another check with the ID %s; both apply, whereas Consul keeps only one; give each its own id"
              .formatted(place, SafeText.quote(check.id())));
    }
  }

  /** Leaves a host name unresolved, because a definition is valid even while DNS is down. */
  private static LocalService service(JsonObject definition, RegistrationBody body) {
    String text = body.text("Address");
    InetAddress address = Addresses.parse(text);
    if (address != null || text.isEmpty() || text.equals("localhost")) {
      return body.service("", address == null || address.isLoopbackAddress() ? null : address);
    } else if (!HOST_NAME.matcher(text).matches()) {
      throw new FieldException(
          definition,
          "address",
          "the address %s is invalid; use an IP address or a host name, without a port"
              .formatted(SafeText.quote(text)));
    }
    return body.service("", null).unresolved();
  }

  private void addCheck(ConsulFile file, JsonObject definition) {
    RegistrationBody body = body(file, definition, CHECK_KEYS);
    String id = body.text("ServiceID");
    String name = body.text("Name");
    LocalService owner = services.get(id.isEmpty() ? LocalService.CONFIGURED_NODE : id);
    if (owner == null && !id.isEmpty()) {
      throw new FieldException(
          definition,
          "service_id",
          "there is no service with the ID %s; correct service_id, or the definition of that service"
              .formatted(SafeText.quote(id)));
    }
    List<CheckSpec> checks = new ArrayList<>(owner == null ? List.of() : owner.checks());
    CheckSpec check = body.check(name.isEmpty() ? "service:" + id : name, name);
    append(checks, check, place(file, definition, ""));
    LocalService next =
        owner == null ? LocalService.node(checks, Owner.OPERATOR) : owner.with(checks);
    services.put(next.id(), next);
    if (id.isEmpty() && !all(file.content().members(), "service").isEmpty()) {
      warnings.add(
          "%swhile the check %s fails, all services of this node are unhealthy; if it applies to only one service, move it into that service's definition, or add service_id"
              .formatted(place(file, definition, ""), SafeText.quote(name)));
    }
  }
}
