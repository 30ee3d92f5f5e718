package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.app.system.StoreCluster;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Fills the disk of a node. The disk is a real file system in a mount namespace. */
class FullDiskIT {
  private static final String REMEDY = "No space left on device; free some space there (df, df -i)";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private PackagedProgram agent(SmallDisk disk, SerfNode node, Path conf) {
    return programs.start(
        disk.enclosure().inside(),
        "agent",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + conf,
        "--config-sync-max=5s",
        "--log-level=debug");
  }

  private static Update update(int key, long version) {
    return ConfigCluster.update("key" + key, version, "x".repeat(300));
  }

  @Fault("the file system of the generated files fills up while the daemon runs")
  void keepsOldFilesAndUpdatesThemOnceThereIsSpace(Trial trial) {
    try (SmallDisk disk = new SmallDisk(temp.resolve("disk"), 1024)) {
      ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config-sync-max=5s");
      SerfNode healthy = cluster.start("healthy").get(0);
      SerfNode full =
          serf.start(
              SerfOptions.named("full")
                  .withProfile("local")
                  .withTags(Map.of("products", "p", "svc", "p/web:80")));
      full.join(healthy);
      ConfDir conf = disk.conf("conf");
      PackagedProgram agent = agent(disk, full, disk.inside("conf"));
      agent.awaitErr("listening to user events and queries");
      int rounds = trial.rounds(1, 6);
      int keys = 20;
      for (int round = 1; round <= rounds; round++) {
        long version = round * 2L;
        Update before = update(0, version - 1);
        ConfigCluster.publish(healthy, before);
        Waiting.until(
            "the key before the disk is full",
            () -> assertThat(conf.text("p/key0.json")).isEqualTo(ConfigCluster.file(before)));
        full.setTag("svc", "p/web:" + (1000 + round));
        int port = 1000 + round;
        Waiting.until(
            "the port",
            () -> {
              assertThat(conf.text("services.json")).contains("\"port\": " + port);
              assertThat(conf.text("services.yml")).contains("port: " + port);
            });
        Map<String, String> whole = conf.texts();
        int errors = agent.logged("ERROR").size();
        LogPoint filled = LogPoint.of(agent);
        disk.fill();
        full.setTag("svc", "p/web:" + (2000 + round));
        for (int key = 0; key < keys; key++) {
          ConfigCluster.publish(healthy, update(key, version));
        }
        Waiting.until(
            "the report of the full disk",
            () -> assertThat(agent.logged("ERROR").size()).isGreaterThan(errors));
        Waiting.until(
            "the healthy node's files",
            () ->
                assertThat(cluster.files(healthy))
                    .hasSize(keys)
                    .containsEntry("key0", ConfigCluster.file(update(0, version))));
        filled.await(".record: " + REMEDY);
        for (String file : List.of("services.json", "services.yml")) {
          assertThat(conf.text(file)).isEqualTo(whole.get(file));
        }
        assertThat(conf.text("p/key0.json")).isEqualTo(ConfigCluster.file(before));
        PackagedProgram doctor =
            programs.run(
                disk.enclosure().inside(),
                "doctor",
                "--rpc-addr=" + full.rpcAddr(),
                "--conf-dir=" + disk.inside("conf"));
        assertThat(doctor.out()).contains("disk space: 0 MiB free", "free some space");
        // One line for each unwritable file, without repetition.
        List<String> errorLines =
            agent.logged("ERROR").subList(errors, agent.logged("ERROR").size());
        assertThat(errorLines).hasSizeBetween(1, 6).allMatch(line -> line.contains(REMEDY));
        assertThat(errorLines).doesNotHaveDuplicates();
        disk.free();
        awaitNewest(conf, cluster, healthy, 2000 + round);
        filled.await("all files can be written again");
      }
      assertThat(agent.isRunning()).isTrue();
      assertThat(agent.err()).doesNotContain("\tat ");
      // The daemon also writes its state periodically, so a temporary file can exist briefly.
      Waiting.until("no temporary files", () -> assertThat(disk.temporaries()).isEmpty());
      trial.report(
          "%d times full, %d of %d keys up to date afterwards without a restart, no file incomplete",
          rounds, keys, keys);
    }
  }

  private static void awaitNewest(ConfDir conf, ConfigCluster cluster, SerfNode healthy, int port) {
    Waiting.until(
        "port " + port,
        () -> {
          assertThat(conf.text("services.json")).contains("\"port\": " + port);
          assertThat(conf.text("services.yml")).contains("port: " + port);
        });
    Map<String, String> wanted = cluster.files(healthy);
    for (Map.Entry<String, String> file : wanted.entrySet()) {
      Waiting.until(
          file.getKey(),
          () -> assertThat(conf.text("p/" + file.getKey() + ".json")).isEqualTo(file.getValue()));
    }
  }

