package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.doctor.Findings.Check;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code doctor} with real and fake Serf agents. */
class DoctorIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @TempDir Path folder;

  @Test
  void reportsAHealthyAgent() {
    SerfNode node = SERF.start("doctor1");
    node.setTags(Map.of("products", "product1", "svc", "product1/web:80"));
    List<String> found = examine(node.rpcAddr(), Map.of());
    assertThat(found)
        .contains(
            "ok agent: responds at " + node.rpcAddr(),
            "ok rpc key: not set, so anyone who can connect to the Serf agent's RPC port can change tags and send events; to prevent this, set rpc_auth in Serf and rpc.auth_file in serf-handler",
            "ok cluster: members: 1, alive: 1",
            "ok gossip: not encrypted; all members are on this machine",
            "ok own tags: products: product1; services: 1",
            "ok tags of others: all are valid",
            "ok subscription: subscribed [product1], observed []")
        .noneMatch(text -> text.startsWith("fail"));
    assertThat(found).anyMatch(text -> text.startsWith("ok serf program: "));
  }

  @Test
  void findsAKeyThatSerfOnlyHasUntilItRestarts() {
    String old = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    String present = "YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXphYmNkZWY=";
    SerfNode node = SERF.start(SerfOptions.named("doctor3").withEncryptKey(old));
    node.cli(List.of("keys", "-install", present));
    node.cli(List.of("keys", "-use", present));
    assertThat(examine(node.rpcAddr(), Map.of())).noneMatch(text -> text.contains("encrypt_key"));
    node.cli(List.of("keys", "-remove", old));
    assertThat(examine(node.rpcAddr(), Map.of()))
        .anyMatch(text ->
            text.startsWith("fail gossip: the cluster's gossip key differs from encrypt_key in /"));
  }

  /** Serf enforces the limit: it accepts exactly the number of bytes that the doctor counts. */
  @Test
  void countsTheBytesOfTagsLikeSerf() {
    SerfNode node = SERF.start("doctor2");
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build())) {
      Map<String, String> base = client.stats().tags();
      String longest = "x".repeat(Node.MAX_TAG_BYTES - Node.encodedSize(base) - 2 - 3);
      assertThatCode(() -> client.setTags(TagChange.none().set("a", longest)))
          .doesNotThrowAnyException();
      assertThat(Node.encodedSize(client.stats().tags())).isEqualTo(Node.MAX_TAG_BYTES);
      assertThatThrownBy(() -> client.setTags(TagChange.none().set("a", longest + "x")))
          .isInstanceOf(SerfCommandException.class);
    }
  }

  @Test
  void reportsAMissingAgentAndRunsTheOtherChecks() {
    List<String> found = examine("127.0.0.1:1", Map.of());
    assertThat(found).anyMatch(text -> text.startsWith("fail agent: "));
    assertThat(found).anyMatch(text -> text.startsWith("warn conf dir: "));
    assertThat(found).anyMatch(text -> text.startsWith("ok clock: "));
  }

  @Test
  void reportsAWrongKey() throws IOException {
    try (FakeAgent agent = FakeAgent.start().authKey("right")) {
      Path file = Files.writeString(folder.resolve("rpc.key"), "wrong-one");
      assertThat(examine(agent.rpcAddr(), Map.of("--rpc-auth-file", file.toString())))
          .anyMatch(text ->
              text.startsWith("fail agent: ")
                  && text.endsWith("the current key comes from --rpc-auth-file"));
      assertThat(examine(agent.rpcAddr(), Map.of("--rpc-auth", "wrong-one")))
          .anyMatch(text -> text.startsWith("fail agent: ") && text.contains("key"))
          .noneMatch(text -> text.contains("wrong-one"));
      assertThat(examine(agent.rpcAddr(), Map.of("--rpc-auth", "right")))
          .contains("ok rpc key: the Serf agent accepts the key");
    }
  }

  @Test
  void reportsFailedMembersAndAnOverloadedAgent() throws IOException {
    try (FakeAgent agent = FakeAgent.start();
        Socket closed = new Socket()) {
      // The doctor probes this port for Serf. Binding it ensures that no other program responds
      // there.
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      FakeMember down =
          FakeMember.named("down1").withStatus("failed").withPort(closed.getLocalPort());
      agent.members(FakeMember.named("fake").withAddr("192.0.2.1"), down);
      agent.serfStat("health_score", "3");
      List<Check> checks = checks(agent.rpcAddr(), Map.of());
      assertThat(checks)
          .filteredOn(check -> check.code().equals(ProblemCode.NODE_ISOLATED.word()))
          .singleElement()
          .returns(Findings.Result.FAIL, Check::result)
          .returns("node", Check::subject)
          .returns(PassResult.CUT_OFF_REMEDY, Check::remedy)
          .satisfies(check -> assertThat(check.finding()).contains("down1"));
      assertThat(checks.stream().map(Check::toString).toList())
          .contains(
              "warn agent health: the Serf agent is slow (health score 3; 0 is healthy) - check the"
                  + " load of this machine and the network")
          .anyMatch(text -> text.startsWith("warn gossip: not encrypted"))
          .noneMatch(text -> text.contains(" cluster: "));
    }
  }

  @Test
  void warnsIfTheNodeHasNoProducts() {
    try (FakeAgent agent = FakeAgent.start()) {
      agent.members(FakeMember.named("fake"));
      assertThat(examine(agent.rpcAddr(), Map.of()))
          .anyMatch(text ->
              text.startsWith("warn subscription: this node neither subscribes to nor observes"));
    }
  }

  @Test
  void reportsWhetherTheFilesAreCurrent() throws Exception {
    try (FakeAgent agent = FakeAgent.start()) {
      agent.members(FakeMember.named("fake").withTag("products", "p").withTag("svc", "p/web:80"));
      Map<String, String> flags = Map.of("--hosts-slots", "2");
      Path json = folder.resolve("conf/services.json");
      Path hosts = folder.resolve("conf/fakedhosts.txt");
      assertThat(examine(agent.rpcAddr(), flags))
          .contains("warn files: " + json + " does not exist yet - run: serf-handler members");
      Files.createDirectories(json.getParent());
      Files.writeString(json, "{}\n");
      String line = "127.0.0.1\tsvc-p-web-";
      Files.writeString(hosts, line + "0\n" + line + "1\n");
      assertThat(examine(agent.rpcAddr(), flags))
          .anyMatch(text -> text.startsWith("warn files: " + json + " is out of date"))
          .contains("ok files: " + hosts + " is up to date");
      Path status = Files.createDirectory(folder.resolve("conf/.serf-handler"));
      Files.writeString(
          status.resolve("status.json"),
          "{\"pid\": 77, \"state\": \"following\", \"since\": \"\", \"agentAddr\": \"\", \"instances\": 1}");
      Problem old =
          Problem.critical(Problem.Kind.FILE, "services.json is out of date").on(List.of("fake"));
      Files.writeString(
          status.resolve("problems.json"),
          ProblemList.json(List.of(old)).put("pid", 77).build().compact());
      assertThat(examine(agent.rpcAddr(), flags))
          .contains("fail file: services.json is out of date")
          .noneMatch(text -> text.startsWith("warn files: " + json));
    }
  }

  @Test
  void comparesFilesWithABlockAndCheckedFiles() throws Exception {
    try (FakeAgent agent = FakeAgent.start()) {
      agent.members(FakeMember.named("fake").withTag("products", "p").withTag("svc", "p/web:80"));
      Path near = Files.writeString(folder.resolve("near"), "{{ nearest(nodes())[0] }}");
      Path wrong = Files.writeString(folder.resolve("wrong"), "{{ wrong }}");
      Path block = folder.resolve("hosts");
      String files =
          "hosts=%s\nhaproxy=%s\ntemplate=%s:%s\ntemplate=%s:%s"
              .formatted(
                  block,
                  folder.resolve("cfg"),
                  near,
                  folder.resolve("n"),
                  wrong,
                  folder.resolve("w"));
      Files.writeString(
          block,
          """
          theirs
          # BEGIN serf-handler
          # written by serf-handler; changes between these two lines are lost
          127.0.0.1\tsvc-p-web-0
          # END serf-handler
          theirs too
          """);
      assertThat(examine(agent.rpcAddr(), Map.of("--file", files, "--hosts-slots", "1")))
          .contains(
              "ok files: " + block + " is up to date",
              "warn files: "
                  + folder.resolve("cfg")
                  + " does not exist yet - run: serf-handler members",
              "ok files: "
                  + folder.resolve("n")
                  + " depends on network distances; compare it with: serf-handler render --dry-run")
          .anyMatch(text -> text.contains("line 1: Root attribute [wrong]"));
      Files.writeString(block, Files.readString(block).replace("web", "old"));
      assertThat(examine(agent.rpcAddr(), Map.of("--file", files, "--hosts-slots", "1")))
          .anyMatch(text -> text.startsWith("warn files: " + block + " is out of date"));
    }
  }

  private List<String> examine(String rpcAddr, Map<String, String> more) {
    return checks(rpcAddr, more).stream().map(Check::toString).toList();
  }

  private List<Check> checks(String rpcAddr, Map<String, String> more) {
    Map<String, String> flags = new HashMap<>(more);
    flags.put("--rpc-addr", rpcAddr);
    flags.put("--conf-dir", folder.resolve("conf").toString());
    Settings settings = SettingsLoader.load(Map.of(), flags);
    return new Doctor(
            settings,
            ConfigStoreSettings.open(settings, notice -> {}),
            System.getenv(),
            Clock.systemUTC(),
            pid -> pid == 77)
        .examine();
  }
}
