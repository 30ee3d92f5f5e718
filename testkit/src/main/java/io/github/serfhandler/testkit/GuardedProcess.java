package io.github.serfhandler.testkit;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A child process that always ends with this JVM. Thread-safe.
 *
 * <p>A shell with a constant script starts the process. The shell reads from a pipe that this JVM
 * holds open. When the JVM ends, even by SIGKILL, the kernel closes the pipe and the shell kills
 * the process. The command and its log file are arguments, never part of the script.
 */
public final class GuardedProcess implements AutoCloseable {

  private static final String SCRIPT =
      """
      log=$1; shift
      exec 3<&0
      "$@" >>"$log" 2>&1 </dev/null 3<&- &
      child=$!
      ( while read -r line; do :; done; kill -KILL "$child" ) <&3 >/dev/null 2>&1 &
      guard=$!
      echo "$child"
      exec 1>&- 3<&-
      wait "$child"
      status=$?
      kill "$guard" 2>/dev/null
      exit "$status"
      """;

  private static final Duration TIMEOUT = ChildLog.TIMEOUT;

  private final ProcessFamily family;
  private final Process shell;
  private final long pid;

  private GuardedProcess(ProcessFamily family, Process shell, long pid) {
    this.family = family;
    this.shell = shell;
    this.pid = pid;
  }

  /** Starts a command in a directory. Its output is appended to the log. */
  public static GuardedProcess start(List<String> command, Path directory, Path log) {
    List<String> argv = new ArrayList<>(List.of("/bin/sh", "-c", SCRIPT, "guard", log.toString()));
    argv.addAll(command);
    try {
      ProcessFamily family = new ProcessFamily();
      Process shell =
          family.start(
              new ProcessBuilder(argv)
                  .directory(directory.toFile())
                  .redirectError(ProcessBuilder.Redirect.DISCARD));
      // The shell closes its end after this line.
      try (BufferedReader out =
          new BufferedReader(
              new InputStreamReader(shell.getInputStream(), StandardCharsets.UTF_8))) {
        String first = out.readLine();
        if (first == null) {
          throw new IOException("the guarding shell printed no process id");
        }
        return new GuardedProcess(family, shell, Long.parseLong(first));
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + command, e);
    }
  }

  /** Returns the process id of the command. */
  public long pid() {
    return pid;
  }

  /** Whether the process exists. */
  public boolean isRunning() {
    return shell.isAlive();
  }

  /** Whether a signal has stopped all of its threads. */
  boolean isStopped() {
    try (Stream<Path> threads = Files.list(Path.of("/proc", String.valueOf(pid), "task"))) {
      for (Path thread : threads.toList()) {
        // The state follows the name, which is in parentheses.
        if (!Files.readString(thread.resolve("stat")).contains(") T ")) {
          return false;
        }
      }
      return true;
    } catch (IOException e) {
      // A thread ended after it was listed, so not all threads were stopped.
      return false;
    }
  }

  /** Sends a signal, named without SIG. */
  public void signal(String name) {
    ShortCommand.run(
        List.of("/bin/sh", "-c", "kill -s \"$1\" \"$2\"", "kill", name, String.valueOf(pid)));
  }

  /** Completes when the process has ended and been reaped. */
  public CompletableFuture<?> onEnd() {
    return shell.onExit();
  }

  /** Waits until the process has ended and been reaped. Returns false on timeout. */
  public boolean awaitEnd(Duration atMost) {
    try {
      return shell.waitFor(atMost.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Kills the process and everything that it has started, and waits for their end. */
  @Override
  public void close() {
    // The shell reaps the process, and then exits.
    family.kill(shell.toHandle());
    try {
      shell.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException("closing the pipe to the guard of " + pid, e);
    }
    if (!awaitEnd(TIMEOUT)) {
      throw new IllegalStateException("process " + pid + " did not end");
    }
  }
}
