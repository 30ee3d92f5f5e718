package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Measures the impact of {@code watch etcd} on other clients of the same etcd: their slowest put
 * after 300,000 earlier puts, with and without a watcher. Confined to one thread.
 */
final class EtcdShared {
  private static final int WRITES = 300_000;
  private static final int KEYS = 20_000;

  /** Long enough for the watcher to run several of its checks. */
  private static final Duration TIME = Duration.ofSeconds(20);

  private final Path folder;
  private final Report report;

  EtcdShared(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    Figures alone = slowest("alone", false);
    Figures beside = slowest("beside", true);
    report.add("slowest of the others' puts, alone", "ms", alone);
    report.add("slowest of the others' puts, beside watch etcd", "ms", beside);
  }

  private Figures slowest(String name, boolean isWatched) throws IOException, InterruptedException {
    try (EtcdCluster cluster = new EtcdCluster(folder.resolve("etcd-shared-" + name))) {
      cluster.start("local", 1, 1);
      cluster.etcd().put("/config/p/key0", EtcdFigures.value(0, "first"));
      if (isWatched) {
        EtcdCluster.Watcher unused =
            cluster.watch("etcd", cluster.endpoints(), "--keys=/config/PRODUCT/KEY");
      }
      EtcdWrites puts = new EtcdWrites(cluster.etcd().endpoint());
      for (int i = 0; i < WRITES; i += EtcdWrites.AT_ONCE) {
        Map<String, String> values = new LinkedHashMap<>();
        for (int key = i; key < i + EtcdWrites.AT_ONCE; key++) {
          values.put("/other/" + key % KEYS, EtcdFigures.value(key, "other"));
        }
        puts.put(values);
      }
      double[] longest = new double[5];
      for (long end = System.nanoTime() + TIME.toNanos(); System.nanoTime() < end; ) {
        long begin = System.nanoTime();
        puts.put(Map.of("/other/one", EtcdFigures.value(0, "one")));
        longest[0] = Math.max(longest[0], (System.nanoTime() - begin) / 1e6);
        Arrays.sort(longest);
        EtcdCluster.pause(Duration.ofMillis(5));
      }
      return new Figures(longest);
    }
  }
}
