package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.system.StoreFleet;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Kills and stops etcd and its watchers while values are put. All faults hit one fleet. */
class EtcdFaultsIT {
  /** Longer than the timeout of a request to etcd. */
  private static final Duration LONG = Duration.ofSeconds(8);

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();

  @RegisterExtension static final Programs programs = new Programs();

  @TempDir static Path temp;

  /** The last value of each key. */
  private static final Map<String, String> VALUES = new TreeMap<>();

  private static EtcdNode etcd;
  private static StoreFleet fleet;
  private static List<SerfNode> nodes = List.of();
  private static SerfNode coordinator;

  /** The watcher on the coordinator. */
  private static PackagedProgram first;

  @BeforeAll
  static void start() throws IOException {
    etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")));
    fleet = new StoreFleet(serf, programs, temp, "--config-sync-max=5s");
    nodes = fleet.start("a", "b");
    coordinator = fleet.coordinator("w1");
    first = watch(coordinator);
  }

  @AfterAll
  static void stop() {
    etcd.close();
  }

  private static PackagedProgram watch(SerfNode node) {
    return fleet.watch(node, "etcd", "--endpoints=" + etcd.endpoint());
  }

  private static void assertAllHold(EtcdPuts puts) {
    VALUES.putAll(puts.finish(etcd));
    fleet.awaitContents(VALUES);
    for (SerfNode node : nodes) {
      assertThat(new Remains(temp.resolve(node.name())).damage()).isEmpty();
    }
    assertThat(fleet.leftovers()).isZero();
  }

  @Fault("SIGKILL of etcd")
  void allNodesGetTheLastValuesWhenEtcdIsKilled(Trial trial) {
    Random random = trial.random();
    PackagedProgram watcher = first.awaitErr("following");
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
          "%d kills, %d values put (%d failed tries), every last one on every node",
          kills, puts.puts(), puts.failures());
    }
  }

  @Fault("SIGSTOP of etcd")
  void allNodesGetTheLastValuesWhenEtcdIsStopped(Trial trial) {
    Random random = trial.random();
    PackagedProgram watcher = first.awaitErr("following");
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
          "%d stops, %d values put (%d failed tries), every last one on every node",
          stops, puts.puts(), puts.failures());
    }
  }

  @Fault("SIGKILL of watch etcd")
  void allNodesGetTheLastValuesWhenAWatcherIsKilled(Trial trial) {
    Random random = trial.random();
    SerfNode[] places = {coordinator, fleet.coordinator("w2")};
    PackagedProgram[] watchers = {first.awaitErr("following"), watch(places[1])};
    int kills = trial.rounds(2, 25);
    try (EtcdPuts puts = EtcdPuts.into(etcd)) {
      for (int i = 0; i < kills; i++) {
        Moment.within(Duration.ofSeconds(1), random);
        int victim = random.nextInt(2);
        watchers[victim].process().destroyForcibly();
        assertThat(watchers[victim].status()).isEqualTo(137);
        watchers[victim] = watch(places[victim]);
      }
      assertAllHold(puts);
      for (PackagedProgram watcher : watchers) {
        assertThat(watcher.isRunning()).isTrue();
        assertThat(watcher.logged("ERROR")).isEmpty();
      }
      trial.report("%d kills, %d values put, every last one on every node", kills, puts.puts());
    } finally {
      first = watchers[0];
      watchers[1].process().destroyForcibly();
    }
  }
}
