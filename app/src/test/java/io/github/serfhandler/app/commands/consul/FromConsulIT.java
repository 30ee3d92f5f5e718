package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Copies a recorded Consul agent to a real daemon. A signal stands in for systemd's reload. */
@Timeout(600)
class FromConsulIT {
  private static final String SERVICES = "/v1/agent/services";
  private static final String CHECKS = "/v1/agent/checks";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir private Path root;
  private RecordedConsul consul;
  private PackagedProgram daemon;
  private Path settings;
  private Path copy;
  private String address;
  private final List<String> calls = new ArrayList<>();
  private boolean rejectsReload;
  private boolean isConsulActive = true;
  private Runnable killConsul = () -> consul.close();

  @BeforeEach
  void start() throws IOException {
    consul = new RecordedConsul(root, HttpServer.create());
    SerfNode node = serf.start(SerfOptions.named("node1").withTag("products", "dc1"));
    address = node.rpcAddr().split(":", 2)[0];
    consul.dns.address = address;
    consul.load("plain");
    Files.createDirectories(root.resolve("run/systemd/system"));
    settings =
        Files.createDirectories(root.resolve("etc/serf-handler")).resolve("serf-handler.yml");
    copy = settings.resolveSibling("services.d/consul-web.json");
    Files.writeString(
        settings,
        """
        conf_dir: %s/state
        api.socket: %s/api.sock
        rpc.addr: %s
        api.listen: 127.0.0.1:%d
        dns.listen: 127.0.0.1:%d
        """
            .formatted(root, root, node.rpcAddr(), FreePort.find(), FreePort.find()));
    daemon = programs.start("agent", "--config=" + settings);
    Waiting.until("the daemon", () -> assertThat(run().out()).contains("both use dc1"));
  }

  @AfterEach
  void stop() {
    consul.close();
  }

  private ProgramResult systemctl(List<String> argv) {
    String call = String.join(" ", argv.subList(1, argv.size()));
    calls.add(call);
    boolean fails = rejectsReload && call.equals("reload serf-handler");
    if (call.equals("kill -s KILL consul")) {
      isConsulActive = false;
      killConsul.run();
    } else if (!fails && call.matches("(reload|kill -s HUP).*")) {
      daemon.signal("HUP");
    }
    boolean isSilent =
        call.startsWith("show") || (call.equals("is-active consul") && !isConsulActive);
    return new ProgramResult(
        ProgramResult.End.EXITED,
        fails ? 1 : 0,
        Duration.ZERO,
        isSilent ? List.of() : List.of("active", "enabled"),
        "");
  }

  private Run run(String... options) {
    return consul.run(
        this::systemctl,
        Stream.concat(Stream.of("--config=" + settings), Stream.of(options))
            .toArray(String[]::new));
  }

  private String write() {
    return run("--write").assertDone().out();
  }

  /** Returns a client without a token or a user. */
  private ApiClient application() throws Exception {
    return RegistrationCopier.connect(SettingsEditor.load(settings));
  }

  private void put(String path, String body) throws Exception {
    application().put("/v1/agent/" + path, JsonValue.parse(body).asObject());
  }

  private String status(String check) throws Exception {
    return text(field(application().object(CHECKS), check), "Status");
  }

  @Test
  @Tag("long")
  void aDaemonWithTheDefaultHeapExportsManyKeysForARollback() throws Exception {
    assertThat(daemon.terminate()).isZero();
    enablePeerPort();
    daemon =
        programs.start(
            builder -> builder.environment().put("_JAVA_OPTIONS", "-Xmx256m"),
            "agent",
            "--config=" + settings);
    Waiting.until("the daemon", () -> assertThat(run().out()).contains("both use dc1"));
    assertThat(write()).contains("consul-web.json");
    Map<String, byte[]> keys = new TreeMap<>();
    for (int i = 0; i < 40; i++) {
      keys.put("part" + i, "x".repeat(500_000).getBytes(UTF_8));
    }
    Path export = Files.writeString(root.resolve("kv.json"), consul.store(keys));
    Run.of("config", "import", export.toString(), "--config=" + settings).assertDone();

    Waiting.until(
        "the export",
        () ->
            assertThat(application().list("/v1/kv/?recurse", pair -> text(pair, "Key")))
                .containsExactlyInAnyOrderElementsOf(keys.keySet()));
  }

