package io.github.serfhandler.app;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Stops the programs that tests have started when this JVM is killed. Otherwise an orphaned daemon
 * would retry the address of its Serf agent forever, and disturb a later run that gets that
 * address. Thread-safe.
 *
 * <p>A shell reads lines from a pipe, each with the IDs of all running programs. When the kernel
 * closes the pipe, the shell signals the processes in the last line.
 */
final class Orphans {
  private static final String SCRIPT =
      """
      trap '' INT HUP
      while read -r line; do running=$line; done
      for signal in TERM CONT; do kill -s $signal $running; done
      """;

  private static final Process GUARD = startGuard();
  private static final Set<String> RUNNING = new TreeSet<>();

  private Orphans() {}

  /** Registers a process to be stopped when this JVM exits. */
  static synchronized void prevent(Process process) {
    String id = String.valueOf(process.pid());
    RUNNING.add(id);
    tell();
    CompletableFuture<Void> unused = process.onExit().thenRun(() -> ended(id));
  }

  /** Unregisters a process that has exited, because its ID may be reused. */
  private static synchronized void ended(String id) {
    RUNNING.remove(id);
    tell();
  }

  private static void tell() {
    try {
      String line = String.join(" ", RUNNING) + "\n";
      GUARD.getOutputStream().write(line.getBytes(StandardCharsets.US_ASCII));
      GUARD.getOutputStream().flush();
    } catch (IOException e) {
      throw new UncheckedIOException("the shell that stops orphans has ended", e);
    }
  }

  private static Process startGuard() {
    try {
      return new ProcessBuilder("/bin/sh", "-c", SCRIPT)
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .redirectError(ProcessBuilder.Redirect.DISCARD)
          .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
