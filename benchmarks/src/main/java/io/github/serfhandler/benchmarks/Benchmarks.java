package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.micro.HotPaths;
import io.github.serfhandler.benchmarks.report.Machine;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.json.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Runs one part of {@code ./bench}, prints its results, and saves them if the part succeeds. */
public final class Benchmarks {
  private Benchmarks() {}

  /**
   * Runs a part, and exits with status 1 if it fails or exceeds its timeout.
   *
   * @param args {@code quick} or {@code full}, the name of the part, its timeout in minutes, and
   *     the file for the results
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    String part = args[1];
    JsonObject machine = Machine.describe();
    Report report = new Report(args[0].equals("quick"), Benchmarks::print);
    Path folder = Files.createTempDirectory("serf-handler-benchmark");
    FutureTask<JsonObject> results =
        new FutureTask<>(() -> {
          run(part, folder, report);
          return report.json(machine);
        });
    new Thread(results, part).start();
    try {
      JsonObject json = results.get(Long.parseLong(args[2]), TimeUnit.MINUTES);
      Files.writeString(Path.of(args[3]), json.indented());
    } catch (ExecutionException | TimeoutException e) {
      String cause =
          e instanceof TimeoutException ? "timeout of " + args[2] + " min" : e.getMessage();
      print("%s failed: %s; see the logs in %s".formatted(part, cause, folder));
      // Leftover nodes would distort the following parts.
      ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
      System.exit(1);
    }
    delete(folder);
    System.exit(0);
  }

  private static void run(String part, Path folder, Report report)
      throws IOException, InterruptedException {
    switch (part) {
      case "failover" -> new Failover(folder, report).run();
      case "changes" -> new ChangeTimes(folder, report, report.rounds(3, 20)).run();
      case "instances" -> new LargeCluster(folder, report).run();
      case "event" -> new OneShotEvent(folder, report).run();
      case "hot" -> new HotPaths(folder, report).run();
      default -> runScript(part, folder, report);
    }
  }

  /** Runs a script in {@code benchmarks/nodes}, which prints one JSON object per result. */
  private static void runScript(String part, Path folder, Report report)
      throws IOException, InterruptedException {
    String file = "benchmarks/nodes/" + part + ".py";
    Process script =
        new ProcessBuilder(
                "python3", "-B", file, folder.toString(), report.isQuick() ? "quick" : "full")
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try (BufferedReader rows = script.inputReader(StandardCharsets.UTF_8)) {
      rows.lines().forEach(report::addChild);
    }
    if (script.waitFor() != 0) {
      throw new IOException(file + " exited with status " + script.exitValue());
    }
  }

  private static void delete(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  @SuppressWarnings("SystemOut") // Prints the report to standard output.
  private static void print(String line) {
    System.out.println(line);
  }
}
