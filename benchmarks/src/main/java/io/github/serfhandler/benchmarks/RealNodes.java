package io.github.serfhandler.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.benchmarks.report.Report;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Measures what a boot, a power failure and overload cost in a cluster of real Serf agents and
 * daemons. The script {@code benchmarks/nodes/measure.py} runs the cluster. Stateless.
 */
final class RealNodes {
  private RealNodes() {}

  static void run(Path folder, Report report) throws IOException, InterruptedException {
    if (!"root".equals(System.getProperty("user.name"))) {
      report.note("skipped, because a private network namespace needs root");
      return;
    }
    String nodes = System.getenv().getOrDefault("BENCH_NODES", "" + report.rounds(20, 60));
    String spacing = System.getenv().getOrDefault("BENCH_START_SECONDS", "0.7");
    String faultSeconds = "" + report.rounds(10, 120);
    Process script =
        new ProcessBuilder(
                "python3",
                "-B",
                "benchmarks/nodes/measure.py",
                folder.toString(),
                nodes,
                spacing,
                faultSeconds)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try (BufferedReader rows = script.inputReader(UTF_8)) {
      rows.lines().forEach(report::addChild);
    }
    if (script.waitFor() != 0) {
      throw new IOException("cannot measure " + nodes + " real nodes: a step failed, see above");
    }
  }
}
