package io.github.serfhandler.app.settings;

/**
 * Parses and formats the values of a setting or an option. Immutable.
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

  /**
   * Returns the bounds of a number or a duration, such as {@code 1s to 1h}; empty for other types.
   */
  public String range() {
    return "";
  }

  /**
   * Parses a value.
   *
   * @throws IllegalArgumentException if it is invalid; the message is one line with the remedy
   */
  public abstract T parse(String text);

  /** Returns the value of a node in the settings file. */
  T read(YamlNode node) {
    String text = node.text();
    if (text == null) {
      throw new InvalidValueException(
          node.line(),
          "must be a single value, not a %s; write it on the same line as its key"
              .formatted(node.items() == null ? "mapping" : "list"));
    }
    return parse(text);
  }

  /** Formats a value in the form that {@link #parse} accepts; a secret becomes {@code (hidden)}. */
  public String format(T value) {
    return value.toString();
  }

  /** Returns whether a flag of this type may be repeated. */
  public boolean isList() {
    return false;
  }

  /** Returns whether a later flag may replace an earlier one of the same name. */
  public boolean isReplaceable() {
    return true;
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
