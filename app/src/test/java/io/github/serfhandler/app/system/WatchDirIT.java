package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests nodes that sync from a directory. The tests share the nodes, and each test has its own
 * directory, keys and watchers.
 */
@Timeout(600)
class WatchDirIT {
  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs daemons = new Programs();
  @TempDir static Path sharedTemp;

  private static StoreCluster shared;
  private static SerfNode a;
  private static SerfNode coordinator;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private StoreCluster cluster;

  @BeforeAll
  static void startCluster() {
    shared = new StoreCluster(serf, daemons, sharedTemp, "--config-sync-max=10s");
    a = shared.start("a", "b").get(0);
    coordinator = shared.coordinator("w");
  }

  @BeforeEach
  void createView() {
    cluster = shared.forTest(programs, temp);
  }

  private Path file(String name) {
    return temp.resolve("tree/p").resolve(cluster.key(name));
  }

  private void write(String name, String text) throws IOException {
    Path file = file(name);
    Files.createDirectories(file.getParent());
    Path newFile = Files.writeString(file.resolveSibling("." + name + ".new"), text);
    Path unused = Files.move(newFile, file, StandardCopyOption.ATOMIC_MOVE);
  }

  private PackagedProgram watch() {
    return cluster.watch(
        ShortTiming::substitute,
        coordinator,
        "dir",
        temp.resolve("tree").toString(),
        "--deletes=on");
  }

  /** Starts a watcher, and waits until all nodes have version 1 of the only key. */
  private PackagedProgram watchOneKey() throws IOException {
    write("db.json", "{\"n\":1}");
    PackagedProgram watcher = watch();
    cluster.awaitContents(Map.of("db", "{\"n\":1}"));
    return watcher;
  }

  @Test
  void publishesJsonAndYamlFilesAndWarnsAboutAnUnknownProduct() throws IOException {
    write("db.json", "{\"n\":1}");
    write("limits.yml", "rate: 5\nhosts: [a, b]\n");
    Files.writeString(Files.createDirectories(temp.resolve("tree/pp")).resolve("db.json"), "{}");
    // This test covers the default timing.
    PackagedProgram watcher = cluster.watch(coordinator, "dir", temp.resolve("tree").toString());
    cluster.awaitContents(
        Map.of("db", "{\"n\":1}", "limits", "{\"rate\":5,\"hosts\":[\"a\",\"b\"]}"));
    watcher.awaitErr("no node belongs to the product pp, so no node has its keys; check the name");
    assertThat(cluster.version(a, "db")).isEqualTo(1);
  }

  @Test
  void respondsToStatusQueriesForItsNode() throws IOException {
    PackagedProgram unused = watchOneKey();
    QueryRequest query =
        QueryRequest.builder("config_status")
            .filterNodes(List.of("w"))
            .timeout(Duration.ofSeconds(30))
            .build();
    SerfClientOptions options = SerfClientOptions.builder().address(coordinator.rpc()).build();
    try (SerfClient client = SerfClient.open(options)) {
      assertThat(client.query(query).answers()).containsKey("w");
    }
  }

  @Test
  void publishesChangesAndSkipsAnInvalidFileWithoutLoggingItsContent() throws IOException {
    PackagedProgram watcher = watchOneKey();
    write("db.json", "{\"n\":2}");
    write("bad.json", "{\"secret\":");
    write("new.json", "{}");
    cluster.awaitContents(Map.of("db", "{\"n\":2}", "new", "{}"));
    watcher.awaitErr("p/" + cluster.key("bad") + " is skipped: not JSON");
    assertThat(watcher.err()).doesNotContain("secret");
    assertThat(cluster.version(a, "db")).isEqualTo(2);
  }

  @Test
  void publishesTheChangesThatItMissedAfterItWasKilled() throws IOException {
    PackagedProgram watcher = watchOneKey();
    write("new.json", "{}");
    cluster.awaitContents(Map.of("db", "{\"n\":1}", "new", "{}"));
    assertThat(watcher.signal("KILL").status()).isEqualTo(137);

    write("db.json", "{\"n\":2}");
    Files.delete(file("new.json"));
    PackagedProgram unused = watch();
    cluster.awaitContents(Map.of("db", "{\"n\":2}"));
    assertThat(cluster.version(a, "db")).isEqualTo(2);
  }

  @Test
  void doesNotTreatAMissingDirectoryAsEmpty() throws IOException {
    write("untouched.json", "{}");
    write("db.json", "{\"n\":1}");
    PackagedProgram watcher = watch();
    cluster.awaitContents(Map.of("db", "{\"n\":1}", "untouched", "{}"));

    Path moved = Files.move(temp.resolve("tree"), temp.resolve("moved"));
    watcher.awaitErr("; retrying");
    Path unused = Files.move(moved, temp.resolve("tree"));
    write("db.json", "{\"n\":2}");
    cluster.awaitContents(Map.of("db", "{\"n\":2}", "untouched", "{}"));
    assertThat(cluster.version(a, "db")).isEqualTo(2);
  }

  @Test
  @Tag("long")
  void aWatcherWithoutStateContinuesWithHigherVersions() throws IOException {
    PackagedProgram watcher = watchOneKey();
    for (int n = 2; n <= 4; n++) {
      write("db.json", "{\"n\":" + n + "}");
      cluster.awaitContents(Map.of("db", "{\"n\":" + n + "}"));
    }
    assertThat(cluster.version(a, "db")).isEqualTo(4);
    assertThat(watcher.terminate()).isZero();

    write("db.json", "{\"n\":\"newer\"}");
    Path state = temp.resolve(coordinator.name());
    Files.move(state, state.resolveSibling("lost"));
    PackagedProgram unused = watch();
    cluster.awaitContents(Map.of("db", "{\"n\":\"newer\"}"));
    assertThat(cluster.version(a, "db")).isGreaterThan(4);
  }

  @Test
  void rejectsAStoreIfConfigSyncIsOff() throws IOException {
    Path off = Files.writeString(temp.resolve("off.yml"), "config.sync: off\nwatch.dir: /srv/x\n");
    for (String command : List.of("watch dir /srv/x", "agent")) {
      List<String> args = new ArrayList<>(List.of(command.split(" ", -1)));
      args.add("--config=" + off);
      PackagedProgram program = programs.run(args.toArray(new String[0]));
      assertThat(program.status()).isEqualTo(1);
      assertThat(program.err())
          .contains("a configuration source is set, but config.sync is off (" + off + ":1)")
          .doesNotContain("\tat ");
    }
  }

  @Test
  void twoProcessesOfANodeAnnounceOnePeerPort() throws IOException {
    String secret = "--peer-secret=0123456789abcdef";
    // This node has other options, and does not join the shared cluster.
    cluster = new StoreCluster(serf, programs, temp, secret, "--peer-listen=HOST:7947");
    SerfNode node = cluster.start("single").get(0);
    Waiting.until(
        "the tag", () -> assertThat(node.cli(List.of("members"))).contains("config_peer=7947"));
    write("db.json", "{\"n\":1}");
    PackagedProgram watcher =
        programs.start(
            "watch",
            "dir",
            temp.resolve("tree").toString(),
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + temp.resolve("other"),
            secret,
            "--peer-listen=" + node.host() + ":7948");
    PackagedProgram unused =
        watcher.awaitErr("another serf-handler process on this node serves the peer port 7947");
    cluster.awaitContents(Map.of("db", "{\"n\":1}"));
    assertThat(node.cli(List.of("members"))).contains("config_peer=7947");
  }
}
