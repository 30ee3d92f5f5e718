package io.github.serfhandler.json;

/**
 * Converts JSON with comments and trailing commas, as editors and .NET write it, to strict JSON.
 * The comments and trailing commas are replaced with spaces, so every other character keeps its
 * line and column. Stateless.
 */
final class JsonComments {
  private JsonComments() {}

  /** Replaces comments and trailing commas with spaces. Other syntax errors are left unchanged. */
  static String blank(String text) {
    char[] out = text.toCharArray();
    // The index of a possible trailing comma, which follows a value and has nothing after it yet.
    int comma = -1;
    char before = '{'; // The last character outside whitespace and comments.
    for (int i = 0; i < out.length; i++) {
      char c = out[i];
      if (c == '/') {
        int end = commentEnd(text, i);
        for (; i < end; i++) {
          out[i] = out[i] == '\n' || out[i] == '\r' ? out[i] : ' ';
        }
        if (end > 0) {
          i = end - 1;
          continue;
        }
      } else if (c == ' ' || c == '\n' || c == '\r' || c == '\t') {
        continue;
      } else if (c == '"') {
        i = stringEnd(text, i);
      } else if ((c == '}' || c == ']') && comma >= 0) {
        out[comma] = ' ';
      }
      comma = c == ',' && "{[,:".indexOf(before) < 0 ? i : -1;
      before = c;
    }
    return new String(out);
  }

  /**
   * Returns the index after the comment that starts at {@code start}; -1 if no comment starts there
   * or it is unterminated.
   */
  private static int commentEnd(String text, int start) {
    if (text.startsWith("//", start)) {
      int end = text.indexOf('\n', start);
      return end < 0 ? text.length() : end;
    }
    int end = text.startsWith("/*", start) ? text.indexOf("*/", start + 2) : -1;
    return end < 0 ? -1 : end + 2;
  }

  /** Returns the index of the closing quote of a string. */
  private static int stringEnd(String text, int start) {
    int i = start + 1;
    while (i < text.length() && text.charAt(i) != '"') {
      i += text.charAt(i) == '\\' ? 2 : 1;
    }
    return i;
  }
}
