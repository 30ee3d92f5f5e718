package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the health check results of one node reach the files of another. */
@Timeout(600)
class HealthIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir private Path temp;
  private final int port = FreePort.find();
  private HttpServer web;
  private SerfNode first;
  private SerfNode second;
  private ConfDir other;
  private final int otherApi = FreePort.find();

  @BeforeEach
  void start() throws IOException {
    serve();
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("a1").withTag("products", "shop"),
                SerfOptions.named("a2").withTag("products", "shop")));
    first = nodes.get(0);
    second = nodes.get(1);
    other = new ConfDir(temp.resolve("other"));
    PackagedProgram unused =
        programs.start(
            "agent",
            "--rpc-addr=" + second.rpcAddr(),
            other.option(),
            "--api-listen=127.0.0.1:" + otherApi);
  }

  @AfterEach
  void stop() {
    web.stop(0);
  }

  private void serve() throws IOException {
    web = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
    web.createContext(
        "/health",
        exchange -> {
          exchange.sendResponseHeaders(204, -1);
          exchange.close();
        });
    web.start();
  }

  private PackagedProgram agent(String settings) throws IOException {
    Files.writeString(temp.resolve("settings.yml"), settings);
    return programs.start(command("agent"));
  }

  private String[] command(String... words) {
    List<String> command = new ArrayList<>(List.of(words));
    command.add("--config=" + temp.resolve("settings.yml"));
    command.add("--conf-dir=" + temp.resolve("conf"));
    if (!words[0].equals("checks")) {
      command.add("--rpc-addr=" + first.rpcAddr());
    }
    return command.toArray(String[]::new);
  }

  private Run run(String... words) {
    return Run.of(command(words));
  }

  private String checks(String... options) {
    Run checks = options.length == 0 ? run("checks") : run("checks", options[0]);
    return checks.out() + checks.err();
  }

  private String tag(String name) {
    return first
        .cli(List.of("info"))
        .lines()
        .map(String::strip)
        .filter(line -> line.startsWith(name + " = "))
        .findFirst()
        .orElse("");
  }

  /** Returns the number of tag updates that the second Serf agent has seen. */
  private long changes() {
    return second.log().lines().filter(line -> line.contains("EventMemberUpdate")).count();
  }

  @Test
  @Tag("smoke")
  void aServiceThatDiesLeavesTheFilesOfOthersUntilItReturns() throws IOException {
    String settings =
        """
        services:
          - name: web
            port: %1$d
            checks: [{http: "http://127.0.0.1:%1$d/health", interval: 1s, timeout: 30s}]
        """
            .formatted(port);
    PackagedProgram agent = agent(settings);
    other.awaitNodes("shop", "web", "a1");
    web.stop(0);
    other.awaitNodes("shop", "web");
    Waiting.until("the tag", () -> assertThat(tag("down")).isEqualTo("down = shop/web:" + port));
    assertThat(checks()).contains("shop/web:" + port + "   unhealthy", "Connection refused");
    serve();
    other.awaitNodes("shop", "web", "a1");
    Waiting.until("the tag", () -> assertThat(tag("down")).isEmpty());
    Waiting.until("the last change", () -> assertThat(changes()).isEqualTo(3));

    // After SIGKILL, a new daemon takes over.
    agent.signal("KILL");
    assertThat(agent.status()).isEqualTo(128 + 9);
    assertThat(checks()).contains("unknown", "was healthy", "serf-handler is not running");
    agent = agent(settings).awaitErr("the Serf agent at");
    Waiting.until("its state", () -> assertThat(checks()).doesNotContain("unknown"));
    assertThat(changes()).isEqualTo(3);

    // A restarted Serf agent loses its tags.
    first.restart();
    first.join(second);
    Waiting.until("the service", () -> assertThat(tag("svc")).isEqualTo("svc = shop/web:" + port));
    assertThat(agent.terminate()).isZero();
  }

  @Test
  void saysWhichChecksAcceptAnyCertificate() throws IOException {
    PackagedProgram unused =
        agent(
            """
            services:
              - {name: plain, port: 81, checks: [{http: "http://127.0.0.1:%1$d/health"}]}
              - {name: strict, port: 82, checks: [{http: "https://127.0.0.1:%1$d/", tls_verify: on}]}
              - {name: web, port: 83, checks: [{http: "https://127.0.0.1:%1$d/"}]}
            """
                .formatted(port));
    Waiting.until("the services", () -> assertThat(checks()).contains("plain", "strict", "web"));
    assertThat(run("checks").err())
        .contains("A check of shop/web:83 accepts any certificate", "tls_verify: on");
    assertThat(run("checks", "--format=json").err()).isEmpty();
  }

  @Test
  void otherNodesShowWhyAServiceIsDown() throws Exception {
    SerfNode bare = // This node runs only Serf.
        serf.start(SerfOptions.named("a3").withTag("svc", "shop/db:1").withTag("down", "shop/db"));
    bare.join(second);
    web.stop(0);
    PackagedProgram unused =
        agent(
            """
            services:
              - {name: web, port: %1$d, checks: [{tcp: "127.0.0.1:%1$d", interval: 1s, timeout: 30s}]}
              - {name: jobs, port: 9}
            api.socket: %2$s
            """
                .formatted(port, temp.resolve("api.sock")));
    other.awaitNodes("shop", "jobs", "a1");
    assertThat(run("drain", "jobs").status()).isZero();
    other.awaitNodes("shop", "jobs");
    Waiting.until(
        "its state",
        () -> assertThat(checks()).containsPattern("shop/jobs:9 +drained .* drained since 2"));
    // Retried because the command waits only a second for responses.
    Waiting.until(
        "the reasons in the list",
        () ->
            assertThat(Run.of("services", "--rpc-addr=" + second.rpcAddr()).out())
                .containsPattern("web +a1 .* unhealthy +check failed at 2.*Z: Connection refused")
                .containsPattern("jobs +a1 .* drained +drained since 2.*Z: by .+\n")
                .containsPattern(
                    "db +a3 .* unknown +no response from a3; run on that node: serf-handler checks\n"));
    Waiting.until( // Retried because gossip can lose the query.
        "the reason of one",
        () -> {
          Run why =
              Run.of("why", "shop/jobs", "a1", "--rpc-addr=" + second.rpcAddr(), other.option());
          assertThat(why.status()).isEqualTo(1);
          assertThat(why.out())
              .startsWith("shop/jobs:9 on a1 is out of rotation: drained since 2")
              .contains("To put it back into rotation, run on a1: serf-handler undrain shop/jobs\n")
              .containsPattern("(?s)Last changes.*a1: shop/jobs:9 .* rotation: ");
        });
    Waiting.until(
        "the reasons",
        () ->
            assertThat(critical())
                .contains("\"Output\":\"check failed at 2", "\"Output\":\"drained since 2"));

    assertThat(run("drain", "jobs", "--reason=TICKET-7").status()).isZero();
    Waiting.until(
        "the new reason",
        () ->
            assertThat(Run.of("status", "--rpc-addr=" + second.rpcAddr()).out())
                .contains("TICKET-7"));

    Path drained = temp.resolve("conf/.serf-handler/drained.json");
    String old = Files.readString(drained).strip().replaceAll("\\d{4}-", "2001-");
    Files.move(
        Files.writeString(temp.resolve("drained"), old), drained, StandardCopyOption.ATOMIC_MOVE);
    Waiting.until(
        "the note",
        () ->
            assertThat(Run.of("status", "--rpc-addr=" + second.rpcAddr()).out())
                .containsPattern("(?s)note .*shop/jobs.*since 2001-\\S+: by "));
  }

  /**
   * A database client that writes must find the primary, even among instances whose node has died.
   */
  @Test
  void eachInstanceHasItsOwnTags() throws Exception {
    String rule =
        "traefik.http.routers.db.rule=Host(`a.example`, `b=c`)" + " || Host(`x`)".repeat(42);
    Waiting.until(
        "the API",
        () ->
            put(
                otherApi,
                "service/register",
                "{\"Name\":\"db\",\"Port\":5432,\"Tags\":[\"primary\",\"eu\"],"
                    + "\"Weights\":{\"Passing\":10}}"));
    other.awaitNodes("shop", "db", "a2");
    PackagedProgram agent =
        agent(
            """
            services:
              - {name: db, port: 5432, tags: [replica, eu, '%s']}
            files.render: nginx
            """
                .formatted(rule));
    other.awaitNodes("shop", "db", "a1", "a2");
    Waiting.until(
        "weights in files",
        () ->
            assertThat(Files.readString(temp.resolve("conf/nginx_upstreams.conf")))
                .contains(":5432 weight=1;", ":5432 weight=10;"));
    awaitTags("replica", rule, "a1");
    awaitTags("primary", "eu", "a2");
    agent.signal("KILL");
    first.kill();
    second.awaitStatus(first, "failed");
    awaitTags("replica", rule, "a1");
    awaitTags("primary", "eu", "a2");
  }

  @Test
  void aStandbyAndAUdpServiceAreNoProblem() throws Exception {
    Waiting.until(
        "the API",
        () ->
            put(
                otherApi,
                "service/register",
                """
                {"Name": "db", "Port": %d, "Meta": {"active_standby": "true"},
                 "Check": {"TTL": "1h", "Status": "passing"}}
                """
                    .formatted(port)));
    try (DatagramSocket collector = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      PackagedProgram unused =
          agent(
              """
              services:
                - name: db
                  port: 5432
                  active_standby: on
                  checks: [{run: [sh, -c, "exit 2"], interval: 1s, timeout: 60s}]
                - {name: stats, port: %1$d, checks: [{udp: "127.0.0.1:%1$d", timeout: 100ms}]}
              api.socket: %2$s
              """
                  .formatted(collector.getLocalPort(), temp.resolve("api.sock")));
      other.awaitNodes("shop", "stats", "a1");
      String rpc = "--rpc-addr=" + second.rpcAddr();
      Waiting.until(
          "the verdicts",
          () -> {
            assertThat(Run.of("why", "shop/db", "a1", rpc, other.option()).out())
                .containsPattern("standby: .*; another instance is active");
            assertThat(Run.of("why", "shop/stats", rpc, other.option()).out())
                .contains("on a1 is in rotation")
                .doesNotContain("cannot connect");
            assertThat(Run.of("status", rpc, other.option()).out()).contains("all is well");
          });

      assertThat(run("drain").status()).isZero();
      other.awaitNodes("shop", "stats");
      Run back = run("undrain", "--wait", Waiting.PATIENT);
      assertThat(back.status()).as(back.toString()).isZero();
      assertThat(back.err())
          .contains("shop/db:5432 is a standby")
          .doesNotContain("is not yet in rotation");

      put(otherApi, "check/fail/service:db", "");
      other.awaitNodes("shop", "db");
      assertThat(JsonValue.parse(get("/v1/health/service/db?passing")).asArray()).isEmpty();
    }
  }

  /** The check of a1 runs once an hour, so only another node can cause its further runs. */
  @Test
  void aRequestAndANewActiveInstanceRunTheChecks() throws Exception {
    AtomicBoolean passes = new AtomicBoolean(true);
    web.createContext(
        "/role",
        exchange -> {
          exchange.sendResponseHeaders(passes.get() ? 204 : 503, -1);
          exchange.close();
        });
    String check = "{http: 'http://127.0.0.1:%d/role', interval: 1h, timeout: 60s}".formatted(port);
    PackagedProgram unused =
        agent(
                """
                log.level: debug
                services:
                  - {name: web, port: 80, checks: [%1$s]}
                  - {name: db, port: 5432, active_standby: on, checks: [%1$s]}
                """
                    .formatted(check))
            .awaitErr("listening to user events and queries");
    for (ConfDir node : List.of(new ConfDir(temp.resolve("conf")), other)) {
      node.awaitNodes("shop", "web", "a1");
      node.awaitNodes("shop", "db", "a1");
    }
    Waiting.until(
        "the API", () -> assertThat(get("/v1/catalog/service/db")).contains("active_standby"));
    passes.set(false);

    String request =
        """
        node_peer {"by": "a2", "to": "a1", "topic": "check",
          "body": {"instances": [{"service": "shop/web", "addr": "%s", "port": 80}]}}
        """
            .formatted(first.host());
    String unusedOutput = first.cli(List.of("query", "-timeout=1s", "node_record", request));
    other.awaitNodes("shop", "web");
    other.awaitNodes("shop", "db", "a1");

    put(
        otherApi,
        "service/register",
        """
        {"Name": "db", "Port": 5432, "Meta": {"active_standby": "true"},
         "Check": {"TTL": "1h", "Status": "passing"}}
        """);
    other.awaitNodes("shop", "db", "a2");
  }

  private void awaitTags(String tag, String second, String node) {
    String path = "/v1/catalog/service/db?tag=" + tag;
    Waiting.until(
        tag,
        () -> {
          List<String> nodes = new ArrayList<>();
          for (JsonValue one : JsonValue.parse(get(path)).asArray()) {
            nodes.add(one.required("Node").asText());
            assertThat(one.required("ServiceTags").asArray()).contains(JsonValue.of(second));
          }
          assertThat(nodes).containsExactly(node);
        });
  }

  private String critical() {
    return get("/v1/health/state/critical");
  }

  private String get(String path) {
    URI uri = URI.create("http://127.0.0.1:" + otherApi + path);
    return HttpClient.newHttpClient()
        .sendAsync(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
        .join()
        .body();
  }

  @Test
  void registrationsSurviveSigkill() throws Exception {
    int api = FreePort.find();
    String settings = "api.listen: 127.0.0.1:" + api + "\n";
    PackagedProgram agent = agent(settings);
    agent.awaitErr("HTTP API listening at");
    put(api, "service/register", "{\"Name\":\"web\",\"Port\":80,\"Check\":{\"TTL\":\"60s\"}}");
    put(api, "check/pass/service:web", "");
    other.awaitNodes("shop", "web", "a1");
    agent.signal("KILL");
    assertThat(agent.status()).isEqualTo(128 + 9);
    agent = agent(settings);
    agent.awaitErr("HTTP API listening at");
    put(api, "check/fail/service:web?note=" + "x".repeat(300), "");
    other.awaitNodes("shop", "web");
    Waiting.until(
        "its reason",
        () ->
            assertThat(checks())
                .contains("shop/web:80   unhealthy", "1        " + "x".repeat(100) + "...\n"));
    put(api, "check/fail/service:web?note=no+db:+dsn%3Dhunter2", "");
    Waiting.until(
        "values only for who may read the configuration",
        () -> {
          assertThat(checks()).contains("no db: dsn=hunter2");
          assertThat(Run.of("services", "--rpc-addr=" + second.rpcAddr(), other.option()).out())
              .doesNotContain("hunter2");
          assertThat(temp.resolve("conf/.serf-handler/checks.json"))
              .content()
              .contains("dsn=***")
              .doesNotContain("hunter2");
        });
    assertThat(
            Files.getPosixFilePermissions(temp.resolve("conf/.serf-handler/checks-private.json")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    put(api, "service/deregister/web", "");
    Waiting.until("no service", () -> assertThat(tag("svc")).isEqualTo("svc = ,"));
  }

  private static void put(int api, String path, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + api + "/v1/agent/" + path))
            .PUT(HttpRequest.BodyPublishers.ofString(body))
            .build();
    HttpResponse<String> response =
        HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
  }

  @Test
  void aHundredChecksChangeNoTagWhileAllIsWell() throws IOException {
    StringBuilder settings = new StringBuilder("services:\n");
    for (int i = 1; i <= 10; i++) {
      settings.append("  - {name: s%d, port: %d, checks: [".formatted(i, i));
      for (int j = 0; j < 10; j++) {
        settings.append(
            "{http: 'http://127.0.0.1:%d/health', interval: 2s, timeout: 30s}, ".formatted(port));
      }
      settings.append("]}\n");
    }
    PackagedProgram agent = agent(settings.toString());
    for (int i = 1; i <= 10; i++) {
      other.awaitNodes("shop", "s" + i, "a1");
    }
    String[] all =
        IntStream.rangeClosed(1, 10).mapToObj(i -> "s" + i + ":" + i).toArray(String[]::new);
    Waiting.until("the tags", () -> assertThat(tag("svc")).contains(all));
    Waiting.until(
        "the tags on the other node",
        () ->
            assertThat(second.cli(List.of("members", "-name=a1")))
                .contains("record=" + tag("record").replace("record = ", "")));
    long changes = changes();
    String before = checks("--format=json");
    agent.signal("HUP").awaitErr("settings reloaded (SIGHUP); none changed");
    assertThat(checks("--format=json")).isEqualTo(before);
    assertThat(agent.terminate()).isZero();
    assertThat(agent.logged("WARN")).isEmpty();
    assertThat(changes()).isEqualTo(changes);

    // Without a running daemon, the command keeps the announced services.
    String services = tag("svc");
    assertThat(run("drain", "s3").status()).isZero();
    assertThat(tag("down")).isEqualTo("down = shop/s3:3");
    assertThat(run("undrain", "s3").status()).isZero();
    assertThat(tag("down")).isEmpty();
    assertThat(tag("svc")).isEqualTo(services);
  }

  @Test
  void servicesWithoutSpaceInTheTagsCountLikeAllOthers() throws IOException {
    StringBuilder settings = new StringBuilder("services:\n");
    for (int i = 1; i <= 100; i++) {
      settings.append("  - {name: s%d, port: %d}\n".formatted(i, i));
    }
    PackagedProgram unused = agent(settings.toString());
    second.setTag("svc", "shop/s100:100");
    other.awaitNodes("shop", "s100", "a1", "a2");
    Waiting.until(
        "all services",
        () -> assertThat(run("doctor").out()).contains("products: shop; services: 100"));
    assertThat(run("nodes", "--format=json").out()).contains("shop/s99:99");
    assertThat(tag("svc")).contains("s1:1,").doesNotContain("s100");

    Run drained = run("drain", "s100", "--wait", Waiting.PATIENT);
    assertThat(drained.status()).as(drained.toString()).isZero();
    assertThat(other.nodes("shop", "s100")).containsExactly("a2");
    assertThat(run("undrain", "s100").status()).isZero();
    other.awaitNodes("shop", "s100", "a1", "a2");
  }
}
