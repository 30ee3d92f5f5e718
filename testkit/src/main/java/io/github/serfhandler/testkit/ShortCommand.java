package io.github.serfhandler.testkit;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs a short command to completion, with a timeout of 60 s. Stateless. */
final class ShortCommand {

  private static final long TIMEOUT_SECONDS = 60;

  private ShortCommand() {}

  /** Returns the path of a program, or fails with a message that explains how to install it. */
  static Path find(String program, String install) {
    String missing = "these tests run the real " + program + ", which is not on the PATH";
    return Installed.find(program)
        .orElseThrow(() -> new IllegalStateException(missing + "; install it: " + install));
  }

  static String run(List<String> argv) {
    return run(argv, Map.of());
  }

  static String run(List<String> argv, Map<String, String> environment) {
    return run(argv, environment, new byte[0]);
  }

  /**
   * Returns what the command printed to stdout and stderr.
   *
   * @param input the command's standard input
   * @throws IllegalStateException with the output if the exit status is not 0 or the command times
   *     out
   */
  static String run(List<String> argv, Map<String, String> environment, byte[] input) {
    try {
      Path output = Files.createTempFile("command", ".out");
      try {
        ProcessBuilder builder =
            new ProcessBuilder(argv).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().putAll(environment);
        Process process = builder.start();
        try (OutputStream in = process.getOutputStream()) {
          in.write(input);
        }
        boolean ended = process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        if (!ended) {
          process.destroyForcibly();
        }
        String text = Files.readString(output, StandardCharsets.UTF_8);
        if (!ended || process.exitValue() != 0) {
          throw new IllegalStateException(
              argv + (ended ? " ended with " + process.exitValue() : " did not end") + ": " + text);
        }
        return text;
      } finally {
        Files.delete(output);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot run " + argv, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while running " + argv, e);
    }
  }
}
