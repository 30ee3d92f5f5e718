package io.github.serfhandler.docker;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.docker.ContainerNetwork.Endpoint;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.GoDuration;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.util.Addresses;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The labels and variables of a container that follow registrator's convention: {@code SERVICE_KEY}
 * for all ports, and {@code SERVICE_PORT_KEY} for one. Immutable.
 */
final class ServiceLabels {
  private static final Pattern NAME = Pattern.compile("SERVICE_(?:([0-9]{1,5})_)?(.+)");
  private static final Set<String> GENERAL = Set.of("name", "tags", "ignore", "id");

  /** The kinds of check that would run a program on the host, or need the HTTP API. */
  private static final List<String> UNSUPPORTED = List.of("check_script", "check_cmd", "check_ttl");

  /** A label or variable with its name as the user wrote it. Immutable. */
  record Label(String name, String value, boolean isVariable) {
    LabelException invalid(String rule) {
      return new LabelException(SafeText.quote(name) + " " + rule);
    }
  }

  /** The labels by port, which is 0 for all ports, and by lower-case key. */
  private final NavigableMap<Integer, Map<String, Label>> byPort = new TreeMap<>();

  private ServiceLabels() {}

  /** Selects the labels and variables. Unknown variables are dropped: they may hold secrets. */
  static ServiceLabels of(Map<String, String> variables, Map<String, String> labels) {
    ServiceLabels all = new ServiceLabels();
    variables.forEach((name, value) -> all.add(name, value, /* allowsMetadata= */ false));
    labels.forEach((name, value) -> all.add(name, value, /* allowsMetadata= */ true));
    return all;
  }

  private void add(String name, String value, boolean allowsMetadata) {
    Matcher parts = NAME.matcher(name);
    if (!parts.matches()) {
      return;
    }
    int port = parts.group(1) == null ? 0 : Integer.parseInt(parts.group(1));
    String key = parts.group(2).toLowerCase(Locale.ROOT);
    if (allowsMetadata || !isMetadata(key)) {
      byPort
          .computeIfAbsent(port, unused -> new TreeMap<>())
          .put(key, new Label(name, value, !allowsMetadata));
    }
  }

  private static boolean isMetadata(String key) {
    return !GENERAL.contains(key) && !key.startsWith("check_");
  }

  /** Returns a label of exactly this port, or of all ports for 0. An empty one counts as unset. */
  Optional<Label> own(int port, String key) {
    return Optional.ofNullable(byPort.getOrDefault(port, Map.of()).get(key))
        .filter(label -> !label.value().isEmpty());
  }

  private Optional<Label> find(int port, String key) {
    return byPort.getOrDefault(port, Map.of()).containsKey(key) ? own(port, key) : own(0, key);
  }

  boolean hasName() {
    return byPort.keySet().stream().anyMatch(port -> own(port, "name").isPresent());
  }

  /** Returns the labels of exactly one port, without those for all ports. */
  ServiceLabels only(int port) {
    ServiceLabels own = new ServiceLabels();
    own.byPort.put(port, port == 0 ? Map.of() : byPort.getOrDefault(port, Map.of()));
    return own;
  }

  boolean ignoresAll() {
    return own(0, "ignore").isPresent();
  }

  boolean ignores(int port) {
    return own(port, "ignore").isPresent();
  }

  /** Returns the ports that have a name of their own. */
  NavigableSet<Integer> namedPorts() {
    NavigableSet<Integer> ports = new TreeSet<>();
    for (int port : byPort.tailMap(1, true).keySet()) {
      Optional<Label> name = own(port, "name");
      if (name.isPresent() && port > Addresses.MAX_PORT) {
        throw name.get().invalid("must name a port from 1 to 65535");
      } else if (name.isPresent()) {
        ports.add(port);
      }
    }
    return ports;
  }

  /** Returns the tags, which are separated by commas. A backslash escapes a comma. */
  List<String> tags(int port) {
    return Arrays.stream(find(port, "tags").map(Label::value).orElse("").split("(?<!\\\\),", -1))
        .map(tag -> tag.replace("\\,", ",").strip())
        .filter(tag -> !tag.isEmpty())
        .toList();
  }

