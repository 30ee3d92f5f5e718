package io.github.serfhandler.app.commands.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the input and the machines that {@code init} and {@code join} refuse before they use the
 * network or run a program. {@code scripts/checks/check-cluster} tests the rest under systemd.
 */
class SetupRefusalsTest {
  private static final String TOKEN =
      JoinToken.issue(
              Keyring.generate(),
              1,
              Instant.EPOCH,
              List.of(new InetSocketAddress("127.0.0.1", 1)),
              List.of("shop"))
          .text();

  @TempDir Path root;
  private boolean isRoot = true;

  @BeforeEach
  void boot() throws IOException {
    Files.createDirectories(root.resolve("run/systemd/system"));
  }

  private Run run(String... arguments) {
    Machine machine =
        new Machine(
            root,
            isRoot,
            argv -> {
              throw new AssertionError("must not run " + argv);
            });
    CommandTable table =
        new CommandTable() {
          @Override
          public List<String> names() {
            return List.of("init", "join");
          }

          @Override
          public Optional<String> group(String name) {
            return Optional.empty();
          }

          @Override
          public Optional<Command> find(String name) {
            return Optional.of(
                name.equals("init") ? InitCommand.command(machine) : JoinCommand.command(machine));
          }
        };
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    int status =
        new Cli(
                table,
                Map.of(),
                new PrintStream(out, false, UTF_8),
                new PrintStream(err, false, UTF_8),
                Path.of("/dev/null"))
            .run(arguments);
    assertThat(err.toString(UTF_8)).doesNotContain(TOKEN.substring(20, 40));
    return new Run(status, out.toString(UTF_8), err.toString(UTF_8));
  }

  private void assertBothFail(String... texts) {
    run("init", "--product=shop").assertFailed(1, texts);
    run("join", TOKEN).assertFailed(1, texts);
  }

  private void write(String file, String content) throws IOException {
    Path path = root.resolve(file.substring(1));
    Files.createDirectories(path.resolveSibling("."));
    Files.writeString(path, content);
  }

