package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.upgrade.FrozenRelease;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.dns.DnsClient;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Starts the daemon with the files that a release's {@code from-consul --switch} left on a machine.
 * The settings get other paths and ports.
 */
@Timeout(600)
@ParameterizedClass
@EnumSource(value = FrozenRelease.class, from = "NINTH")
class FrozenSwitchIT {
  private static final String DROP_IN = "etc/systemd/system/consul.service.d/zz-serf-handler.conf";
  private static final String CHECKSUM = "copied_from_consul";
  private static final String DEFINITIONS = "etc/serf-handler/services.d";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir private Path root;
  private final Path frozen;
  private final int apiPort = FreePort.find();
  private final int dnsPort = FreePort.find();
  private RecordedConsul consul;
  private PackagedProgram daemon;
  private Path settings;

  FrozenSwitchIT(FrozenRelease release) {
    frozen = release.setup("switch");
  }

  @BeforeEach
  void start() throws IOException {
    consul = new RecordedConsul(root, HttpServer.create());
    SerfNode node = serf.start(SerfOptions.named("node1").withTag("products", "dc1"));
    Files.createDirectories(root.resolve("run/systemd/system"));
    Files.createDirectories(root.resolve("run/serf-handler"));
    copy(DEFINITIONS, DEFINITIONS);
    copy("etc/systemd/system/consul.service.d", "etc/systemd/system/consul.service.d");
    copy("state", "var/lib/serf-handler/.serf-handler");
    String file = NodeFiles.SETTINGS.substring(1);
    settings =
        Files.writeString(
            root.resolve(file),
            Files.readString(frozen.resolve(file))
                    .replace(": /", ": " + root + "/")
                    .replace(":8500", ":" + apiPort)
                    .replace(":8600", ":" + dnsPort)
                + "rpc.addr: "
                + node.rpcAddr()
                + "\n");
    daemon = programs.start("agent", "--config=" + settings).awaitErr("HTTP API listening");
  }

  @AfterEach
  void stop() {
    consul.close();
  }

  private void copy(String from, String to) throws IOException {
    Path target = Files.createDirectories(root.resolve(to));
    for (Path file : LiveFiles.below(frozen.resolve(from), name -> true)) {
      Files.writeString(target.resolve(file.getFileName()), adapted(Files.readString(file)));
    }
  }

  /** Points the checks at this test's server. A definition's checksum is verified and renewed. */
  private String adapted(String content) {
    // State files have their checksums in optional trailing white space.
    String text =
        content.replaceAll("(?m)(?<=[}\\]])[\t ]+(?=,?$)", "").replace(":18080", ":" + consul.port);
    if (!content.contains(CHECKSUM)) {
      return text;
    }
    JsonObject before = JsonValue.parse(content).asObject();
    assertThat(before.without(CHECKSUM).sha256()).isEqualTo(text(before, CHECKSUM));
    return text.replace(
        text(before, CHECKSUM), JsonValue.parse(text).asObject().without(CHECKSUM).sha256());
  }

  /** Runs {@code from-consul}. A signal stands in for systemd's reload. */
  private Run run(String mode) {
    return consul.run(
        argv -> {
          if (argv.contains("reload")) {
            daemon.signal("HUP");
          }
          return new ProgramResult(
              ProgramResult.End.EXITED, 0, Duration.ZERO, List.of("active", "enabled"), "");
        },
        "--config=" + settings,
        mode);
  }

  private JsonObject get(String path) throws Exception {
    return RegistrationCopier.connect(SettingsEditor.load(settings)).object("/v1/agent/" + path);
  }

  @Test
  void servesTheCopiesAndRecognisesTheSwitch() throws Exception {
    Waiting.until(
        "the copied services",
        () ->
            assertThat(get("services").members())
                .containsOnlyKeys("api-1", "broken", "old", "web", "worker"));
    assertThat(get("checks").members())
        .containsKeys("disk", "api-http", "service:web:2", "service:worker");
    assertThat(text(field(get("checks"), "_service_maintenance:old"), "Notes")).contains("upgrade");
    DnsClient dns = new DnsClient(new InetSocketAddress("127.0.0.1", dnsPort));
    Waiting.until("DNS", () -> assertThat(dns.addresses("node1.node.consul")).isNotEmpty());

    // The drop-in delays the units that are ordered after Consul until this socket exists.
    String socket =
        Pattern.compile("ExecCondition=.* \"/(.*)\"")
            .matcher(Files.readString(root.resolve(DROP_IN)))
            .results()
            .findFirst()
            .orElseThrow()
            .group(1);
    assertThat(root.resolve(socket)).exists();

    consul.variables.put("CONSUL_HTTP_ADDR", "127.0.0.1:" + apiPort);
    assertThat(run("--switch").assertDone().out()).contains("already been switched");
  }

  /**
   * Only the marks in the copies tell them from the operator's own definitions and registrations.
   */
  @Test
  void recognisesItsCopies() throws Exception {
    consul.remove("/v1/agent/services", "broken");
    consul.remove("/v1/agent/checks", "service:broken");
    consul.remove("/v1/agent/checks", "_service_maintenance:old");
    RecordedConsul.edit(consul.definition, "\"v1\"", "\"v2\"");
    consul.replace("/v1/agent/services", "\"v1\"", "\"v2\"");

    run("--write").assertDone();

    assertThat(root.resolve(DEFINITIONS).resolve("consul-web.json")).content().contains("\"v2\"");
    assertThat(get("services").members()).containsKey("old").doesNotContainKey("broken");
    assertThat(get("checks").members()).doesNotContainKey("_service_maintenance:old");
  }
}
