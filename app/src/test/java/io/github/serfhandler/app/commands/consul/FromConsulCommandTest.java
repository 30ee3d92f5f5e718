package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.items;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.Certificates;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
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

  private ConsulAgent agent() throws IOException, InterruptedException {
    return ConsulAgent.read(
        new ConsulEnvironment(consul.variables).client(), /* isTokenConfirmed= */ false);
  }

  /** Returns one line for each finding of the JSON output. */
  private String report(int status) {
    Run run = run("--json");
    assertThat(run.status()).as(run.toString()).isEqualTo(status);
    assertThat(run.out()).doesNotContain("example-", "of-the-application");
    JsonValue json = JsonValue.parse(run.out());
    assertThat(json.required("ok").asBoolean()).isEqualTo(status == 0);
    return items(json, "findings").stream()
        .map(one ->
            "%s %s: %s; %s"
                .formatted(
                    text(one, "kind"), text(one, "topic"), text(one, "message"), text(one, "step")))
        .collect(Collectors.joining("\n"));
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
    assertThat(consul.requests).hasSize(11);
    assertThat(run().assertDone().out())
        .contains("Advice:", "--advertise=127.0.0.1", "Nothing blocks the move");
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
            "HTTP at 0.0.0.0:",
            "api.client_networks: [");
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

  @Test
  void theOperatorConfirmsATokenOnlyIfTheAgentCannotVerifyIt() throws IOException {
    consul.replace("/v1/agent/members", "\"acls\":\"0\"", "\"acls\":\"1\"");
    assertThat(report(1)).contains("--accept=acls");
    assertThat(run("--accept=acls").assertDone().out()).endsWith(" --accept=acls\n");
    consul.load("restricted");
    assertThat(run("--accept=acls").status()).isOne();
  }

  @Test
  void proposesARandomApiTokenOnlyIfConsulWouldIgnoreIt() throws IOException {
    assertThat(report(0)).contains("/dev/urandom");
    consul.load("management");
    assertThat(report(0)).contains("Create a token in Consul").doesNotContain("/dev/urandom");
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
  @Tag("slow")
  void aListWithTooManyEntriesIsUnknown() {
    consul.responses.put("/v1/query", "[" + "{},".repeat(500_000) + "{}]");
    assertThat(report(1)).contains("unknown prepared-queries", "more than 500000 entries");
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
  void theCommandThatProtectsAScriptCheckChangesOnlyItsFiles() throws Exception {
    Files.createFile(root.resolve("data/node-id"));
    Path directory = root.resolve("consul.d");
    Path key = Files.createFile(directory.resolve("key.pem"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThat(report(1))
        .contains("chmod g+rX,go-w " + consul.definition + " " + directory + "\n")
        .doesNotContain(key.toString(), "-R");

    consul.configure("{'PidFile': '%s/consul.pid'}".formatted(directory));
    assertThat(report(1)).contains("move its definition").doesNotContain("chown");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          secrets/core/keyring  | x                                            | vault     | Raft
          state/lab             | {"version": 4, "serial": 1, "lineage": "a"}  | terraform | pg
          state/large           | {"chunks":["state/large/tfstate.1f/0"]}      | terraform | s3
          service/db/initialize | 7315231892364120077                          | patroni   | etcd3
          service/db/config     | {"ttl": 30, "loop_wait": 10}                 | patroni   | etcd3
          service/db/members/a  | {"conn_url": "postgres://example-a"}         | patroni   | etcd3
          """)
  void recognisesAProgramThatHoldsNoLockByItsKeys(
      String key, String value, String topic, String backend) throws IOException {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
      out.write(value.getBytes(UTF_8));
    }
    for (byte[] stored : List.of(value.getBytes(UTF_8), compressed.toByteArray())) {
      String unused = consul.store(Map.of(key, stored));
      assertThat(report(1)).contains("ok sessions", "blocks " + topic, key, backend);
    }
    assertThat(run("--accept=" + topic).status()).isOne();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "vault/address",
        "hardcore/keyring",
        "terraform/region",
        "service/web/config",
        "db/initialize"
      })
  void aKeyWithASimilarNameBlocksNothing(String key) {
    String unused = consul.store(Map.of(key, "{\"serial\": 1, \"ttl\": 30}".getBytes(UTF_8)));
    assertThat(report(0)).contains("step keys");
  }

  @Test
  void aServerKeepsItsServiceOnlyIfOtherMachinesCanUseItsApi() {
    consul.configure("{'ServerMode': true}");
    assertThat(report(0)).contains("broken, old");
    consul.configure("{'HTTPAddrs': ['tcp://0.0.0.0:8500']}");
    assertThat(report(0)).contains("broken, consul, old");
  }

  @Test
  void listsOnlySettingsThatDifferFromTheirDefaults() {
    consul.configure(
        "{'DNSAllowStale': true, 'GRPCPort': -1, 'TLS': {'HTTPS': {'VerifyIncoming': false}}, 'HTTPResponseHeaders': {}}");
    assertThat(report(0)).doesNotContain("step settings", "step dns", "response_headers");
    consul.configure(
        "{'DNSAllowStale': false, 'GRPCPort': 8502, 'TLS': {'HTTPS': {'VerifyIncoming': true}}, 'HTTPResponseHeaders': {'A': 'example-secret'}}");
    assertThat(report(0))
        .contains(
            "allow_stale is false",
            "grpc is 8502",
            "verify_incoming is true",
            "response_headers is set");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          127.0.0.1            | api.kv: on                    | 127.0.0.1:80 127.0.0.1:53               | true
          0.0.0.0              | api.kv: on                    | 127.0.0.1:80 0.0.0.0:53                 | false
          0.0.0.0              | api.client_networks: 10.0.0.2 | 0.0.0.0:80 0.0.0.0:53                 | true
          [fd00::1]            | api.client_networks: 10.0.0.2 | [fd00::1]:80 [fd00::1]:53             | true
          172.17.0.1 127.0.0.1 | api.client_networks: 10.0.0.2 | 0.0.0.0:80 127.0.0.1:53 172.17.0.1:53 | true
          10.0.0.1 10.0.1.1 10.0.2.1 | api.client_networks: 10.0.0.2 | 0.0.0.0:80 10.0.0.1:53 10.0.1.1:53 | false
          """)
  void takesConsulsAddressesAsFarAsTheOperatorPermits(
      String hosts, String own, String expected, boolean isComplete) throws Exception {
    String list = "['tcp://" + hosts.replace(" ", ":PORT', 'tcp://") + ":PORT']";
    consul.configure(
        "{'HTTPAddrs': %s, 'DNSAddrs': %s}"
            .formatted(list.replace("PORT", "80"), list.replace("PORT", "53")));
    Path file =
        Files.writeString(root.resolve("settings.yml"), "api.listen: \"127.0.0.1:8501\"\n" + own);
    Listeners listeners = new Listeners(agent(), SettingsEditor.load(file));
    Findings findings = new Findings(Findings.Kind.REQUIRED, List.of());

    listeners.report(findings);
    Files.writeString(file, new SettingsEditor(file).edit(listeners.chosen()));

    assertThat(findings.isOk()).isEqualTo(isComplete);
    assertThat(findings.json().compact().contains("will listen on all addresses"))
        .isEqualTo(hosts.contains(" "));
    assertThat(listeners.chosen().keySet().stream().map(SettingsEditor.load(file)::text))
        .containsExactly(expected.split(" ", -1));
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
    consul.configure("{'HTTPPort': 8500, 'HTTPSPort': 8501, 'DNSPort': 8600}");
    ConsulAgent agent = agent();
    Findings findings = new Findings(Findings.Kind.UNKNOWN, List.of());
    assertThat(new SettingsEditor(file).edit(agent, Path.of("/services"), findings))
        .matches(
            "api:\n  listen: 127.0.0.1:85.. # mine\ndns.listen: 127.0.0.1:86..\ndns.domain: mine\nservices_dir: /services\napi.kv: on\n")
        .doesNotContain("8500", "8501", "8600");
    assertThat(findings.json().compact()).contains("dns.domain: consul");
    Files.writeString(file, "{dns.domain: mine}");
    assertThatThrownBy(() -> new SettingsEditor(file).edit(agent, root, findings))
        .hasMessageContaining("nothing was changed");
  }

  @Test
  void leavesPort8600FreeForAConsulThatMustGivePort53ToAResolver() throws Exception {
    Path file = Files.writeString(root.resolve("settings.yml"), "dns.listen: 127.0.0.1:8600");
    consul.configure("{'DNSPort': 53}");
    Findings findings = new Findings(Findings.Kind.UNKNOWN, List.of());
    assertThat(new SettingsEditor(file).edit(agent(), root, findings))
        .startsWith("dns.listen: 127.0.0.1:86")
        .doesNotContain(":8600");
  }

  @ParameterizedTest
  @CsvSource({"1, '', 1", "1, 'dns.a_record_limit: 3', 3", "-1, '', 0", "99999999999, '', 0"})
  void copiesTheLimitOfDnsRecords(String limit, String own, int expected) throws Exception {
    Path file = Files.writeString(root.resolve("settings.yml"), own);
    consul.replace("/v1/agent/self", "\"DNSARecordLimit\":0", "\"DNSARecordLimit\":" + limit);
    ConsulAgent agent = agent();

    Files.writeString(
        file,
        new SettingsEditor(file).edit(agent, root, new Findings(Findings.Kind.UNKNOWN, List.of())));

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

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1, 127.0.0.1, true",
    "localhost, 127.0.0.1, true",
    "127.0.0.1, 127.0.0.2, false",
    "127.0.0.2, 127.0.0.1, false"
  })
  void aServiceOnLoopbackMustListenAtTheNodesAddress(String host, String bound, boolean needsStep)
      throws IOException {
    consul.replace("/v1/agent/self", "\"Addr\":\"127.0.0.1", "\"Addr\":\"127.0.0.2");
    try (ServerSocket service = new ServerSocket(0, 1, InetAddress.getByName(bound))) {
      consul.replace(
          "/v1/agent/services",
          "18081,\"Address\":\"127.0.0.1",
          service.getLocalPort() + ",\"Address\":\"" + host);

      assertThat(findings("loopback"))
          .hasSize(needsStep ? 1 : 0)
          .allMatch(one -> one.required("required").asBoolean())
          .allSatisfy(one -> assertThat(text(one, "message")).contains("api-1", host, "127.0.0.2"));
    }
  }

  @ParameterizedTest
  @CsvSource({"off, true", "on, false"})
  void localClientsNeedTheTokenUnlessTheyAreExempt(String exempt, boolean isRequired)
      throws IOException {
    Path token = Files.writeString(root.resolve("api.token"), "0123456789abcdef".repeat(2));
    Path file =
        Files.writeString(
            root.resolve("settings.yml"),
            "api.token_file: %s\napi.local_without_token: %s\n".formatted(token, exempt));

    assertThat(findings("api-token", "--config=" + file))
        .map(one -> one.required("required").asBoolean())
        .containsExactly(isRequired);
  }

  private List<JsonValue> findings(String topic, String... options) {
    Run run = run(Stream.concat(Stream.of("--json"), Stream.of(options)).toArray(String[]::new));
    return items(JsonValue.parse(run.out()), "findings").stream()
        .filter(one -> text(one, "topic").equals(topic))
        .toList();
  }

  @Test
  @Tag("slow")
  void namesTheHeapThatTheExportOfManyKeysNeeds() {
    Map<String, byte[]> keys = new HashMap<>();
    for (int i = 0; i < 45; i++) {
      keys.put("part" + i, new byte[500_000]);
    }
    String unused = consul.store(keys);
    assertThat(report(0)).contains("28 MiB", "SERF_HANDLER_HEAP=280m");
  }

  /** Adds a process with the root directory of the machine to its {@code /proc}. */
  private Path process(int pid, String... words) throws IOException {
    Path process = Files.createDirectories(root.resolve("proc/" + pid));
    Files.writeString(process.resolve("cmdline"), String.join("\0", words) + "\0");
    Files.createSymbolicLink(process.resolve("cwd"), root);
    Files.createSymbolicLink(process.resolve("root"), root);
    return process;
  }

  @Test
  void readsTheConfigurationThatTheAgentsCommandLineNames() throws IOException {
    String watch = "watches = [{type = \"nodes\"}]";
    Files.createFile(root.resolve("data/node-id"));
    Files.writeString(root.resolve("extra.json"), watch);
    Files.writeString(Files.createDirectory(root.resolve("more")).resolve("plain"), watch);
    Path unused =
        process(
            7,
            "/usr/bin/consul",
            "agent",
            "-config-dir=" + consul.definition.getParent(),
            "--config-dir",
            "more",
            "-config-file=extra.json",
            "-config-format=hcl",
            "-hcl",
            watch);
    Path container = process(8, "consul", "agent", "-config-dir=/consul/config").resolve("root");
    Files.delete(container);
    Files.createSymbolicLink(container, root.resolve("more"));

    Run run =
        consul.runWithoutPaths(argv -> {
          throw new AssertionError(argv);
        });

    assertThat(run.assertDone().out()).contains("watches of this agent (3)", "old, web, worker");
    assertThat(report(0)).as("with --consul-config").contains("watches of this agent (1)");
  }
}
