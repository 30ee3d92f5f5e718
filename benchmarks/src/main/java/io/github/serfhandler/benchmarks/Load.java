package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** Measures the resident memory and CPU time of idle processes. Confined to one thread. */
final class Load {
  private final Report report;
  private final Map<String, Long> processes = new LinkedHashMap<>();
  private final Map<String, Figures> memory = new LinkedHashMap<>();
  private final Map<String, Figures> processor = new LinkedHashMap<>();

  Load(Report report) {
    this.report = report;
  }

  /** Adds a process to measure. */
  Load of(String name, long pid) {
    processes.put(name, pid);
    return this;
  }

  /** Measures all processes at the same time and reports the results. */
  void idle() throws IOException {
    EtcdCluster.pause(Duration.ofSeconds(report.rounds(2, 10)));
    int seconds = report.rounds(6, 30);
    Map<String, double[]> resident = new LinkedHashMap<>();
    Map<String, Double> before = new LinkedHashMap<>();
    for (Map.Entry<String, Long> process : processes.entrySet()) {
      resident.put(process.getKey(), new double[seconds]);
      before.put(process.getKey(), MeasuredProcess.cpuSeconds(process.getValue()));
    }
    long begin = System.nanoTime();
    for (int second = 0; second < seconds; second++) {
      EtcdCluster.pause(Duration.ofSeconds(1));
      for (Map.Entry<String, Long> process : processes.entrySet()) {
        Objects.requireNonNull(resident.get(process.getKey()))[second] =
            MeasuredProcess.residentMiB(process.getValue());
      }
    }
    double passed = (System.nanoTime() - begin) / 1e9;
    for (Map.Entry<String, Long> process : processes.entrySet()) {
      String name = process.getKey();
      double used =
          MeasuredProcess.cpuSeconds(process.getValue()) - Objects.requireNonNull(before.get(name));
      Figures values = new Figures(Objects.requireNonNull(resident.get(name)));
      memory.put(name, values);
      report.add("resident memory, " + name, "MiB", values);
      Figures share = new Figures(used / passed * 100);
      processor.put(name, share);
      report.add("processor time, idle, " + name, "%", share);
    }
  }

  /** Returns the CPU time of a measured process. */
  Figures processor(String name) {
    return Objects.requireNonNull(processor.get(name));
  }

  /** Returns the resident memory of a measured process. */
  Figures memory(String name) {
    return Objects.requireNonNull(memory.get(name));
  }
}
