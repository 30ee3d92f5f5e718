package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Replays the requests that {@code scripts/checks/check-clients} has recorded from real Consul
 * clients.
 *
 * <p>A response must have the recorded status, Consul headers, fields and types, and may have more.
 * A blocking query must wait, and return the next change with a higher index. curl sends the
 * requests, because Java's clients refuse to send some of the recorded headers.
 */
@Timeout(600)
class ConsulClientIT {
  private static final Path CLIENTS = Path.of("../compat/clients");
  private static final String KEY = "config/web/greeting";
  private static final String VALUE = "greeting=v1";
  private static final String BACKEND =
      """
      {"Name": "backend", "Port": 9001, "Tags": ["v1"], "Meta": {"team": "x"}}\
      """;
  private static final Set<String> KEY_INDEXES = Set.of("CreateIndex", "ModifyIndex", "LockIndex");

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();

  @TempDir static Path temp;

  private static final int PORT = FreePort.find();
  private static final int DNS_PORT = FreePort.find();
  private static final int APPLICATION_PORT = FreePort.find();
  private static SerfNode second;

  @BeforeAll
  static void start() {
    List<SerfNode> nodes = SERF.startJoined(List.of(node("test1"), node("test2")));
    second = nodes.get(1);
    PackagedProgram unused =
        PROGRAMS.start(
            "agent",
            "--rpc-addr=" + nodes.get(0).rpcAddr(),
            "--conf-dir=" + temp.resolve("conf"),
            "--api-listen=127.0.0.1:" + PORT,
            "--api-socket=" + temp.resolve("api.sock"),
            "--dns-listen=127.0.0.1:" + DNS_PORT,
            "--api-kv=on");
    Waiting.until("the API", () -> assertThat(curl("/v1/catalog/nodes").status()).isZero());
    Waiting.until(
        "both nodes", () -> assertThat(get("/v1/catalog/nodes").body()).contains("test2"));
    write("PUT", "kv/" + KEY, VALUE);
    write("PUT", "agent/service/register", BACKEND);
  }

  @AfterEach
  void deregisterAllButTheBackend() {
    for (String id : get("/v1/agent/services").json().asObject().members().keySet()) {
      if (!id.equals("backend")) {
        write("PUT", "agent/service/deregister/" + id, "");
      }
    }
  }

  private static SerfOptions node(String name) {
    return SerfOptions.named(name).withTag("products", "shop");
  }

  static List<String> clients() throws IOException {
    try (Stream<Path> files = Files.list(CLIENTS)) {
      return files
          .filter(Files::isDirectory)
          .map(f -> f.getFileName().toString())
          .sorted()
          .toList();
    }
  }

  @ParameterizedTest
  @MethodSource("clients")
  void respondsAsTheClientExpects(String client) throws IOException {
    Path file = CLIENTS.resolve(client).resolve("recording.json");
    // The daemon runs the registered checks, which must not reach another program's port.
    String recording = Files.readString(file).replace("18080", String.valueOf(APPLICATION_PORT));
    JsonArray requests = JsonValue.parse(recording).required("requests").asArray();
    assertThat(requests.elements()).isNotEmpty();

    List<JsonValue> blocking = new ArrayList<>();
    for (JsonValue recorded : requests) {
      String request = recorded.required("request").asText();
      if (request.contains("index=INDEX")) {
        blocking.add(recorded);
      } else {
        assertMatches(request, Response.of(send(request, recorded)), recorded.required("response"));
      }
    }
    // The first check result of the client's service would wake a query for the catalog.
    deregisterAllButTheBackend();
    blocking.forEach(ConsulClientIT::assertWakes);
  }

  @Test
  void theManualListsTheRecordedResults() throws IOException {
    PackagedProgram table = PROGRAMS.shell(Path.of(".."), "scripts/checks/check-clients --table");

    assertThat(table.status()).as("%s", table).isZero();
    assertThat(Files.readString(Path.of("../docs/how-to/use-consul-clients.md")))
        .as("the table that scripts/checks/check-clients --table prints")
        .contains("\n\n" + table.out() + "\n");
  }

  @Test
  @Tag("smoke")
  void aServiceLeavesOtherNodesWhenItsHeartbeatEnds() {
    ConfDir conf = new ConfDir(temp.resolve("second"));
    PackagedProgram unused =
        PROGRAMS.start("agent", "--rpc-addr=" + second.rpcAddr(), conf.option());
    write(
        "PUT",
        "agent/service/register",
        """
        {"Name": "api", "Port": 9000, "Tags": ["v1"], "Check": {"TTL": "5s"}}\
        """);

    Waiting.until(
        "the service on the second node",
        () -> {
          write("PUT", "agent/check/pass/service:api", "");
          assertThat(conf.nodes("shop", "api")).containsExactly("test1");
          assertThat(conf.parsed("services.json").toString()).contains("labels=[v1]");
        });
    Waiting.until(
        "its tag in DNS",
        () -> {
          write("PUT", "agent/check/pass/service:api", "");
          assertThat(dig("v1.api.service.shop.dc.serf")).contains(" 9000 test1.node.serf.");
        });
    conf.awaitNodes("shop", "api");
  }

  private static void assertMatches(String request, Response response, JsonValue expected) {
    assertThat(response.status())
        .as("%s: %s", request, response)
        .isEqualTo(expected.required("status").asLong());
    for (JsonValue name : expected.required("headers").asArray()) {
      assertThat(response.headers()).as(request).containsKey(name.asText());
    }
    if (response.headers().containsKey("x-consul-index")) {
      assertThat(response.index()).as(request).isPositive();
    }
    if (expected.member("json").isPresent()) {
      assertThat(response.headers().get("content-type")).as(request).startsWith("application/json");
      assertShape(request + ": $", response.json(), expected.required("json"));
    }
  }

