package io.github.serfhandler.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.awaitility.pollinterval.PollInterval;

/**
 * The output of a real program since its first start, with support for waiting on a condition.
 * Thread-safe.
 *
 * @param file the file with the output; may not exist yet
 * @param program the program's name, for messages
 * @param where the program's name and address, for messages
 */
record ChildLog(Path file, String program, String where) {
  /** Maximum time to wait for a condition. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** The polling interval. It grows, because checking costs more than waiting. */
  static final PollInterval POLL =
      (count, previous) -> Duration.ofMillis(Math.min(250, 10 + count * count / 2));

  private static final int TAIL_LINES = 40;

  /** Returns the whole output. */
  String text() {
    try {
      return Files.exists(file) ? Files.readString(file, StandardCharsets.UTF_8) : "";
    } catch (IOException e) {
      throw new UncheckedIOException("reading the log of " + program, e);
    }
  }

  /** Returns the last lines, for messages. */
  String tail() {
    List<String> lines = text().lines().toList();
    return "log of "
        + where
        + ":\n  "
        + String.join("\n  ", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
  }

  /**
   * Waits until the condition is true.
   *
   * @param what the condition in words, for messages
   * @throws AssertionError with the end of the log, after {@link #TIMEOUT}
   */
  void await(String what, BooleanSupplier condition) {
    try {
      Awaitility.await(what)
          .atMost(TIMEOUT)
          .pollDelay(Duration.ZERO)
          .pollInterval(POLL)
          .until(condition::getAsBoolean);
    } catch (ConditionTimeoutException e) {
      throw new AssertionError("timed out waiting for " + what + "; " + tail(), e);
    }
  }
}
