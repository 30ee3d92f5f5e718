package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.EtcdOptions;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code etcd} with the real {@code etcdctl} of both versions, from a real etcd to the files.
 */
@Timeout(600)
class EtcdPipeIT {
  private static final String HOSTILE =
      "{\"q\": \"\\\"'`$(touch touched)`\", \"n\": \"a\\nb\\u0000\",\n \"u\": \"é😀\u2028\"}";

  private static final byte[] NO_UTF_8 =
      "{\"a\": \"hunter2\u00ff\"}".getBytes(StandardCharsets.ISO_8859_1);

  private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";
  private static final String WATCHERS_OF_V2 = "etcd_debugging_store_watchers";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private EtcdNode etcd;
  private ConfigCluster cluster;
  private SerfNode node;

  @BeforeEach
  void start() throws IOException {
    etcd = EtcdNode.in(Files.createDirectory(temp.resolve("etcd")));
    etcd.start(EtcdOptions.DEFAULT.withV2());
    cluster = new ConfigCluster(serf, programs, temp);
    node = cluster.start("a").get(0);
  }

  @AfterEach
  void stop() {
    etcd.close();
  }

  /** Returns the leading arguments of an {@code etcdctl watch} command (API v3). */
  private List<String> v3() {
    return List.of("etcdctl", "--endpoints=" + etcd.endpoint(), "watch", "--prefix", "/", "--");
  }

  /** Returns the leading arguments of an {@code etcdctl exec-watch} command (API v2). */
  private List<String> v2() {
    return List.of(
        "etcdctl", "--endpoints=" + etcd.endpoint(), "exec-watch", "--recursive", "/", "--");
  }

  private PackagedProgram pipe(List<String> etcdctl, String api, String... args) {
    List<String> all = new ArrayList<>(List.of("etcd", "--rpc-addr=" + node.rpcAddr()));
    all.add("--conf-dir=" + temp.resolve("coordinator"));
    all.addAll(List.of(args));
    return programs.start(
        child -> {
          child.command().addAll(0, etcdctl);
          child.directory(temp.toFile());
          child.environment().put("ETCDCTL_API", api);
          // As under systemd or supervisord: without a locale, so that Java decodes only ASCII.
          child.environment().keySet().removeIf(n -> n.startsWith("LC_") || n.equals("LANG"));
        },
        all.toArray(new String[0]));
  }

  /** Starts a pipe with API v3 and waits until it is watching. */
  private PackagedProgram watch(String... args) {
    PackagedProgram pipe = pipe(v3(), "3", args);
    awaitWatchers(WATCHERS, 1);
    etcd.put("/ready/db", "{}");
    Waiting.until("the pipe", () -> assertThat(pipe.out()).contains("\nignored\n"));
    return pipe;
  }

  /** Starts a pipe with API v2 and waits until it is watching. */
  private PackagedProgram execWatch(String... args) {
    PackagedProgram pipe = pipe(v2(), "2", args);
    awaitWatchers(WATCHERS_OF_V2, 1);
    set("/ready/db", "{}");
    Waiting.until("the pipe", () -> assertThat(pipe.out()).contains("ignored\n"));
    return pipe;
  }

  /** Waits for this number of watchers, because earlier changes are not reported. */
  private void awaitWatchers(String metric, int count) {
    String line = metric + " " + count;
    Waiting.until(line, () -> assertThat(metrics().lines()).contains(line));
  }

