package io.github.serfhandler.util;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Derives connection limits from the file descriptor limit of this process ({@code ulimit -n}).
 * Stateless.
 */
public final class OpenFiles {
  private static final String NAME = "Max open files";

  /** File descriptors reserved for the JVM, serf-handler's own files, checks and programs. */
  private static final int RESERVED = 80;

  private OpenFiles() {}

  /**
   * Returns how many connections a server may accept, so that clients can never prevent this
   * process from opening files and starting programs.
   *
   * @param serverLimit the server's own limit
   * @param divisor the server gets at most the file descriptor limit divided by this number
   */
  public static int connections(int serverLimit, int divisor) {
    return connections(serverLimit, divisor, max());
  }

  static int connections(int serverLimit, int divisor, int max) {
    return Math.max(1, Math.min(serverLimit, Math.min(max / divisor, max - RESERVED)));
  }

  /** Returns the limit; {@link Integer#MAX_VALUE} if there is none or it is unknown. */
  private static int max() {
    try (Stream<String> lines = Files.lines(Path.of("/proc/self/limits"))) {
      return lines
          .filter(line -> line.startsWith(NAME))
          .mapToInt(OpenFiles::soft)
          .findFirst()
          .orElse(Integer.MAX_VALUE);
    } catch (IOException | UncheckedIOException e) {
      return Integer.MAX_VALUE; // There is no /proc.
    }
  }

  /**
   * Returns the soft limit, which is the first number in a line such as {@code Max open files 1024
   * 524288 files}.
   */
  private static int soft(String line) {
    String soft = line.substring(NAME.length()).strip().split(" ", 2)[0];
    return !soft.matches("[0-9]{1,9}")
        ? Integer.MAX_VALUE
        : Integer.parseInt(soft); // The value may also be "unlimited".
  }
}
