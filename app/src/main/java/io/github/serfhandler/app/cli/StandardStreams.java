package io.github.serfhandler.app.cli;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The standard streams of this process, and what they are connected to. Stateless.
 *
 * <p>The targets are read from {@code /proc/self/fd}, because {@code System.console()} does not
 * distinguish standard output from standard error. Without {@code /proc}, no stream is considered a
 * terminal.
 */
public final class StandardStreams {
  private StandardStreams() {}

  /** Returns standard input; empty if the process was started without one ({@code <&-}). */
  public static InputStream in() {
    // If standard input was closed, the first file that the JVM opens gets descriptor 0.
    String target = target(0);
    boolean isOfJvm =
        target.endsWith("/lib/modules")
            || target.endsWith(".jar")
            || target.endsWith(".jsa")
            || target.endsWith(".aot");
    // The buffer is needed: in Java 17, FileInputStream.readNBytes queries the file position, which
    // fails on a pipe.
    return isOfJvm
        ? InputStream.nullInputStream()
        : new BufferedInputStream(new FileInputStream(FileDescriptor.in));
  }

  /** Returns standard output, buffered and in UTF-8 regardless of the locale. */
  public static PrintStream out() {
    return stream(FileDescriptor.out);
  }

  /** Returns standard error, buffered and in UTF-8 regardless of the locale. */
  public static PrintStream err() {
    return stream(FileDescriptor.err);
  }

  private static PrintStream stream(FileDescriptor descriptor) {
    return new PrintStream(
        new BufferedOutputStream(new FileOutputStream(descriptor)), false, StandardCharsets.UTF_8);
  }

  /** Whether standard output is a terminal, and the user has not turned off colours. */
  public static boolean outWantsColour(Map<String, String> environment) {
    return environment.getOrDefault("NO_COLOR", "").isEmpty()
        && !environment.getOrDefault("TERM", "dumb").equals("dumb")
        && isTerminal(1);
  }

  /** Whether standard input is a terminal, so that a read waits for the user. */
  public static boolean inIsTerminal() {
    return isTerminal(0);
  }

  /** Whether standard error is a terminal, so that it can show progress. */
  public static boolean errIsTerminal() {
    return isTerminal(2);
  }

  private static boolean isTerminal(int descriptor) {
    String target = target(descriptor);
    return target.startsWith("/dev/pts/")
        || target.startsWith("/dev/tty")
        || target.equals("/dev/console");
  }

  /**
   * Returns whether standard output is a pipe or socket, where a failed write means that the reader
   * has closed it.
   */
  static boolean outIsPipe() {
    String target = target(1);
    return target.startsWith("pipe:") || target.startsWith("socket:");
  }

  private static String target(int descriptor) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
    } catch (IOException | UnsupportedOperationException e) {
      return ""; // No /proc, or the descriptor is closed.
    }
  }
}
