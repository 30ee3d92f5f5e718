package io.github.serfhandler.util;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Measures how long the threads of this process wait for a CPU. Not thread-safe. Without Linux's
 * scheduler statistics, it measures nothing.
 */
public final class RunQueueWait {
  private static final File THREADS = new File("/proc/self/task");

  /** The total wait of each thread at the last call, in nanoseconds. */
  private Map<String, Long> waits = Map.of();

  private long sampledAt = System.nanoTime();

  /** Returns whether the waits since the last call add up to more than half of that time. */
  public boolean isMostOfTheTime() {
    Map<String, Long> next = new HashMap<>();
    long waited = 0;
    for (String thread : Objects.requireNonNullElse(THREADS.list(), new String[0])) {
      try (FileInputStream in = new FileInputStream(new File(THREADS, thread + "/schedstat"))) {
        String[] nanos = new String(in.readAllBytes(), StandardCharsets.US_ASCII).split(" ", -1);
        long total = Long.parseLong(nanos[1]);
        next.put(thread, total);
        waited += total - waits.getOrDefault(thread, 0L);
      } catch (IOException | NumberFormatException e) {
        // The thread has just exited.
      }
    }
    long before = sampledAt;
    sampledAt = System.nanoTime();
    waits = next;
    return waited > (sampledAt - before) / 2;
  }
}
