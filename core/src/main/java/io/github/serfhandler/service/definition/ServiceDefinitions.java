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
import org.jspecify.annotations.Nullable;

/**
 * Reads services from Consul's service definition files. Only the fields {@code service}, {@code
 * services}, {@code check} and {@code checks} are used; all others are Consul settings and are
 * ignored. A check may be in a different file from its service, and a check without a service is a
 * node check. Confined to the thread that reads the files.
 *
 * <p>An invalid service or check is skipped without affecting the others.
 */
public final class ServiceDefinitions {
  /** Matches the start of a service or check definition in HCL. */
  private static final Pattern HCL =
      Pattern.compile("(?m)^\\s*\"?(?:services?|checks?)\"?\\s*[={\\[]");

  private static final String REMEDY =
      "; write it as JSON, for example {\"service\": {\"name\": \"web\", \"port\": 8080}}";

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
    Map<String, Map<String, JsonValue>> parsed = new LinkedHashMap<>();
    files.forEach((file, text) -> attempt(file, () -> parsed.put(file, parse(file, text))));
    parsed.forEach((file, members) -> addAll(file, "service", members, this::addService));
    parsed.forEach(
        (file, members) -> {
          boolean isBesideServices = !all(members, "service").isEmpty();
          addAll(file, "check", members, check -> addCheck(file, check, isBesideServices));
        });
  }

  /**
   * Returns all services, including those from the settings and the pseudo-service for node checks.
   */
  public List<LocalService> services() {
    return List.copyOf(services.values());
  }

  /** Returns one line for each skipped definition, with its file, its name and the reason. */
  public List<String> problems() {
    return List.copyOf(problems);
  }

  /**
   * Returns one warning for each node check in a file that also defines services. Such a check
   * applies to the whole node, which few users expect.
   */
  public List<String> warnings() {
    return List.copyOf(warnings);
  }

  private static Set<String> withKinds(String... keys) {
    Set<String> all = new HashSet<>(List.of(keys));
    CheckKind.PROBING.forEach(kind -> all.add(kind.type()));
    return Set.copyOf(all);
  }

  private void attempt(String file, Runnable step) {
    try {
      step.run();
    } catch (IllegalArgumentException | JsonException e) {
      problems.add(SafeText.escape(file) + ": " + e.getMessage());
    }
  }

  private void addAll(
      String file, String kind, Map<String, JsonValue> members, Consumer<JsonObject> step) {
    int number = 0;
    for (JsonValue one : all(members, kind)) {
      number++;
      String fallbackLabel = kind + " " + number;
      attempt(file, () -> named(kind, fallbackLabel, one, step));
    }
  }

  private static Map<String, JsonValue> parse(String file, String text) {
    if (file.endsWith(".hcl") || !text.stripLeading().startsWith("{")) {
      if (HCL.matcher(text).find()) {
        throw new IllegalArgumentException("is in HCL format, which is not supported" + REMEDY);
      } else if (file.endsWith(".hcl") || text.isBlank()) {
        return Map.of(); // The file contains only Consul settings.
      }
    }
    Map<String, JsonValue> members = new LinkedHashMap<>();
    JsonValue.parseWritten(text)
        .asObject()
        .members()
        .forEach((name, value) -> members.put(name.toLowerCase(Locale.ROOT), value));
    if (members.containsKey("name")) {
      throw new IllegalArgumentException(
          "has a field \"name\", but no \"service\" object" + REMEDY);
    }
    return members;
  }

  /** Wraps a definition after rejecting unknown keys. */
  private RegistrationBody body(JsonObject definition, Set<String> keys) {
    for (String key : unknown(definition, keys)) {
      List<String> known = keys.stream().sorted().toList();
      throw new IllegalArgumentException(
          SafeText.escape(key) + ": unknown key" + NameSuggestions.hint(key, known));
    }
    return new RegistrationBody(definition, RegistrationBody.Source.DEFINITION);
  }

  private static List<String> unknown(JsonObject definition, Set<String> keys) {
    List<String> unknown = new ArrayList<>();
    definition
        .members()
        .forEach(
            (key, value) -> {
              if (!value.isNull() && keys.stream().noneMatch(known -> isSame(known, key))) {
                unknown.add(key);
              }
            });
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

  /**
   * Runs a step on a definition, and adds the name of the service or check to an error message.
   *
   * @param fallbackLabel the label to use if the definition has no name
   */
  private static void named(
      String kind, String fallbackLabel, JsonValue definition, Consumer<JsonObject> step) {
    try {
      step.accept(definition.asObject());
    } catch (IllegalArgumentException | JsonException e) {
      String name = fallbackLabel;
      if (definition instanceof JsonObject object) {
        for (Map.Entry<String, JsonValue> one : object.members().entrySet()) {
          if (isSame("name", one.getKey()) && one.getValue() instanceof JsonText text) {
            name = kind + " " + SafeText.quote(text.asText());
          }
        }
      }
      throw new IllegalArgumentException(name + ": " + e.getMessage(), e);
    }
  }

  /**
   * Returns the values of a field and of its plural form. Each field may hold an array or a single
   * value.
   */
  private static List<JsonValue> all(Map<String, JsonValue> members, String name) {
    List<JsonValue> all = new ArrayList<>();
    for (String key : List.of(name, name + "s")) {
      JsonValue value = members.getOrDefault(key, JsonArray.EMPTY);
      all.addAll(value instanceof JsonArray list ? list.elements() : List.of(value));
    }
    all.removeIf(JsonValue::isNull);
    return all;
  }

  private void addService(JsonObject definition) {
    RegistrationBody body = body(definition, SERVICE_KEYS);
    for (JsonValue check : checksOf(definition)) {
      RegistrationBody unused = body(check.asObject(), CHECK_KEYS);
    }
    LocalService service = body.service("", address(body)).asConfigured();
    if (services.containsKey(service.id())) {
      throw new IllegalArgumentException(
          "there is another service with the ID %s; give one of them a different id"
              .formatted(SafeText.quote(service.id())));
    }
    if (inSettings.contains(service.toString())) {
      throw new IllegalArgumentException(
          service + " is also defined in the setting services; remove one of the definitions");
    }
    services.put(service.id(), service);
  }

  private static @Nullable InetAddress address(RegistrationBody body) {
    String text = body.text("Address");
    InetAddress address = Addresses.parse(text);
    if (address == null && !text.isEmpty() && !text.equals("localhost")) {
      throw new IllegalArgumentException(
          "the address %s is a host name; use an IP address".formatted(SafeText.quote(text)));
    }
    return address == null || address.isLoopbackAddress() ? null : address;
  }

  private void addCheck(String file, JsonObject definition, boolean isBesideServices) {
    RegistrationBody body = body(definition, CHECK_KEYS);
    String id = body.text("ServiceID");
    String name = body.text("Name");
    LocalService owner = services.get(id.isEmpty() ? LocalService.CONFIGURED_NODE : id);
    if (owner == null && !id.isEmpty()) {
      throw new IllegalArgumentException(
          "there is no service with the ID %s; correct service_id, or the definition of that service"
              .formatted(SafeText.quote(id)));
    }
    List<CheckSpec> checks = new ArrayList<>(owner == null ? List.of() : owner.checks());
    checks.add(body.check(name.isEmpty() ? "service:" + id : name, name));
    LocalService next =
        owner == null ? LocalService.node(checks, Owner.OPERATOR) : owner.with(checks);
    services.put(next.id(), next);
    if (id.isEmpty() && isBesideServices) {
      warnings.add(
          "%s: while the check %s fails, all services of this node are unhealthy; if it applies to only one service, move it into that service's definition, or add service_id"
              .formatted(SafeText.escape(file), SafeText.quote(name)));
    }
  }
}
