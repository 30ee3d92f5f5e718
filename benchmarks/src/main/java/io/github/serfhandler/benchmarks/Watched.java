package io.github.serfhandler.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/** Waits until files have the expected content. Checks every millisecond. Stateless. */
final class Watched {
  private static final long POLL_NANOS = 1_000_000;
  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  private Watched() {}

  /** Waits up to one minute for one file of a running program. */
  static void await(MeasuredProcess program, Path file, String text) throws IOException {
    double unused = await(List.of(program), List.of(file), text, System.nanoTime())[0];
  }

  /**
   * Waits up to one minute until each file contains the text.
   *
   * @param begin the start time, from {@link System#nanoTime}
   * @return for each file, the milliseconds since {@code begin}
   */
  static double[] await(List<MeasuredProcess> programs, List<Path> files, String text, long begin)
      throws IOException {
    return await(programs, files, text, content -> content.contains(text), begin);
  }

  /** Waits up to one minute until each file meets a condition, which {@code what} describes. */
  static double[] await(
      List<MeasuredProcess> programs,
      List<Path> files,
      String what,
      Predicate<String> condition,
      long begin)
      throws IOException {
    double[] millis = new double[files.size()];
    for (int left = files.size(); left > 0; LockSupport.parkNanos(POLL_NANOS)) {
      for (int i = 0; i < millis.length; i++) {
        if (millis[i] == 0 && holds(files.get(i), condition)) {
          millis[i] = (System.nanoTime() - begin) / 1e6;
          left--;
        }
      }
      if (System.nanoTime() - begin > TIMEOUT_NANOS) {
        throw new IOException("no " + what + " in " + left + " of " + files);
      }
      for (MeasuredProcess program : programs) {
        program.check();
      }
    }
    return millis;
  }

  private static boolean holds(Path file, Predicate<String> condition) throws IOException {
    return Files.exists(file) && condition.test(Files.readString(file));
  }
}