  @Fault("the file system of .serf-handler is full when the daemon starts")
  void writesTheFilesEvenIfItCannotSaveItsState(Trial trial) {
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config-sync-max=5s");
    SerfNode healthy = cluster.start("healthy").get(0);
    SerfNode node =
        serf.start(
            SerfOptions.named("full")
                .withProfile("local")
                .withTags(Map.of("products", "p", "svc", "p/web:80")));
    node.join(healthy);
    ConfigCluster.publish(healthy, update(0, 1));
    try (SmallDisk disk = new SmallDisk(temp.resolve("conf/.serf-handler"), 256)) {
      disk.fill();
      ConfDir conf = new ConfDir(temp.resolve("conf"));
      PackagedProgram agent = agent(disk, node, temp.resolve("conf"));
      conf.awaitNodes("p", "web", "full");
      agent.awaitErr("No space left on device");
      assertThat(agent.err()).doesNotContain("cannot lock");
      node.setTag("svc", "p/web:81");
      conf.awaitNodes("p", "web", "full");
      Waiting.until(
          "port 81", () -> assertThat(conf.text("services.json")).contains("\"port\": 81"));
      assertThat(agent.isRunning()).isTrue();
      disk.free();
      Waiting.until(
          "the key",
          () -> assertThat(conf.text("p/key0.json")).isEqualTo(ConfigCluster.file(update(0, 1))));
      Waiting.until(
          "the state",
          () ->
              assertThat(new ConfDir(disk.conf("").folder()).text("status.json"))
                  .contains("following"));
      assertThat(agent.err()).doesNotContain("\tat ");
      trial.report(
          "the service files stayed up to date; the state and 1 key were written once there was space");
    }
  }

  @Fault("the file system of .serf-handler is full while watch dir runs")
  void publishesAllChangesOnceThereIsSpace(Trial trial) throws IOException {
    StoreCluster cluster = new StoreCluster(serf, programs, temp, "--config-sync-max=5s");
    List<SerfNode> nodes = cluster.start("a", "b");
    SerfNode watching = cluster.coordinator("w");
    Path tree = Files.createDirectories(temp.resolve("tree/p"));
    write(tree, "db.json", "{\"n\":1}");
    try (SmallDisk disk = new SmallDisk(temp.resolve("disk"), 256)) {
      PackagedProgram watcher =
          programs.start(
              disk.enclosure().inside(),
              "watch",
              "dir",
              temp.resolve("tree").toString(),
              "--deletes=on",
              "--rpc-addr=" + watching.rpcAddr(),
              "--conf-dir=" + disk.inside("conf"));
      cluster.awaitContents(Map.of("db", "{\"n\":1}"));
      int rounds = trial.rounds(1, 5);
      for (int round = 1; round <= rounds; round++) {
        String value = "{\"n\":" + (round + 1) + "}";
        LogPoint filled = LogPoint.of(watcher);
        disk.fill();
        write(tree, "db.json", value);
        write(tree, "key" + round + ".json", value);
        // The same error is logged in every round, because writes succeeded in between.
        filled.await("WARN", "cannot store p/", ", retrying", "No space left on device");
        assertThat(watcher.isRunning()).isTrue();
        disk.free();
        int last = round;
        for (SerfNode node : nodes) {
          Waiting.until(
              "both keys of round " + last + " on " + node.name(),
              () ->
                  assertThat(cluster.contents(node))
                      .containsEntry("db", value)
                      .containsEntry("key" + last, value));
        }
      }
      assertThat(watcher.err()).doesNotContain("\tat ");
      assertThat(watcher.logged("ERROR").size() + watcher.logged("WARN").size())
          .as(watcher.err())
          .isLessThan(20 * rounds);
      trial.report("%d times full, both keys on both nodes each time afterwards", rounds);
    }
  }

  @Test
  void leavesNoPartOfAKey() {
    try (SmallDisk disk = new SmallDisk(temp.resolve("disk"), 64)) {
      String out = "--out=" + disk.inside("ops.key");
      disk.fill();
      PackagedProgram full =
          programs.run(disk.enclosure().inside(), "config", "keygen", "ops", out);
      assertThat(full.err()).contains("No space left on device");
      disk.free();
      PackagedProgram again =
          programs.run(disk.enclosure().inside(), "config", "keygen", "ops", out);
      assertThat(again.status()).as(again.err()).isZero();
    }
  }

  @Test
  void theDiskStaysFullWhenAReplacementCompletes() throws IOException {
    try (SmallDisk disk = new SmallDisk(temp.resolve("disk"), 64)) {
      Path folder = disk.conf("").folder();
      Path file = Files.writeString(folder.resolve("file"), "old");
      Path replacement = Files.writeString(folder.resolve("file.tmp"), "new");
      disk.fill();
      Files.move(replacement, file, StandardCopyOption.ATOMIC_MOVE);
      assertThatIOException()
          .isThrownBy(() -> Files.writeString(replacement, "newer"))
          .withMessageContaining("No space left on device");
    }
  }

  private static void write(Path tree, String name, String text) throws IOException {
    Path newFile = Files.writeString(tree.resolve("." + name + ".new"), text);
    Path ignored = Files.move(newFile, tree.resolve(name), StandardCopyOption.ATOMIC_MOVE);
  }
}
