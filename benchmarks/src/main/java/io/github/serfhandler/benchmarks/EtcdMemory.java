package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Puts 100,000 changes of 50 keys in two rounds, as fast as one client can. Measures the memory of
 * {@code watch etcd} and checks that all nodes have the last values. Confined to one thread.
 *
 * <p>The watcher is slower than etcd and catches up after each round. Its heap grows once, so the
 * second round must not need more memory than the first.
 */
final class EtcdMemory {
  private static final int KEYS = 50;
  private static final int ROUNDS = 2;
  private static final int CHANGES = 50_000;
  private static final int STEP = 10_000;
  private static final Duration QUIET = Duration.ofSeconds(30);
  private static final double TIMEOUT_SECONDS = 90;
  private static final double FLAT = 1.1;

  private final EtcdCluster cluster;
  private final Report report;

  EtcdMemory(EtcdCluster cluster, Report report) {
    this.cluster = cluster;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    EtcdCluster.Watcher watcher = cluster.watch("etcd", cluster.endpoints());
    EtcdWrites puts = new EtcdWrites(cluster.etcd().endpoint());
    EtcdCluster.pause(Duration.ofSeconds(5));
    report.add("start of watch etcd", "MiB", new Figures(watcher.program().residentMiB()));
    double[] greatest = new double[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
      greatest[round] = round(watcher, puts, round * CHANGES);
    }
    EtcdCluster.pause(QUIET);
    double quiet = watcher.program().residentMiB();
    report.add("quiet for 30 s", "MiB", new Figures(quiet));
    double last = Math.max(quiet, greatest[ROUNDS - 1]);
    report.ratio(
        "greatest memory of the second 50,000 changes beside that of the first",
        new Figures(last),
        new Figures(greatest[0]),
        FLAT);
    report.add("the most memory ever", "MiB", new Figures(watcher.program().peakMiB()));
    report.note(
        String.format(
            Locale.ROOT,
            "100,000 changes: %d published, %d unchanged, %d events",
            watcher.counter("published"),
            watcher.counter("unchanged"),
            cluster.events()));
  }

  /** Runs one round and returns the watcher's peak resident memory. */
  private double round(EtcdCluster.Watcher watcher, EtcdWrites puts, int first)
      throws IOException, InterruptedException {
    List<Double> memory = new ArrayList<>();
    long events = cluster.events();
    long begin = System.nanoTime();
    int change = first;
    while (change < first + CHANGES) {
      puts.put(values(change));
      watcher.program().check();
      change += KEYS;
      if (change % STEP == 0) {
        memory.add(watcher.program().residentMiB());
      }
    }
    double put = seconds(begin);
    long meanwhile = cluster.events() - events;
    int arrived = 0;
    for (int key = 0; key < KEYS; key++) {
      arrived += cluster.arrives("bulk" + key, text(change - KEYS)) ? 1 : 0;
    }
    double everywhere = seconds(begin);
    long revision = cluster.etcd().revision();
    while (watcher.revision() < revision && seconds(begin) < TIMEOUT_SECONDS) {
      watcher.program().check();
      EtcdCluster.pause(Duration.ofMillis(500));
    }
    double taken = seconds(begin);
    memory.add(watcher.program().residentMiB());
    String what = String.format(Locale.ROOT, "changes %,d to %,d", first, change);
    report.add("resident memory of watch etcd, " + what, "MiB", Figures.of(memory));
    report.add("lost of " + KEYS + " last values, " + what, "", new Figures(KEYS - arrived), 1);
    report.note(
        String.format(
            Locale.ROOT,
            "%s: put in %.0f s, events meanwhile %d, on all nodes after %.0f s, all taken"
                + " after %.0f s%s",
            what,
            put,
            meanwhile,
            everywhere,
            taken,
            watcher.revision() >= revision ? "" : ", not all MISSED"));
    return Collections.max(memory);
  }

  private static String text(int change) {
    return "\"bulk" + change + "\"";
  }

  private static Map<String, String> values(int change) {
    Map<String, String> values = new LinkedHashMap<>();
    for (int key = 0; key < KEYS; key++) {
      values.put("/p/bulk" + key, EtcdFigures.value(key, "bulk" + change));
    }
    return values;
  }

  private static double seconds(long begin) {
    return (System.nanoTime() - begin) / 1e9;
  }
}
