package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.fields;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.SmallFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.ConsulFile;
import io.github.serfhandler.service.definition.GoDuration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What only Consul's configuration and data directories reveal: the definitions of checks, where
 * each service comes from, and the secrets that must not be copied. Unchanged after construction.
 */
final class ConsulDirectories {
  /** A shorter secret would match unrelated text. */
  private static final int MIN_SECRET_LENGTH = 12;

  static final List<String> DURATIONS =
      List.of("Interval", "Timeout", "TTL", "DeregisterCriticalServiceAfter");

  /**
   * The definition of a check.
   *
   * @param file its configuration file; null if it was registered through the API
   */
  record CheckSource(JsonValue json, @Nullable Path file) {}

  final List<Path> configuration;
  final Map<String, CheckSource> checks = new HashMap<>();
  final Set<String> definedServices = new TreeSet<>();
  final Set<String> registeredServices = new TreeSet<>();
  final List<JsonValue> watches = new ArrayList<>();

  /** Why files could not be read, one line each. */
  final List<String> errors = new ArrayList<>();

  private final Set<String> secrets = new HashSet<>();

  /** The value of Consul's {@code -config-format}; empty if the extensions select the format. */
  private final String format;

  /**
   * Reads the files; {@code dataDir} is empty for {@code consul agent -dev}.
   *
   * @param process the agent, whose command line may have more configuration; null if unknown
   */
  ConsulDirectories(
      List<Path> configuration, @Nullable ConsulProcess process, String dataDir, String token) {
    this.configuration = configuration;
    List<String> formats = process == null ? List.of() : process.values("config-format");
    format = formats.isEmpty() ? "" : formats.get(formats.size() - 1);
    secrets.add(token);
    configuration.forEach(path -> read(path, true, this::addConfiguration));
    if (process != null) {
      secrets.addAll(process.values("encrypt"));
      for (String fragment : process.values("hcl")) {
        parse("Consul's option -hcl", ".hcl", fragment)
            .ifPresent(json -> addConfiguration(process.file(), json));
      }
    }
    if (!dataDir.isEmpty()) {
      read(
          Path.of(dataDir, "services"),
          false,
          (file, json) -> registeredServices.add(text(field(json, "Service"), "ID")));
      read(Path.of(dataDir, "checks"), false, (file, json) -> addRegisteredCheck(json));
    }
    secrets.removeIf(secret -> secret.length() < MIN_SECRET_LENGTH);
  }

  /** Lists a directory without its subdirectories. */
  static List<Path> files(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.filter(entry -> !Files.isDirectory(entry)).sorted().toList();
    }
  }

  boolean hasSecret(JsonValue definition) {
    String content = definition.compact();
    return secrets.stream().anyMatch(content::contains)
        || content.toLowerCase(Locale.ROOT).contains("x-consul-token");
  }

  private void read(Path path, boolean isConfiguration, BiConsumer<Path, JsonValue> reader) {
    if (!isConfiguration && Files.notExists(path)) {
      return; // Consul creates the directory with the first registration.
    }
    try {
      for (Path file : Files.isRegularFile(path) ? List.of(path) : files(path)) {
        String name = String.valueOf(file.getFileName());
        String names = format.isEmpty() ? ".*\\.(json|hcl)" : ".*";
        if (file.equals(path) || name.matches(isConfiguration ? names : "[0-9a-f]+")) {
          parse(file, !isConfiguration ? ".json" : format.isEmpty() ? name : "." + format)
              .ifPresent(json -> reader.accept(file, json));
        }
      }
    } catch (IOException e) {
      errors.add(FailedException.describe(e));
    }
  }

  private Optional<JsonValue> parse(Path file, String name) {
    try {
      if (!Files.isRegularFile(file)) {
        throw new IllegalArgumentException(file + ": is not a regular file");
      }
      return parse(file.toString(), name, SmallFile.read(file, ConsulFile.MAX_BYTES));
    } catch (IllegalArgumentException e) {
      errors.add(String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  private Optional<JsonValue> parse(String origin, String name, String content) {
    try {
      JsonValue json = ConsulFile.parse(name, content.getBytes(UTF_8));
      collectSecrets(json, false);
      return Optional.of(json);
    } catch (IllegalArgumentException e) {
      errors.add(origin + ": " + e.getMessage());
      return Optional.empty();
    }
  }

  private void collectSecrets(JsonValue json, boolean isSecret) {
    if (json instanceof JsonText && isSecret) {
      secrets.add(json.asText());
    } else if (json instanceof JsonArray all) {
      all.forEach(one -> collectSecrets(one, isSecret));
    }
    for (Map.Entry<String, JsonValue> one : fields(json).entrySet()) {
      String name = ConsulJson.normalized(one.getKey());
      if (!name.matches("header|meta")) { // These belong to the application.
        collectSecrets(one.getValue(), isSecret || name.matches("encrypt|.*tokens?"));
      }
    }
  }

  private void addConfiguration(Path file, JsonValue json) {
    watches.addAll(items(json, "watches"));
    for (JsonValue service : items(json, "service", "services")) {
      String id = text(service, "id", "name");
      definedServices.add(id);
      // Consul numbers the checks of a file in this order.
      List<JsonValue> nested = items(service, "checks", "check");
      for (int i = 0; i < nested.size(); i++) {
        String own = text(nested.get(i), "id", "check_id");
        String generated = "service:" + id + (nested.size() == 1 ? "" : ":" + (i + 1));
        checks.put(own.isEmpty() ? generated : own, new CheckSource(nested.get(i), file));
      }
    }
    for (JsonValue check : items(json, "check", "checks")) {
      checks.put(text(check, "id", "check_id", "name"), new CheckSource(check, file));
    }
  }

  private void addRegisteredCheck(JsonValue saved) {
    JsonValue type = field(saved, "ChkType");
    // The initial status is outdated, and would put a critical service into rotation.
    JsonObject check = ConsulJson.select(type, name -> isSet(type, name) && !name.equals("Status"));
    for (String name : DURATIONS) {
      if (field(check, name) instanceof JsonNumber nanos) {
        check = check.with(name, JsonValue.of(GoDuration.text(Duration.ofNanos(nanos.asLong()))));
      }
    }
    checks.put(text(field(saved, "Check"), "CheckID"), new CheckSource(check, null));
  }
}
