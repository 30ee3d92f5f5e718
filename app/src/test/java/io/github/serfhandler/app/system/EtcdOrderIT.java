package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.EtcdOptions;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the commands of a real {@code etcdctl exec-watch} in a chosen order. */
@Timeout(600)
@Tag("long")
class EtcdOrderIT {
  /** Holds a command back until the test writes to the named pipe of its index. */
  private static final String GATE =
      "i=$ETCD_WATCH_MODIFIED_INDEX; mkfifo $i; timeout 600 cat $i && exec \"$@\" >$i.out";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private EtcdNode etcd;
  private final List<SerfNode> nodes = new ArrayList<>();
  private int watchers;

  /** An {@code etcdctl} process with its own directory, as on a separate machine. */
  private record Watcher(Path folder, PackagedProgram etcdctl) {
    void release(long index) throws IOException {
      Files.writeString(awaitGate(index), "");
    }

    Path awaitGate(long index) {
      Path gate = folder.resolve(String.valueOf(index));
      Waiting.until("command " + index, () -> assertThat(gate).exists());
      return gate;
    }

    String result(long index) throws IOException {
      Path out = folder.resolve(index + ".out");
      Waiting.until("result " + index, () -> assertThat(out).content().endsWith("\n"));
      return Files.readString(out).strip();
    }

    String run(long index) throws IOException {
      release(index);
      return result(index);
    }
  }

  @BeforeEach
  void startEtcd() throws IOException {
    etcd = EtcdNode.in(Files.createDirectory(temp.resolve("etcd")));
    etcd.start(EtcdOptions.DEFAULT.withV2());
    Programs.writeLauncher(temp);
  }

  @AfterEach
  void stopEtcd() {
    etcd.close();
  }

  private SerfNode join(SerfOptions options) throws IOException {
    // The queries of this profile wait long enough for a busy machine.
    SerfNode node = serf.start(options.withTag("products", "p").withProfile("wan"));
    Files.writeString(temp.resolve(node.name() + ".rpc"), node.rpcAddr());
    nodes.forEach(node::join);
    nodes.add(node);
    return node;
  }

  private void startEventNodes(String... names) throws IOException {
    for (String name : names) {
      String handler =
          "user,query=echo $SERF_EVENT >>%1$s/%2$s.starts; env -u JAVA_TOOL_OPTIONS -u JDK_JAVA_OPTIONS %1$s/serf-handler event --config=/dev/null --conf-dir=%1$s/%2$s --rpc-addr=$(cat %1$s/%2$s.rpc)"
              .formatted(temp, name);
      SerfNode unused = join(SerfOptions.named(name).withEventHandler(handler));
    }
  }

  private String rpcOption() {
    return "--rpc-addr=" + nodes.get(0).rpcAddr();
  }

  private Watcher watch(String... options) throws IOException {
    Path folder = Files.createDirectory(temp.resolve("watcher" + ++watchers));
    List<String> command =
        new ArrayList<>(List.of("etcdctl", "--endpoints=" + etcd.endpoint(), "exec-watch"));
    command.addAll(List.of(options));
    command.addAll(List.of("--recursive", "/", "--", "sh", "-c", GATE, "sh"));
    PackagedProgram etcdctl =
        programs.start(
            child -> {
              child.command().addAll(0, command);
              child.directory(folder.toFile()).environment().put("ETCDCTL_API", "2");
            },
            "etcd",
            "--deletes=on",
            rpcOption());
    Waiting.until("the watcher", () -> assertThat(connectedWatchers()).isEqualTo(watchers));
    return new Watcher(folder, etcdctl);
  }

  private long connectedWatchers() throws IOException {
    try (InputStream in = etcd.endpoint().resolve("/v2/stats/store").toURL().openStream()) {
      return JsonValue.parse(new String(in.readAllBytes(), UTF_8)).required("watchers").asLong();
    }
  }

  private long set(String key, String value) {
    return index(etcd.ctlV2("-o", "json", "set", "/p/" + key, "{\"a\":\"" + value + "\"}"));
  }

  private long remove(String key) {
    return index(etcd.ctlV2("-o", "json", "rm", "/p/" + key));
  }

  private void purge() {
    PackagedProgram purge =
        programs.run("config", "delete", "p/db", "--purge", Waiting.PATIENT, rpcOption());
    assertThat(purge.status()).isZero();
  }

  private static long index(String response) {
    return JsonValue.parse(response).required("node").required("modifiedIndex").asLong();
  }

  private List<Path> files(String key) {
    return nodes.stream().map(node -> temp.resolve(node.name() + "/p/" + key + ".json")).toList();
  }

  private void awaitValue(String key, String value) {
    for (Path file : files(key)) {
      Waiting.until(key, () -> assertThat(file).content().contains('"' + value + '"'));
    }
  }

  private void assertShuffledChangesConverge() throws IOException {
    Watcher watcher = watch();
    List<Long> changes = new ArrayList<>();
    for (String value : List.of("on", "off", "on")) {
      changes.addAll(List.of(set("toggled", value), set("deleted", value)));
    }
    changes.addAll(List.of(set("recreated", "old"), remove("recreated")));
    List<Long> last = List.of(set("toggled", "last"), remove("deleted"), set("recreated", "new"));
    changes.addAll(last);
    Collections.shuffle(changes, new Random(1));

    for (long index : changes) {
      watcher.release(index);
    }

    for (long index : changes) {
      assertThat(watcher.result(index))
          .matches(last.contains(index) ? "propagated" : "propagated|ignored");
    }
    awaitValue("toggled", "last");
    awaitValue("recreated", "new");
    Waiting.until("the deletion", () -> assertThat(files("deleted")).noneMatch(Files::exists));
    assertThat(watcher.etcdctl.err()).doesNotContain("was published as");
  }