  private String metrics() {
    try (InputStream in = etcd.endpoint().resolve("/metrics").toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void set(String key, String value) {
    etcd.setV2(key, value.getBytes(StandardCharsets.UTF_8));
  }

  private void remove(String key) {
    String unused = etcd.ctlV2("rm", key);
  }

  private Update onNode(String key) {
    try {
      return Update.ofFile(
          new Key("p", key), Files.readAllBytes(cluster.conf(node).file("p/" + key + ".json")));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static JsonObject json(String text) {
    return ValueFormat.JSON.parse(text.getBytes(StandardCharsets.UTF_8));
  }

  private void awaitContent(String key, String content) {
    Waiting.until(
        key, () -> assertThat(onNode(key).content().orElseThrow()).isEqualTo(json(content)));
  }

  /** Returns the ignored values, without those that were used to wait for the start. */
  private static List<String> ignored(PackagedProgram pipe) {
    return pipe.err()
        .lines()
        .filter(line -> line.contains(": ignored ") && !line.contains("/ready/db"))
        .toList();
  }

  @Test
  void publishesVersion3PutsDespiteFailures() {
    PackagedProgram pipe = watch("--deletes=on");
    etcd.put("/p/db", HOSTILE);
    awaitContent("db", HOSTILE);
    etcd.put("/p/db", "hunter2 $(touch touched) \"");
    etcd.put("/p/db", "{\"a\": \"hunter2\0\"}");
    etcd.put("/p/db", NO_UTF_8);
    etcd.put("/p/db", "{\"hunter2\": \"" + "x".repeat(50_000) + "\"}");
    etcd.put("/p/too/deep", "{}");
    etcd.put("/../../db", "{}");
    etcd.put("/p/db\n\"", "{}");
    etcd.put("/p/web", "{\"port\": 1}");
    awaitContent("web", "{\"port\": 1}");
    assertThat(ignored(pipe)).as(pipe.err()).hasSize(7);
    assertThat(pipe.err()).doesNotContain("hunter2");
    assertThat(temp.resolve("touched")).doesNotExist();
    etcd.delete("/p/web");
    Waiting.until("the deletion", () -> assertThat(cluster.files(node)).doesNotContainKey("web"));

    // The agent is down.
    node.kill();
    etcd.put("/p/db", "{\"port\": 1}");
    PackagedProgram unused = pipe.awaitErr("retrying for 30 s");
    node.restart();
    awaitContent("db", "{\"port\": 1}");
    assertThat(pipe.isRunning()).isTrue();

    // The revisions of a new etcd are lower.
    long old = onNode("db").version().number();
    int status = pipe.terminate();
    etcd.rebuild();
    PackagedProgram after = pipe(v3(), "3");
    awaitWatchers(WATCHERS, 1);
    etcd.put("/p/db", "{\"port\": 2}");
    awaitContent("db", "{\"port\": 2}");
    assertThat(onNode("db").version().number()).as("status " + status).isGreaterThan(old);
    // The node may have the value before the pipe reports it.
    unused = after.awaitErr("was published as version ");
  }

  @Test
  void publishesTheLastOfManyVersion2Changes() {
    PackagedProgram pipe = execWatch("--deletes=on");
    set("/p/db", HOSTILE);
    awaitContent("db", HOSTILE);
    etcd.setV2("/p/db", NO_UTF_8);
    set("/p/db", "hunter2 $(touch touched)");
    set("/p/too/deep", "{}");
    Waiting.until("the rejections", () -> assertThat(ignored(pipe)).as(pipe.err()).hasSize(3));
    assertThat(pipe.err()).contains("U+FFFD").doesNotContain("hunter2");
    assertThat(temp.resolve("touched")).doesNotExist();
    remove("/p/db");
    Waiting.until("the deletion", () -> assertThat(cluster.files(node)).doesNotContainKey("db"));

    // etcdctl runs the commands for these changes concurrently.
    for (int i = 1; i <= 8; i++) {
      set("/p/web", "{\"port\": " + i + "}");
    }
    Waiting.until(
        "all runs",
        () ->
            assertThat(pipe.out().lines().filter(l -> l.matches("propagated|ignored")).count())
                .isGreaterThanOrEqualTo(14));
    awaitContent("web", "{\"port\": 8}");

    // The indices of a new etcd are lower.
    int unused = pipe.terminate();
    etcd.rebuild();
    PackagedProgram after = pipe(v2(), "2");
    awaitWatchers(WATCHERS_OF_V2, 1);
    set("/p/web", "{\"port\": 9}");
    awaitContent("web", "{\"port\": 9}");
    assertThat(after.awaitErr("was published as version ").isRunning()).isTrue();
  }

  @Test
  void twoPipesPublishTheLastChange() {
    PackagedProgram one = watch();
    PackagedProgram two = pipe(v3(), "3", "--conf-dir=" + temp.resolve("coordinator2"));
    awaitWatchers(WATCHERS, 2);
    for (int i = 1; i <= 5; i++) {
      etcd.put("/p/db", "{\"port\": " + i + "}");
    }
    etcd.put("/p/end", "no JSON");
    Waiting.until(
        "the end of both",
        () -> {
          assertThat(ignored(one)).anyMatch(line -> line.contains("/p/end"));
          assertThat(ignored(two)).anyMatch(line -> line.contains("/p/end"));
        });
    awaitContent("db", "{\"port\": 5}");
  }
}
