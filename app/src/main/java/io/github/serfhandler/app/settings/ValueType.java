package io.github.serfhandler.app.settings;

/**
 * Reads and prints the values of a setting or an option. Immutable.
 *
 * @param <T> the type of a value
 */
public abstract class ValueType<T> {
  private final String placeholder;

  /** Creates a type; the placeholder stands for a value in a usage line: {@code on|off}. */
  protected ValueType(String placeholder) {
    this.placeholder = placeholder;
  }

  public final String placeholder() {
    return placeholder;
  }

  /** Returns the bounds of a number or a duration, as {@code 1s to 1h}; else an empty text. */
  public String range() {
    return "";
  }

  /**
   * Returns the value of a text.
   *
   * @throws IllegalArgumentException if it is not valid; the message is one line with the remedy
   */
  public abstract T parse(String text);

  /** Returns the value of a node in the settings file. */
  T read(YamlNode node) {
    String text = node.text();
    if (text == null) {
      throw new InvalidValueException(
          node.line(),
          "is one value, not a %s; write it on its line"
              .formatted(node.items() == null ? "mapping" : "list"));
    }
    return parse(text);
  }

  /** Returns the text of a value, as {@link #parse} reads it; {@code (hidden)} for a secret. */
  public String format(T value) {
    return value.toString();
  }

  /** Whether its flag may be repeated. */
  public boolean isList() {
    return false;
  }

  /** Whether a value may be any text, even one that starts with {@code --}. */
  public boolean isFreeText() {
    return false;
  }

  /** Whether a value can be given as a flag or in the environment. */
  public boolean hasText() {
    return true;
  }
}
