package io.github.serfhandler.app.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.doctor.SettingsCheck;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.testkit.Certificates;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DaemonTest {
  @Test
  void closesTheStoresOfSettingsThatItRejects() {
    AtomicBoolean closed = new AtomicBoolean();
    ConfigSource store =
        new ConfigSource() {
          @Override
          public String name() {
            return "test";
          }

          @Override
          public SourceListing list(SourceFeed feed) {
            return SourceListing.COMPLETE;
          }

          @Override
          public void close() {
            closed.set(true);
          }
        };
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config-sync", "off"));
    assertThatThrownBy(() ->
            Workload.prepared(
                unused ->
                    new Workload(
                        Workload.Mode.AGENT,
                        List.of(),
                        Optional.of(new SerfHandlerProxy()),
                        Map.of("test", store)),
                settings))
        .isInstanceOf(FailedException.class)
        .hasMessageContaining("config.sync is off");
    assertThat(closed).isTrue();
  }

  @Test
  void checksTheSettingsOfTheAgentAndStartsNothing(@TempDir Path directory) throws IOException {
    Path conf = directory.resolve("conf");
    String[] check = {"agent", "--check", "--conf-dir=" + conf, "", "--rpc-addr=127.0.0.1:1"};
    check[3] = "--products=shop";
    assertThat(Run.of(check).assertDone().out()).isEqualTo("the settings are valid\n");
    assertThat(conf).doesNotExist();
    check[3] = "--handlers=/none/my.jar";
    Run.of(check).assertFailed(2, "/none/my.jar (in handlers.jars) does not exist");
    Path secret = Files.writeString(directory.resolve("secret"), "0123456789abcdef\nshort\n");
    check[3] = "--peer-secret-file=" + secret;
    Run.of(check).assertFailed(2, " 5 ", "config keygen --peer");
    check[3] = "--metrics-file=" + conf.resolve("services.json");
    Run.of(check).assertFailed(2, "is also written for files.defaults");
    Path first = Files.writeString(directory.resolve("first.yml"), "");
    String[] both = {"agent", "--check", "--config=" + first, "--config=/dev/null"};
    assertThat(Run.of(both).err())
        .contains("warning: " + first + " is ignored: only the last --config");
    check[3] = "--dns-ttl=2s";
    assertThat(Run.of(check).err()).contains("warning: --dns-ttl: dns.ttl: has no effect");
  }

  @Test
  void checksTheNumberOfServicesFromAllSources(@TempDir Path folder) throws IOException {
    Path definitions = Files.createDirectory(folder.resolve("services.d"));
    Path own = Files.createDirectories(folder.resolve("conf/.serf-handler"));
    Files.writeString(definitions.resolve("db.json"), "{\"service\": {\"name\": \"db\"}}");
    Path file = folder.resolve("settings.yml");
    Files.writeString(
        file,
        "conf_dir: %s\nservices_dir: %s\nservices: %s\n"
            .formatted(
                own.getParent(),
                definitions,
                IntStream.range(1, 1500).mapToObj(port -> "web:" + port).toList()));
    String[] check = {"agent", "--check", "--config=" + file, "--rpc-addr=127.0.0.1:1"};
    assertThat(Run.of(check).assertDone().out()).isEqualTo("the settings are valid\n");
    Files.writeString(own.resolve("registrations.json"), "[{\"Name\": \"app\"}]");
    Run.of(check).assertFailed(2, " 1501 ", " 1500");
  }

  @Test
  void warnsOfCertificatesThatHaveExpired(@TempDir Path folder) {
    Certificates made =
        Certificates.make(folder, "127.0.0.1", "ec", "-pkeyopt", "ec_paramgen_curve:P-256");
    Settings settings =
        SettingsLoader.load(
            Map.of(),
            Map.of(
                "--api-listen", "127.0.0.1:8500",
                "--api-cert-file", made.serverCertificate().toString(),
                "--api-key-file", made.serverKey().toString()));
    Instant now = Instant.now();
    assertThat(SettingsCheck.expiredCertificates(settings, now)).isEmpty();
    assertThat(SettingsCheck.expiredCertificates(settings, now.plus(Duration.ofDays(2))))
        .singleElement()
        .asString()
        .contains("api.cert_file", "server.pem expired at ", "renew it");
  }

  /** If the Serf agent rejects the key, a reload would not accept the settings either. */
  @Test
  void checksTheKeyOfTheSerfAgent(@TempDir Path folder) throws IOException {
    Path key = Files.writeString(folder.resolve("key"), "wrong");
    Path file = folder.resolve("settings.yml");
    try (FakeAgent agent = FakeAgent.start().authKey("right")) {
      Files.writeString(file, "rpc: {addr: '%s', auth_file: %s}\n".formatted(agent.rpcAddr(), key));
      Run.of("agent", "--check", "--config=" + file)
          .assertFailed(1, "rejected the auth key", "the current key comes from " + file + ":1");
      Files.writeString(key, "right");
      assertThat(Run.of("agent", "--check", "--config=" + file).status()).isZero();
    }
  }

  @Test
  void startsWithAPartThatCannotWorkButTakesNoSuchSettingsLater() {
    Settings settings =
        SettingsLoader.load(
            Map.of(), Map.of("--api-listen", "127.0.0.1:8500", "--dns-listen", "127.0.0.1:8500"));
    Function<Settings, Workload> planner =
        unused ->
            new Workload(
                Workload.Mode.AGENT, List.of(), Optional.of(new SerfHandlerProxy()), Map.of());
    assertThat(Workload.prepared(planner, settings).files()).isEmpty();
    assertThatThrownBy(() -> Workload.checked(planner, settings))
        .hasMessage(
            "--dns-listen: dns.listen: 127.0.0.1:8500 is also used by api.listen; use another port");
  }

  /** These files may belong to an application that is installed later or has been removed. */
  @Test
  void startsWithoutTheTemplateAndTheSchemaOfAnApplication(@TempDir Path folder)
      throws IOException {
    Path file = folder.resolve("settings.yml");
    Function<Settings, Workload> planner =
        now ->
            new Workload(
                Workload.Mode.AGENT,
                FileSetting.specs(now),
                Optional.of(new SerfHandlerProxy()),
                Map.of());
    Files.writeString(file, "files.render: [template=/none/app.tmpl:app.conf]");
    Settings template = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(Workload.prepared(planner, template).files()).hasSize(4);
    assertThatThrownBy(() -> Workload.checked(planner, template))
        .hasMessageContaining("there is no file /none/app.tmpl");
    Files.writeString(file, "config.rules: [{match: shop/*, schema: /none/app.json}]");
    Settings schema = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(Workload.prepared(planner, schema).files()).hasSize(3);
    assertThatThrownBy(() -> Workload.checked(planner, schema))
        .hasMessageStartingWith(file + ":1: config.rules: schema /none/app.json: ");
  }
}
