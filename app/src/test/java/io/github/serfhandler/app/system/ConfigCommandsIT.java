package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TimeSlot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the {@code config} commands with real Serf agents. The tests share three nodes. Each test
 * uses its own key, so that its versions start at 1, and all keys are deleted after it.
 */
@Timeout(600)
class ConfigCommandsIT {
  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs daemons = new Programs();
  @TempDir static Path shared;

  private static ConfigCluster cluster;
  private static List<SerfNode> nodes = List.of();
  private static SerfNode a;
  private static SerfNode b;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  /** The {@code run} commands that the current test has started. */
  private final List<PackagedProgram> supervisors = new ArrayList<>();

  @BeforeAll
  static void startCluster() {
    cluster = new ConfigCluster(serf, daemons, shared);
    nodes = cluster.start("a", "b", "c");
    a = nodes.get(0);
    b = nodes.get(1);
  }

  @AfterEach
  void stopProgramsAndDeleteKeys() {
    supervisors.stream().filter(PackagedProgram::isRunning).forEach(PackagedProgram::terminate);
    Set<String> keys = new TreeSet<>();
    for (SerfNode node : nodes) {
      if (Files.isDirectory(cluster.conf(node).file("p"))) {
        keys.addAll(cluster.files(node).keySet());
      }
    }
    for (String key : keys) {
      done(a, "delete p " + key + " --wait");
    }
  }

  /** Runs a {@code config} command that must succeed, and returns its output. */
  private static String done(SerfNode node, String words, String... more) {
    return cluster.config(node, words, more).assertDone().out();
  }

  private String content(String text) throws IOException {
    return Files.writeString(temp.resolve("db.json"), text).toString();
  }

  /** Gives all nodes version 1 with the port 5432, and then version 2 with the port 5433. */
  private void publishTwoVersions(String key) throws IOException {
    done(a, "publish p " + key + " --wait", content("{\"port\": 5432}"));
    done(b, "publish p " + key + " --wait", content("{\"port\": 5433}"), "-m", "another port");
  }

  @Test
  void publishesWithAQueryAndListsTheNodesThatAppliedTheValue() throws IOException {
    assertThat(done(a, "publish p confirmed --wait", content("{\"port\": 5432}")))
        .startsWith("published p/confirmed version 1 (")
        .containsPattern("a +applied +-\nb +applied +-\nc +applied +-\n");
  }

  @Test
  void publishesWithAnEventAndReportsThatAllNodesAreInSync() throws IOException {
    done(a, "publish p event --wait", content("{\"port\": 5432}"));
    assertThat(done(b, "publish p event", content("{\"port\": 5433}"), "-m", "another port"))
        .startsWith("published p/event version 2 (");
    Waiting.until(
        "version 2 everywhere",
        () ->
            assertThat(cluster.config(b, "status p event --timeout=2s").out())
                .containsPattern("a +2 .* newest\nb +2 .* newest\nc +2 .* newest\n"));
    // For a whole product a node reports its last check, which may be some seconds old.
    Waiting.until("the product to be in sync", () -> done(b, "status p"));
    Waiting.until("all products to be in sync", () -> done(b, "status"));
    assertThat(done(a, "history p event"))
        .hasLineCount(3)
        .containsPattern("\n2 .*@b +another port\n1 .*@a +-\n");
  }

  @Test
  void listsAKeyAndShowsItsLastChange() throws IOException {
    publishTwoVersions("listed");
    assertThat(done(a, "list")).containsPattern("p +listed +2 +13 .* ok");
    assertThat(done(a, "diff p listed")).contains("-    \"port\": 5432\n+    \"port\": 5433\n");
  }

  @Test
  void rollsBackToThePreviousValue() throws IOException {
    publishTwoVersions("reverted");
    assertThat(done(a, "rollback p reverted --wait"))
        .startsWith("published p/reverted version 3 (");
    assertThat(done(b, "get p reverted"))
        .isEqualTo("{\n    \"_version\": 3,\n    \"port\": 5432\n}\n");
  }

  @Test
  void deletesAKeyAndRollsBackTheDeletion() throws IOException {
    publishTwoVersions("gone");
    assertThat(done(a, "delete p gone --wait")).startsWith("deleted p/gone version 3 (");
    for (SerfNode node : nodes) {
      assertThat(cluster.files(node)).isEmpty();
    }
    Waiting.until(
        "the deletion",
        () -> assertThat(done(b, "status p gone")).containsPattern("a +3 +- +deleted"));
    done(b, "rollback p gone --wait");
    assertThat(cluster.files(nodes.get(2)).get("gone")).contains("\"_version\": 4");
  }

