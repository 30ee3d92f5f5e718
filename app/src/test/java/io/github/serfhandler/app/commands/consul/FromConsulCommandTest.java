package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.Certificates;
import io.github.serfhandler.util.http.TlsFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the report, on a machine without serf-handler's daemon. */
class FromConsulCommandTest {
  @TempDir private Path root;
  private RecordedConsul consul;

  @BeforeEach
  void start() throws IOException {
    consul = new RecordedConsul(root, HttpServer.create());
  }

  @AfterEach
  void stop() {
    consul.close();
  }

  private Run run(String... options) {
    return consul.run(
        argv -> {
          throw new AssertionError(argv);
        },
        options);
  }

  /** Returns one line for each finding of the JSON output. */
  private String report(int status) {
    Run run = run("--json");
    assertThat(run.status()).as(run.toString()).isEqualTo(status);
    assertThat(run.out()).doesNotContain("example-", "of-the-application");
    JsonValue json = JsonValue.parse(run.out());
    assertThat(json.required("ok").asBoolean()).isEqualTo(status == 0);
    return items(json, "findings").stream()
        .map(
            one ->
                "%s %s: %s; %s"
                    .formatted(
                        text(one, "kind"),
                        text(one, "topic"),
                        text(one, "message"),
                        text(one, "step")))
        .collect(Collectors.joining("\n"));
  }

  /** The wording may change, and there may be more fields and findings. */
  @ParameterizedTest
  @ValueSource(strings = {"plain", "blocked", "restricted"})
  void keepsTheJsonOfTheEighthRelease(String recording) throws IOException {
    consul.load(recording);
    Path file = Path.of("..", "compat", "setup", "eighth", "from-consul", recording + ".json");
    JsonValue before = JsonValue.parse(Files.readString(file));

    JsonValue now = JsonValue.parse(run("--format=json").out());

    assertThat(now.required("ok")).isEqualTo(before.required("ok"));
    for (JsonValue old : before.required("findings").asArray()) {
      assertThat(now.required("findings").asArray().elements())
          .filteredOn(one -> one.required("topic").equals(old.required("topic")))
          .filteredOn(one -> one.required("kind").equals(old.required("kind")))
          .as(old.compact())
          .anyMatch(
              one ->
                  one.asObject().members().keySet().containsAll(old.asObject().members().keySet()));
    }
  }

  @Test
  void aPlainClusterCanMove() {
    assertThat(report(0))
        .contains(
            "api-1, broken, old, web, worker",
            "ok node-checks",
            "ok sessions",
            "ok mesh",
            "ok acls",
            "ok prepared-queries",
            "ok watches",
            "ok external-services",
            "ok datacenters",
            "ok recursors",
            "step script-checks",
            "step kv-writers",
            "fail_open: off",
            "--product=dc1",
            "--name=node1")
        .doesNotContain("step addresses", "step dns");
    assertThat(consul.requests).hasSize(10);
    assertThat(run().assertDone().out()).contains("Needs a step:", "Nothing blocks the move");
  }

  @Test
  void namesWhatBlocksOrNeedsAStep() throws IOException {
    consul.load("blocked");
    consul.responses.put("/v1/catalog/datacenters", "[\"dc1\", \"dc2\"]");
    consul.responses.put("/v1/peerings", "[{\"Name\": \"other\"}]");
    consul.replace("/v1/agent/self", "\"DNSDomain\"", "\"PeeringEnabled\":true,\"DNSDomain\"");
    assertThat(report(1))
        .contains(
            "blocks sessions",
            "patroni",
            "blocks mesh: in use: web-proxy",
            "cannot copy the service web-proxy",
            "blocks prepared-queries: in use: nearest-web",
            "blocks external-services: in use: db on rds",
            "blocks datacenters",
            "blocks peering",
            "step watches",
            "dns setup",
            "only_passing",
            "service_ttl",
            "0.0.0.0:8500");
  }

