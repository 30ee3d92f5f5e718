package io.github.serfhandler.util.advice;

/** Describes common mistakes in JSON, such as {@code True} and single quotes. Stateless. */
public final class JsonMistakes {
  private JsonMistakes() {}

  /**
   * Describes the token at an index without quoting anything that may be secret. Returns an empty
   * string if the token is not a known mistake.
   */
  public static String at(String text, int index) {
    if (index == text.length()) {
      return "the end";
    }
    for (String word : new String[] {"NaN", "Infinity", "-Infinity", "undefined"}) {
      if (text.startsWith(word, index)) {
        return word + ", which JSON does not allow";
      }
    }
    for (String word : new String[] {"True", "False", "None"}) {
      if (text.startsWith(word, index)) {
        return word + " as in Python";
      }
    }
    for (String mark : new String[] {"{{", "{%", "${"}) {
      if (text.startsWith(mark, index) || text.startsWith(mark, index - 1)) {
        return mark + " of an unrendered template";
      }
    }
    return switch (text.charAt(index)) {
      case '\'' -> "a single quote";
      case '/' -> "an unterminated comment, or a slash";
      case '#' -> "#; comments begin with //";
      case '<' -> SuspectText.confusing(text, index).orElse("< as in HTML or XML");
      case '"' -> "a quote";
      case '{', '}', '[', ']', ',', ':', ';', '+', '.' -> "'" + text.charAt(index) + "'";
      case '\n', '\r' -> "the end of the line";
      case '\t' -> "a tab";
      default -> SuspectText.confusing(text, index).orElse("");
    };
  }
}