  @Test
  void importsMissingKeysWithTheirVersionAndOverwritesNewerOnesOnlyByForce() throws IOException {
    publishTwoVersions("saved");
    String export = done(a, "export");
    done(a, "rollback p saved --wait");
    String lost =
        ",{\"product\":\"p\",\"key\":\"lost\",\"version\":7,\"content\":{\"z\":1,\"a\":2}}]";
    String backup = content(export.replace("\n]", lost));

    Run imported = cluster.config(a, "import --wait", backup);
    assertThat(imported.status()).isEqualTo(1);
    assertThat(imported.out()).startsWith("published p/lost version 7 (");
    assertThat(imported.err())
        .contains(
            "p/saved was not imported: the export has version 2, but the nodes have version 3");
    assertThat(done(a, "import --wait --force", backup))
        .contains("published p/saved version 4 (", "unchanged p/lost version 7");
    assertThat(done(b, "export p"))
        .contains("\"version\":4,\"content\":{\"port\":5433}", "{\"z\":1,\"a\":2}");
  }

  @Test
  void rejectsATruncatedExport() throws IOException {
    publishTwoVersions("truncated");
    String export = done(a, "export");
    cluster
        .config(a, "import", content(export.substring(0, export.length() - 3)))
        .assertFailed(1, "nothing was imported", "not in the format of config export");
  }

  @Test
  void failsToExportAProductWithoutKeys() throws IOException {
    done(a, "publish p unrelated --wait", content("{}"));
    cluster.config(b, "export q").assertFailed(1, "nothing was exported", "no keys of q");
  }

  @Test
  void publishesStandardInput() throws IOException {
    Path input = Path.of(content("{\"port\": 5432}"));
    PackagedProgram program =
        programs.run(
            child -> child.redirectInput(input.toFile()),
            "config",
            "publish",
            "p",
            "piped",
            "--wait",
            Waiting.PATIENT,
            "--rpc-addr=" + a.rpcAddr(),
            cluster.conf(a).option());
    assertThat(program.status()).as(program.toString()).isZero();
    assertThat(program.out()).startsWith("published p/piped version 1 (");
  }

  @Test
  void rejectsEmptyStandardInput() {
    programs
        .run("config", "publish", "p", "db", "-", "--rpc-addr=" + a.rpcAddr())
        .assertFailed("standard input: is empty; expected a JSON object");
  }

  @Test
  void rejectsAFileNameInPlaceOfTheKey() throws IOException {
    Files.writeString(temp.resolve("db.json"), "{\"port\": 5432}");
    programs
        .run(child -> child.directory(temp.toFile()), "config", "publish", "p", "db.json")
        .assertFailed(
            "the KEY argument is missing before the file; use: serf-handler config publish p KEY db");
  }

  @Test
  void detectsAndRestoresAnEditedFile() throws IOException {
    done(a, "publish p local --wait", content("{\"port\": 5432}"));
    Path file = cluster.conf(b).file("p/local.json");
    Files.writeString(file, Files.readString(file).replace("5432", "1"));
    Waiting.until(
        "the edited file to be noticed",
        () ->
            assertThat(cluster.config(a, "status p local").out())
                .containsPattern("b +1 .* edited"));
    Waiting.until(
        "the edited file in the status of all products",
        () -> {
          Run status = cluster.config(a, "status");
          assertThat(status.status()).isEqualTo(1);
          assertThat(status.err())
              .isEqualTo("nodes that differ: 1 of 3; see: serf-handler config status p\n");
        });
    assertThat(done(b, "diff p local --file")).contains("+    \"port\": 1");
    assertThat(cluster.config(b, "restore p local").out())
        .isEqualTo("restored p/local version 1\n");
    Waiting.until("the key to be in sync", () -> done(a, "status p local"));
  }

  @Test
  void updatesAllNodesWhenItWaitsForOnlyOne() throws IOException {
    assertThat(done(a, "publish p partial --wait --nodes=b", content("{\"port\": 1}")))
        .containsPattern("b +applied")
        .doesNotContainPattern("(?m)^a ");
    for (SerfNode node : nodes) {
      Waiting.until(
          "the key on " + node.name(),
          () -> assertThat(cluster.files(node)).containsOnlyKeys("partial"));
    }
  }

