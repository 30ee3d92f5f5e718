package io.github.serfhandler.app.commands.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinClient.Handover;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the contents of tokens, with a real Serf agent that announces a peer port. */
class InviteIT {
  private static final Keyring KEYS = Keyring.generate();

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;
  private SerfNode node;

  @BeforeEach
  void start() throws IOException {
    SerfOptions options =
        SerfOptions.named("web1").withEncryptKey(KEYS.keys().get(0)).withTag("config_peer", "7000");
    node = serf.startAll(List.of(options)).get(0);
    Files.writeString(temp.resolve("keyring.json"), KEYS.json());
    setUp("", "");
  }

  private void setUp(String fields, String settings) throws IOException {
    Files.writeString(
        temp.resolve("cluster.json"),
        """
        {"cluster_id": "1", "founder": false, "advertise": "lo", "name": "", "products": "shop"%s}
        """
            .formatted(fields));
    Files.writeString(
        temp.resolve("settings.yml"),
        "rpc.addr: %s\nconf_dir: %s\nkeyring_file: %s\n%s"
            .formatted(
                node.rpcAddr(), temp.resolve("conf"), temp.resolve("keyring.json"), settings));
  }

  private Run invite(String... options) {
    return Run.of(
        Stream.concat(
                Stream.of("invite", "--config=" + temp.resolve("settings.yml")), Stream.of(options))
            .toArray(String[]::new));
  }

  @Test
  void putsValidNamesIntoTheToken() {
    Run run = invite("--host=localhost", "--host=localhost:443");
    assertThat(JoinToken.parse(run.out()).hosts())
        .containsExactly(new JoinHost("localhost", 7947), new JoinHost("localhost", 443));
    assertThat(run.err()).doesNotContain("does not resolve");
    invite("--host=http://a").assertFailed(2, "--host", "http://a");
    invite("--host=").assertFailed(2, "--host");
    invite("--host=a,b,c,d").assertFailed(2, "1 to 3");
  }

  @Test
  void furtherRequestsBypassALoadBalancer() {
    JoinClient client = new JoinClient(JoinToken.parse(invite().out()), Clock.systemUTC());
    InetSocketAddress balancer = new InetSocketAddress("127.0.0.1", 443);
    try (SerfClient agent =
        SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build())) {
      Handover handover = new Handover(KEYS, agent.members().get(0), balancer, Optional.empty());
      assertThat(client.directPort(handover)).isEqualTo(new InetSocketAddress(node.host(), 7000));
    }
  }

  @Test
  void warnsOfANameThatDoesNotResolve() throws IOException {
    String option = "-Djdk.net.hosts.file=" + Files.writeString(temp.resolve("hosts"), "");
    PackagedProgram run =
        programs.run(
            process -> process.environment().put("JAVA_TOOL_OPTIONS", option),
            "invite",
            "--host=serf.test",
            "--config=" + temp.resolve("settings.yml"));
    assertThat(run.err()).contains("serf.test does not resolve");
    assertThat(JoinToken.parse(run.out()).hosts()).hasSize(1);
  }

  @Test
  void passesOnOnlyTheKeysOfTheSetupAndRefusesIfTheSettingsDiffer() throws IOException {
    String key = SigningKey.generate("ops").publicKey().text();
    String settings = "config.trusted: ['%s']\nconfig.fleet: prod\n".formatted(key);
    setUp("", settings);
    assertThat(JoinToken.parse(invite().out()).signing()).isEmpty();

    String fields = ", \"trusted\": \"%s\", \"fleet\": \"prod\"".formatted(key);
    setUp(fields, settings);
    assertThat(JoinToken.parse(invite().out()).signing())
        .contains(SigningPolicy.parse(key, "prod"));

    setUp(fields, "config.trusted: []\n");
    invite().assertFailed(1, "config.trusted conflicts");
  }
}
