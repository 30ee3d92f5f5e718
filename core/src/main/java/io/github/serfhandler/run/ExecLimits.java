package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The limits of Linux on the arguments and environment of a program; see execve(2). Immutable.
 *
 * @param total the limit on all strings and their pointers, in bytes
 */
record ExecLimits(long total) {
  /** MAX_ARG_STRLEN without the final NUL; applies to each argument and {@code NAME=VALUE}. */
  static final int MAX_STRING_BYTES = 128 * 1024 - 1;

  private static final long MIN_TOTAL = 128 * 1024;
  private static final long MAX_TOTAL = 6 * 1024 * 1024;

  /**
   * Bytes reserved for the program's path, a script's interpreter, and the variables that a shell
   * adds.
   */
  private static final int RESERVE = 8 * 1024;

  private static final Pattern STACK = Pattern.compile("Max stack size +(\\d{1,18}) ");

  /** Returns the limits for the children of this process. */
  static ExecLimits current() throws IOException {
    return of(Files.readString(Path.of("/proc/self/limits"), ISO_8859_1));
  }

  /** Returns the limits for the text of {@code /proc/PID/limits}: a quarter of the stack size. */
  static ExecLimits of(String limits) {
    Matcher stack = STACK.matcher(limits);
    long quarter = stack.find() ? Long.parseLong(stack.group(1)) / 4 : MAX_TOTAL;
    return new ExecLimits(Math.max(MIN_TOTAL, Math.min(quarter, MAX_TOTAL)));
  }

  /**
   * Returns why Linux would refuse to start the process, with a remedy. The message never contains
   * the value of a variable.
   */
  Optional<String> problem(ProcessBuilder process) {
    long size = RESERVE;
    for (Map.Entry<String, String> variable : process.environment().entrySet()) {
      int bytes = length(variable.getKey()) + 1 + length(variable.getValue());
      if (bytes > MAX_STRING_BYTES) {
        return Optional.of(tooLong(ExecScript.nameOf(variable), bytes));
      }
      size += bytes + 1 + Long.BYTES;
    }
    for (String argument : process.command()) {
      if (length(argument) > MAX_STRING_BYTES) {
        return Optional.of(
            "an argument would have %d bytes, and Linux allows %d (128 KiB); shorten the arguments, or use fewer variables with dots or non-ASCII text"
                .formatted(length(argument), MAX_STRING_BYTES));
      }
      size += length(argument) + 1 + Long.BYTES;
    }
    // The script is expanded into arguments of env, with two pointers per carrier variable. Each
    // carrier takes 30 bytes of the script, so the script's length is an upper bound.
    size += length(process.command().get(2));
    return size <= total
        ? Optional.empty()
        : Optional.of(
            "its arguments and environment would need %d bytes, and Linux allows %d; have the program read long values from the key's file%s"
                .formatted(
                    size, total, total < MAX_TOTAL ? ", or raise the stack size (ulimit -s)" : ""));
  }

  private static String tooLong(String name, int bytes) {
    return "the variable %s would have %d bytes, and Linux allows %d (128 KiB); have the program read this value from the key's file"
        .formatted(SafeText.shorten(name, 64), bytes, MAX_STRING_BYTES);
  }

  private static int length(String text) {
    return text.getBytes(UTF_8).length;
  }
}
