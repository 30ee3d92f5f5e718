package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.rollout.Rollout.Wait;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a command prints a progress line. Thread-safe.
 *
 * <p>A new stage, such as the next batch, is printed at once. A new detail within a stage is
 * printed at most every 4 seconds, because the output of a failing check may differ on every run.
 * An unchanged state is repeated every 10 seconds.
 */
public final class ProgressThrottle {
  /** The option that limits the wait of {@code status}, {@code drain} and {@code undrain}. */
  public static final Setting<Duration> TIMEOUT =
      Setting.option(
          "--timeout",
          ValueTypes.duration("1s", "1h"),
          null,
          "maximum time for --wait (default: until 1m passes without progress)");

  /** How long a wait may make no progress if {@link #TIMEOUT} is not given. */
  public static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(1);

  /** Makes a terminal erase the current line. */
  public static final String CLEAR_LINE = "\r\u001b[K";

  private static final long CHANGE_NANOS = Duration.ofSeconds(4).toNanos();
  private static final long REPEAT_NANOS = Duration.ofSeconds(10).toNanos();

  private @Nullable Wait printed;
  private long printedAt;
  private long stageStartedAt;

  /** Starts a wait that shows its progress on standard error. */
  public static ProgressWait start(Invocation invocation, Optional<Duration> limit) {
    return new ProgressWait(limit, display(line -> show(invocation, line), System::nanoTime));
  }

  /** With JSON output, only a terminal shows the progress. */
  private static void show(Invocation invocation, String line) {
    if (StandardStreams.errIsTerminal()) {
      invocation.err().print(CLEAR_LINE);
      invocation.note(line);
    } else if (!invocation.value(Rows.FORMAT)) {
      invocation.note(line);
    }
  }

  /** Returns a display that prints nothing for the first 10 seconds. */
  static Consumer<String> display(Consumer<String> out, LongSupplier nanoTime) {
    ProgressThrottle throttle = new ProgressThrottle();
    long start = nanoTime.getAsLong();
    Optional<String> unused = throttle.line(new Wait("waiting", ""), start);
    return detail -> {
      long now = nanoTime.getAsLong();
      if (now - start >= REPEAT_NANOS) {
        throttle.line(new Wait("waiting", detail), now).ifPresent(out);
      }
    };
  }

  /**
   * Returns the line to print; empty if none is due.
   *
   * @param now the value of {@link System#nanoTime}
   */
  public synchronized Optional<String> line(Wait wait, long now) {
    if (printed == null || !printed.stage().equals(wait.stage())) {
      stageStartedAt = now;
    } else if (now - printedAt < (wait.equals(printed) ? REPEAT_NANOS : CHANGE_NANOS)) {
      return Optional.empty();
    }
    printed = wait;
    printedAt = now;
    long seconds = Duration.ofNanos(now - stageStartedAt).toSeconds();
    String elapsed = seconds == 0 ? "" : " (" + seconds + " s)";
    return Optional.of(wait.stage() + elapsed + ": " + wait.detail());
  }
}