  private static void assertShape(String where, JsonValue actual, JsonValue shape) {
    if (shape instanceof JsonObject fields) {
      assertThat(actual).as(where).isInstanceOf(JsonObject.class);
      for (Map.Entry<String, JsonValue> field : fields.members().entrySet()) {
        String name = field.getKey();
        assertThat(actual.asObject().members()).as(where).containsKey(name);
        assertShape(where + "." + name, actual.required(name), field.getValue());
        if (KEY_INDEXES.contains(name)) {
          // Micronaut decodes these fields as Integer.
          assertThat(actual.required(name).asLong())
              .as("%s.%s", where, name)
              .isBetween(0L, (long) Integer.MAX_VALUE);
        }
      }
    } else if (shape instanceof JsonArray elements) {
      assertThat(actual).as(where).isInstanceOf(JsonArray.class);
      for (JsonValue element : elements) {
        assertThat(actual.asArray().elements()).as(where).isNotEmpty();
        actual.asArray().forEach(each -> assertShape(where + "[]", each, element));
      }
    } else if (!shape.asText().equals("null")) {
      Map<String, Class<?>> types =
          Map.of("string", JsonText.class, "number", JsonNumber.class, "boolean", JsonBool.class);
      assertThat(actual).as(where).isInstanceOf(types.get(shape.asText()));
    }
  }

  /** Starts a blocking query, changes what it reads, and then reverts the change. */
  private static void assertWakes(JsonValue recorded) {
    String request = recorded.required("request").asText();
    URI target = URI.create(request.substring("GET ".length()));
    long index = Response.of(send(request.replace("INDEX", "0"), recorded)).index();
    // A longer wait in the same unit, so that only the change can end the query.
    PackagedProgram query =
        send(request.replace("INDEX", "" + index).replace("wait=", "wait=99"), recorded);
    awaitBlockingQueries(1);

    String path = target.getPath().substring("/v1/".length());
    String change;
    Response response;
    if (path.startsWith("kv/")) {
      String key = request.contains("recurse") ? path + "added" : path;
      write("PUT", key, "changed");
      change = Base64.getEncoder().encodeToString("changed".getBytes(UTF_8));
      response = Response.of(query);
      write(key.equals("kv/" + KEY) ? "PUT" : "DELETE", key, VALUE);
    } else {
      // The list of services has no ports, but Spring learns of a change only from its index.
      change = path.equals("catalog/services") ? "backend" : "9002";
      write("PUT", "agent/service/register", BACKEND.replace("9001", "9002"));
      response = Response.of(query);
      write("PUT", "agent/service/register", BACKEND);
    }

    assertThat(response.status()).as(request).isEqualTo(200);
    assertThat(response.body()).as(request).contains(change);
    assertThat(response.index()).as(request).isGreaterThan(index);
    awaitBlockingQueries(0);
  }

  private static void awaitBlockingQueries(int count) {
    Waiting.until(
        count + " blocking queries",
        () ->
            assertThat(get("/metrics").body())
                .contains("serf_handler_http_waiting_requests " + count + ".0"));
  }

  /** Sends a request with the recorded headers and body, and none of curl's own headers. */
  private static PackagedProgram send(String request, JsonValue recorded) {
    int space = request.indexOf(' ');
    List<String> options = new ArrayList<>(List.of("-X", request.substring(0, space)));
    for (JsonValue header : recorded.required("headers").asArray()) {
      options.addAll(List.of("-H", header.asText()));
    }
    options.addAll(List.of("-H", "Accept:", "-H", "Accept-Encoding:", "-H", "Content-Type:"));
    String body = recorded.required("body").asText();
    if (!body.isEmpty()) {
      options.addAll(List.of("--data-raw", body));
    }
    return curl(request.substring(space + 1), options.toArray(String[]::new));
  }

  /** Changes the state through the Unix socket, where no token is needed. */
  private static void write(String method, String path, String body) {
    String socket = temp.resolve("api.sock").toString();
    Response response =
        Response.of(curl("/v1/" + path, "--unix-socket", socket, "-X", method, "--data-raw", body));
    assertThat(response.status()).as("%s %s: %s", method, path, response).isEqualTo(200);
  }

  private static Response get(String target) {
    return Response.of(curl(target));
  }

  private static PackagedProgram curl(String target, String... options) {
    List<String> command =
        new ArrayList<>(List.of("curl", "-q", "-sSgi", "--compressed", "--noproxy", "*"));
    command.addAll(List.of(options));
    command.add("http://127.0.0.1:" + PORT + target);
    return PROGRAMS.shell(child -> child.command(command), "");
  }

  private static String dig(String name) {
    String command = "dig +short @127.0.0.1 -p " + DNS_PORT + " " + name + " SRV";
    PackagedProgram program = PROGRAMS.shell(child -> {}, command);
    assertThat(program.status()).as("%s", program).isZero();
    return program.out();
  }

  private record Response(long status, Map<String, String> headers, String body) {
    static Response of(PackagedProgram curl) {
      assertThat(curl.status()).as("%s", curl).isZero();
      String[] parts = curl.out().split("\r\n\r\n", 2);
      List<String> lines = parts[0].lines().toList();
      Map<String, String> headers = new HashMap<>();
      for (String line : lines.subList(1, lines.size())) {
        String[] header = line.split(":", 2);
        headers.put(header[0].toLowerCase(Locale.ROOT), header[1].strip());
      }
      return new Response(Long.parseLong(lines.get(0).split(" ", 3)[1]), headers, parts[1]);
    }

    long index() {
      return Long.parseLong(Objects.requireNonNull(headers.get("x-consul-index"), this::toString));
    }

    JsonValue json() {
      return JsonValue.parse(body);
    }
  }
}
