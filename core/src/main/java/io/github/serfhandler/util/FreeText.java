package io.github.serfhandler.util;

import io.github.serfhandler.client.SafeText;

/**
 * Converts text that people write for other people, such as a commit message, into one printable
 * line. Unlike a name, such text is never rejected. Stateless.
 */
public final class FreeText {
  /** Separates the parts of a word in Persian, where a space is the usual substitute. */
  private static final int ZERO_WIDTH_NON_JOINER = 0x200c;

  private static final String ELLIPSIS = "...";

  private FreeText() {}

  /**
   * Returns the first line that has visible text, or an empty string. Control characters become
   * spaces, and invisible characters such as direction marks are removed.
   */
  public static String firstLine(String text) {
    if (SafeText.isSafe(text)) {
      return text;
    }
    for (String line : text.split("\\R", -1)) {
      StringBuilder visible = new StringBuilder();
      for (int c : line.codePoints().toArray()) {
        if (SafeText.isSafe(c)) {
          visible.appendCodePoint(c);
        } else if (Character.isISOControl(c) || c == ZERO_WIDTH_NON_JOINER) {
          visible.append(' ');
        }
      }
      if (!visible.toString().isBlank()) {
        return visible.toString().strip();
      }
    }
    return "";
  }

  /**
   * Truncates a text to at most {@code maxChars} characters, including the three dots that mark the
   * truncation.
   */
  public static String truncate(String text, int maxChars) {
    return text.length() <= maxChars ? text : SafeText.shorten(text, maxChars - ELLIPSIS.length());
  }
}
