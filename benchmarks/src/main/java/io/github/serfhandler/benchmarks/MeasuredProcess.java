package io.github.serfhandler.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A {@code ./serf-handler} process. Confined to one thread. */
final class MeasuredProcess implements AutoCloseable {
  private static final long CLOCK_TICKS =
      100; // USER_HZ is 100 on every Linux that Debian supports.

  static final String LAUNCHER = System.getProperty("serf-handler", "./serf-handler");

  /**
   * A command line. Immutable.
   *
   * @param environment additional environment variables
   * @param input the file for standard input
   */
  record Call(List<String> argv, Map<String, String> environment, Path input) {}

  private final Process process;
  private final Path log;

  private MeasuredProcess(Process process, Path log) {
    this.process = process;
    this.log = log;
  }

  /** Starts serf-handler with these arguments. Its output goes to a file in {@code folder}. */
  static MeasuredProcess start(Path folder, String... args) throws IOException {
    List<String> argv = new ArrayList<>();
    argv.add(LAUNCHER);
    argv.addAll(List.of(args));
    return start(folder, argv);
  }

  /** Starts one of our programs with the daemon's JVM flags and heap size. */
  static MeasuredProcess java(Path folder, Class<?> program, String... args) throws IOException {
    return start(folder, JavaCommand.resident(program, args));
  }

  /** Starts any program. Its output goes to a file in {@code folder}. */
  static MeasuredProcess start(Path folder, List<String> argv) throws IOException {
    Path log = Files.createTempFile(folder, "out", ".log");
    Process process =
        new ProcessBuilder(argv).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    return new MeasuredProcess(process, log);
  }

  /** Runs the command and returns its run time in milliseconds. Fails if the command fails. */
  static double run(Path folder, String... args) throws IOException, InterruptedException {
    long begin = System.nanoTime();
    try (MeasuredProcess program = start(folder, args)) {
      if (!program.process.waitFor(60, TimeUnit.SECONDS) || program.process.exitValue() != 0) {
        throw new IOException("the run failed: " + Files.readString(program.log));
      }
      return (System.nanoTime() - begin) / 1e6;
    }
  }

  /**
   * Runs the command and returns its run time in milliseconds. Fails if the command fails or prints
   * anything.
   */
  static double run(Path folder, Call call) throws IOException, InterruptedException {
    Path log = folder.resolve("printed");
    ProcessBuilder builder = new ProcessBuilder(call.argv());
    builder.environment().putAll(call.environment());
    builder.redirectInput(call.input().toFile());
    builder.redirectErrorStream(true).redirectOutput(log.toFile());
    long begin = System.nanoTime();
    Process process = builder.start();
    boolean ended = process.waitFor(60, TimeUnit.SECONDS);
    double millis = (System.nanoTime() - begin) / 1e6;
    String printed = Files.readString(log);
    if (!ended || process.exitValue() != 0 || !printed.isEmpty()) {
      process.destroyForcibly();
      throw new IOException(call.argv() + " failed: " + printed);
    }
    return millis;
  }

  /** Waits up to one minute until the program has ended successfully. */
  void end() throws IOException, InterruptedException {
    end(Duration.ofMinutes(1));
  }

  /** Waits up to {@code longest} for the program to exit successfully. */
  void end(Duration longest) throws IOException, InterruptedException {
    if (!process.waitFor(longest.toSeconds(), TimeUnit.SECONDS) || process.exitValue() != 0) {
      throw new IOException("the run failed: " + Files.readString(log));
    }
  }

  /** Fails with the program's output if it no longer runs. */
  void check() throws IOException {
    if (!process.isAlive()) {
      throw new IOException("ended unexpectedly: " + Files.readString(log));
    }
  }

  /** Returns the resident memory in MiB (VmRSS). */
  double residentMiB() throws IOException {
    return residentMiB(process.pid());
  }

  static double residentMiB(long pid) throws IOException {
    return statusMiB(pid, "VmRSS");
  }

  long pid() {
    return process.pid();
  }

  /** Returns the peak resident memory in MiB (VmHWM). */
  double peakMiB() throws IOException {
    return statusMiB(process.pid(), "VmHWM");
  }

  private static double statusMiB(long pid, String name) throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/" + pid + "/status"))) {
      if (line.startsWith(name + ":")) {
        return Long.parseLong(line.replaceAll("[^0-9]", "")) / 1024.0;
      }
    }
    throw new IOException("no " + name);
  }

  /** Returns the CPU time used so far, in seconds. */
  double cpuSeconds() throws IOException {
    return cpuSeconds(process.pid());
  }

  static double cpuSeconds(long pid) throws IOException {
    String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
    return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / (double) CLOCK_TICKS;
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
