package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Makes the configuration directory read-only while the daemon is running, and then writable again.
 */
class ReadOnlyIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @Fault("the file system of the generated files becomes read-only, then writable again")
  void recoversFromAReadOnlyFileSystem(Trial trial) {
    try (SmallDisk disk = new SmallDisk(temp.resolve("disk"), 4096)) {
      Namespaces inside = disk.enclosure();
      String folder = disk.inside("").toString();
      run(
          trial,
          disk.conf("conf"),
          disk.inside("conf"),
          inside.inside(),
          "Read-only file system",
          () -> {
            // Use a separate bind mount, because the daemon's open lock file keeps the underlying
            // mount writable.
            String ignored = inside.run("mount --bind \"$1\" \"$1\"", folder);
            inside.runUntilDone("mount -o remount,bind,ro \"$1\"", folder);
          },
          () -> inside.runUntilDone("umount \"$1\"", folder));
    }
  }

  @Fault("write permission on the output directories is removed and restored")
  void recoversFromMissingPermissions(Trial trial) throws IOException {
    try (Namespaces inside = Namespaces.ofMounts()) {
      Path conf = Files.createDirectories(temp.resolve("conf"));
      // Run as root without the capabilities that override permissions. Another user may be unable
      // to read the program.
      List<String> obeying = List.of("setpriv", "--bounding-set=-dac_override,-dac_read_search");
      run(
          trial,
          new ConfDir(conf),
          conf,
          builder -> builder.command().addAll(0, obeying),
          "ermission",
          () -> chmod(inside, "a-w", conf),
          () -> chmod(inside, "u+w", conf));
    }
  }

  /**
   * Changes the mode of the directories and also of the files, because writable files are updated
   * in place.
   */
  private static void chmod(Namespaces inside, String mode, Path folder) {
    String ignored =
        inside.run(
            "find \"$2\" \\( -type d -o -name 'services.*' -o -name '*.txt' \\)"
                + " -exec chmod \"$1\" {} +",
            mode,
            folder.toString());
  }

  private void run(
      Trial trial,
      ConfDir conf,
      Path named,
      Consumer<ProcessBuilder> changes,
      String reason,
      Runnable close,
      Runnable open) {
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config-sync-max=5s");
    SerfNode healthy = cluster.start("healthy").get(0);
    SerfNode node =
        serf.start(
            SerfOptions.named("closed")
                .withProfile("local")
                .withTags(Map.of("products", "p", "svc", "p/web:80")));
    node.join(healthy);
    PackagedProgram agent =
        programs.start(
            changes,
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + named,
            "--config-sync-max=5s",
            "--log-level=debug");
    agent.awaitErr("listening to user events and queries");
    int rounds = trial.rounds(1, 6);
    for (int round = 1; round <= rounds; round++) {
      Update before = ConfigCluster.update("key", round * 2L - 1, "before");
      Update meanwhile = ConfigCluster.update("key", round * 2L, "meanwhile");
      Update other = ConfigCluster.update("other" + round, 1, "meanwhile");
      ConfigCluster.publish(healthy, before);
      awaitFile(conf, before);
      conf.awaitNodes("p", "web", "closed");
      Map<String, String> whole = conf.texts();
      int errors = agent.logged("ERROR").size();
      LogPoint closed = LogPoint.of(agent);
      close.run();
      node.setTag("svc", "p/web:" + (2000 + round));
      ConfigCluster.publish(healthy, meanwhile, other);
      Waiting.until(
          "the report of the problem",
          () -> assertThat(agent.logged("ERROR").size()).isGreaterThan(errors));
      closed.await("cannot write " + named + "/services.json");
      Waiting.until(
          "the healthy node's",
          () -> assertThat(cluster.files(healthy)).containsKey(other.key().name()));
      closed.await("ConfigHandler failed");
      List<String> errorLines = agent.logged("ERROR").subList(errors, agent.logged("ERROR").size());
      assertThat(errorLines).hasSizeBetween(1, 6).doesNotHaveDuplicates();
      assertThat(errorLines).allMatch(line -> line.contains(reason));
      assertThat(conf.texts()).isEqualTo(whole);
      assertThat(conf.text("p/key.json")).isEqualTo(ConfigCluster.file(before));
      open.run();
      int port = 2000 + round;
      Waiting.until(
          "port " + port,
          () -> {
            assertThat(conf.text("services.json")).contains("\"port\": " + port);
            assertThat(conf.text("services.yml")).contains("port: " + port);
          });
      awaitFile(conf, meanwhile);
      awaitFile(conf, other);
      closed.await("all files can be written again");
    }
    assertThat(agent.err()).doesNotContain("\tat ");
    assertThat(agent.terminate()).isZero();
    trial.report(
        "%d times unwritable, %d updates meanwhile, all applied afterwards without a restart",
        rounds, 2 * rounds);
  }

  private static void awaitFile(ConfDir conf, Update update) {
    Waiting.until(
        update.toString(),
        () ->
            assertThat(conf.text("p/" + update.key().name() + ".json"))
                .isEqualTo(ConfigCluster.file(update)));
  }
}