  private void enablePeerPort() throws IOException {
    Path secret = Files.createTempFile(root, "peer", "");
    Files.writeString(secret, "0123456789abcdef".repeat(4));
    Files.writeString(
        settings,
        Files.readString(settings)
            + "peer.listen: %s:%d\npeer.secret_file: %s\n"
                .formatted(address, FreePort.find(), secret));
  }

  private List<String> healthy(String service) throws Exception {
    return application()
        .list(
            "/v1/health/service/" + service + "?passing", one -> text(field(one, "Service"), "ID"));
  }

  @Test
  void copiesComparesAndNoticesABrokenInstance() throws Exception {
    for (Path file : ConsulDirectories.files(root.resolve("data/checks"))) {
      Files.writeString(file, Files.readString(file).replace("30000000000", "1000000000"));
    }
    assertThat(run("--compare").out()).contains("services: web is only in Consul");
    assertThat(write()).contains("register api-1", "enable maintenance mode for old");
    assertThat(copy).content().contains("of-the-application").doesNotContain("example-", "ZXhh");
    assertThat(FilePermissions.isReadableByOthers(copy)).isFalse();
    assertThat(run("--compare").out()).contains("app/password is only in Consul");
    Path export =
        Files.writeString(
            root.resolve("kv.json"),
            "[{\"key\": \"app/password\", \"flags\": 7, \"value\": \"Imh1bnRlcjIi\"}]");
    assertThat(Run.of("config", "import", export.toString(), "--config=" + settings).status())
        .isZero();
    Waiting.until("agreement", () -> run("--compare").assertDone());
    assertThat(write()).doesNotContain("files:");
    run("--compare").assertDone();
    assertThat(healthy("worker")).containsExactly("worker");
    assertThat(healthy("old")).isEmpty();

    consul.replace("/v1/kv/", "Imh1bnRlcjIi", "b3RoZXI=");
    consul.replace("/v1/kv/", "\"Flags\":7", "\"Flags\":18446744073709551615");
    consul.replace(SERVICES, "blue", "green");
    consul.replace(SERVICES, "shop", "blog");
    consul.replace(SERVICES, "18083", "83");
    consul.replace("/v1/internal/ui/nodes", "node1", "node2");
    consul.replace("/v1/internal/ui/nodes", address, "192.0.2.2");
    Run different = run("--compare");
    assertThat(different.status()).isOne();
    assertThat(different.out())
        .contains(
            "Value differs",
            "Flags is 18446744073709551615",
            "api-1: Tags",
            "web: Meta",
            "old: Port",
            "old at 192.0.2.2:18083 is only in Consul",
            "old at " + address + ":18083 is only in serf-handler")
        .doesNotContain("hunter2", "Imh1", "b3Ro");
    consul.load("plain");

    // With a healthy second instance, api does not fail open, but web does.
    put("service/register", "{\"ID\": \"api-2\", \"Name\": \"api\", \"Port\": 2}");
    consul.responses.putAll(Map.of("/health/api", "500", "/health/web", "500"));
    Waiting.until("the failover", () -> assertThat(healthy("api")).containsExactly("api-2"));
    Waiting.until(
        "the true health",
        () ->
            assertThat(run("--compare").out())
                .contains(
                    "service:web:2: Status is passing in Consul, but critical",
                    "api at " + address + ":18081: Health is passing in Consul, but critical",
                    "the SRV record "
                        + address
                        + ":18081 of api.service.consul is only in Consul"));

    // The TTL of 1 s starts only when the API moves to another port.
    assertThat(status("service:worker")).isEqualTo("passing");
    RecordedConsul.edit(settings, application().toString(), "127.0.0.1:" + FreePort.find());
    daemon.signal("HUP");
    Waiting.until(
        "the expiry", () -> assertThat(run("--compare").out()).contains("service:worker: Status"));
  }

