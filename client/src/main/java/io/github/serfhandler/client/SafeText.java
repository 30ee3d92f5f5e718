package io.github.serfhandler.client;

/**
 * Makes untrusted text safe for a terminal, a log or a file. Stateless.
 *
 * <p>Each member of a cluster chooses its own name and tags. A line break in them could forge a
 * line, an escape sequence could control the terminal, and invisible characters or direction marks
 * could disguise the real name.
 */
public final class SafeText {
  private SafeText() {}

  /**
   * Returns whether a character is visible or a space, and does not change how others are shown:
   * {@code false} for control characters, line separators, direction marks, invisible characters
   * (Unicode's Default_Ignorable_Code_Point), noncharacters and unpaired surrogates.
   *
   * <p>The list is fixed, so that all versions of Java write the same files.
   */
  public static boolean isSafe(int codePoint) {
    if (codePoint < 0xa0) {
      return codePoint >= ' ' && codePoint < 0x7f;
    }
    return switch (codePoint >> 8) {
      case 0x00 -> codePoint != 0xad;
      case 0x03 -> codePoint != 0x34f;
      case 0x06 -> codePoint != 0x61c;
      case 0x11 -> codePoint != 0x115f && codePoint != 0x1160;
      case 0x17 -> codePoint != 0x17b4 && codePoint != 0x17b5;
      case 0x18 -> codePoint < 0x180b || codePoint > 0x180f;
      case 0x20 ->
          codePoint < 0x200b
              || (codePoint > 0x200f && codePoint < 0x2028)
              || (codePoint > 0x202e && codePoint < 0x2060)
              || codePoint > 0x206f;
      case 0x31 -> codePoint != 0x3164;
      case 0xfe -> codePoint > 0xfe0f && codePoint != 0xfeff;
      case 0xff ->
          codePoint != 0xffa0 && (codePoint < 0xfff0 || codePoint == 0xfffc || codePoint == 0xfffd);
      case 0x1bc -> codePoint < 0x1bca0 || codePoint > 0x1bca3;
      case 0x1d1 -> codePoint < 0x1d173 || codePoint > 0x1d17a;
      default ->
          (codePoint < Character.MIN_SURROGATE || codePoint > Character.MAX_SURROGATE)
              && (codePoint < 0xe0000 || codePoint > 0xe0fff)
              && (codePoint & 0xfffe) != 0xfffe;
    };
  }

  /** Returns whether all characters of the text are safe. */
  public static boolean isSafe(String text) {
    // Avoid a stream, whose first use costs a process several milliseconds.
    for (int i = 0; i < text.length(); i += Character.charCount(text.codePointAt(i))) {
      if (!isSafe(text.codePointAt(i))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns the text with each unsafe character as an escape of Java and JSON ({@code \n}, <code>
   * &#92;u001b</code>), and then {@code \} as {@code \\}. Returns safe text unchanged.
   */
  public static String escape(String text) {
    return isSafe(text) ? text : escape(text, false);
  }

  /** Quotes the text like {@link #quote(String, int)}, with a limit of 80 characters. */
  public static String quote(String text) {
    return quote(text, 80);
  }

  /**
   * Returns the text as a JSON string: in double quotes, with unsafe characters escaped. If it is
   * longer than the limit, it is cut and ends with {@code ...}.
   */
  public static String quote(String text, int maxChars) {
    if (text.length() <= maxChars) {
      return '"' + escape(text, true) + '"';
    }
    return '"' + escape(cut(text, maxChars - 3), true) + "...\"";
  }

  /**
   * Truncates a text to at most {@code maxChars} characters and appends {@code ...} if it was
   * longer. It is cut at a word boundary unless that would remove half of the allowed length, or 30
   * characters, as it would before a JSON body without spaces.
   */
  public static String shorten(String text, int maxChars) {
    if (text.length() <= maxChars) {
      return text;
    }
    // Leave room for the dots after a word boundary, so that shortening is idempotent.
    int blank = text.lastIndexOf(' ', maxChars - 3);
    return (blank > Math.max(maxChars / 2, maxChars - 30)
            ? text.substring(0, blank)
            : cut(text, maxChars))
        + "...";
  }

  /** Replaces each unsafe character with the given one. */
  public static String replace(String text, char replacement) {
    if (isSafe(text)) {
      return text;
    }
    StringBuilder out = new StringBuilder(text.length());
    text.codePoints().forEach(c -> out.appendCodePoint(isSafe(c) ? c : replacement));
    return out.toString();
  }

  /**
   * Returns a prefix of at most {@code maxChars} characters that does not split a surrogate pair.
   */
  private static String cut(String text, int maxChars) {
    boolean splits = Character.isHighSurrogate(text.charAt(maxChars - 1));
    return text.substring(0, splits ? maxChars - 1 : maxChars);
  }

  private static String escape(String text, boolean quotes) {
    StringBuilder out = new StringBuilder(text.length() + 16);
    int c;
    for (int i = 0; i < text.length(); i += Character.charCount(c)) {
      c = text.codePointAt(i);
      if (c == '\\' || (quotes && c == '"')) {
        out.append('\\').append((char) c);
      } else if (isSafe(c)) {
        out.appendCodePoint(c);
      } else {
        appendEscape(out, c);
      }
    }
    return out.toString();
  }

  private static void appendEscape(StringBuilder out, int codePoint) {
    switch (codePoint) {
      case '\n' -> out.append("\\n");
      case '\r' -> out.append("\\r");
      case '\t' -> out.append("\\t");
      default -> {
        for (char c : Character.toChars(codePoint)) {
          String hex = Integer.toHexString(c);
          out.append("\\u").append("0000", 0, 4 - hex.length()).append(hex);
        }
      }
    }
  }
}
