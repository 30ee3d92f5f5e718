package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.system.StoreCluster;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills and stops etcd and its watchers while values are written. The tests share etcd and the
 * cluster, and each test starts its own watchers.
 */
@Tag("long")
class EtcdFaultsIT {
  /** Longer than the timeout of a request to etcd. */
  private static final Duration LONG = Duration.ofSeconds(8);

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();

  @RegisterExtension static final Programs programs = new Programs();

  @TempDir static Path temp;

  private static EtcdNode etcd;
  private static StoreCluster cluster;
  private static List<SerfNode> nodes = List.of();
  private static SerfNode coordinator;

  /** The watchers that the current test has started. */
  private final List<PackagedProgram> started = new ArrayList<>();

  @BeforeAll
  static void start() throws IOException {
    etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")));
    cluster = new StoreCluster(serf, programs, temp, "--config-sync-max=5s");
    nodes = cluster.start("a", "b");
    coordinator = cluster.coordinator("w1");
  }

  /** Leaves etcd running and no watcher, even if the test failed in the middle of a fault. */
  @AfterEach
  void restore() {
    for (PackagedProgram watcher : started) {
      watcher.process().destroyForcibly();
      int unused = watcher.status();
    }
    if (etcd.isRunning()) {
      etcd.resume();
    } else {
      etcd.restart();
    }
  }

  @AfterAll
  static void stop() {
    etcd.close();
  }

  private PackagedProgram watch(SerfNode node) {
    PackagedProgram watcher = cluster.watch(node, "etcd", "--endpoints=" + etcd.endpoint());
    started.add(watcher);
    return watcher;
  }

  /** Returns the value of each key in etcd, including the keys of earlier tests. */
  private static Map<String, String> valuesInEtcd() {
    List<String> lines = etcd.ctl("get", "--prefix", "/p/").lines().toList();
    Map<String, String> values = new TreeMap<>();
    for (int i = 0; i < lines.size(); i += 2) {
      values.put(lines.get(i).substring("/p/".length()), lines.get(i + 1));
    }
    return values;
  }

  private static void assertAllHold(EtcdPuts puts) {
    Map<String, String> confirmed = puts.finish(etcd);
    Map<String, String> expected = valuesInEtcd();
    expected.putAll(confirmed);
    cluster.awaitContents(expected);
    for (SerfNode node : nodes) {
      assertThat(new LeftoverFiles(temp.resolve(node.name())).damage()).isEmpty();
    }
    assertThat(cluster.leftovers()).isZero();
  }

  @Fault("SIGKILL of etcd")
  void allNodesGetTheLastValuesWhenEtcdIsKilled(Trial trial) {
    Random random = trial.random();
    PackagedProgram watcher = watch(coordinator).awaitErr("watching; ");
    int kills = trial.rounds(2, 15);
    try (EtcdPuts puts = EtcdPuts.into(etcd)) {
      for (int i = 0; i < kills; i++) {
        Moment.within(Duration.ofMillis(1_500), random);
        etcd.kill();
        Moment.within(Duration.ofMillis(300), random);
        etcd.restart();
      }
      assertAllHold(puts);
      assertThat(watcher.isRunning()).isTrue();
      assertThat(watcher.logged("ERROR")).isEmpty();
      trial.report(
          "%d kills, %d values written (%d failed attempts), all nodes received the final values",
          kills, puts.puts(), puts.failures());
    }
  }

  @Fault("SIGSTOP of etcd")
  void allNodesGetTheLastValuesWhenEtcdIsStopped(Trial trial) {
    Random random = trial.random();
    PackagedProgram watcher = watch(coordinator).awaitErr("watching; ");
    int stops = trial.rounds(2, 10);
    try (EtcdPuts puts = EtcdPuts.into(etcd)) {
      for (int i = 0; i < stops; i++) {
        Moment.within(Duration.ofMillis(500), random);
        etcd.pause();
        if (trial.isFull() && i == 0) {
          Moment.after(LONG);
        } else {
          Moment.within(trial.isFull() ? LONG : Duration.ofSeconds(1), random);
        }
        etcd.resume();
      }
      assertAllHold(puts);
      assertThat(watcher.isRunning()).isTrue();
      assertThat(watcher.logged("ERROR")).isEmpty();
      trial.report(
          "%d stops, %d values written (%d failed attempts), all nodes received the final values",
          stops, puts.puts(), puts.failures());
    }
  }

  @Fault("SIGKILL of watch etcd")
  void allNodesGetTheLastValuesWhenAWatcherIsKilled(Trial trial) {
    Random random = trial.random();
    SerfNode[] coordinators = {coordinator, cluster.coordinator("w2")};
    PackagedProgram[] watchers = {
      watch(coordinator).awaitErr("watching; "), watch(coordinators[1])
    };
    int kills = trial.rounds(2, 25);
    try (EtcdPuts puts = EtcdPuts.into(etcd)) {
      for (int i = 0; i < kills; i++) {
        Moment.within(Duration.ofSeconds(1), random);
        int victim = random.nextInt(2);
        watchers[victim].process().destroyForcibly();
        assertThat(watchers[victim].status()).isEqualTo(137);
        watchers[victim] = watch(coordinators[victim]);
      }
      assertAllHold(puts);
      for (PackagedProgram watcher : watchers) {
        assertThat(watcher.isRunning()).isTrue();
        assertThat(watcher.logged("ERROR")).isEmpty();
      }
      trial.report(
          "%d kills, %d values written, all nodes received the final values", kills, puts.puts());
    }
  }
}
