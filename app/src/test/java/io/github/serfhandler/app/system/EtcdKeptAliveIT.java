package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the files in {@code examples} that restart a watcher, with the paths of the test. */
@Timeout(600)
class EtcdKeptAliveIT {
  private static final Path EXAMPLES = Path.of("..", "examples");

  private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";
  private static final String STREAMS =
      "grpc_server_started_total{grpc_method=\"Watch\",grpc_service=\"etcdserverpb.Watch\","
          + "grpc_type=\"bidi_stream\"}";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private Path launcher;

  @BeforeEach
  void makeLauncher() throws IOException {
    launcher = temp.resolve("serf-handler");
    String command =
        Programs.command().stream().map(word -> "'" + word + "'").collect(Collectors.joining(" "));
    Files.writeString(launcher, "#!/bin/sh\nexec " + command + " \"$@\"\n");
    Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private String example(String name) throws IOException {
    return withLauncher(Files.readString(EXAMPLES.resolve("etcd").resolve(name)))
        .replace("/var/lib/serf-handler", temp.toString())
        .replace("/var/log", temp.toString());
  }

  private String withLauncher(String example) {
    return example
        .replace("=serf-handler ", "=" + launcher + " ")
        .replace("-- serf-handler ", "-- " + launcher + " ");
  }

  private static void assumeThereIs(String program) {
    assumeTrue(Files.isExecutable(Path.of("/usr/bin", program)), program + " is not installed");
  }

  /** Starts supervisord with an example file, as the current user. */
  private PackagedProgram supervisord(String name, EtcdNode etcd) throws IOException {
    String program =
        example(name)
            .replace("http://127.0.0.1:2379", etcd.endpoint().toString())
            .replace("watch etcd", "watch etcd --endpoints=" + etcd.endpoint())
            .replace("user=serf-handler\n", "");
    Files.writeString(
        temp.resolve("supervisord.conf"),
        "[supervisord]\nlogfile=supervisord.log\npidfile=supervisord.pid\n" + program);
    return programs.shell(
        temp,
        "export SERF_HANDLER_CONFIG=$PWD/serf-handler.yml; exec supervisord -n -c"
            + " supervisord.conf");
  }

  /** Writes the settings that the programs read instead of the default file. */
  private void writeSettings(SerfNode node) throws IOException {
    Files.writeString(
        temp.resolve("serf-handler.yml"),
        "rpc:\n  addr: " + node.rpcAddr() + "\nconf_dir: " + temp.resolve("conf") + "\n");
  }

  @Test
  void supervisordRestartsThePipe() throws IOException {
    assumeThereIs("supervisord");
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp.resolve("nodes"));
    SerfNode node = cluster.start("a").get(0);
    writeSettings(node);
    try (EtcdNode etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")))) {
      PackagedProgram supervisord = supervisord("serf-handler-pipe.conf", etcd);

      awaitPublished(etcd, 1, cluster, node, "first");
      ProcessHandle first = child(supervisord, "/etcdctl");
      assertThat(first.destroyForcibly()).isTrue();
      Waiting.until("its end", () -> assertThat(first.isAlive()).isFalse());
      awaitPublished(etcd, 2, cluster, node, "killed");

      ProcessHandle second = child(supervisord, "/etcdctl");
      etcd.put("/p/large", "{\"large\": \"" + "x".repeat(140_000) + "\"}");
      Waiting.until("its end by a large value", () -> assertThat(second.isAlive()).isFalse());
      awaitPublished(etcd, 3, cluster, node, "large");
      awaitLogged("serf-handler-pipe.err", "argument list too long");
      assertThat(supervisord.terminate()).isZero();
    }
  }

