package io.github.serfhandler.app.faults;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A simulated clock for programs, through libfaketime, which can jump while they run. Confined to
 * the test's thread.
 *
 * <p>The times of files do not change, and with {@link #shown} the monotonic clock does not either,
 * as when a user sets the clock. Without {@code FAKETIME_FORCE_MONOTONIC_FIX=0} libfaketime 0.9.10
 * ends each timed wait of Java at once.
 */
final class ShiftedClock {
  /**
   * The path of libfaketime; the dynamic loader expands {@code $LIB}. The {@code faketime} wrapper
   * is not used because it fails if a killed program with the same process ID has left its
   * semaphore behind.
   */
  private static final String LIBRARY = "/usr/$LIB/faketime/libfaketimeMT.so.1";

  private final Path file;

  /**
   * Creates a clock that initially shows the real time and is controlled by a file in this folder.
   */
  ShiftedClock(Path folder) {
    // The loader ignores a library that it cannot find: no clock would jump.
    Trial.require(
        works(), "needs libfaketime: apt-get install -y --no-install-recommends faketime");
    this.file = folder.resolve("clock");
    jump("+0");
  }

  /** Wraps a shell command so that it runs with {@code FAKETIME} set to {@code time}. */
  static String at(String time, String command) {
    return "LD_PRELOAD='" + LIBRARY + "' FAKETIME='" + time + "' " + command;
  }

  private static boolean works() {
    try {
      Process process =
          new ProcessBuilder("/bin/sh", "-c", at("2001-06-01 00:00:00", "date +%Y"))
              .redirectErrorStream(true)
              .start();
      return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
          .equals("2001\n");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns a modifier that makes a program use this clock as its wall clock. */
  Consumer<ProcessBuilder> shown() {
    Map<String, String> variables =
        Map.of(
            "LD_PRELOAD", LIBRARY,
            "FAKETIME_TIMESTAMP_FILE", file.toString(),
            "FAKETIME_NO_CACHE", "1",
            "FAKETIME_DONT_FAKE_MONOTONIC", "1",
            "FAKETIME_FORCE_MONOTONIC_FIX", "0",
            "NO_FAKE_STAT", "1");
    return builder -> builder.environment().putAll(variables);
  }

  /**
   * Returns a modifier that makes a program use this clock for its monotonic clock as well, so that
   * a forward jump acts like elapsed time.
   */
  Consumer<ProcessBuilder> passing() {
    Map<String, String> variables =
        Map.of(
            "LD_PRELOAD",
            LIBRARY,
            "FAKETIME_TIMESTAMP_FILE",
            file.toString(),
            "FAKETIME_NO_CACHE",
            "1",
            "NO_FAKE_STAT",
            "1");
    return builder -> builder.environment().putAll(variables);
  }

  /** Sets the difference from the machine's clock: {@code +1h}, {@code -1d}, {@code +10y}. */
  void jump(String difference) {
    try {
      // Replaced with a rename, because programs read it each time they read the clock.
      Path newFile = Files.writeString(file.resolveSibling("clock.new"), difference + "\n");
      Path ignored = Files.move(newFile, file, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
