package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests {@code agent} with real Serf agents whose cluster changes. The tests share four nodes and a
 * daemon on the first node. A test that stops or breaks a daemon starts its own.
 */
@Timeout(600)
class FollowIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @RegisterExtension static final Programs sharedPrograms = new Programs();
  @TempDir static Path sharedTemp;

  private static List<SerfNode> nodes = List.of();
  private static ConfDir shared;
  private static PackagedProgram daemon;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  /** The nodes that the current test has added. */
  private final List<SerfNode> added = new ArrayList<>();

  /** The length of the log of the shared daemon when the current test started. */
  private int logStart;

  @BeforeAll
  static void startCluster() {
    nodes = SERF.startJoined(IntStream.rangeClosed(1, 4).mapToObj(i -> node("node" + i)).toList());
    shared = new ConfDir(sharedTemp);
    daemon = sharedPrograms.start(arguments("agent", nodes.get(0), shared));
    awaitPermanentNodes(shared);
  }

  @BeforeEach
  void markLog() {
    logStart = daemon.err().length();
  }

  @AfterEach
  void removeAddedNodes() {
    for (SerfNode node : added) {
      if (node.isRunning()) {
        node.leave();
      } else if ("failed".equals(nodes.get(0).members().get(node.name()))) {
        String unused = nodes.get(0).cli(List.of("force-leave", node.name()));
      }
      awaitDeparture(node);
    }
    awaitPermanentNodes(shared);
  }

  private SerfNode join(SerfOptions options) {
    SerfNode node = SERF.start(options);
    added.add(node);
    node.join(nodes.get(1));
    return node;
  }

  /**
   * Waits until no member lists a node as alive or failed. Gossip can miss a member, which then
   * never lists a short-lived node as left.
   */
  private static void awaitDeparture(SerfNode node) {
    for (SerfNode permanent : nodes) {
      Waiting.until(
          "the departure",
          () -> assertThat(permanent.members().get(node.name())).isNotIn("alive", "failed"));
    }
  }

  private static void awaitPermanentNodes(ConfDir conf) {
    conf.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    conf.awaitText(nodes.get(3).host());
    conf.awaitStatus("state", "following");
  }

  /** Returns the lines of this level that the shared daemon has logged during the current test. */
  private List<String> logged(String level) {
    return daemon.err().substring(logStart).lines().filter(l -> l.contains("Z " + level)).toList();
  }

  private static SerfOptions node(String name) {
    return SerfOptions.named(name)
        .withProfile("lan")
        .withTag("products", "p")
        .withTag("svc", "p/web:80");
  }

  private PackagedProgram follow(SerfNode node, ConfDir conf, String... more) {
    return programs.start(arguments("agent", node, conf, more));
  }

  private static String[] arguments(String command, SerfNode node, ConfDir conf, String... more) {
    String[] args = Arrays.copyOf(more, more.length + 3);
    System.arraycopy(more, 0, args, 3, more.length);
    args[0] = command;
    args[1] = "--rpc-addr=" + node.rpcAddr();
    args[2] = conf.option();
    return args;
  }

  private ConfDir conf(String name) {
    return new ConfDir(temp.resolve(name));
  }

  @Test
  void reportsItsSerfAgentAndItsFiles() {
    shared.awaitStatus("agentName", "node1");
    daemon
        .awaitErr(nodes.get(0).rpcAddr())
        .awaitErr(shared.folder().toString())
        .awaitErr("services.json");
    assertThat(daemon.out()).isEmpty();
  }

  @Test
  void writesTheSameFilesOnEveryNode() {
    ConfDir conf = conf("conf");
    PackagedProgram other = follow(nodes.get(3), conf);
    awaitPermanentNodes(conf);
    conf.awaitText(nodes.get(0).host());
    Waiting.until("the same files", () -> assertThat(conf.texts()).isEqualTo(shared.texts()));
    assertThat(other.logged("WARN")).isEmpty();
    assertThat(logged("WARN")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"INT", "TERM"})
  void keepsItsFilesWhenASignalStopsIt(String signal) {
    ConfDir conf = conf("conf");
    PackagedProgram program = follow(nodes.get(0), conf);
    awaitPermanentNodes(conf);
    assertThat(program.signal(signal).status()).isZero();
    assertThat(program.err()).endsWith("stopped; files are kept\n");
    assertThat(conf.status().get("state")).isEqualTo("stopped");
    assertThat(conf.nodes("p", "web")).hasSize(4);
    assertThat(program.logged("WARN")).isEmpty();
  }

  @Test
  void restoresDeletedAndEditedFiles() throws IOException {
    ConfDir conf = conf("conf");
    follow(nodes.get(0), conf);
    awaitPermanentNodes(conf);
    Map<String, String> before = conf.texts();
    Files.delete(conf.file("services.json"));
    Files.writeString(conf.file("fakedhosts.txt"), "127.0.0.1\tsomething else\n");
    Waiting.until("the restored files", () -> assertThat(conf.texts()).isEqualTo(before));
  }

  @Test
  void addsAJoiningNodeAndRemovesItAtOnceWhenItLeaves() {
    Object holds = shared.status().get("holds");
    SerfNode joining = join(node("node10"));
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4", "node10");
    joining.leave();
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    assertThat(shared.status().get("holds")).isNotNull().isEqualTo(holds);
    assertThat(logged("WARN")).isEmpty();
    assertThat(logged("ERROR")).isEmpty();
  }

  @Test
  void updatesFilesWhenTheServicesOfAnyNodeChange() {
    try {
      nodes.get(0).setTag("svc", "p/web:80,p/here:81");
      shared.awaitNodes("p", "here", "node1");
      nodes.get(2).setTag("svc", "p/web:80,p/there:82");
      shared.awaitNodes("p", "there", "node3");
    } finally {
      nodes.get(0).setTag("svc", "p/web:80");
      nodes.get(2).setTag("svc", "p/web:80");
    }
    shared.awaitNodes("p", "here");
    shared.awaitNodes("p", "there");
    assertThat(logged("ERROR")).isEmpty();
  }

  @Test
  void updatesFilesWhenItsOwnProductsChange() {
    try {
      nodes.get(0).setTag("products", "q");
      Waiting.until(
          "the other product",
          () -> assertThat(shared.text("services.json")).contains("\"q\": {}"));
      assertThat(shared.text("services.json")).doesNotContain("\"p\"");
    } finally {
      nodes.get(0).setTag("products", "p");
    }
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    assertThat(logged("ERROR")).isEmpty();
  }

  @Test
  void removesAKilledNode() {
    SerfNode killed = join(node("node11"));
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4", "node11");
    killed.kill();
    nodes.get(0).awaitStatus(killed, "failed");
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    assertThat(shared.status().get("held")).isEqualTo(List.of());
    assertThat(logged("WARN")).isEmpty();
  }

  @Test
  void skipsOnlyInstancesWithHostileTags() {
    SerfNode hostile =
        join(
            node("node12")
                .withTag("products", "p:../../etc:a*b:" + "x".repeat(64))
                .withTag("role", "\u001b[2J\"; rm -rf / #\n")
                .withTag("svc", "p/good:81,p/web:0,p/web:65536,p/../web:1,p/,/:/,p/web:80x"));
    shared.awaitNodes("p", "good", "node12");
    shared.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    daemon.awaitErr("\"p/web:65536\"").awaitErr("\"p/../web:1\"").awaitErr("\"a*b\"");
    assertThat(logged("WARN")).allMatch(line -> line.contains("node \"node12\""));
    assertThat(daemon.err()).doesNotContain("\u001b");
    // The hostile node subscribes to products with invalid names, which affects only that node.
    ConfDir itsOwn = conf("its-own");
    follow(hostile, itsOwn);
    itsOwn.awaitNodes("p", "good", "node12");
    Waiting.until("its files", () -> assertThat(itsOwn.texts()).isEqualTo(shared.texts()));

    hostile.leave();
    shared.awaitNodes("p", "good");
  }

  @Test
  void continuesIfAFileCannotBeWritten() throws IOException {
    ConfDir conf = conf("conf");
    Files.createDirectories(conf.file("services.json"));
    PackagedProgram program = follow(nodes.get(0), conf);
    Waiting.until(
        "the other files",
        () -> {
          assertThat(conf.text("services.yml")).contains("node4");
          assertThat(conf.text("fakedhosts.txt")).contains(nodes.get(3).host());
        });
    Waiting.until(
        "the failure in the status",
        () -> assertThat((List<?>) conf.status().get("failures")).hasSize(1));
    Files.delete(conf.file("services.json"));
    conf.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    conf.awaitStatus("failures", List.of());
    assertThat(program.logged("ERROR")).hasSize(1);
    assertThat(program.logged("ERROR").get(0)).contains("services.json: it is a directory");
    program.awaitErr("all files can be written again");
  }
}
