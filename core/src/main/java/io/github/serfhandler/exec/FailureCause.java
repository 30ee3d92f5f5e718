package io.github.serfhandler.exec;

import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Extracts the cause of a failure from a program's output, for readers who have no access to its
 * log. Stateless.
 *
 * <p>For example, HAProxy prints five lines about one wrong keyword, which this class reduces to
 * {@code line 12: unknown keyword 'foo' in 'global' section}. Process IDs and timestamps are
 * removed, so that nodes with the same fault report identical text.
 */
public final class FailureCause {
  private static final List<String> ERROR_WORDS =
      List.of(
          "error",
          "alert",
          "emerg",
          "critical",
          "fail",
          "fatal",
          "panic",
          "exception",
          "cannot",
          "can't",
          "couldn't",
          "could not",
          "unable to",
          "not found",
          "no such",
          "denied",
          "refused",
          "timed out");

  /** Matches the log prefixes of HAProxy, {@code [ALERT] (123) : config : }, and of nginx. */
  private static final Pattern PREFIX =
      Pattern.compile(
          "^\\[[A-Z]+] +(?:\\S+ )?\\(\\d+\\) : (?:config : )?"
              + "|^(?:nginx: )?(?:\\d{4}/\\d\\d/\\d\\d \\d\\d:\\d\\d:\\d\\d )?\\[[a-z]+] (?:\\d+#\\d+: )?");

  /** Matches a Python or Java stack frame, whose function name may happen to look like an error. */
  private static final Pattern FRAME = Pattern.compile("^ +(?:File \"|at )");

  private static final Pattern LOCATION = Pattern.compile("^(?:parsing )?\\[[^]]*:(\\d+)] : ");

  private static final Pattern END = Pattern.compile("exited with status \\d+|timed out");

  private FailureCause() {}

  /**
   * Shortens a failure message to its first clause and the program's exit status. The rest can be
   * the program's output, which may quote a configuration value.
   */
  public static String withoutOutput(String message) {
    String first = message.split(": | [\"']", 2)[0];
    Matcher end = END.matcher(message);
    return end.find(first.length()) ? first + " (" + end.group() + ")" : first;
  }

  /**
   * Returns the cause in one line.
   *
   * @param output the lines of {@link ProgramResult#output}
   * @return empty if there is no output
   */
  public static String of(List<String> output) {
    if (output.isEmpty()) {
      return "";
    }
    int found = index(output);
    int first = found < 0 ? output.size() - 1 : found; // Most programs print the reason last.
    StringBuilder cause = new StringBuilder(output.get(first).strip());
    for (int i = first + 1; i < output.size() && cause.charAt(cause.length() - 1) == ':'; i++) {
      cause.append(' ').append(output.get(i).strip());
    }
    String text = PREFIX.matcher(cause).replaceFirst("");
    return LOCATION.matcher(text).replaceFirst("line $1: ").strip();
  }

  /**
   * Returns the output from the line that looks like the cause onwards. If no line does, returns
   * the tail of the output.
   *
   * @param max the maximum number of characters in the tail; the last line is always kept
   */
  public static List<String> from(List<String> output, int max) {
    int found = index(output);
    int first = Math.max(0, found);
    int length = output.stream().mapToInt(String::length).sum();
    while (found < 0 && length > max && first < output.size() - 1) {
      length -= output.get(first++).length();
    }
    return output.subList(first, output.size());
  }

  /** Shortens a long text by removing its middle, because the reason is often the last word. */
  public static String shorten(String text, int max) {
    int half = max / 2;
    return text.length() <= max
        ? text
        : text.substring(0, half) + " ... " + text.substring(text.length() - half);
  }

  /**
   * Returns the index of the first line that looks like an error, preferring lines that are neither
   * indented nor JSON; -1 if there is none.
   */
  private static int index(List<String> output) {
    int detail = -1;
    for (int i = 0; i < output.size(); i++) {
      if (isError(output.get(i)) && !output.get(i).matches("[ {].*")) {
        return i;
      }
      detail = detail < 0 && isError(output.get(i)) ? i : detail;
    }
    // In a stack trace, the indented lines are source code and not error messages.
    return output.stream().anyMatch(line -> FRAME.matcher(line).find()) ? -1 : detail;
  }

  /** Returns whether a line describes an error. HAProxy writes ALERT, nginx emerg. */
  static boolean isError(String line) {
    String text = line.toLowerCase(Locale.ROOT);
    return !FRAME.matcher(line).find()
        && !text.startsWith("traceback ")
        && ERROR_WORDS.stream().anyMatch(text::contains);
  }
}
