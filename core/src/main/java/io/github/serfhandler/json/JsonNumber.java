package io.github.serfhandler.json;

import java.math.BigDecimal;

/**
 * A JSON number that keeps its original text, so that no digits are lost. Two numbers are equal
 * only if their texts are equal, so {@code 1} and {@code 1.0} differ. Immutable.
 *
 * @param text the number as it was written
 */
public record JsonNumber(String text) implements JsonValue {
  /** Maximum length in characters, since arithmetic on long numbers is slow. */
  public static final int MAX_LENGTH = 1000;

  /**
   * Checks the text.
   *
   * @throws IllegalArgumentException if it is not a JSON number, or too long
   */
  public JsonNumber {
    if (!isNumber(text)) {
      throw new IllegalArgumentException("not a valid JSON number");
    }
  }

  /** Returns the JSON number for an integer. */
  public static JsonNumber of(long number) {
    return new JsonNumber(Long.toString(number));
  }

  /** Returns the JSON number with the given text. */
  public static JsonNumber of(String text) {
    return new JsonNumber(text);
  }

  /** Returns whether the text is a valid JSON number of at most {@link #MAX_LENGTH} characters. */
  public static boolean isNumber(String text) {
    return text.length() <= MAX_LENGTH && !text.isEmpty() && end(text, 0) == text.length();
  }

  /** Returns whether the number is written without a fraction or an exponent. */
  public boolean isInteger() {
    return text.indexOf('.') < 0 && text.indexOf('e') < 0 && text.indexOf('E') < 0;
  }

  /**
   * Returns the exact value. Take care with it: {@code 1e999999999} has a gigabyte of digits.
   *
   * @throws JsonException if the exponent needs more than 32 bits
   */
  public BigDecimal asBigDecimal() {
    try {
      return new BigDecimal(text);
    } catch (NumberFormatException e) {
      throw new JsonException("expected a number with a smaller exponent");
    }
  }

  @Override
  public String kind() {
    return "a number";
  }

  @Override
  public double asDouble() {
    double value = Double.parseDouble(text);
    if (Double.isInfinite(value)) {
      throw new JsonException("expected a number that a double can hold, found a larger one");
    }
    return value;
  }

  @Override
  public long asLong() {
    try {
      return isInteger() ? Long.parseLong(text) : asBigDecimal().longValueExact();
    } catch (NumberFormatException | ArithmeticException e) {
      throw new JsonException("expected a 64-bit integer, found another number");
    }
  }

  /**
   * Returns the index after the number that starts at {@code from}; {@code ~i} if a digit is
   * missing at index {@code i}.
   */
  static int end(String text, int from) {
    int start = isAt(text, from, "-") ? from + 1 : from;
    int at = digits(text, start);
    if (at > start && text.charAt(start) == '0') {
      at = start + 1; // No digit may follow a leading zero.
    }
    if (at > start && isAt(text, at, ".")) {
      start = at + 1;
      at = digits(text, start);
    }
    if (at > start && isAt(text, at, "eE")) {
      start = isAt(text, at + 1, "+-") ? at + 2 : at + 1;
      at = digits(text, start);
    }
    return at > start ? at : ~start;
  }

  private static boolean isAt(String text, int index, String characters) {
    return index < text.length() && characters.indexOf(text.charAt(index)) >= 0;
  }

  private static int digits(String text, int from) {
    int at = from;
    while (at < text.length() && text.charAt(at) >= '0' && text.charAt(at) <= '9') {
      at++;
    }
    return at;
  }

  @Override
  public String toString() {
    return "a number of " + text.length() + " characters";
  }
}