  @Test
  @Tag("long")
  void comparesDnsTheSettingsOfChecksAndMoreKeysThanFitOneResponse() throws Exception {
    enablePeerPort();
    assertThat(write()).contains("consul.node-checks.json");
    assertThat(text(field(application().object(CHECKS), "disk"), "Timeout")).isEqualTo("30s");
    Map<String, byte[]> keys = new TreeMap<>();
    for (int i = 0; i < 16; i++) {
      keys.put("large/a b?%;é/" + i, "x".repeat(450_000).getBytes(UTF_8));
    }
    List.of("a//b", "a/./b", "folder/", " q#y ", "a/.lock")
        .forEach(name -> keys.put(name, new byte[0]));
    Path export = Files.writeString(root.resolve("kv.json"), consul.store(keys));
    Run.of("config", "import", export.toString(), "--config=" + settings).assertDone();
    Waiting.until(
        "agreement",
        () ->
            assertThat(run("--compare").assertDone().out())
                .contains(
                    "keys: no difference (21 compared)",
                    "dns: no difference",
                    "FailuresBeforeCritical defaults to 1 in Consul"));

    consul.configure("{'DNSOnlyPassing': true}");
    assertThat(run().status()).isZero();
    assertThat(run("--compare").status()).isOne();
    assertThat(run("--compare", "--accept=only-passing").assertDone().out())
        .containsPattern("--switch .*--accept=only-passing");

    // Only the service's own node needs to resolve its host name.
    consul.replace(
        "/v1/internal/ui/nodes", "[\"v1\"],\"Address\":\"", "[\"v1\"],\"Address\":\"[no such name");
    run("--compare", "--accept=only-passing").assertDone();
    consul.load("plain");

    consul.dns.address = "192.0.2.9";
    RecordedConsul.edit(
        consul.definition, "tcp =", "timeout = \"90s\"\nfailures_before_critical = 5\ntcp =");
    RecordedConsul.edit(consul.definition, "of-the-application", "another-secret");
    assertThat(run("--compare").out())
        .contains(
            "192.0.2.9:0 of worker.service.consul is only in Consul",
            "the address 192.0.2.9 of web.service.consul is only in Consul",
            "Timeout is 1m30s in Consul",
            "FailuresBeforeCritical is 5",
            "Header differs")
        .doesNotContain("another-secret", "of-the-application");
  }

  @Test
  void switchesOnlyIfTheDaemonAcceptsTheSettingsAndGetsThePorts() throws Exception {
    Path dropIn = root.resolve("etc/systemd/system/consul.service.d/zz-serf-handler.conf");
    run("--switch").assertFailed(1, "has not been copied");
    assertThat(write()).contains("consul-web.json");
    String before = Files.readString(settings);

    consul.configure("{'HTTPAddrs': ['tcp://0.0.0.0:8500']}");
    assertThat(run("--switch").out()).contains("or clients will fail", "api.client_networks");
    consul.load("plain");
    rejectsReload = true;
    run("--switch").assertFailed(1, "Consul keeps running", "undone");
    assertThat(isConsulActive).isTrue();

    // The port stays in use, as if the unit had only started a container.
    rejectsReload = false;
    killConsul = () -> {};
    run("--switch").assertFailed(1, "another program listens", "undone");
    assertThat(calls).endsWith("start --no-block consul");
    assertThat(settings).hasContent(before);
    assertThat(dropIn).doesNotExist();

    isConsulActive = true;
    killConsul = consul::close;
    Waiting.until("the earlier port", () -> assertThat(run().out()).contains("both use dc1"));
    run("--switch").assertDone();
    assertThat(application()).hasToString("127.0.0.1:" + consul.port);
    assertThat(application().object(SERVICES).members()).containsKey("web");
    assertThat(dropIn).content().contains("ExecCondition=");
    assertThat(run("--switch").assertDone().out()).contains("already been switched");
  }

