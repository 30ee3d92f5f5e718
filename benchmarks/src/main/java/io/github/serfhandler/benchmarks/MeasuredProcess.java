package io.github.serfhandler.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A {@code ./serf-handler} process. Confined to one thread. */
final class MeasuredProcess implements AutoCloseable {
  private final Process process;
  private final Path log;

  private MeasuredProcess(Process process, Path log) {
    this.process = process;
    this.log = log;
  }

  /** Starts serf-handler with these arguments. Its output goes to a file in {@code folder}. */
  static MeasuredProcess start(Path folder, String... args) throws IOException {
    List<String> argv = new ArrayList<>();
    argv.add("./serf-handler");
    argv.addAll(List.of(args));
    return start(folder, argv);
  }

  /** Starts any program. Its output goes to a file in {@code folder}. */
  static MeasuredProcess start(Path folder, List<String> argv) throws IOException {
    Path log = Files.createTempFile(folder, "out", ".log");
    Process process =
        new ProcessBuilder(argv).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    return new MeasuredProcess(process, log);
  }

  /** Fails with the program's output if it no longer runs. */
  void check() throws IOException {
    if (!process.isAlive()) {
      throw new IOException("ended unexpectedly: " + Files.readString(log));
    }
  }

  /** Returns the resident memory in MiB (VmRSS). */
  double residentMiB() throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/" + pid() + "/status"))) {
      if (line.startsWith("VmRSS:")) {
        return Long.parseLong(line.replaceAll("[^0-9]", "")) / 1024.0;
      }
    }
    throw new IOException("process " + pid() + " has no VmRSS");
  }

  long pid() {
    return process.pid();
  }

  @Override
  public void close() {
    process.destroy();
    try {
      if (!process.waitFor(10, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