  JsonObject metadata(int port) {
    Set<String> keys = new TreeSet<>(byPort.getOrDefault(0, Map.of()).keySet());
    keys.addAll(byPort.getOrDefault(port, Map.of()).keySet());
    JsonObject.Builder metadata = JsonObject.builder();
    for (String key : keys) {
      if (isMetadata(key)) {
        find(port, key).ifPresent(label -> metadata.put(key, label.value()));
      }
    }
    return metadata.build();
  }

  /** Returns the names of the labels that ask for a check that is not supported. */
  List<String> unsupportedChecks() {
    return byPort.keySet().stream()
        .flatMap(port -> UNSUPPORTED.stream().flatMap(key -> own(port, key).stream()))
        .map(Label::name)
        .toList();
  }

  /** Returns the name of a label that asks for a check of a port other than these. */
  Optional<String> checkOfOtherPort(Set<Integer> ports) {
    return byPort.tailMap(1, true).entrySet().stream()
        .filter(port -> !ports.contains(port.getKey()) && !ignores(port.getKey()))
        .flatMap(port -> port.getValue().entrySet().stream())
        .filter(label -> label.getKey().startsWith("check_"))
        .map(label -> label.getValue().name())
        .findFirst();
  }

  /**
   * Returns the check of a TCP port in the form of Consul's API. A label chooses only the path, and
   * redirects are not followed, so the check connects to nothing but the given endpoint.
   *
   * @param hasDefault whether a port without a check label gets a TCP check
   */
  Optional<JsonObject> check(int port, Endpoint endpoint, boolean hasDefault) {
    String target = Addresses.text(new InetSocketAddress(endpoint.address(), endpoint.port()));
    JsonObject.Builder check = JsonObject.builder();
    String scheme = find(port, "check_http").isPresent() ? "http" : "https";
    Optional<Label> path = find(port, "check_" + scheme);
    if (path.isPresent()) {
      check.put("HTTP", url(scheme + "://" + target, path.get())).put("DisableRedirects", true);
      find(port, "check_" + scheme + "_method").ifPresent(one -> check.put("Method", method(one)));
    } else if (find(port, "check_tcp").isEmpty() && find(port, "check_grpc").isPresent()) {
      Optional<Label> tls = find(port, "check_grpc_use_tls");
      check.put("GRPC", target);
      check.put("GRPCUseTLS", tls.filter(one -> !one.value().equals("false")).isPresent());
    } else if (hasDefault || find(port, "check_tcp").isPresent()) {
      check.put("TCP", target);
    } else {
      return Optional.empty();
    }
    check.put("Interval", find(port, "check_interval").map(ServiceLabels::duration).orElse("10s"));
    find(port, "check_timeout").ifPresent(one -> check.put("Timeout", duration(one)));
    return Optional.of(check.build());
  }

  private static String url(String server, Label path) {
    if (!path.value().startsWith("/")) {
      throw path.invalid("must be a path that begins with /");
    }
    String url = server + path.value();
    try {
      JsonObject check = JsonObject.builder().put("HTTP", url).put("Interval", "1s").build();
      CheckSpec unused = new RegistrationBody(check).check("id", "");
      return url;
    } catch (IllegalArgumentException e) {
      throw path.invalid("is not a valid path: " + e.getMessage());
    }
  }

  private static String method(Label label) {
    if (!label.value().matches("[A-Za-z]{1,20}")) {
      throw label.invalid("must be an HTTP method, such as HEAD");
    }
    return label.value();
  }

  private static String duration(Label label) {
    try {
      Duration duration = GoDuration.parse(label.value());
      if (duration.compareTo(Duration.ZERO) > 0 && duration.compareTo(Duration.ofDays(1)) <= 0) {
        return label.value();
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    throw label.invalid(
        "must be a duration of at most 24h, such as 10s, not " + SafeText.quote(label.value()));
  }
}
