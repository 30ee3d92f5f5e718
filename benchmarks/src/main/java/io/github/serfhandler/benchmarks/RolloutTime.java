package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Measures how long {@code config publish --rolling} takes until a good version is healthy on all
 * nodes, and how many queries it sends. The nodes are real. Their application needs 4 s to restart
 * after a configuration change, and then has to pass a check. Confined to one thread.
 */
final class RolloutTime {
  private static final Duration LONGEST = Duration.ofMinutes(10);

  private final Path folder;
  private final Report report;
  private final int nodes;
  private final int rounds;
  private final double limit;

  /**
   * Creates a benchmark that writes its files below {@code folder}.
   *
   * @param nodes the number of nodes; every tenth has a different service
   * @param limit the goal in seconds
   */
  RolloutTime(Path folder, Report report, int nodes, int rounds, double limit) {
    this.folder = folder.resolve(String.valueOf(nodes));
    this.report = report;
    this.nodes = nodes;
    this.rounds = rounds;
    this.limit = limit;
  }

  void run() throws IOException, InterruptedException {
    Files.createDirectories(folder);
    List<MeasuredProcess> programs = new ArrayList<>();
    try (SerfCluster cluster = SerfCluster.create()) {
      List<SerfNode> all =
          cluster.startJoined(
              IntStream.rangeClosed(1, nodes)
                  .mapToObj(
                      i ->
                          SerfOptions.named("node" + i).withProfile("lan").withTag("products", "p"))
                  .toList());
      List<Path> keys = new ArrayList<>();
      List<Path> services = new ArrayList<>();
      for (SerfNode node : all) {
        keys.add(folder.resolve(node.name()).resolve("p/db.json"));
        MeasuredProcess program =
            MeasuredProcess.start(folder, "agent", "--config=" + settings(node, all));
        programs.add(program);
        // Start the daemons one at a time, so that all of them respond in time.
        services.add(folder.resolve(node.name()).resolve("services.json"));
        Watched.await(program, services.get(services.size() - 1), "");
      }
      for (SerfNode node : all) {
        double[] unused = Watched.await(programs, services, node.name(), System.nanoTime());
      }
      publish(all.get(0), 0, "--wait");
      double[] seconds = new double[rounds];
      double[] queries = new double[rounds];
      for (int i = 0; i < rounds; i++) {
        long before = queries(all.get(0));
        long begin = System.nanoTime();
        publish(all.get(0), i + 1, "--rolling");
        seconds[i] = (System.nanoTime() - begin) / 1e9;
        // Subtract one to count the intervals between the queries.
        queries[i] = (queries(all.get(0)) - before - 1) / seconds[i];
        double[] unused = Watched.await(programs, keys, "row" + (i + 1) + ".", System.nanoTime());
      }
      String of = " on all of " + nodes + " nodes";
      report.add("config publish --rolling -> it works" + of, "s", new Figures(seconds), limit);
      report.add("its queries" + of, "/s", new Figures(queries));
    } finally {
      programs.forEach(MeasuredProcess::close);
    }
  }

  private Path settings(SerfNode node, List<SerfNode> all) throws IOException {
    return Files.writeString(
        folder.resolve(node.name() + ".yml"),
        """
        conf_dir: %s
        rpc.addr: %s
        config.rules: [{match: p/db, run: [sleep, "4"]}]
        services: [{name: p/service%d, port: 7946, checks: [{tcp: "%s", interval: 1s}]}]
        """
            .formatted(
                folder.resolve(node.name()),
                node.rpcAddr(),
                all.indexOf(node) % Math.max(1, nodes / 10),
                node.gossipAddr()));
  }

  private void publish(SerfNode by, int row, String option)
      throws IOException, InterruptedException {
    Path value = Files.writeString(folder.resolve("value.json"), "{\"text\":\"row" + row + ".\"}");
    try (MeasuredProcess command =
        MeasuredProcess.start(
            folder,
            "config",
            "publish",
            "p",
            "db",
            value.toString(),
            option,
            "--rpc-addr=" + by.rpcAddr(),
            "--conf-dir=" + folder.resolve(by.name()))) {
      command.end(LONGEST);
    }
  }

  private static long queries(SerfNode node) {
    return node.log().lines().filter(line -> line.endsWith("query: config_turn")).count();
  }
}