  @Test
  void shuffledCommandsLeaveTheLastValuesOnEventNodes() throws IOException {
    startEventNodes("a", "b", "c");

    assertShuffledChangesConverge();
  }

  @Test
  void shuffledCommandsLeaveTheLastValuesInAMixedCluster() throws IOException {
    SerfNode daemon = join(SerfOptions.named("a"));
    PackagedProgram unused =
        new ConfigCluster(serf, programs, temp).handle(daemon).awaitErr("listening to user events");
    startEventNodes("b");

    assertShuffledChangesConverge();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "a b"})
  void aChangeStartsEventTwiceOnEachNode(String names) throws IOException {
    startEventNodes(names.split(" "));

    assertThat(watch().run(set("db", "new"))).isEqualTo("propagated");

    awaitValue("db", "new");
    for (SerfNode node : nodes) {
      Path starts = temp.resolve(node.name() + ".starts");
      Waiting.until("the event", () -> assertThat(starts).content().contains("user"));
      assertThat(Files.readAllLines(starts)).containsExactlyInAnyOrder("user", "query");
    }
  }

  @Test
  void aSlowOrReplayingWatcherUndoesNothing() throws IOException {
    startEventNodes("a");
    Watcher fast = watch();
    Watcher slow = watch();
    PackagedProgram unused = slow.etcdctl.signal("STOP");
    long older = set("db", "old");
    long newer = set("db", "new");
    assertThat(fast.run(newer)).isEqualTo("propagated");
    assertThat(temp.resolve("a.starts")).content().hasLineCount(2);
    unused = slow.etcdctl.signal("CONT");
    Watcher replaying = watch("--after-index=" + (older - 1));

    for (Watcher watcher : List.of(fast, slow, replaying)) {
      assertThat(watcher.run(older)).isEqualTo("ignored");
    }

    awaitValue("db", "new");
    assertThat(slow.run(newer)).isEqualTo("propagated");
    assertThat(replaying.run(newer)).isEqualTo("propagated");
  }

  @Test
  void changesKeepTheirOrderAfterEtcdWasRebuilt() throws IOException {
    startEventNodes("a");
    nodes
        .get(0)
        .event("config_updated", "{\"p\":\"p\",\"k\":\"db\",\"v\":900,\"c\":{\"a\":\"old\"}}");
    awaitValue("db", "old");
    etcd.rebuild();
    Watcher watcher = watch();
    long first = set("db", "first");
    long second = set("db", "second");
    long third = set("db", "third");

    assertThat(watcher.run(first)).isEqualTo("propagated");
    assertThat(watcher.run(third)).isEqualTo("propagated");
    assertThat(watcher.run(second)).isEqualTo("ignored");

    assertThat(files("db").get(0)).content().contains("third", String.valueOf(900 + third));
  }

  @Test
  void onlyALaterChangeReplacesTheHigherVersionOfAnOperator() throws IOException {
    startEventNodes("a");
    Watcher watcher = watch();
    long earlier = set("db", "earlier");
    Path unused = watcher.awaitGate(earlier);
    nodes
        .get(0)
        .event("config_updated", "{\"p\":\"p\",\"k\":\"db\",\"v\":900,\"c\":{\"a\":\"fix\"}}");
    awaitValue("db", "fix");

    assertThat(watcher.run(earlier)).isEqualTo("ignored");
    assertThat(watcher.run(set("db", "later"))).isEqualTo("propagated");
    awaitValue("db", "later");
  }

  @Test
  void aStoppedWatcherDoesNotBringAPurgedValueBack() throws IOException {
    startEventNodes("a");
    Watcher stopped = watch();
    Watcher running = watch();
    PackagedProgram unused = stopped.etcdctl.signal("STOP");
    long index = set("db", "hunter2");
    long atDeletion = set("db", "hunter2");
    assertThat(running.run(index)).isEqualTo("propagated");
    purge();
    unused = stopped.etcdctl.signal("CONT");

    assertThat(stopped.run(index)).isEqualTo("ignored");
    assertThat(stopped.run(atDeletion)).isEqualTo("ignored");
    assertThat(running.run(atDeletion)).isEqualTo("ignored");
    assertThat(files("db")).noneMatch(Files::exists);
  }

  @Test
  void aPurgeStopsEarlierChangesButNotLaterOnes() throws IOException {
    startEventNodes("a", "b");
    Watcher watcher = watch();
    assertThat(watcher.run(set("db", "hunter2"))).isEqualTo("propagated");
    long atDeletion = set("db", "hunter2");
    long aboveDeletion = set("db", "hunter2");
    Path unused = watcher.awaitGate(aboveDeletion);
    purge();

    assertThat(watcher.run(atDeletion)).isEqualTo("ignored");
    assertThat(watcher.run(aboveDeletion)).isEqualTo("ignored");
    assertThat(files("db")).noneMatch(Files::exists);

    assertThat(watcher.run(set("db", "new"))).isEqualTo("propagated");
    awaitValue("db", "new");
  }

  @Test
  void aChangeThatNoNodeCanWriteIsIgnored() throws IOException {
    Files.createDirectories(temp.resolve("a/p/db.json/occupied"));
    startEventNodes("a");

    assertThat(watch().run(set("db", "new"))).isEqualTo("ignored");
  }
}
