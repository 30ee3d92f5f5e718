package io.github.serfhandler.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Waits for the content of a file, or for a fixed time. Stateless. */
final class Watched {
  private static final long POLL_NANOS = 20_000_000;
  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  private Watched() {}

  /** Waits up to one minute for one file of a running program. */
  static void await(MeasuredProcess program, Path file, String text) throws IOException {
    long begin = System.nanoTime();
    while (!Files.exists(file) || !Files.readString(file).contains(text)) {
      program.check();
      if (System.nanoTime() - begin > TIMEOUT_NANOS) {
        throw new IOException("no " + text + " in " + file);
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  static void pause(Duration time) {
    long end = System.nanoTime() + time.toNanos();
    for (long left = time.toNanos(); left > 0; left = end - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }
}