  @Test
  void anEmptyListNeedsEvidenceThatNothingIsHidden() throws IOException {
    consul.replace("/v1/agent/members", "\"acls\":\"0\"", "\"acls\":\"1\"");
    assertThat(report(1)).contains("unknown sessions");
    consul.load("management");
    assertThat(report(0)).contains("ok sessions", "step acls");
    consul.replace("/v1/acl/token/self", "000000000001", "000000000002");
    assertThat(report(1)).contains("ok sessions", "unknown prepared-queries");
    consul.load("restricted");
    assertThat(report(1))
        .contains(
            "unknown sessions", "unknown mesh", "unknown external-services", "unknown services");
  }

  @ParameterizedTest
  @ValueSource(strings = {"403", "404", "500", "301", "[{\"Name\": \"example-", "{}", "<html>"})
  void anUnusableResponseIsUnknown(String response) {
    consul.responses.put("/v1/session/list", response);
    assertThat(report(1)).contains("unknown sessions", "ok mesh").doesNotContain("ok sessions");
    consul.responses.put("/v1/agent/self", response);
    assertThat(report(1)).startsWith("unknown consul");
  }

  @Test
  void aServiceWithAnUnreadableCheckDoesNotMove() throws IOException {
    Files.move(root.resolve("data"), root.resolve("elsewhere"));
    assertThat(report(1))
        .contains(
            "unknown services: cannot copy the service api-1", "with their checks: old, web;");
    Files.writeString(consul.definition, "service {");
    assertThat(report(1)).contains("web.hcl: line 1", "unknown watches", "with their checks: old;");
  }

  @ParameterizedTest
  @CsvSource({
    "tcp =, h2ping =",
    "of-the-application, example-service-token",
    "Authorization, X-Consul-Token"
  })
  void aCheckThatCannotBeCopiedBlocksItsService(String old, String next) throws IOException {
    RecordedConsul.edit(consul.definition, old, next);
    assertThat(report(1)).contains("blocks services: cannot copy the service web", "old, worker;");
  }

  @Test
  void refusesScriptChecksThatAnotherUserCanChange() throws IOException {
    Path script = Files.createFile(root.resolve("check.sh"));
    RecordedConsul.edit(consul.definition, "/bin/true", script.toString());
    for (Path file : List.of(script, consul.definition)) {
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-rw-rw-"));
      assertThat(report(1))
          .contains("cannot copy the node checks", file + " is writable", "web, worker;");
    }
  }

  @Test
  void sendsTheCredentialsOfConsulsVariables() throws IOException {
    consul.variables.put("CONSUL_HTTP_TOKEN", "first");
    consul.variables.put("CONSUL_HTTP_AUTH", "a:b");
    assertThat(run().status()).isZero();
    assertThat(consul.requests.get(0).getRequestHeaders().values())
        .contains(List.of("first"), List.of("Basic YTpi"));
    consul.requests.clear();
    consul.variables.put(
        "CONSUL_HTTP_TOKEN_FILE", Files.writeString(root.resolve("token"), "second\n").toString());
    assertThat(run().status()).isZero();
    assertThat(consul.requests.get(0).getRequestHeaders().getFirst("X-Consul-Token"))
        .isEqualTo("second");
  }

  @ParameterizedTest
  @CsvSource({
    "CONSUL_HTTP_ADDR, /consul.sock",
    "CONSUL_HTTP_ADDR, localhost:99999",
    "CONSUL_HTTP_SSL, maybe",
    "CONSUL_HTTP_TOKEN, é",
    "CONSUL_HTTP_TOKEN_FILE, missing"
  })
  void rejectsInvalidVariables(String name, String value) {
    consul.variables.put(name, value);
    run().assertFailed(2, name);
  }

