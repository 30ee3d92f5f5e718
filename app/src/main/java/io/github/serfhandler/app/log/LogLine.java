package io.github.serfhandler.app.log;

import io.github.serfhandler.client.SafeText;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.System.Logger.Level;
import java.time.LocalDate;

/**
 * Formats log lines, such as {@code 2026-11-23T15:49:48.123Z WARN text}. Characters that would
 * break a line are escaped. Stateless.
 */
final class LogLine {
  private static final long DAY = 86_400_000L;

  private LogLine() {}

  /** Formats a line without its terminator. The time is in milliseconds since the epoch. */
  static StringBuilder of(long millis, Level level, String text) {
    StringBuilder line = new StringBuilder(64 + text.length());
    appendTime(line, millis);
    String word =
        switch (level) {
          case ERROR -> " ERROR ";
          case WARNING -> " WARN  ";
          case INFO -> " INFO  ";
          default -> " DEBUG ";
        };
    return line.append(word).append(SafeText.escape(text));
  }

  /** Returns the stack trace of an exception on indented lines. */
  static String trace(Throwable e) {
    StringWriter trace = new StringWriter();
    e.printStackTrace(new PrintWriter(trace));
    StringBuilder lines = new StringBuilder();
    for (String line : trace.toString().split("\n", -1)) {
      if (!line.isBlank()) {
        lines.append("    ").append(SafeText.escape(line.strip())).append('\n');
      }
    }
    return lines.toString();
  }

  /** Appends a time in UTC. Avoids Java's formatters, which load about a hundred classes. */
  static void appendTime(StringBuilder out, long millis) {
    LocalDate date = LocalDate.ofEpochDay(Math.floorDiv(millis, DAY));
    int rest = (int) Math.floorMod(millis, DAY);
    digits(out, date.getYear(), 1000);
    digits(out.append('-'), date.getMonthValue(), 10);
    digits(out.append('-'), date.getDayOfMonth(), 10);
    digits(out.append('T'), rest / 3_600_000, 10);
    digits(out.append(':'), rest / 60_000 % 60, 10);
    digits(out.append(':'), rest / 1000 % 60, 10);
    digits(out.append('.'), rest % 1000, 100);
    out.append('Z');
  }

  private static void digits(StringBuilder out, int number, int highest) {
    for (int divisor = highest; divisor > 0; divisor /= 10) {
      out.append((char) ('0' + number / divisor % 10));
    }
  }
}
