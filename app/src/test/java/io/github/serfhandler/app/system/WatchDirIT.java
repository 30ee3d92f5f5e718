package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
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
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests a fleet that follows a directory. */
@Timeout(600)
class WatchDirIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private void write(String name, String text) throws IOException {
    Path file = temp.resolve("tree/p").resolve(name);
    Files.createDirectories(file.getParent());
    Path newFile = Files.writeString(file.resolveSibling("." + name + ".new"), text);
    Path unused = Files.move(newFile, file, StandardCopyOption.ATOMIC_MOVE);
  }

  @Test
  void publishesAllChangesAndContinuesAfterARestartOrOnAnotherNode() throws IOException {
    StoreFleet fleet = new StoreFleet(serf, programs, temp, "--config-sync-max=10s");
    List<SerfNode> nodes = fleet.start("a", "b");
    SerfNode coordinator = fleet.coordinator("w");
    Map<String, String> expected = new TreeMap<>();
    write("db.json", "{\"n\":1}");
    write("limits.yml", "rate: 5\nhosts: [a, b]\n");
    expected.put("db", "{\"n\":1}");
    expected.put("limits", "{\"rate\":5,\"hosts\":[\"a\",\"b\"]}");
    String tree = temp.resolve("tree").toString();
    Path misspelt = Files.createDirectories(temp.resolve("tree/pp")).resolve("db.json");
    Files.writeString(misspelt, "{}");
    PackagedProgram watcher = fleet.watch(coordinator, "dir", tree, "--deletes=on");
    fleet.awaitContents(expected);
    watcher.awaitErr("no node belongs to the product pp, so no node has its keys; check the name");
    assertThat(fleet.version(nodes.get(0), "db")).isEqualTo(1);

    // The watcher answers for the node even if an agent runs there too.
    QueryRequest question =
        QueryRequest.builder("config_status")
            .filterNodes(List.of("w"))
            .timeout(Duration.ofSeconds(30))
            .build();
    SerfClientOptions options = SerfClientOptions.builder().address(coordinator.rpc()).build();
    try (SerfClient client = SerfClient.open(options)) {
      assertThat(client.query(question).answers()).containsKey("w");
    }

    write("db.json", "{\"n\":2}");
    expected.put("db", "{\"n\":2}");
    write("bad.json", "{\"secret\":");
    write("new.json", "{}");
    expected.put("new", "{}");
    fleet.awaitContents(expected);
    watcher.awaitErr("p/bad is left out: not JSON");
    assertThat(watcher.err()).doesNotContain("secret");

    watcher.signal("KILL");
    assertThat(watcher.status()).isEqualTo(137);
    write("db.json", "{\"n\":3}");
    expected.put("db", "{\"n\":3}");
    Files.delete(temp.resolve("tree/p/new.json"));
    expected.remove("new");
    PackagedProgram again = fleet.watch(coordinator, "dir", tree, "--deletes=on");
    fleet.awaitContents(expected);
    assertThat(fleet.version(nodes.get(0), "db")).isEqualTo(3);

    // A missing directory does not count as an empty one.
    Path unused = Files.move(temp.resolve("tree"), temp.resolve("away"));
    again.awaitErr("trying again");
    unused = Files.move(temp.resolve("away"), temp.resolve("tree"));
    write("db.json", "{\"n\":4}");
    expected.put("db", "{\"n\":4}");
    fleet.awaitContents(expected);
    assertThat(fleet.version(nodes.get(0), "db")).isEqualTo(4);
    assertThat(again.terminate()).isZero();

    // Another node without any state takes over with a newer directory.
    write("db.json", "{\"n\":\"newer\"}");
    expected.put("db", "{\"n\":\"newer\"}");
    PackagedProgram ignored = fleet.watch(fleet.coordinator("w2"), "dir", tree);
    fleet.awaitContents(expected);
    assertThat(fleet.version(nodes.get(0), "db")).isGreaterThan(4);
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
          .contains("a store is to be followed, but config.sync is off (" + off + ":1)")
          .doesNotContain("\tat ");
    }
  }

  @Test
  void twoProcessesOfANodeAnnounceOnePeerPort() throws IOException {
    String secret = "--peer-secret=0123456789abcdef";
    StoreFleet fleet = new StoreFleet(serf, programs, temp, secret, "--peer-listen=HOST:7947");
    SerfNode node = fleet.start("a").get(0);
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
        watcher.awaitErr("another serf-handler of this node serves the peer port 7947");
    fleet.awaitContents(Map.of("db", "{\"n\":1}"));
    assertThat(node.cli(List.of("members"))).contains("config_peer=7947");
  }
}