  @Test
  void followsConsulButKeepsWhatOthersOwn() throws Exception {
    assertThat(write()).contains("consul-web.json");
    put("check/pass/service:worker", "{}");
    put("service/maintenance/old?enable=false", "{}");
    put("service/deregister/old", "{}");
    put("service/register", "{\"ID\": \"api-1\", \"Name\": \"api\", \"Port\": 1}");
    put(
        "service/register",
        "{\"Name\": \"broken\", \"Check\": {\"TTL\": \"1h\", \"Status\": \"passing\"}}");
    consul.replace(SERVICES, "v1", "v2");
    assertThat(write()).contains("api-1 has its own registration", "register old");
    assertThat(application().object(SERVICES).compact()).contains("v2").doesNotContain("blue");
    assertThat(status("service:broken")).isEqualTo("passing");

    consul.load("restricted");
    assertThat(run("--write").status()).isOne();
    assertThat(application().object(SERVICES).members()).hasSize(5);
    consul.load("plain");

    String unedited = Files.readString(copy);
    RecordedConsul.edit(copy, "v2", "mine");
    assertThat(write()).contains("your own definition of the service web stays");
    assertThat(copy).content().contains("mine");
    Files.writeString(copy, unedited);

    List.of("web", "api-1", "worker").forEach(id -> consul.remove(SERVICES, id));
    consul.remove(CHECKS, "_service_maintenance:old");
    consul.replace(CHECKS, "service:worker", "_node_maintenance");
    assertThat(write()).contains("disable maintenance mode for old");
    assertThat(application().object(SERVICES).members()).containsOnlyKeys("api-1", "broken", "old");
    assertThat(application().object(CHECKS).members()).containsKey("_node_maintenance");
    consul.remove(CHECKS, "_node_maintenance");
    assertThat(write()).contains("disable maintenance mode for this node");
  }

  @Test
  void validatesFirstAndLeavesNoServiceUncheckedSilently() throws Exception {
    String before = Files.readString(settings);
    Path invalid = Files.writeString(consul.definition.resolveSibling("own.json"), "{");
    assertThat(run("--write").out()).contains("nothing was changed");
    Path own = Files.move(invalid, Files.createDirectories(copy.getParent()).resolve("own.json"));
    run("--write").assertFailed(1, "nothing was changed", "own.json");
    assertThat(settings).hasContent(before);

    Files.writeString(own, "{\"service\": {\"name\": \"web\", \"port\": 80}}");
    Files.move(root.resolve("data"), root.resolve("elsewhere"));
    Run run = run("--write");
    assertThat(run.status()).isOne();
    assertThat(run.out()).contains("web has fewer checks", "cannot copy the service api-1");
    assertThat(application().object(SERVICES).members()).containsOnlyKeys("old", "web");

    consul.replace("/v1/agent/self", "dc1", "east");
    assertThat(run().out()).contains("Consul uses east, but serf-handler uses dc1");
    consul.variables.put("CONSUL_HTTP_ADDR", "unix://" + root + "/api.sock");
    assertThat(run("--compare").out()).contains("is serf-handler itself");
  }

  @Test
  void keepsPreparedPortsAndNamesWhatClientsWouldMiss() throws Exception {
    assertThat(run("--compare").out())
        .contains("set api.kv: on")
        .doesNotContain("keys: no difference");
    assertThat(write()).contains("consul-web.json");
    consul.replace("/v1/agent/self", "node1", "other");
    consul.replace("/v1/kv/", "app/password", "win\\\\path");
    consul.replace(CHECKS, "\"Type\":\"\"", "\"Type\":\"script\"");
    Files.writeString(
        settings,
        Files.readString(settings)
            + "config.trusted: ['%s']\n".formatted(SigningKey.generate("ops").publicKey().text()));
    assertThat(run("--compare").out())
        .contains("Consul uses other", "has a backslash", "config.signing_key_file")
        .doesNotContain("but run in");
    consul.replace("/v1/kv/", "win\\\\path", "a/../b");
    assertThat(run("--compare").out()).contains("a/../b has a backslash or the segment");

    RecordedConsul.edit(settings, application().toString(), "127.0.0.1:" + consul.port);
    run("--write").assertFailed(1, "already has Consul's port");
    assertThat(settings).content().contains(":" + consul.port);
  }
}
