package io.github.serfhandler.app.settings;

import java.util.List;

/**
 * The settings type of a value that is written as a YAML mapping, such as a check or a script. The
 * field definitions are created when the first mapping is read. Immutable.
 *
 * @param <T> the type of a value
 */
abstract class MappingType<T> extends ValueType<T> {
  private final String example;

  /** Creates a type. {@code example} is a sample value for error messages. */
  MappingType(String placeholder, String example) {
    super(placeholder);
    this.example = example;
  }

  /** Returns the fields that a mapping can have. */
  abstract List<Fields.Field<?>> fields();

  /**
   * Converts the fields of a mapping to a value.
   *
   * @throws IllegalArgumentException if the fields conflict
   */
  abstract T of(Fields fields);

  @Override
  public T parse(String text) {
    throw new InvalidValueException(text, "cannot be used; use, for example, " + example);
  }

  @Override
  final T read(YamlNode node) {
    return node.text() == null ? of(new Fields(node, fields())) : parse(node.text());
  }
}
