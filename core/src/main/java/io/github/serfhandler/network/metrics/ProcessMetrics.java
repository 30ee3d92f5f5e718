package io.github.serfhandler.network.metrics;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Metrics about the CPU time, memory and file descriptors of this process. Stateless.
 *
 * <p>Generic dashboards and alerts expect the standard {@code process_…} names of the Prometheus
 * client libraries. node_exporter exports those names too, and fails if a text file repeats them.
 */
final class ProcessMetrics {
  private static final Path PROC = Path.of("/proc/self");
  private static final String OWN = "serf_handler_";
  private static final String STANDARD = "process_";

  private ProcessMetrics() {}

  /**
   * Writes the metrics. Some are available only if {@code /proc} exists.
   *
   * @param started when the process started
   * @param usual whether to write the standard {@code process_} names too
   */
  static void write(Instant started, boolean usual, PrometheusText out) {
    for (String prefix : usual ? List.of(OWN, STANDARD) : List.of(OWN)) {
      out.gauge(
          prefix + "start_time_seconds",
          "Start time of serf-handler, in seconds since the Unix epoch.",
          started.toEpochMilli() / 1000.0);
      Optional<Duration> processor = ProcessHandle.current().info().totalCpuDuration();
      if (processor.isPresent()) {
        out.total(
            prefix + "cpu_seconds_total",
            "CPU time used by serf-handler, in seconds.",
            processor.get().toMillis() / 1000.0);
      }
      number(
          "status",
          "VmRSS",
          1024,
          prefix + "resident_memory_bytes",
          "Resident memory size in bytes.",
          out);
    }
    if (usual) {
      number(
          "status",
          "VmSize",
          1024,
          STANDARD + "virtual_memory_bytes",
          "Virtual memory size in bytes.",
          out);
      number(
          "limits",
          "Max open files",
          1,
          STANDARD + "max_fds",
          "Maximum number of open file descriptors.",
          out);
      try (Stream<Path> open = Files.list(PROC.resolve("fd"))) {
        out.gauge(STANDARD + "open_fds", "Number of open file descriptors.", (double) open.count());
      } catch (IOException | UncheckedIOException e) {
        return; // There is no /proc in some containers.
      }
    }
  }

  /**
   * Writes a gauge with the first number that follows a keyword in a file under {@code /proc/self}.
   */
  private static void number(
      String file, String word, int unit, String name, String help, PrometheusText out) {
    Pattern line = Pattern.compile(word + ":?\\s+([0-9]+).*");
    try (Stream<String> lines = Files.lines(PROC.resolve(file))) {
      Optional<Matcher> found = lines.map(line::matcher).filter(Matcher::matches).findFirst();
      if (found.isPresent()) {
        out.gauge(name, help, Double.parseDouble(found.get().group(1)) * unit);
      }
    } catch (IOException | UncheckedIOException e) {
      return; // There is no /proc in some containers.
    }
  }
}
