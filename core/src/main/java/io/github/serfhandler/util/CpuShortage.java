package io.github.serfhandler.util;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Detects that the calling thread waits much longer for a CPU than it runs, as on an oversubscribed
 * machine. Confined to that thread. Without Linux's scheduler statistics, it detects nothing.
 */
public final class CpuShortage implements BooleanSupplier {
  private static final long SAMPLE_NANOS = Duration.ofSeconds(3).toNanos();
  private static final int WAIT_FACTOR = 2;

  private final Path statistics;
  private final LongSupplier nanoTime;
  private long nextSample;
  private long running;
  private long waiting;
  private boolean isShort;

  public CpuShortage() {
    this(Path.of("/proc/thread-self/schedstat"), System::nanoTime);
  }

  CpuShortage(Path statistics, LongSupplier nanoTime) {
    this.statistics = statistics;
    this.nanoTime = nanoTime;
    this.nextSample = nanoTime.getAsLong();
  }

  /** Returns whether CPU time was short between the last two samples. */
  @Override
  public boolean getAsBoolean() {
    long now = nanoTime.getAsLong();
    if (now - nextSample >= 0) {
      nextSample = now + SAMPLE_NANOS;
      isShort = sample();
    }
    return isShort;
  }

  private boolean sample() {
    try (FileInputStream in = new FileInputStream(statistics.toFile())) {
      String[] nanos = new String(in.readAllBytes(), StandardCharsets.US_ASCII).split(" ", -1);
      long ran = Long.parseLong(nanos[0]) - running;
      long waited = Long.parseLong(nanos[1]) - waiting;
      running += ran;
      waiting += waited;
      return waited > WAIT_FACTOR * ran;
    } catch (IOException | NumberFormatException e) {
      return false;
    }
  }
}