  @Test
  void runsAJobOnOnlyOneNode() {
    Path ran = temp.resolve("ran");
    for (SerfNode node : nodes) {
      Run.of("once", "p/job", "--rpc-addr=" + node.rpcAddr(), "--", "mkdir", ran.toString())
          .assertDone();
    }
    assertThat(ran).exists(); // A second mkdir would have failed.
  }

  @Test
  void runPassesTheValueAndSignalsToTheProgram() throws IOException {
    PackagedProgram run = supervise("signalled", lateNode());
    awaitOut(run.signal("USR2"), "1 j\u00fcrgen\nusr2\n");
    assertThat(run.terminate()).isEqualTo(5);
  }

  @Test
  void runRollsBackAValueWithWhichTheProgramExits() throws IOException {
    PackagedProgram run = supervise("fatal", lateNode());
    // The default timing leaves a busy machine more time to run the program that fails.
    assertThat(rollOut(program -> {}, "fatal", "port=13").toString())
        .contains("sh exited with status 3", "was not published");
    awaitOut(run, "1 j\u00fcrgen\n1 j\u00fcrgen\n");

    assertThat(rollOut(ShortTiming::substitute, "fatal", "port=2").status()).isZero();
    assertThat(run.out()).endsWith("2 j\u00fcrgen\n");
  }

  @Test
  void runWaitsForItsTimeSlotExceptDuringARollingUpdate() throws IOException {
    SerfNode late = lateNode();
    PackagedProgram run = supervise("spread", late);
    assertThat(rollOut(ShortTiming::substitute, "spread", "port=2").status()).isZero();
    assertThat(run.out()).endsWith("2 j\u00fcrgen\n");

    Waiting.until(
        "the end of the rolling update",
        () ->
            assertThat(cluster.conf(late).file(".serf-handler/run.json"))
                .content()
                .doesNotContain("p/spread"));
    done(a, "set p spread port=3");
    Waiting.until(
        "the time slot",
        () ->
            assertThat(cluster.config(a, "status p spread").out())
                .contains("sh is waiting for its restart slot"));
    assertThat(run.terminate()).isEqualTo(5);
    assertThat(run.out()).endsWith("2 j\u00fcrgen\n");
  }

  /** Returns a node whose time slot is hours after a change. */
  private static SerfNode lateNode() {
    Snapshot snapshot = new Snapshot("a", Catalog.of(members(a)), View.EMPTY, Map.of());
    return TimeSlot.of(Duration.ofDays(1), snapshot, Set.of("p")).isZero() ? b : a;
  }

  /**
   * Publishes a key and starts {@code run} for it. The program prints its environment, which must
   * not contain the RPC key, and exits if the port is 13.
   */
  private PackagedProgram supervise(String key, SerfNode node) throws IOException {
    done(a, "publish p " + key + " --wait", content("{\"port\": 1, \"user\": \"j\u00fcrgen\"}"));
    PackagedProgram run =
        programs.start(
            child -> child.environment().putAll(Map.of("LC_ALL", "C", "SERF_RPC_AUTH", "secret")),
            "run",
            "p/" + key,
            "--spread=24h",
            cluster.conf(node).option(),
            "--",
            "sh",
            "-c",
            "[ $port != 13 ] || exit 3; trap 'echo usr2' USR2; trap 'exit 5' TERM; echo $port $user $SERF_RPC_AUTH; while :; do sleep 0.1; done");
    supervisors.add(run);
    awaitOut(run, "1 j\u00fcrgen\n");
    Waiting.until(
        "the daemon to know the program",
        () ->
            assertThat(cluster.config(a, "set p " + key + " port=2 --dry-run").out())
                .containsPattern(node.name() + " +accepts +restarts sh"));
    return run;
  }

  /** Runs in its own process, because its signal handlers would replace those of the tests. */
  private PackagedProgram rollOut(Consumer<ProcessBuilder> timing, String key, String change) {
    return programs.run(
        timing,
        "config",
        "set",
        "p/" + key,
        change,
        "--rolling",
        "--soak=1s",
        "--rpc-addr=" + a.rpcAddr(),
        cluster.conf(a).option());
  }

  private static List<Member> members(SerfNode node) {
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build())) {
      return client.members();
    }
  }

  private static void awaitOut(PackagedProgram program, String text) {
    Waiting.until("its output", () -> assertThat(program.out()).isEqualTo(text));
  }
}
