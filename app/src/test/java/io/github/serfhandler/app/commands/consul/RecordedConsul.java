package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.fields;
import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Replays responses and data files that were recorded from Consul 1.7.3 with {@code web.hcl}, and
 * serves the targets of their checks. A number stands for an error status, and unused parts of
 * {@code /v1/agent/self} are omitted. Thread-safe.
 */
final class RecordedConsul implements AutoCloseable {
  private static final String HEALTH = "/v1/health/service/";

  final Map<String, String> responses =
      new ConcurrentHashMap<>(Map.of("/health/web", "{}", "/health/api", "{}"));
  final Map<String, String> variables = new ConcurrentHashMap<>();
  final List<HttpExchange> requests = new CopyOnWriteArrayList<>();
  final Path definition;
  final int port;
  final RecordedDns dns;
  private final HttpServer server;
  private final Path root;

  RecordedConsul(Path root, HttpServer server) throws IOException {
    this.root = root;
    this.server = server;
    server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()), 0);
    port = server.getAddress().getPort();
    dns = new RecordedDns(port);
    definition = Files.createDirectories(root.resolve("consul.d")).resolve("web.hcl");
    Files.writeString(definition, resource("web.hcl"));
    variables.put("CONSUL_HTTP_ADDR", "127.0.0.1:" + port);
    load("plain");
    server.createContext("/", this::respond);
    server.start();
  }

  /** Applies a recording over the earlier ones. */
  void load(String name) throws IOException {
    for (var one : fields(JsonValue.parse(resource(name + ".json"))).entrySet()) {
      if (one.getKey().startsWith("/")) {
        responses.put(one.getKey(), one.getValue().compact());
      } else {
        Files.createDirectories(root.resolve(one.getKey()).getParent());
        Files.writeString(root.resolve(one.getKey()), one.getValue().compact());
      }
    }
  }

  void replace(String path, String old, String next) {
    assertThat(responses.get(path)).contains(old);
    responses.computeIfPresent(path, (unused, body) -> body.replace(old, next));
  }

  void remove(String path, String id) {
    responses.computeIfPresent(
        path, (unused, body) -> JsonValue.parse(body).asObject().without(id).compact());
  }

  static void edit(Path file, String old, String next) throws IOException {
    assertThat(file).content().contains(old);
    Files.writeString(file, Files.readString(file).replace(old, next));
  }

  Run run(Machine.Programs programs, String... options) {
    return runWithoutPaths(
        programs,
        Stream.concat(Stream.of("--consul-config=" + definition.getParent()), Stream.of(options))
            .toArray(String[]::new));
  }

  Run runWithoutPaths(Machine.Programs programs, String... options) {
    Command command = FromConsulCommand.command(variables, new Machine(root, true, programs));
    CommandTable table =
        new CommandTable() {
          @Override
          public List<String> names() {
            return List.of(command.name());
          }

          @Override
          public Optional<Command> find(String name) {
            return Optional.of(command).filter(one -> one.name().equals(name));
          }
        };
    return Run.of(
        table, Stream.concat(Stream.of("from-consul"), Stream.of(options)).toArray(String[]::new));
  }

  private String resource(String name) throws IOException {
    try (InputStream in = Objects.requireNonNull(RecordedConsul.class.getResourceAsStream(name))) {
      return new String(in.readAllBytes(), UTF_8)
          .replaceAll("(?<=:)8500\\b", Integer.toString(port))
          .replaceAll("(?<=:)8600\\b", Integer.toString(dns.port()))
          .replaceAll(
              "(?<=\"node1\",\"Addr(ess)?\":\"|Member\":\\{\"Addr\":\")127.0.0.1", dns.address)
          .replace("18080", Integer.toString(port))
          .replace("ROOT", root.toString());
    }
  }

  /** Derives the health response of a service from the recorded nodes. */
  private String health(String name) {
    List<JsonValue> entries = new ArrayList<>();
    for (JsonValue node :
        JsonValue.parse(responses.getOrDefault("/v1/internal/ui/nodes", "")).asArray()) {
      for (JsonValue service : items(node, "Services")) {
        List<JsonValue> checks =
            items(node, "Checks").stream()
                .filter(one -> List.of("", text(service, "ID")).contains(text(one, "ServiceID")))
                .toList();
        if (text(service, "Service").equals(name)) {
          entries.add(
              JsonObject.of(
                  Map.of("Node", node, "Service", service, "Checks", JsonArray.of(checks))));
        }
      }
    }
    return JsonArray.of(entries).compact();
  }

  /** Adds fields to the agent's configuration, or replaces them. */
  void configure(String json) {
    JsonObject self = JsonValue.parse(responses.getOrDefault("/v1/agent/self", "")).asObject();
    Map<String, JsonValue> config = new TreeMap<>(fields(self.required("DebugConfig")));
    config.putAll(fields(JsonValue.parse(json.replace('\'', '"'))));
    responses.put("/v1/agent/self", self.with("DebugConfig", JsonObject.of(config)).compact());
  }

  /** Replaces all keys, and returns them as {@code consul kv export} would. */
  String store(Map<String, byte[]> keys) {
    String export =
        keys.entrySet().stream()
            .map(one ->
                "{\"key\": \"%s\", \"flags\": 0, \"value\": \"%s\"}"
                    .formatted(one.getKey(), Base64.getEncoder().encodeToString(one.getValue())))
            .collect(Collectors.joining(",", "[", "]"));
    responses.put(
        "/v1/kv/", export.replace("\"key\"", "\"Key\"").replace("\"value\"", "\"Value\""));
    return export;
  }

  private void respond(HttpExchange exchange) throws IOException {
    requests.add(exchange);
    String path = exchange.getRequestURI().getPath();
    String body =
        path.startsWith(HEALTH)
            ? health(path.substring(HEALTH.length()))
            : responses.getOrDefault(path, "404");
    exchange.sendResponseHeaders(
        body.matches("\\d+") ? Integer.parseInt(body) : 200, body.getBytes(UTF_8).length);
    exchange.getResponseBody().write(body.getBytes(UTF_8));
    exchange.close();
  }

  @Override
  public void close() {
    server.stop(0);
    dns.close();
    assertThat(requests).allMatch(one -> one.getRequestMethod().equals("GET"));
  }
}
