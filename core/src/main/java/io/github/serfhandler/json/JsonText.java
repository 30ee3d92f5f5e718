package io.github.serfhandler.json;

/**
 * A JSON string. Immutable.
 *
 * @param text its characters, without escapes
 */
public record JsonText(String text) implements JsonValue {
  /**
   * Checks the text.
   *
   * @throws IllegalArgumentException if it contains half of a surrogate pair
   */
  public JsonText {
    requireWellFormed(text);
  }

  /** Returns the text if UTF-8 can encode it. */
  static String requireWellFormed(String text) {
    if (loneSurrogate(text) >= 0) {
      throw new IllegalArgumentException(
          "half of a surrogate pair is not valid Unicode; it cannot be sent or stored");
    }
    return text;
  }

  /** Returns the index of the first unpaired surrogate; -1 if there is none. */
  static int loneSurrogate(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i))) {
        if (Character.charCount(text.codePointAt(i)) == 1) {
          return i;
        }
        i++;
      }
    }
    return -1;
  }

  @Override
  public String kind() {
    return "a string";
  }

  @Override
  public String asText() {
    return text;
  }

  @Override
  public String toString() {
    return "a string of " + text.length() + " characters";
  }
}