  @Test
  void aRestartedWatcherPublishesChangesMadeMeanwhile() throws IOException {
    assumeThereIs("supervisord");
    StoreCluster cluster = new StoreCluster(serf, programs, temp.resolve("nodes"));
    writeSettings(cluster.start("a").get(0));
    try (EtcdNode etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")))) {
      etcd.put("/p/before", "{\"n\":0}");
      PackagedProgram supervisord = supervisord("serf-handler-watch.conf", etcd);
      cluster.awaitContents(Map.of("before", "{\"n\":0}"));
      etcd.put("/p/db", "{\"n\":1}");
      cluster.awaitContents(Map.of("before", "{\"n\":0}", "db", "{\"n\":1}"));

      ProcessHandle first = child(supervisord, "/java");
      // Suspend supervisord, so that all of these changes happen while no watcher runs.
      PackagedProgram unused = supervisord.signal("STOP");
      assertThat(first.destroyForcibly()).isTrue();
      etcd.put("/p/db", "{\"n\":2}");
      etcd.put("/p/db", "{\"n\":3}");
      etcd.put("/p/large", "{\"large\":\"" + "x".repeat(140_000) + "\"}");
      etcd.put("/p/new", "{\"n\":4}");
      unused = supervisord.signal("CONT");
      cluster.awaitContents(Map.of("before", "{\"n\":0}", "db", "{\"n\":3}", "new", "{\"n\":4}"));

      ProcessHandle second = child(supervisord, "/java");
      assertThat(second.pid()).isNotEqualTo(first.pid());
      etcd.put("/p/db", "{\"n\":5}");
      cluster.awaitContents(Map.of("before", "{\"n\":0}", "db", "{\"n\":5}", "new", "{\"n\":4}"));
      assertThat(second.isAlive()).isTrue();
      awaitLogged("serf-handler-watch.err", "p/large is skipped");
      assertThat(supervisord.terminate()).isZero();
    }
  }

  /**
   * Puts a value when the pipe with this number (from 1) is watching. Changes while no pipe runs
   * are lost.
   */
  private static void awaitPublished(
      EtcdNode etcd, int pipe, ConfigCluster cluster, SerfNode node, String text) {
    Waiting.until(
        "pipe " + pipe,
        () -> assertThat(metrics(etcd).lines()).contains(STREAMS + " " + pipe, WATCHERS + " 1"));
    etcd.put("/p/db", "{\"text\": \"" + text + "\"}");
    Waiting.until(text, () -> assertThat(cluster.files(node).get("db")).contains(text));
  }

  private static String metrics(EtcdNode etcd) {
    try (InputStream in = etcd.endpoint().resolve("/metrics").toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Waits for a text in the standard error of a program, which supervisord writes with a delay. */
  private void awaitLogged(String file, String text) {
    Waiting.until(file, () -> assertThat(temp.resolve(file)).content().contains(text));
  }

  /**
   * Returns a direct child of supervisord. Other descendants are ignored because, just before the
   * child starts etcdctl, its forked copy has the same name.
   */
  private static ProcessHandle child(PackagedProgram supervisord, String command) {
    List<ProcessHandle> found =
        supervisord
            .process()
            .children()
            .filter(child -> child.info().command().orElse("").endsWith(command))
            .toList();
    assertThat(found).hasSize(1);
    return found.get(0);
  }

  @Test
  void systemdAcceptsTheUnits() throws IOException {
    assumeThereIs("systemd-analyze");
    assumeThereIs("git");
    List<String> names = new ArrayList<>();
    for (String example :
        List.of(
            "etcd/serf-handler-pipe.service",
            "etcd/serf-handler-watch.service",
            "directory/serf-handler-directory.service",
            "directory/config-pull.service")) {
      String name = example.substring(example.indexOf('/') + 1);
      names.add("./" + name);
      // The other keys of the unit are unchanged, except for the path of the program.
      String unit = withLauncher(Files.readString(EXAMPLES.resolve(example)));
      Files.writeString(temp.resolve(name), unit);
    }
    PackagedProgram verify =
        programs.shell(temp, "systemd-analyze verify --man=no " + String.join(" ", names));
    assertThat(verify.status()).as(verify.toString()).isZero();
    for (String name : names) {
      assertThat(verify.err()).doesNotContain(name.substring(2));
    }
  }
}
