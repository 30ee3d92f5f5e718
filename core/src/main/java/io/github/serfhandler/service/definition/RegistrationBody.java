package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.FreeText;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The JSON object with which a Consul client registers a service or a check. Immutable.
 *
 * <p>As in Consul, field names ignore case and underscores, and {@code null} is treated as a
 * missing field. All methods throw an {@link IllegalArgumentException} for an invalid value. The
 * exception is a check in a request that Consul would accept, because many applications exit if
 * their registration is rejected. Such a check becomes {@link CheckKind#UNUSABLE}.
 */
public final class RegistrationBody {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);
  private static final List<String> PROGRAMS = List.of("Args", "Script", "ScriptArgs");
  private static final int MAX_ADDRESSES = 16;

  /** The field with the reason of an unusable check. */
  static final String UNUSABLE = "Unusable";

  /** Unsupported fields, which cannot be ignored without changing the meaning of the service. */
  private static final List<String> UNSUPPORTED = List.of("Connect", "Kind", "Ports", "Proxy");

  private static final List<String> UNSUPPORTED_CHECKS =
      List.of("AliasNode", "DockerContainerID", "H2PING", "OSService", "TCPUseTLS");

  /** Where a body comes from. */
  enum Source {
    /** An application's request. */
    REQUEST,
    /** A definition that root has written, whose checks may run programs. */
    DEFINITION,
    /** A definition in HCL. JSON differs from it where users of released versions rely on that. */
    HCL,
    OTHER;

    boolean isDefinition() {
      return this == DEFINITION || this == HCL;
    }
  }

  private final Map<String, JsonValue> members = new HashMap<>();

  private final JsonObject original;
  private final Source source;

  public RegistrationBody(JsonObject object) {
    this(object, Source.OTHER);
  }

  /** Wraps a JSON object and rejects unsupported fields. */
  RegistrationBody(JsonObject object, Source source) {
    this.original = object;
    this.source = source;
    for (Map.Entry<String, JsonValue> field : object.members().entrySet()) {
      if (!field.getValue().isNull()) {
        members.put(normalized(field.getKey()), field.getValue());
      }
    }
    for (String name : PROGRAMS) {
      if (isSet(name) && !source.isDefinition()) {
        throw new IllegalArgumentException(
            name
                + ": a check that runs a program cannot be registered over HTTP; add the service to"
                + " the settings of serf-handler (services)");
      }
    }
    reject(UNSUPPORTED);
    if (source != Source.REQUEST) {
      reject(UNSUPPORTED_CHECKS);
    }
  }

  private void reject(List<String> unsupported) {
    for (String name : unsupported) {
      if (isSet(name)) {
        throw new FieldException(original, name, name + " is not supported: " + remedy(name));
      }
    }
  }

  private static String remedy(String unsupported) {
    return switch (unsupported) {
      case "Connect", "Kind", "Proxy" -> "serf-handler has no service mesh; omit this field";
      case "AliasNode" -> "omit it, and specify a service of this node in AliasService";
      case "Ports" -> "register a service for each port";
      default -> "use a check with " + probing() + " or TTL";
    };
  }

  private static String probing() {
    return String.join(", ", CheckKind.PROBING.stream().map(CheckKind::name).toList());
  }

  /** Reads the body of a request. */
  public static RegistrationBody of(byte[] json) {
    try {
      return new RegistrationBody(JsonValue.parse(json).asObject(), Source.REQUEST);
    } catch (JsonException e) {
      throw new IllegalArgumentException(
          "Request decode failed: the body is not a JSON object: " + e.getMessage());
    }
  }

  static String normalized(String name) {
    return name.replace("_", "").toLowerCase(Locale.ROOT);
  }

  /** Returns whether a field is present and has a value other than the zero value of its type. */
  public boolean isSet(String name) {
    JsonValue value = members.get(normalized(name));
    return value != null && !isEmpty(value);
  }

  /** Returns whether the service asks for a sidecar proxy, for which an empty block is enough. */
  boolean hasSidecar() {
    return members.get("connect") instanceof JsonObject
        && part("Connect").members.containsKey(normalized("SidecarService"));
  }

  private static boolean isEmpty(JsonValue value) {
    return value instanceof JsonObject object
        ? object.members().values().stream().allMatch(RegistrationBody::isEmpty)
        : List.of("\"\"", "0", "false", "null", "[]").contains(value.compact());
  }

  /** Returns the value of a field, or the default if the field is missing. */
  private <T> T get(String name, Function<JsonValue, T> type, T defaultValue) {
    JsonValue value = members.get(normalized(name));
    try {
      return value == null ? defaultValue : type.apply(value);
    } catch (JsonException e) {
      throw new FieldException(original, name, name + ": " + e.getMessage());
    } catch (IllegalArgumentException e) {
      throw new FieldException(original, name, String.valueOf(e.getMessage()));
    }
  }

  /** Returns a string field, or an empty string if the field is missing. */
  public String text(String name) {
    return get(name, JsonValue::asText, "");
  }

  private int number(String name) {
    return (int) Math.max(-1, Math.min(Integer.MAX_VALUE, get(name, JsonValue::asLong, 0L)));
  }

  /** Returns a duration field, which is a string such as {@code 10s} or a number of nanoseconds. */
  private Duration duration(String name) {
    if (source == Source.REQUEST && get(name, JsonValue::compact, "").matches("\"?-[0-9.].*")) {
      return Duration.ZERO; // Consul treats a negative duration as a missing one.
    }
    return get(
        name,
        value ->
            value instanceof JsonNumber
                ? Duration.ofNanos(Math.min(value.asLong(), GoDuration.FOR_EVER.toNanos()))
                : duration(name, value.asText()),
        Duration.ZERO);
  }

  /** Parses a {@link GoDuration}, and includes the given name in the error message. */
  public static Duration duration(String name, String text) {
    try {
      return GoDuration.parse(text);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("Invalid " + name + ": " + e.getMessage(), e);
    }
  }

  private List<JsonValue> list(String name) {
    return get(name, JsonValue::asArray, JsonArray.EMPTY).elements();
  }

  private Map<String, JsonValue> object(String name) {
    return get(name, JsonValue::asObject, JsonObject.EMPTY).members();
  }

  private Map<String, String> meta() {
    Map<String, String> meta = new HashMap<>();
    object("Meta").forEach((name, value) -> meta.put(name, entry("Meta", value)));
    return meta;
  }

  /** Returns a tag or a metadata value. */
  private String entry(String field, JsonValue value) {
    return value.isNull() ? "" : get(field, unused -> value.asText(), "");
  }

  /**
   * Returns the service that this body registers.
   *
   * @param product the product; empty for the node's first product
   * @param address the service's own address; null for the node's address
   * @throws IllegalArgumentException if the registration is invalid
   */
  public LocalService service(String product, @Nullable InetAddress address) {
    String name = text("Name");
    String id = text("ID").isEmpty() ? name : text("ID");
    if (name.isEmpty()) {
      throw new IllegalArgumentException(
          members.get("service") instanceof JsonObject
              ? "Missing service name: Name is missing; send only what is inside \"service\""
              : "Missing service name: Name is missing");
    }
    LocalService.requireText("the name of the service", name, 1);
    if (LocalService.isNode(id)) {
      throw new IllegalArgumentException(
          "the ID " + id + " is reserved for the node; choose another one");
    }
    return new LocalService(
        id,
        product,
        NameRules.legalFor(name),
        number("Port"),
        address,
        list("Tags").stream().map(tag -> entry("Tags", tag)).toList(),
        meta(),
        checks("service:" + id, "Service '" + name + "' check"),
        /* configured= */ false,
        details());
  }

  private ServiceDetails details() {
    SortedMap<String, TaggedAddress> addresses = new TreeMap<>();
    object("TaggedAddresses")
        .forEach((network, value) -> {
          RegistrationBody endpoint =
              new RegistrationBody(
                  get("TaggedAddresses", all -> value.asObject(), JsonObject.EMPTY));
          LocalService.requireText("the name of a tagged address", network, 1);
          LocalService.requireText("a tagged address", endpoint.text("Address"), 0);
          addresses.put(network, new TaggedAddress(endpoint.text("Address"), endpoint.port()));
        });
    if (addresses.size() > MAX_ADDRESSES) {
      throw new IllegalArgumentException(
          "a service can have at most " + MAX_ADDRESSES + " TaggedAddresses");
    }
    RegistrationBody weights = part("Weights");
    int passing = weight(weights, "Passing");
    int warning = weight(weights, "Warning");
    if (passing < 0
        || passing > Addresses.MAX_PORT
        || warning < 0
        || warning > Addresses.MAX_PORT) {
      throw new IllegalArgumentException("Invalid Weights: they must be between 0 and 65535");
    }
    JsonObject.Builder unused = JsonObject.builder();
    if (isSet("EnableTagOverride")) {
      unused.put("EnableTagOverride", get("EnableTagOverride", JsonValue::asBoolean, false));
    }
    if (isSet("SocketPath")) {
      LocalService.requireText("SocketPath", text("SocketPath"), 1);
      unused.put("SocketPath", text("SocketPath"));
    }
    if (isSet("Locality")) {
      unused.put("Locality", part("Locality").texts("Region", "Zone"));
    }
    return new ServiceDetails(
        text("Address"),
        addresses,
        passing > 0 && !(passing == 1 && warning == 1)
            ? new Weights(passing, warning)
            : Weights.NONE,
        unused.build(),
        NameRules.isLegal(text("Name")) ? "" : text("Name"),
        /* isUnresolved= */ false);
  }

  /** As in Consul, a missing weight is 1 in HCL, but 0 in a request. */
  private int weight(RegistrationBody weights, String name) {
    boolean isMissing = !weights.members.containsKey(normalized(name));
    return isMissing && source == Source.HCL ? 1 : weights.number(name);
  }

  private int port() {
    int port = number("Port");
    if (port < 0 || port > Addresses.MAX_PORT) {
      throw new IllegalArgumentException(
          "the port of a tagged address must be between 1 and 65535");
    }
    return port;
  }

  /** Returns a nested object, which is empty if the field is missing. */
  private RegistrationBody part(String name) {
    return new RegistrationBody(get(name, JsonValue::asObject, JsonObject.EMPTY));
  }

  /** Copies the named fields, which must be short strings, into a new object. */
  private JsonObject texts(String... names) {
    JsonObject.Builder texts = JsonObject.builder();
    for (String name : names) {
      LocalService.requireText(name, text(name), 0);
      texts.put(name, text(name));
    }
    return texts.build();
  }

  /**
   * Returns the checks in the fields {@code Check} and {@code Checks}.
   *
   * @param defaultId the ID for a check that has none; a number is appended if there are several
   *     checks
   */
  public List<CheckSpec> checks(String defaultId, String defaultName) {
    List<JsonValue> all = new ArrayList<>(list("Checks"));
    if (isSet("Check")) {
      JsonValue check = get("Check", value -> value, JsonObject.EMPTY);
      // The order decides the IDs. Consul puts Check last in a file, but first in a request.
      if (source == Source.HCL) {
        all.addAll(Blocks.elements(check));
      } else {
        all.addAll(0, source.isDefinition() ? Blocks.elements(check) : List.of(check));
      }
    }
    List<CheckSpec> checks = new ArrayList<>();
    for (JsonValue check : all) {
      String suffix = all.size() == 1 ? "" : ":" + (checks.size() + 1);
      try {
        checks.add(
            new RegistrationBody(check.asObject(), source).check(defaultId + suffix, defaultName));
      } catch (JsonException e) {
        throw new IllegalArgumentException("Check: " + e.getMessage());
      } catch (IllegalArgumentException e) {
        throw e instanceof FieldException
            ? e
            : new FieldException(check.asObject(), "", String.valueOf(e.getMessage()));
      }
    }
    return checks;
  }

  /** Returns the check that this body registers. */
  public CheckSpec check(String defaultId, String defaultName) {
    String ownId = text("CheckID").isEmpty() ? text("ID") : text("CheckID");
    String id = ownId.isEmpty() ? defaultId : ownId;
    String name = text("Name").isEmpty() ? defaultName : text("Name");
    if (source == Source.OTHER && isSet(UNUSABLE)) {
      return unusable(id, name, text(UNUSABLE));
    }
    HealthStatus first = isSet("Status") ? status() : HealthStatus.PENDING;
    Duration timeout = duration("Timeout");
    try {
      reject(UNSUPPORTED_CHECKS);
      return usable(id, name, first, timeout.isZero() ? DEFAULT_TIMEOUT : timeout);
    } catch (IllegalArgumentException e) {
      if (source != Source.REQUEST || !isValidInConsul()) {
        throw e;
      }
      return unusable(id, name, "the check is unusable: " + e.getMessage());
    }
  }

  /**
   * Consul requires only a target with an interval, a TTL or an alias, and finds other faults when
   * the check runs.
   */
  private boolean isValidInConsul() {
    boolean hasTarget =
        isSet("H2PING")
            || isSet("OSService")
            || CheckKind.PROBING.stream().anyMatch(kind -> isSet(kind.name()));
    boolean hasTtl = !duration("TTL").isZero();
    return hasTarget
        ? !hasTtl && !duration("Interval").isZero()
        : hasTtl != (isSet("AliasNode") || isSet("AliasService"));
  }

  private CheckSpec unusable(String id, String name, String reason) {
    CheckSpec check =
        new CheckSpec(
            id,
            name,
            CheckKind.UNUSABLE,
            List.of(FreeText.truncate(reason, CheckSpec.MAX_TEXT)),
            CheckSpec.DEFAULT_INTERVAL,
            DEFAULT_TIMEOUT,
            CheckSpec.DEFAULT_RISE,
            /* fall= */ 1,
            duration("DeregisterCriticalServiceAfter"),
            HealthStatus.PENDING,
            CheckOptions.NONE);
    return isSet("Separate") ? check.asSeparate() : check;
  }

  private CheckSpec usable(String id, String name, HealthStatus first, Duration timeout) {
    Map<CheckKind, List<String>> kinds = new EnumMap<>(CheckKind.class);
    for (CheckKind kind : CheckKind.PROBING) {
      if (isSet(kind.name())) {
        kinds.put(kind, List.of(text(kind.name())));
      }
    }
    Duration ttl = duration("TTL");
    if (!ttl.isZero()) {
      kinds.put(CheckKind.TTL, List.of());
    }
    if (isSet("AliasService")) {
      kinds.put(CheckKind.ALIAS, List.of(text("AliasService")));
    }
    if (source.isDefinition() && PROGRAMS.stream().anyMatch(this::isSet)) {
      kinds.put(CheckKind.RUN, program());
    }
    if (kinds.size() != 1) {
      throw new IllegalArgumentException(
          "Invalid check: a check needs one of " + probing() + ", TTL and AliasService");
    }
    Map.Entry<CheckKind, List<String>> kind = kinds.entrySet().iterator().next();
    Duration interval = ttl.isZero() ? duration("Interval") : ttl;
    if (interval.isZero() && kind.getKey() == CheckKind.ALIAS) {
      // An alias check changes immediately, so its interval is irrelevant.
      interval = CheckSpec.DEFAULT_INTERVAL;
    }
    if (interval.isZero()) {
      throw new IllegalArgumentException(
          "Invalid check: a check with " + kind.getKey() + " needs an Interval");
    }
    return new CheckSpec(
        id,
        name,
        kind.getKey(),
        kind.getValue(),
        interval,
        timeout,
        number("SuccessBeforePassing") > 0
            ? number("SuccessBeforePassing")
            : CheckSpec.DEFAULT_RISE,
        number("FailuresBeforeCritical") > 0
            ? number("FailuresBeforeCritical")
            : CheckSpec.DEFAULT_FALL,
        duration("DeregisterCriticalServiceAfter"),
        first,
        options());
  }

  /** Returns the program of a check, or a shell that runs its script. */
  private List<String> program() {
    String script = text("Script");
    List<JsonValue> args = isSet("Args") ? list("Args") : list("ScriptArgs");
    return script.isEmpty()
        ? args.stream().map(JsonValue::asText).toList()
        : List.of("/bin/sh", "-c", script);
  }

  private static SortedMap<String, List<String>> header(JsonValue object) {
    return Json.toMap(
        object, value -> value instanceof JsonArray ? Json.texts(value) : List.of(value.asText()));
  }

  private CheckOptions options() {
    SortedMap<String, List<String>> header =
        get("Header", RegistrationBody::header, new TreeMap<>());
    String method = text("Method").toUpperCase(Locale.ROOT);
    LocalService.requireText("TLSServerName", text("TLSServerName"), 0);
    JsonObject.Builder unused = JsonObject.builder();
    // Consul's definition files may have a Boolean as a string.
    boolean verifies =
        List.of("false", "\"false\"").contains(get("TLSSkipVerify", JsonValue::compact, ""));
    if (isSet("TLSSkipVerify") && !verifies) { // The default; kept for clients that compare it.
      unused.put("TLSSkipVerify", true);
    }
    return new CheckOptions(
        FreeText.truncate(text("Notes"), CheckSpec.MAX_TEXT),
        new CheckOptions.Request(
            method.isEmpty() ? "GET" : method, header, text("Body"), !isSet("DisableRedirects")),
        isSet("GRPCUseTLS"),
        text("TLSServerName"),
        /* warningFails= */ false,
        Math.max(0, number("FailuresBeforeWarning")),
        isSet("Separate"),
        unused.build(),
        verifies,
        /* hasExplicitFall= */ number("FailuresBeforeCritical") == CheckSpec.DEFAULT_FALL);
  }

  /** Returns the status in the field {@code Status}. */
  public HealthStatus status() {
    String word = text("Status");
    for (HealthStatus status : HealthStatus.values()) {
      if (status != HealthStatus.PENDING && status.word().equals(word)) {
        return status;
      }
    }
    throw new FieldException(
        original,
        "Status",
        "Invalid check status: Status must be one of passing, warning, critical");
  }
}