  @Test
  void needRootAndSystemd() throws IOException {
    isRoot = false;
    assertBothFail("needs root", "sudo");
    isRoot = true;
    Files.delete(root.resolve("run/systemd/system"));
    assertBothFail("needs systemd");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/etc/serf/serf.json",
        "/etc/systemd/system/serf.service",
        "/etc/systemd/system/serf.service.d/override.conf"
      })
  void keepAHandWrittenSerfConfiguration(String file) throws IOException {
    write(file, "{}");
    assertBothFail("already has a Serf configuration in " + file);
  }

  @Test
  void refuseSettingsForAnotherSerfAgent() throws IOException {
    write(NodeFiles.SETTINGS, "rpc.auth: hunter2\n");
    assertBothFail("serf-handler.yml:1: rpc.auth conflicts");
  }

  @Test
  void acceptAnEmptyZone() throws IOException {
    write(NodeFiles.SETTINGS, "rpc.auth: hunter2\n"); // This is checked after the options.
    run("join", TOKEN, "--zone=").assertFailed(1, "rpc.auth conflicts");
  }

  @Test
  void refuseAMemberOfAnotherCluster() throws IOException {
    write(NodeFiles.KEYRING, Keyring.generate().json());
    write(
        NodeFiles.SETUP,
        """
        {"cluster_id": "2", "founder": false, "advertise": "eth0", "name": "", "products": "shop"}
        """);
    assertBothFail("serf-handler leave --yes");
  }

  private void assertBothRefuseDocker(String... texts) {
    run("init", "--product=shop", "--docker").assertFailed(1, texts);
    run("join", TOKEN, "--docker").assertFailed(1, texts);
  }

  private Path createSocket(String file) throws IOException {
    Path path = root.resolve(file.substring(1));
    Files.createDirectories(path.resolveSibling("."));
    try (ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      channel.bind(UnixDomainSocketAddress.of(path));
    }
    return path;
  }

  @Test
  void refuseDockerWithoutASocket() throws IOException {
    assertBothRefuseDocker("no socket at /run/docker.sock", "start Docker");
    // Docker creates a directory if a container mounts a path that does not exist.
    Files.createDirectory(root.resolve("run/docker.sock"));
    assertBothRefuseDocker("no socket at /run/docker.sock");
  }

  @Test
  void refuseADockerSocketThatNoGroupCanUse() throws IOException {
    Files.setPosixFilePermissions(
        createSocket("/run/docker.sock"), PosixFilePermissions.fromString("rw-------"));
    assertBothRefuseDocker("not writable by a group", "groupadd");
  }

  @Test
  void refuseADockerSocketThatTheUnitHides() throws IOException {
    Path unused = createSocket("/run/user/1000/docker.sock");
    write(NodeFiles.SETTINGS, "docker.socket: /run/user/1000/docker.sock\n");
    assertBothRefuseDocker("/run/user/1000/docker.sock", "ProtectHome");
  }

  @Test
  void nameTheVariablesInAContainerThatRunsNoNode() throws IOException {
    write("/usr/libexec/serf-handler/services", "");
    assertBothFail("SERF_HANDLER_INIT", "SERF_HANDLER_JOIN_TOKEN");
  }

  @Test
  void rejectInvalidOptions() {
    run("init").assertFailed(2, "--product is missing");
    run("init", "--product=../a").assertFailed(2, "--product", "../a");
    run("init", "--product=shop", "--name=a b").assertFailed(2, "--name");
    run("init", "--product=shop", "--zone=a b").assertFailed(2, "--zone", "not a valid name");
    run("join", TOKEN, "--zone=a,b").assertFailed(2, "--zone", "not a valid name");
    run("join", "[::1]:1", "--zone=a").assertFailed(2, "--zone needs a token");
    run("init", "--product=shop", "--ephemeral").assertFailed(2, "unknown option");
    run("join", TOKEN, "--ephemeral", "--no-ephemeral").assertFailed(2, "not both");
    run("join", "[::1]:1", "--ephemeral").assertFailed(2, "--ephemeral needs a token");
    run("join").assertFailed(2, "serf-handler invite");
    run("join", TOKEN, "--token-file=a").assertFailed(2, "not both");
    run("join", TOKEN, "--rpc-addr=127.0.0.1:1").assertFailed(2, "--rpc-addr needs an address");
    run("join", "[::1]:1", "--dry-run").assertFailed(2, "--dry-run needs a token");
    run("join", "[::1]:1", "--docker").assertFailed(2, "--docker needs a token");
  }

  @Test
  void rejectAMistypedTokenWithoutPrintingIt() throws IOException {
    run("join", TOKEN.substring(0, 50)).assertFailed(2, "incomplete or mistyped");
    run("join", "--token-file", TOKEN).assertFailed(1, "takes the path of a file");
    write("/token", "");
    run("join", "--token-file=" + root.resolve("token")).assertFailed(2, "invalid token");
    run("join", "--token-file=" + root.resolve("none")).assertFailed(1, "cannot read the token");
  }

  private String secretFile(String content) throws IOException {
    write("/secret", content);
    return "--secret-file=" + root.resolve("secret");
  }

  @Test
  void rejectAnInvalidSecretWithoutPrintingIt() throws IOException {
    run("join", secretFile(""), "--seed=127.0.0.1").assertFailed(2, "openssl rand -base64 32");
    run("join", secretFile(TOKEN), "--seed=127.0.0.1").assertFailed(2, "--token-file");
    run("join", "--secret-file", TOKEN.substring(5)).assertFailed(1, "cannot read the secret");
  }

  @Test
  void rejectInvalidOptionsBesideASecret() throws IOException {
    String secret = secretFile(Keyring.generate().keys().get(0));
    run("join", secret).assertFailed(2, "--seed is missing");
    run("join", secret, "--seed=a/b").assertFailed(2, "--seed", "a/b");
    run("join", secret, TOKEN).assertFailed(2, "not both");
    run("join", TOKEN, "--seed=127.0.0.1").assertFailed(2, "--seed needs --secret-file");
    run("join", "[::1]:1", "--retry").assertFailed(2, "--retry needs a token");
  }

  @Test
  void refuseASecretOnAMemberOfAnotherCluster() throws IOException {
    write(NodeFiles.KEYRING, Keyring.generate().json());
    write(
        NodeFiles.SETUP,
        """
        {"cluster_id": "2", "founder": false, "advertise": "eth0", "name": "", "products": "shop"}
        """);
    run("join", secretFile(Keyring.generate().keys().get(0)), "--seed=127.0.0.1")
        .assertFailed(1, "the secret is for another cluster", "serf-handler leave --yes");
  }

  @Test
  void storeNoJoinThatWaitingCannotComplete() throws IOException {
    write("/etc/serf/serf.json", "{}");
    run("join", TOKEN, "--retry").assertFailed(1, "already has a Serf configuration");
    assertThat(root.resolve("etc/serf-handler")).doesNotExist();
  }

  @Test
  void rejectAPrivateKeyWithoutPrintingIt() {
    String file = SigningKey.generate("ops").text().strip();
    String line = file.substring(file.indexOf('\n') + 1);
    for (String value : List.of(file, line, file.replace('\n', ' '), "ops.key", "")) {
      for (Run run :
          List.of(
              run("init", "--product=shop", "--trust", value),
              run("join", TOKEN, "--trust", value))) {
        run.assertFailed(2, "--trust");
        assertThat(run.out() + run.err()).doesNotContain(line.substring(4, 40));
      }
    }
  }
}