  @Test
  @Tag("slow")
  void verifiesTheServerAndPresentsAClientCertificate() throws IOException {
    Certificates files = Certificates.make(root, "127.0.0.1", "rsa:2048");
    HttpsServer server = HttpsServer.create();
    server.setHttpsConfigurator(
        new HttpsConfigurator(
            TlsFiles.forClient(
                Optional.of(files.ca()),
                Optional.of(files.serverCertificate()),
                Optional.of(files.serverKey()))) {
          @Override
          public void configure(HttpsParameters parameters) {
            SSLParameters ssl = getSSLContext().getDefaultSSLParameters();
            ssl.setNeedClientAuth(true);
            parameters.setSSLParameters(ssl);
          }
        });
    consul.close();
    consul = new RecordedConsul(root, server);
    consul.variables.put("CONSUL_HTTP_SSL", "true");
    consul.variables.put("CONSUL_CLIENT_CERT", files.clientCertificate().toString());
    consul.variables.put("CONSUL_CLIENT_KEY", files.clientKey().toString());
    assertThat(report(1)).startsWith("unknown consul");
    Files.copy(files.ca(), Files.createDirectory(root.resolve("cas")).resolve("ca.pem"));
    consul.variables.put("CONSUL_CAPATH", root + "/cas");
    assertThat(report(0)).contains("ok sessions");
    consul.variables.remove("CONSUL_CAPATH");
    consul.variables.put("CONSUL_CACERT", files.ca().toString());
    assertThat(report(0)).contains("ok sessions");
    consul.variables.put("CONSUL_TLS_SERVER_NAME", "other.example");
    assertThat(report(1)).startsWith("unknown consul");
    consul.variables.put("CONSUL_HTTP_SSL_VERIFY", "false");
    assertThat(report(0)).contains("ok sessions");
  }

  @Test
  void movesConsulsPortsAndKeepsTheOperatorsSettings() throws Exception {
    Path file =
        Files.writeString(
            root.resolve("settings.yml"),
            "api:\n  listen: 127.0.0.1:8500 # mine\ndns.listen: 127.0.0.1:8600\ndns.domain: mine");
    consul.replace("/v1/agent/self", "\"HTTPSPort\":-1", "\"HTTPSPort\":8501");
    ConsulAgent agent = ConsulAgent.read(new ConsulEnvironment(consul.variables).client());
    Findings findings = new Findings();
    assertThat(new SettingsEditor(file, findings).edit(agent, Path.of("/services")))
        .matches(
            "api:\n  listen: 127.0.0.1:85.. # mine\ndns.listen: 127.0.0.1:86..\ndns.domain: mine\nservices_dir: /services\napi.kv: on\n")
        .doesNotContain("8500", "8501", "8600");
    assertThat(findings.json().compact()).contains("dns.domain: consul");
    Files.writeString(file, "{dns.domain: mine}");
    assertThatThrownBy(() -> new SettingsEditor(file, findings).edit(agent, root))
        .hasMessageContaining("nothing was changed");
  }

  @ParameterizedTest
  @CsvSource({"1, '', 1", "1, 'dns.a_record_limit: 3', 3", "-1, '', 0", "99999999999, '', 0"})
  void copiesTheLimitOfDnsRecords(String limit, String own, int expected) throws Exception {
    Path file = Files.writeString(root.resolve("settings.yml"), own);
    consul.replace("/v1/agent/self", "\"DNSARecordLimit\":0", "\"DNSARecordLimit\":" + limit);
    ConsulAgent agent = ConsulAgent.read(new ConsulEnvironment(consul.variables).client());

    Files.writeString(file, new SettingsEditor(file, new Findings()).edit(agent, root));

    assertThat(SettingsEditor.load(file).value(SettingsTable.DNS_A_RECORD_LIMIT))
        .isEqualTo(expected);
    assertThat(report(0)).doesNotContain("step dns");
  }

  @Test
  void aRegistrationWithAnotherMachinesAddressIsOnlyAStep() {
    consul.replace(
        "/v1/agent/services", "18081,\"Address\":\"127.0.0.1", "18081,\"Address\":\"203.0.113.7");

    assertThat(report(0))
        .contains(
            "step services: the service api-1 has the address 203.0.113.7",
            "with their checks: broken, old, web, worker;");
  }
}
