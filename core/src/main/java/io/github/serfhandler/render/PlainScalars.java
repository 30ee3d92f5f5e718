package io.github.serfhandler.render;

import io.github.serfhandler.util.Utf8Buffer;
import java.util.List;

/** Finds strings that need no quotes in YAML. Stateless. */
public final class PlainScalars {
  /** Words that YAML 1.1, YAML 1.2 or some parsers interpret as a type other than string. */
  private static final List<String> RESERVED =
      List.of(
          "y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan", "inf", "infinity");

  /** Some parsers reject longer unquoted keys. */
  private static final int MAX_LENGTH = 128;

  private PlainScalars() {}

  /** Writes a text as a YAML key or value, in quotes if it needs them. */
  public static void write(String text, Utf8Buffer out) {
    if (isPlain(text)) {
      out.ascii(text);
    } else {
      out.quotedForYaml(text);
    }
  }

  /**
   * Returns whether the text needs no quotes as key or value: it starts with a letter, which no
   * number or date does, contains only ASCII letters, digits and {@code . _ -}, and is not a
   * reserved word.
   */
  public static boolean isPlain(String text) {
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      boolean letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
      boolean other = (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
      if (!letter && (i == 0 || !other)) {
        return false;
      }
    }
    for (int i = 0; i < RESERVED.size(); i++) {
      if (RESERVED.get(i).equalsIgnoreCase(text)) {
        return false;
      }
    }
    return !text.isEmpty() && text.length() <= MAX_LENGTH;
  }
}
