package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that {@code agent --dev} starts private agents and does not affect others. */
@Timeout(600)
class DevIT {
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private ConfDir conf() {
    return new ConfDir(temp.resolve("conf"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"INT", "HUP"})
  void startsAPrivateClusterAndEndsItWithItself(String signal) {
    ConfDir conf = conf();
    PackagedProgram program = programs.start("agent", "--dev", "--nodes=3", conf.option());
    conf.awaitNodes("shop", "web", "dev1", "dev3");
    conf.awaitNodes("shop", "db", "dev2", "dev3");
    List<ProcessHandle> agents = program.serfAgents();
    assertThat(agents).hasSize(3);
    assertThat(program.signal(signal).status()).isZero();
    Waiting.until(
        "the end of the private agents",
        () -> assertThat(agents).noneMatch(ProcessHandle::isAlive));
    assertThat(conf.nodes("shop", "web")).containsExactly("dev1", "dev3");
    assertThat(program.logged("WARN")).isEmpty();
  }

  @Test
  void itsAgentsEndWhenItIsKilled() {
    ConfDir conf = conf();
    PackagedProgram program = programs.start("agent", "--dev", "--nodes=2", conf.option());
    conf.awaitNodes("shop", "web", "dev1");
    conf.awaitNodes("shop", "db", "dev2");
    List<ProcessHandle> agents = program.serfAgents();
    assertThat(agents).hasSize(2);
    assertThat(program.signal("KILL").status()).isEqualTo(128 + 9);
    Waiting.until(
        "the end of the private agents",
        () -> assertThat(agents).noneMatch(ProcessHandle::isAlive));
  }

  /**
   * In both terminals, the environment points to the Serf agent and the files of the installed
   * service.
   */
  @Test
  void doesNotUseTheAgentAndTheFilesOfTheService() throws IOException {
    try (FakeAgent service = FakeAgent.start()) {
      Path files = temp.resolve("service");
      Path settings =
          Files.writeString(
              temp.resolve("service.yml"),
              "rpc.addr: " + service.rpcAddr() + "\nconf_dir: " + files + "\n");
      Consumer<ProcessBuilder> terminal =
          child -> {
            child.directory(temp.toFile());
            child.environment().put("SERF_RPC_ADDR", service.rpcAddr());
            child.environment().put("SERF_RPC_AUTH", "key");
            child.environment().put("SERF_HANDLER_CONF_DIR", files.toString());
            child.environment().put("SERF_HANDLER_CONFIG", settings.toString());
          };
      Programs.writeLauncher(temp);
      PackagedProgram program =
          programs.shell(terminal, "exec ./serf-handler agent --dev --nodes=3");
      conf().awaitNodes("shop", "web", "dev1", "dev3");
      program.awaitErr("DNS server listening at");
      assertThat(program.err()).contains("\nDashboard: http://127.0.0.1:");
      String commands =
          program
              .err()
              .lines()
              .dropWhile(line -> !line.startsWith("To try it"))
              .skip(1)
              .takeWhile(line -> line.startsWith("  "))
              .collect(Collectors.joining("\n"));
      PackagedProgram second = programs.shell(terminal, commands + " && ./serf-handler ui");
      assertThat(second.status()).as(commands + second).isZero();
      assertThat(second.out()).contains("dev3", "\"shop\"");
      assertThat(program.err())
          .contains("Dashboard: " + second.out().substring(second.out().lastIndexOf("http://")));
      assertThat(conf().file("shop/limits.json")).exists();
      conf().awaitNodes("shop", "web", "dev1");
      assertThat(program.terminate()).isZero();
      assertThat(service.accepted()).isZero();
      assertThat(files).doesNotExist();
    }
  }

  @Test
  void reportsAnAddressInUseWithoutAConnectionToIt() {
    try (FakeAgent other = FakeAgent.start()) {
      ConfDir conf = conf();
      PackagedProgram program =
          programs.run("agent", "--dev", "--rpc-addr=" + other.rpcAddr(), conf.option());
      program.assertFailed(other.rpcAddr() + " is in use");
      assertThat(conf.file("services.json")).doesNotExist();
      assertThat(other.accepted()).isZero();
    }
  }

  /** Otherwise the daemon could connect to another program that opens the port next. */
  @Test
  void stopsWhenItsFirstAgentEnds() {
    try (FakeAgent address = FakeAgent.start()) {
      address.stop();
      ConfDir conf = conf();
      String rpc = address.rpcAddr();
      PackagedProgram program =
          programs.start("agent", "--dev", "--rpc-addr=" + rpc, conf.option());
      conf.awaitNodes("shop", "web", "dev1");
      assertThat(programs.shell(temp, "serf leave -rpc-addr=" + rpc).status()).isZero();
      assertThat(program.status()).isEqualTo(1);
      assertThat(program.err())
          .endsWith("because the Serf agent dev1 exited; run the command again\n");
    }
  }

  /** Sends a request with curl, and returns the status and the body. */
  private String curl(int port, String path, String options) {
    String url = "http://127.0.0.1:" + port + path;
    PackagedProgram curl =
        programs.shell(temp, "curl -s -m 60 -w '%{http_code}' " + options + " '" + url + "' || :");
    assertThat(curl.status()).isZero();
    return curl.out();
  }

  private PackagedProgram startEmpty(int port, String... options) {
    List<String> args =
        new ArrayList<>(List.of("agent", "--dev", "--empty", "--api-listen=127.0.0.1:" + port));
    args.addAll(List.of(options));
    PackagedProgram program =
        programs.start(
            child -> child.directory(temp.toFile()).environment().put("SERF_HANDLER_API_KV", "off"),
            args.toArray(String[]::new));
    Waiting.until("the node", () -> assertThat(curl(port, "/health/ready", "")).endsWith("200"));
    return program;
  }

  @Test
  void anEmptyNodeServesAnApplicationAndKeepsNothing() {
    int port = FreePort.find();
    PackagedProgram program = startEmpty(port);
    assertThat(curl(port, "/v1/catalog/services?dc=dc1", "")).isEqualTo("{}200");
    assertThat(curl(port, "/v1/kv/foo", "-X PUT -d bar")).isEqualTo("true200");
    assertThat(curl(port, "/v1/kv/foo?raw", "-H 'Host: host.docker.internal'")).isEqualTo("bar200");
    assertThat(curl(port, "/v1/kv/foo", "-X DELETE -H 'Host: example.com'")).endsWith("403");
    assertThat(curl(port, "/v1/kv/foo", "-X DELETE -H 'Origin: http://example.com'"))
        .endsWith("403");
    String register = "-X PUT -d '{\"Name\": \"app\", \"Port\": 8080}'";
    assertThat(curl(port, "/v1/agent/service/register", register)).isEqualTo("200");
    assertThat(curl(port, "/v1/catalog/service/app", ""))
        .contains("\"ServiceAddress\":\"127.0.0.1\"");
    assertThat(program.terminate()).isZero();
    assertThat(program.err())
        .contains("--dev ignores SERF_HANDLER_API_KV")
        .doesNotContain("everyone");
    Matcher files = Pattern.compile("Files: (.*)/dev1/").matcher(program.err());
    assertThat(files.find()).isTrue();
    assertThat(Path.of(files.group(1))).doesNotExist();
    assertThat(temp).isEmptyDirectory();
  }

  @Test
  void requiresATokenIfOneIsSet() {
    int port = FreePort.find();
    String token = UUID.randomUUID().toString();
    PackagedProgram program = startEmpty(port, "--products=shop", "--api-token=" + token);
    assertThat(curl(port, "/v1/kv/shop/db", "-X PUT -d {}")).endsWith("403");
    assertThat(curl(port, "/v1/kv/shop/db?token=" + token, "-X PUT -d {}")).isEqualTo("true200");
    assertThat(curl(port, "/v1/catalog/datacenters?token=" + token, "")).isEqualTo("[\"shop\"]200");
    assertThat(program.terminate()).isZero();
  }

  /** Otherwise the other nodes would offer what the options of the first one restrict. */
  @ParameterizedTest
  @ValueSource(strings = {"--api-token=0123456789abcdef0123456789abcdef", "--api-kv=off"})
  void theOtherNodesServeNoApiIfThatOfTheFirstIsRestricted(String option) throws IOException {
    Programs.writeLauncher(temp);
    PackagedProgram program =
        programs.shell(temp, "exec ./serf-handler agent --dev --empty --nodes=2 " + option);
    assertThat(program.awaitErr("Stop with").err()).containsPattern("dev2  RPC \\S+  log ");
    assertThat(program.terminate()).isZero();
  }

  @Test
  void listensBeyondLoopbackOnlyIfAnOptionSaysSo() throws IOException {
    Path file = Files.writeString(temp.resolve("settings.yml"), "api.listen: 0.0.0.0:8500\n");
    String listen = "--api-listen=0.0.0.0:8500";
    try (FakeAgent serf = FakeAgent.start()) {
      String rpc = "--rpc-addr=" + serf.rpcAddr();
      assertThat(programs.run("agent", "--check", rpc, "--dev", listen).status()).isZero();
      assertThat(programs.run("agent", "--check", rpc, listen).status()).isEqualTo(2);
      assertThat(programs.run("agent", "--check", rpc, "--dev", "--config=" + file).status())
          .isEqualTo(2);
    }
  }

  @Test
  void doesNotStartInTheDirectoryOfAStoppedNode() {
    ConfDir conf = conf();
    try (FakeAgent serf = FakeAgent.start()) {
      serf.members(FakeMember.named("test1").withTag("products", "p"));
      PackagedProgram real = programs.start("agent", "--rpc-addr=" + serf.rpcAddr(), conf.option());
      Waiting.until(
          "the known nodes", () -> assertThat(conf.file(".serf-handler/nodes.json")).exists());
      assertThat(real.terminate()).isZero();
    }
    for (Path directory : List.of(conf.folder(), conf.file("conf"))) {
      PackagedProgram dev = programs.run("agent", "--dev", "--conf-dir=" + directory);
      assertThat(dev.status()).isEqualTo(1);
      assertThat(dev.err()).contains("holds the data of the node");
    }
    assertThat(conf.text("services.json")).doesNotContain("dev1");
    assertThat(conf.file("conf")).doesNotExist();
  }

  @Test
  void warnsAboutAProductThatTheExamplesLack() {
    PackagedProgram program = programs.run("agent", "--dev", "--once", "--products=acme");
    assertThat(program.err()).contains("for other products, add --empty");
  }

  @Test
  void rejectsAKey() {
    PackagedProgram program = programs.run("agent", "--dev", "--rpc-auth=key");
    assertThat(program.status()).isEqualTo(2);
    assertThat(program.err()).contains("the Serf agents started by --dev use no RPC key");
  }

  @Test
  void runsOnePassAndExits() {
    try (FakeAgent address = FakeAgent.start()) {
      address.stop();
      ConfDir conf = conf();
      PackagedProgram program =
          programs.run(
              "agent", "--dev", "--once", "--rpc-addr=" + address.rpcAddr(), conf.option());
      assertThat(program.status()).isZero();
      assertThat(program.out()).isEqualTo("updated\n");
      assertThat(conf.nodes("shop", "web")).containsExactly("dev1");
    }
  }

  @Test
  void worksOverIpv6() {
    try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.getByName("::1"))) {
      assertThat(probe.isBound()).isTrue();
    } catch (IOException e) {
      Assumptions.abort("this machine has no IPv6 loopback address: " + e.getMessage());
    }
    int port = FreePort.find();
    ConfDir conf = conf();
    PackagedProgram program =
        programs.run("agent", "--dev", "--once", "--rpc-addr=[::1]:" + port, conf.option());
    assertThat(program.status()).as(program.toString()).isZero();
    assertThat(program.out()).isEqualTo("updated\n");
    assertThat(program.err()).contains("dev1  RPC [", "]:" + port).doesNotContain("terminal");
    assertThat(conf.nodes("shop", "web")).containsExactly("dev1");
  }
}
