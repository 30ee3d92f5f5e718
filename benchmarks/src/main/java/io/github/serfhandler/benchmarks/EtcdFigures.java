package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;

/**
 * Measures the time from {@code etcdctl put} to the renamed file on five nodes that receive the
 * value from {@code watch etcd}, and the resource usage of that watcher. Confined to one thread.
 */
final class EtcdFigures {
  private static final int NODES = 5;
  private static final int CHANGES = 20;
  private static final int KEYS = 10;

  private final Path folder;
  private final Report report;

  EtcdFigures(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    try (EtcdCluster cluster = new EtcdCluster(folder.resolve("etcd-lan"))) {
      cluster.start("lan", NODES, 2);
      EtcdCluster.Watcher watcher = cluster.watch("etcd", cluster.endpoints());
      changes(cluster, "lan");
      watcher.program().close();
      new EtcdMemory(cluster, report).run();
    }
    try (EtcdCluster cluster = new EtcdCluster(folder.resolve("etcd-local"))) {
      cluster.start("local", NODES, 1);
      EtcdCluster.Watcher unused = cluster.watch("etcd", cluster.endpoints());
      changes(cluster, "local");
    }
    new EtcdIdle(folder.resolve("etcd-idle"), report).run();
    new EtcdShared(folder, report).run();
  }

  private void changes(EtcdCluster cluster, String profile) throws IOException {
    put(cluster, 0, "first");
    if (!cluster.arrives("key0", "\"first\"")) {
      throw new IOException("no value reached the nodes");
    }
    String to = " of etcdctl put -> file on " + NODES + " nodes, " + profile;
    double[] fromStart = new double[CHANGES];
    double[] fromEnd = new double[CHANGES];
    Random random = new Random(1);
    int arrived = 0;
    for (int i = 0; i < CHANGES; i++) {
      // A random delay, because gossip runs in intervals.
      EtcdCluster.pause(Duration.ofMillis(random.nextInt(200)));
      long begin = System.nanoTime();
      put(cluster, i % KEYS, "row" + i);
      long end = System.nanoTime();
      arrived += cluster.arrives("key" + i % KEYS, "\"row" + i + "\"") ? 1 : 0;
      long now = System.nanoTime();
      fromStart[i] = (now - begin) / 1e6;
      fromEnd[i] = (now - end) / 1e6;
    }
    report.add("start" + to, "ms", new Figures(fromStart), 500);
    report.add("end" + to, "ms", new Figures(fromEnd), 500);
    lost("lost of " + CHANGES + " changes, one after the other, " + profile, CHANGES - arrived);
    atOnce(cluster, profile);
  }

  private void atOnce(EtcdCluster cluster, String profile) throws IOException {
    EtcdCluster.pause(Duration.ofSeconds(2)); // The pause refills the burst allowance.
    for (int i = 0; i < CHANGES; i++) {
      put(cluster, i % KEYS, "burst" + i);
    }
    long end = System.nanoTime();
    int arrived = 0;
    for (int i = CHANGES - KEYS; i < CHANGES; i++) {
      arrived += cluster.arrives("key" + i % KEYS, "\"burst" + i + "\"") ? 1 : 0;
    }
    double seconds = (System.nanoTime() - end) / 1e9;
    lost(
        "lost of " + KEYS + " keys after " + CHANGES + " puts at once, " + profile, KEYS - arrived);
    report.add("the last of them after the last put, " + profile, "s", new Figures(seconds));
  }

  private static void put(EtcdCluster cluster, int key, String change) {
    cluster.etcd().put("/p/key" + key, value(key, change));
  }

  /** Returns a value of about 100 bytes. */
  static String value(int key, String change) {
    return "{\"change\":\""
        + change
        + "\",\"user\":\"user"
        + key
        + "\",\"url\":\"jdbc:postgresql://db.example.org:5432/name\",\"pool\":10}";
  }

  private void lost(String what, int count) {
    report.add(what, "", new Figures(count), 1);
  }
}
