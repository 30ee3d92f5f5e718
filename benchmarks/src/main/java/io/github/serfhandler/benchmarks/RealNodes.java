package io.github.serfhandler.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.benchmarks.report.Report;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures clusters of real Serf agents and daemons, which the scripts in {@code benchmarks/nodes}
 * run. Stateless.
 */
final class RealNodes {
  private RealNodes() {}

  /** Measures what a boot, a power failure and overload cost. */
  static void run(Path folder, Report report) throws IOException, InterruptedException {
    String nodes = System.getenv().getOrDefault("BENCH_NODES", "" + report.rounds(20, 60));
    String spacing = System.getenv().getOrDefault("BENCH_START_SECONDS", "0.7");
    String faultSeconds = "" + report.rounds(10, 120);
    runScript(report, "measure.py", folder.toString(), nodes, spacing, faultSeconds);
  }

  /** Measures what DNS clients see when a machine or a site is cut off. */
  static void sites(Path folder, Report report) throws IOException, InterruptedException {
    runScript(report, "sites.py", folder.toString());
  }

  private static void runScript(Report report, String name, String... arguments)
      throws IOException, InterruptedException {
    if (!"root".equals(System.getProperty("user.name"))) {
      report.note("skipped, because a private network namespace needs root");
      return;
    }
    List<String> command = new ArrayList<>(List.of("python3", "-B", "benchmarks/nodes/" + name));
    command.addAll(List.of(arguments));
    Process script =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try (BufferedReader rows = script.inputReader(UTF_8)) {
      rows.lines().forEach(report::addChild);
    }
    if (script.waitFor() != 0) {
      throw new IOException("cannot measure real nodes: a step of " + name + " failed, see above");
    }
  }
}
