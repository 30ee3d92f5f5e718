package io.github.serfhandler.app;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Stops the programs of the tests when this JVM is killed. Otherwise an agent would try its Serf's
 * address for ever, and disturb a later run that gets that address. Thread-safe.
 *
 * <p>A shell reads the IDs of the running programs from a pipe, all of them in each line. When the
 * kernel closes the pipe, it signals those of the last line.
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

  /** Lets a process end with this JVM. */
  static synchronized void prevent(Process process) {
    String id = String.valueOf(process.pid());
    RUNNING.add(id);
    tell();
    CompletableFuture<Void> unused = process.onExit().thenRun(() -> ended(id));
  }

  /** Another process may get the ID now. */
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
