package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TimeSlot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of the group {@code config} with real agents. */
@Timeout(600)
class ConfigCommandsIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private static Run config(ConfigFleet fleet, SerfNode node, String words, String... more) {
    List<String> args = new ArrayList<>(List.of("config"));
    args.addAll(List.of(words.split(" ")));
    args.addAll(List.of(more));
    if (words.contains("--wait") || (words.startsWith("status") && !words.contains("--timeout"))) {
      args.add(Waiting.PATIENT);
    }
    boolean local = words.matches("(get|list|history|diff|restore|export)\\b.*");
    if (!local) {
      args.add("--rpc-addr=" + node.rpcAddr());
    }
    if (!words.startsWith("status")) {
      args.add(fleet.conf(node).option());
    }
    return Run.of(args.toArray(new String[0]));
  }

  private static Run done(Run run) {
    return run.assertDone();
  }

  private String content(String text) throws IOException {
    return Files.writeString(temp.resolve("db.json"), text).toString();
  }

  @Test
  void changesAKeyOnAllNodesAndRollsBack() throws IOException {
    ConfigFleet fleet = new ConfigFleet(serf, programs, temp);
    List<SerfNode> nodes = fleet.start("a", "b", "c");
    SerfNode a = nodes.get(0);
    SerfNode b = nodes.get(1);

    String first = content("{\"port\": 5432}");
    assertThat(done(config(fleet, a, "publish p db --wait", first)).out())
        .startsWith("published p/db version 1 (query, ")
        .containsPattern("a +applied +-\nb +applied +-\nc +applied +-\n");
    String second = content("{\"port\": 5433}");
    assertThat(done(config(fleet, b, "publish p db", second, "-m", "another port")).out())
        .startsWith("published p/db version 2 (event, ");
    Waiting.until(
        "version 2 everywhere",
        () ->
            assertThat(config(fleet, b, "status p db --timeout=2s").out())
                .containsPattern("a +2 .* newest\nb +2 .* newest\nc +2 .* newest\n"));
    // For a whole product a node reports its last check, which may be some seconds old.
    Waiting.until("all the same in the product", () -> done(config(fleet, b, "status p")));
    Waiting.until("all the same in all products", () -> done(config(fleet, b, "status")));

    assertThat(done(config(fleet, a, "list")).out()).containsPattern("p +db +2 +13 .* ok");
    assertThat(done(config(fleet, a, "history p db")).out())
        .hasLineCount(3)
        .containsPattern("\n2 .*@b +another port\n1 .*@a +-\n");
    String backup =
        Files.writeString(temp.resolve("backup"), done(config(fleet, a, "export")).out())
            .toString();
    assertThat(done(config(fleet, a, "diff p db")).out())
        .contains("-    \"port\": 5432\n+    \"port\": 5433\n");

    assertThat(done(config(fleet, a, "rollback p db --wait")).out())
        .startsWith("published p/db version 3 (query, ");
    assertThat(done(config(fleet, b, "get p db")).out())
        .isEqualTo("{\n    \"_version\": 3,\n    \"port\": 5432\n}\n");

    assertThat(done(config(fleet, a, "delete p db --wait")).out())
        .startsWith("deleted p/db version 4 (query, ");
    for (SerfNode node : nodes) {
      assertThat(fleet.files(node)).isEmpty();
    }
    Waiting.until(
        "the deletion",
        () ->
            assertThat(done(config(fleet, b, "status p db")).out())
                .containsPattern("a +4 +- +deleted"));
    done(config(fleet, b, "rollback p db --wait"));
    assertThat(fleet.files(nodes.get(2)).get("db")).contains("\"_version\": 5");

    // A backup brings back what is missing with its version, and what is newer only by force.
    String text = Files.readString(Path.of(backup));
    Files.writeString(Path.of(backup), text.substring(0, text.length() - 3));
    config(fleet, a, "import", backup)
        .assertFailed(1, "nothing was imported", "not as config export");
    Files.writeString(
        Path.of(backup),
        text.replace(
            "\n]",
            ",{\"product\":\"p\",\"key\":\"lost\",\"version\":7,\"content\":{\"z\":1,\"a\":2}}]"));
    Run imported = config(fleet, a, "import --wait", backup);
    assertThat(imported.status()).isEqualTo(1);
    assertThat(imported.out()).startsWith("published p/lost version 7 (");
    assertThat(imported.err())
        .contains("p/db was not imported: the export has version 2, and the nodes have version 5");
    assertThat(done(config(fleet, a, "import --wait --force", backup)).out())
        .contains("published p/db version 6 (", "unchanged p/lost version 7");
    assertThat(done(config(fleet, b, "export p")).out())
        .contains("\"version\":6,\"content\":{\"port\":5433}", "{\"z\":1,\"a\":2}");
    config(fleet, b, "export q").assertFailed(1, "nothing was exported", "no keys of q");
  }

  @Test
  void publishesStandardInputAndRestoresEditedFiles() throws IOException {
    ConfigFleet fleet = new ConfigFleet(serf, programs, temp);
    List<SerfNode> nodes = fleet.start("a", "b");
    SerfNode a = nodes.get(0);
    Path input = temp.resolve("in");
    Files.writeString(input, "{\"port\": 5432}");
    PackagedProgram program =
        programs.run(
            child -> child.redirectInput(input.toFile()),
            "config",
            "publish",
            "p",
            "db",
            "--wait",
            Waiting.PATIENT,
            "--rpc-addr=" + a.rpcAddr(),
            fleet.conf(a).option());
    assertThat(program.status()).as(program.toString()).isZero();
    assertThat(program.out()).startsWith("published p/db version 1 (");
    programs
        .run("config", "publish", "p", "db", "-", "--rpc-addr=" + a.rpcAddr())
        .assertFailed("standard input: is empty; a JSON object is expected");

    Path unused = Files.copy(input, temp.resolve("db.json"));
    programs
        .run(child -> child.directory(temp.toFile()), "config", "publish", "p", "db.json")
        .assertFailed("no KEY is given before the file; use: serf-handler config publish p KEY db");

    Path file = fleet.conf(nodes.get(1)).file("p/db.json");
    Files.writeString(file, Files.readString(file).replace("5432", "1"));
    Waiting.until(
        "the edited file to be noticed",
        () -> assertThat(config(fleet, a, "status p db").out()).containsPattern("b +1 .* edited"));
    Waiting.until(
        "the edited file in the status of all",
        () -> {
          Run status = config(fleet, a, "status");
          assertThat(status.status()).isEqualTo(1);
          assertThat(status.err())
              .isEqualTo("nodes that differ: 1 of 2; see: serf-handler config status p\n");
        });
    SerfNode b = nodes.get(1);
    assertThat(done(config(fleet, b, "diff p db --file")).out()).contains("+    \"port\": 1");
    assertThat(config(fleet, b, "restore p db").out()).isEqualTo("restored p/db version 1\n");
    Waiting.until("all the same", () -> done(config(fleet, a, "status p db")));
  }

  @Test
  void programsAndJobsFollowTheFleet() throws IOException {
    ConfigFleet fleet = new ConfigFleet(serf, programs, temp);
    List<SerfNode> nodes = fleet.start("a", "b");
    SerfNode a = nodes.get(0);
    // Waiting for fewer nodes still updates all.
    assertThat(
            done(config(
                    fleet,
                    a,
                    "publish p db --wait --nodes=b",
                    content("{\"port\": 1, \"user\": \"j\u00fcrgen\"}")))
                .out())
        .containsPattern("b +applied")
        .doesNotContainPattern("(?m)^a ");
    Waiting.until("the node that was not asked", () -> assertThat(fleet.files(a)).hasSize(1));

    for (SerfNode node : nodes) {
      done(
          Run.of(
              "once",
              "p/job",
              "--rpc-addr=" + node.rpcAddr(),
              "--",
              "mkdir",
              temp.resolve("ran").toString()));
    }
    assertThat(temp.resolve("ran")).exists(); // A second mkdir would have failed.

    // The node with the later time slot, half a day after a change.
    Snapshot both = new Snapshot("a", Catalog.of(members(a)), View.EMPTY, Map.of());
    SerfNode late = TimeSlot.of(Duration.ofDays(1), both, Set.of("p")).isZero() ? nodes.get(1) : a;
    PackagedProgram run =
        programs.start(
            child -> child.environment().putAll(Map.of("LC_ALL", "C", "SERF_RPC_AUTH", "secret")),
            "run",
            "p/db",
            "--spread=24h",
            fleet.conf(late).option(),
            "--",
            "sh",
            "-c",
            "[ $port != 13 ] || exit 3; trap 'echo usr2' USR2; trap 'exit 5' TERM; echo $port $user $SERF_RPC_AUTH; while :; do sleep 0.1; done");
    awaitOut(run, "1 j\u00fcrgen\n");
    awaitOut(run.signal("USR2"), "1 j\u00fcrgen\nusr2\n");
    Waiting.until(
        "the agent to know the program",
        () ->
            assertThat(config(fleet, a, "set p db port=2 --dry-run").out())
                .containsPattern(late.name() + " +accepts +restarts sh"));

    assertThat(rollOut(fleet, a, "port=13").toString())
        .contains("sh has ended with status 3", "was not published");
    awaitOut(run, "1 j\u00fcrgen\nusr2\n1 j\u00fcrgen\n");
    assertThat(rollOut(fleet, a, "port=2").status()).isZero();
    assertThat(run.out()).endsWith("2 j\u00fcrgen\n");

    Waiting.until(
        "the end of the rollout",
        () ->
            assertThat(fleet.conf(late).file(".serf-handler/run.json"))
                .content()
                .doesNotContain("p/db"));
    done(config(fleet, a, "set p db port=3"));
    Waiting.until(
        "the time slot",
        () ->
            assertThat(config(fleet, a, "status p db").out())
                .contains("sh waits for its time to restart"));
    assertThat(run.terminate()).isEqualTo(5);
    assertThat(run.out()).endsWith("2 j\u00fcrgen\n");
  }

  /** In a process of its own: its handling of signals would end that of the tests. */
  private PackagedProgram rollOut(ConfigFleet fleet, SerfNode node, String change) {
    return programs.run(
        "config",
        "set",
        "p/db",
        change,
        "--rolling",
        "--soak=1s",
        "--rpc-addr=" + node.rpcAddr(),
        fleet.conf(node).option());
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

  @Test
  void nodesRejectUpdatesWithoutATrustedSignature() throws IOException {
    Path key = temp.resolve("ops.key");
    Run keygen = Run.of("config", "keygen", "ops", "--out=" + key);
    assertThat(keygen.status()).isZero();
    ConfigFleet fleet = new ConfigFleet(serf, programs, temp, "--trusted=" + keygen.out().strip());
    List<SerfNode> nodes = fleet.start("a", "b");
    String file = content("{\"port\": 5432}");
    Run unsigned = config(fleet, nodes.get(0), "publish p db --wait", file);
    assertThat(unsigned.status()).isEqualTo(1);
    assertThat(unsigned.out())
        .containsPattern("a, b +rejected +not signed, and this node accepts only");
    assertThat(unsigned.err()).startsWith("serf-handler: 2 of 2 nodes have not confirmed");
    assertThat(fleet.conf(nodes.get(0)).file("p/db.json")).doesNotExist();
    Run refused = config(fleet, nodes.get(0), "publish p db --dry-run", file);
    assertThat(refused.out()).containsPattern("a, b +rejects +not signed");
    assertThat(refused.status()).isEqualTo(1);
    assertThat(
            done(config(fleet, nodes.get(0), "publish p db --dry-run --signing-key=" + key, file))
                .out())
        .contains("+    \"port\": 5432\n", "would publish p/db version 1")
        .containsPattern("a, b +accepts +nothing restarts");
    assertThat(fleet.conf(nodes.get(0)).file("p/db.json")).doesNotExist();

    Path otherKey = temp.resolve("mallory.key");
    assertThat(Run.of("config", "keygen", "mallory", "--out=" + otherKey).status()).isZero();
    Run strange =
        config(fleet, nodes.get(0), "publish p db --wait --signing-key=" + otherKey, file);
    assertThat(strange.status()).isEqualTo(1);
    assertThat(strange.out()).containsPattern("a, b +rejected +not signed by a key that this node");

    done(config(fleet, nodes.get(0), "publish p db --wait --signing-key=" + key, file));
    for (SerfNode node : nodes) {
      assertThat(fleet.conf(node).text("p/db.json")).contains("\"port\": 5432");
      assertThat(config(fleet, node, "history p db").out()).contains("signed by ops");
    }

    // A forged deletion in an event, which any member can send.
    ConfigFleet.publish(nodes.get(1), Update.ofDeletion(new Key("p", "db"), 99));
    fleet
        .program(nodes.get(0))
        .awaitErr("config_deleted p/db version 99 (deleted) rejected: not signed");
    assertThat(fleet.conf(nodes.get(0)).text("p/db.json")).contains("\"port\": 5432");
  }
}
