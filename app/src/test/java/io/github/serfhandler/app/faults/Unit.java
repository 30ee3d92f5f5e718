package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.GuardedProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Simulates a systemd service: {@link #stop} sends the unit's stop signal and waits for the program
 * to exit, and with {@code Restart=always} a program that exits by itself is restarted.
 * Thread-safe.
 */
final class Unit implements AutoCloseable {
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(90);

  private final List<String> command;
  private final Path log;
  private final String stopSignal;
  private final Optional<Duration> restartPause;

  @GuardedBy("this")
  private @Nullable GuardedProcess process;

  @GuardedBy("this")
  private int crashes;

  /** The length of the log at the last start. */
  @GuardedBy("this")
  private int begin;

  /**
   * Creates a service that does not run yet.
   *
   * @param stopSignal {@code KillSignal}, without SIG
   * @param restartPause {@code RestartSec} of a unit with {@code Restart=always}
   */
  Unit(List<String> command, Path log, String stopSignal, Optional<Duration> restartPause) {
    this.command = command;
    this.log = log;
    this.stopSignal = stopSignal;
    this.restartPause = restartPause;
  }

  /** Starts the program. */
  synchronized void start() {
    assertThat(process).as("the running " + log).isNull();
    begin = log().length();
    GuardedProcess started = GuardedProcess.start(command, log.toAbsolutePath().getParent(), log);
    process = started;
    restartPause.ifPresent(pause -> {
      Executor later = CompletableFuture.delayedExecutor(pause.toMillis(), TimeUnit.MILLISECONDS);
      CompletableFuture<Void> unused =
          started.onEnd().thenRunAsync(() -> startAgain(started), later);
    });
  }

  private synchronized void startAgain(GuardedProcess ended) {
    if (process == ended) {
      crashes++;
      process = null;
      start();
    }
  }

  /** Stops the program as systemd does. */
  void stop() {
    GuardedProcess stopping = take();
    if (stopping != null && stopping.isRunning()) {
      try {
        stopping.signal(stopSignal);
      } catch (IllegalStateException e) {
        // The program has just exited by itself. If it has not, the next assertion fails.
      }
      assertThat(stopping.awaitEnd(STOP_TIMEOUT)).as("the end of " + log).isTrue();
    }
  }

  /** Stops the program and starts it again. */
  void restart() {
    stop();
    start();
  }

  /** Sends a signal, named without SIG. */
  synchronized void signal(String name) {
    assertThat(process).as(log.toString()).isNotNull();
    process.signal(name);
  }

  /** Kills the program with SIGKILL; it does not start again. */
  @Override
  public void close() {
    GuardedProcess killed = take();
    if (killed != null) {
      killed.close();
    }
  }

  private synchronized @Nullable GuardedProcess take() {
    GuardedProcess taken = process;
    process = null;
    return taken;
  }

  synchronized long pid() {
    assertThat(process).as(log.toString()).isNotNull();
    return process.pid();
  }

  /** Returns whether the service has been started and not stopped since. */
  synchronized boolean isStarted() {
    return process != null;
  }

  synchronized boolean isRunning() {
    return process != null && process.isRunning();
  }

  /** Returns how many times the program exited by itself and was restarted. */
  synchronized int crashes() {
    return crashes;
  }

  /** Waits until the program has logged this text since its last start. */
  void awaitLog(String text) {
    Waiting.until("\"" + text + "\" in " + log, () -> assertThat(sinceStart()).contains(text));
  }

  private synchronized String sinceStart() {
    return log().substring(begin);
  }

  /** Returns the output since the first start. */
  String log() {
    try {
      return Files.exists(log) ? Files.readString(log) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
